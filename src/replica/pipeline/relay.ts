import { PairMap } from '../../base/pair-map.ts';
import { type Ballot, NO_BALLOT } from '../../paxos/ballot.ts';
import type { Touch } from '../peer-port.ts';
import { RelayedChunks } from './relayed-chunks.ts';

/** An observer that nobody has configured and that hangs on this replica. */
export interface RelayedObserver {
  /** What the marks behind its chunks name. */
  readonly origin: number;
  /** What it sends from here on has to name this way; `leader` null: there is none. */
  sendRelayEpoch(relayEpoch: number, leader: number | null, ballot: Ballot): void;
  /** All that it sent up to this chunk has been applied here, the last of it in `slot`. */
  marked(number: number, slot: number): void;
  confirmReport(number: number): void;
  sendReadIndex(number: number, slot: number): void;
}

interface Asked {
  readonly observer: RelayedObserver;
  readonly number: number;
}

/** Reports on their way to the leader; whoever waits for an older one reports again. */
const REPORTS_MAX = 256;
/** Questions that wait; beyond that they are dropped, and whoever asked asks again. */
const INDEX_REQUESTS_MAX = 65_536;

/**
 * What observers want of the leader goes through here, and is put together on the way: the leader
 * hears from its voters only, however many observers there are.
 *
 * A **way** is one connection from here to one leader under one ballot. Frames that were under way
 * when it broke may be lost; were a later chunk of the same observer to pass on the next way, a
 * write in the middle of its session would be missing. So all that observers send names the way
 * that they were told, what names an earlier one is dropped, and they begin again.
 */
export class Relay {
  readonly chunks: RelayedChunks = new RelayedChunks();
  private relayEpoch = 0;
  private leader: number | null = null;
  private ballot: Ballot = NO_BALLOT;
  private readonly observers = new Map<number, RelayedObserver>();
  /** Sessions of observers that have spoken since the last report. */
  private touches = new PairMap<Touch>();
  /** The reports of each that the next one of this replica speaks for. */
  private gathering = new Map<RelayedObserver, number[]>();
  /** By the number of this replica's report. */
  private readonly reports = new Map<number, Map<RelayedObserver, number[]>>();
  private asking: Asked[] = [];
  private readonly questions = new Map<number, readonly Asked[]>();
  private lastIndexRequest = 0;

  get hasReports(): boolean {
    return this.gathering.size > 0;
  }

  find(origin: number): RelayedObserver | undefined {
    return this.observers.get(origin);
  }

  add(observer: RelayedObserver): void {
    this.observers.set(observer.origin, observer);
    observer.sendRelayEpoch(this.relayEpoch, this.leader, this.ballot);
  }

  remove(observer: RelayedObserver): void {
    if (this.observers.get(observer.origin) !== observer) return;
    this.observers.delete(observer.origin);
    this.chunks.forget(observer.origin);
    this.gathering.delete(observer);
    for (const report of this.reports.values()) report.delete(observer);
  }

  /** There is another leader, or a new connection to it. */
  leaderIs(leader: number | null, ballot: Ballot): void {
    this.relayEpoch++;
    this.leader = leader;
    this.ballot = ballot;
    this.chunks.clear();
    this.touches = new PairMap();
    this.gathering = new Map();
    this.reports.clear();
    this.asking = [];
    this.questions.clear();
    for (const observer of this.observers.values()) {
      observer.sendRelayEpoch(this.relayEpoch, leader, ballot);
    }
  }

  isOpen(relayEpoch: number): boolean {
    return relayEpoch === this.relayEpoch && this.leader !== null;
  }

  report(
    observer: RelayedObserver,
    relayEpoch: number,
    number: number,
    touches: readonly Touch[],
  ): void {
    if (!this.isOpen(relayEpoch)) return;
    for (const touch of touches) this.touches.set(touch.high, touch.low, touch);
    const numbers = this.gathering.get(observer);
    if (numbers === undefined) this.gathering.set(observer, [number]);
    else numbers.push(number);
  }

  /** What report `number` of this replica has to say for its observers. */
  takeReport(number: number): Touch[] {
    if (this.gathering.size === 0) return [];
    const touches = [...this.touches.values()];
    this.reports.set(number, this.gathering);
    this.touches = new PairMap();
    this.gathering = new Map();
    const [oldest] = this.reports.keys();
    if (oldest !== undefined && this.reports.size > REPORTS_MAX) this.reports.delete(oldest);
    return touches;
  }

  /** Says nothing of older ones: a leader that has yet to begin ignores reports. */
  reportConfirmed(number: number): void {
    const report = this.reports.get(number);
    for (const other of this.reports.keys()) if (other <= number) this.reports.delete(other);
    if (report === undefined) return;
    for (const [observer, theirs] of report) {
      for (const one of theirs) observer.confirmReport(one);
    }
  }

  ask(observer: RelayedObserver, relayEpoch: number, number: number): void {
    if (!this.isOpen(relayEpoch) || this.asking.length >= INDEX_REQUESTS_MAX) return;
    this.asking.push({ observer, number });
  }

  /** One question for all that were asked in this turn; below 0, to tell it from this replica's. */
  takeIndexRequest(): number | null {
    if (this.asking.length === 0) return null;
    const number = --this.lastIndexRequest;
    this.questions.set(number, this.asking);
    this.asking = [];
    const [oldest] = this.questions.keys();
    if (oldest !== undefined && this.questions.size > REPORTS_MAX) this.questions.delete(oldest);
    return number;
  }

  answered(number: number, slot: number): void {
    const asked = this.questions.get(number);
    this.questions.delete(number);
    for (const one of asked ?? []) one.observer.sendReadIndex(one.number, slot);
  }

  marked(origin: number, number: number, slot: number): void {
    this.chunks.marked(origin, number);
    this.observers.get(origin)?.marked(number, slot);
  }
}
