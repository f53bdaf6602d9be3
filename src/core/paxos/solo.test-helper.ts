import type { Anchor } from '../../common/base/anchor.ts';
import { Writer } from '../../common/base/writer.ts';
import { type Ballot, NO_BALLOT } from './ballot.ts';
import { NO_HASH, testChain, testCrc } from './chain.test-helper.ts';
import { beginStopSign, type Configuration } from './configuration.ts';
import type { Election } from './election.ts';
import { type Entry, EntryKind } from './entry.ts';
import type { Message } from './messages.ts';
import { emptyOutput, NO_OUTPUT, type PaxosOutput } from './output.ts';
import { Paxos } from './paxos.ts';
import type { PaxosOptions, PaxosState } from './paxos-state.ts';
import type { FollowerProgress } from './progress.ts';
import type { QuorumSpec } from './quorum.ts';
import { singleNodeOptions } from './single-node.test-helper.ts';

export const FIVE: readonly number[] = [1, 2, 3, 4, 5];
/** With it the timeouts adapt. */
export const PATIENT = { adaptiveTimeouts: { syncTicks: 100, resetTicks: 1_000 } };
/** With it the first timeout is 10 ticks and each later one 59, instead of 1 and 40. */
export const LATEST = { random: (below: number): number => below - 1 };

export function ballot(round: number, replica: number): Ballot {
  return { round, replica };
}

export function configuration(
  id: number,
  ids: readonly number[] = [1, 2, 3],
  sizes: Partial<QuorumSpec> = {},
): Configuration {
  const voters = ids.map((voter) => ({ id: voter, weight: 1, group: 0 }));
  const quorums = { voters, electionSize: 0, writeSize: 0, hierarchical: false, ...sizes };
  return { id, quorums, observers: [] };
}

export function stopSignOf(next: Configuration): Uint8Array {
  const writer = new Writer();
  beginStopSign(writer, next);
  return writer.written().slice();
}

/**
 * A digit is the stop-sign of that configuration, `L` a long batch, and another letter one byte.
 */
export function logOf(letters: string): Entry[] {
  let previous = NO_HASH;
  return [...letters].map((letter, i) => {
    const isStopSign = letter <= '9';
    const kind = isStopSign ? EntryKind.configuration : EntryKind.batch;
    const body = isStopSign
      ? stopSignOf(configuration(Number(letter)))
      : new Uint8Array(letter === 'L' ? 70_000 : 1).fill(letter.charCodeAt(0));
    previous = testChain(previous, i + 1, 1, kind, 2, body);
    return { slot: i + 1, round: 1, replica: 2, kind, body, crc: testCrc(body), hash: previous };
  });
}

export function endOf(letters: string): Anchor {
  const { slot = 0, hash = NO_HASH } = logOf(letters).at(-1) ?? {};
  return { slot, hash };
}

/** The fields of a message that carries the entries `added` after the log `before`. */
export function part(before: string, added: string) {
  const entries = logOf(before + added).slice(before.length);
  return { after: endOf(before), entries, hash: endOf(before + added).hash };
}

export interface Setup extends Partial<PaxosOptions> {
  /** The applied part of the log, which is not in memory, and the rest. */
  readonly snapshot?: string;
  readonly log?: string;
  readonly voters?: readonly number[];
  readonly sizes?: Partial<QuorumSpec>;
  readonly configurationId?: number;
  readonly accepted?: Ballot;
  readonly promised?: Ballot;
  readonly rolledBackIn?: number;
}

/** Server 1 of three. Its log, if it has one, was accepted from server 2 in round 1. */
export function optionsOf(setup: Setup = {}): PaxosOptions {
  const { snapshot = '', log = '', configurationId = 1, rolledBackIn } = setup;
  const { accepted = snapshot + log === '' ? NO_BALLOT : ballot(1, 2) } = setup;
  const state = {
    promised: setup.promised ?? accepted,
    accepted,
    configuration: configuration(configurationId, setup.voters, setup.sizes),
    rolledBackIn,
  };
  const { after: applied, entries } = part(snapshot, log);
  return {
    ...singleNodeOptions(testChain),
    retainBytes: 1_000_000,
    state,
    applied,
    entries,
    ...setup,
  };
}

const REPLIES = new Set(['promise', 'nack', 'heartbeatReply']);
const DEFAULTS = {
  ...part('', ''),
  accepted: NO_BALLOT,
  promised: NO_BALLOT,
  last: 0,
  decided: 0,
  probe: 1,
  granted: true,
  synced: true,
  isFirst: true,
  isLast: true,
  behind: false,
  isCorrupt: false,
};

/** One core, whose peers and disk the test plays. Each event replaces `output`. */
export class Solo {
  readonly paxos: Paxos;
  readonly core: PaxosState;
  readonly election: Election;
  output: PaxosOutput = emptyOutput();
  /** While true, no write completes before `resumeDisk`. */
  isDiskStalled = false;
  /** The latest heartbeat that it has sent. */
  probe = 0;
  private askedFor = NO_BALLOT;
  private writes = 0;
  private writesDone = 0;

  constructor(setup: Setup = {}) {
    this.paxos = new Paxos(optionsOf(setup));
    const insides = this.paxos as unknown as { core: PaxosState; election: Election };
    this.core = insides.core;
    this.election = insides.election;
    this.step(() => {});
  }

  step(event: (paxos: Paxos) => void, times = 1): this {
    this.output = emptyOutput();
    for (let i = 0; i < times; i++) {
      event(this.paxos);
      this.settle();
    }
    return this;
  }

  tick(times = 1): this {
    return this.step((paxos) => paxos.tick(), times);
  }

  bytes(from: number): this {
    return this.step((paxos) => paxos.receiveBytes(from));
  }

  stallDisk(): this {
    this.isDiskStalled = true;
    return this;
  }

  resumeDisk(): this {
    this.isDiskStalled = false;
    return this.step(() => {});
  }

  /** A reply has the ballot that it answers, and another message its sender's ballot of round 1. */
  receive(from: number, type: Message['type'], fields: object = {}): this {
    const own = REPLIES.has(type) ? this.paxos.status.promised : ballot(1, from);
    const base = {
      ballot: type === 'preVoteReply' ? this.askedFor : own,
      configurationId: this.paxos.status.configuration.id,
    };
    const message = { ...DEFAULTS, type, ...base, ...fields } as Message;
    return this.step((paxos) => paxos.receive(from, message));
  }

  learn(before: string, added: string): this {
    const { after, entries, hash } = part(before, added);
    return this.step((paxos) => paxos.learn(after, entries, hash));
  }

  /** Proposes batches of one byte, all in one turn. */
  propose(count = 1): this {
    return this.step((paxos) => {
      for (let i = 0; i < count; i++) paxos.propose(EntryKind.batch, new Uint8Array(1));
    });
  }

  /** A follower acknowledges this leader's log up to `slot`. */
  acknowledge(from: number, slot = this.paxos.status.lastSlot, fields: object = {}): this {
    const { paxos } = this;
    const hash = paxos.status.hashAt(slot) ?? NO_HASH;
    return this.receive(from, 'accepted', { ballot: paxos.status.ballot, slot, hash, ...fields });
  }

  /** A follower that has the whole log answers the latest heartbeat. */
  reply(from: number, fields: object = {}): this {
    const { lastSlot: last, decidedSlot: decided } = this.paxos.status;
    return this.receive(from, 'heartbeatReply', { probe: this.probe, last, decided, ...fields });
  }

  /** Doubles the election timeout to 80 ticks. It needs `PATIENT`. */
  raiseTimeout(): this {
    this.core.adaptiveTimeouts.electionFailed();
    this.core.adaptiveTimeouts.electionFailed();
    return this;
  }

  sent(type: Message['type'], to?: number): Message[] {
    const sends = this.output.sends.filter((one) => one.to === (to ?? one.to));
    return sends.map(({ message }) => message).filter((message) => message.type === type);
  }

  recipients(type: Message['type']): number[] {
    return this.output.sends.filter(({ message }) => message.type === type).map(({ to }) => to);
  }

  /** Ticks until it sends a pre-vote, and returns how long that took. */
  ticksToPreVote(): number {
    for (let ticks = 1; ticks <= 200; ticks++) {
      if (this.tick().sent('preVote').length > 0) return ticks;
    }
    return Number.POSITIVE_INFINITY;
  }

  progressOf(peer: number): FollowerProgress {
    return [...this.paxos.status.progress].find(({ id }) => id === peer) as FollowerProgress;
  }

  get peers(): number[] {
    const { voters } = this.paxos.status.configuration.quorums;
    return voters.map(({ id }) => id).filter((id) => id !== this.core.id);
  }

  private settle(): void {
    for (;;) {
      const output = this.paxos.drain();
      if (output !== NO_OUTPUT) this.collect(output);
      if (this.isDiskStalled || this.writesDone === this.writes) return;
      this.writesDone = this.writes;
      this.paxos.written(this.writes);
    }
  }

  private collect({
    writes,
    sends,
    decided,
    fetchFrom,
    corruptFrom,
    corruptSlot,
  }: PaxosOutput): void {
    this.writes += writes.length;
    this.output.writes.push(...writes);
    this.output.sends.push(...sends);
    this.output.decided.push(...decided);
    this.output.fetchFrom ??= fetchFrom;
    this.output.corruptFrom ??= corruptFrom;
    this.output.corruptSlot ??= corruptSlot;
    for (const { message } of sends) {
      if (message.type === 'preVote') this.askedFor = message.ballot;
      if (message.type === 'heartbeat') this.probe = message.probe;
    }
  }
}

/** It has just had a heartbeat from server 2, whose log it has accepted in round 1. */
export function following(setup: Setup = {}): Solo {
  return new Solo({ accepted: ballot(1, 2), ...setup }).receive(2, 'heartbeat');
}

/** It has sent its prepares, and has only its own promise. */
export function campaigning(setup: Setup = {}): Solo {
  const solo = new Solo(setup);
  solo.ticksToPreVote();
  for (const id of solo.peers) solo.receive(id, 'preVoteReply');
  return solo;
}

/** It leads, and every follower has acknowledged its opening and answered its heartbeat. */
export function leading(setup: Setup = {}): Solo {
  const solo = campaigning(setup);
  const { paxos, peers } = solo;
  const promise = { after: paxos.status.learnFrom, decided: paxos.status.decidedSlot };
  for (const id of peers) solo.receive(id, 'promise', promise);
  // With five voters it checks the promises.
  for (const id of peers) solo.receive(id, 'preVoteReply', { promised: paxos.status.promised });
  solo.step(() => paxos.propose(EntryKind.opening, new Uint8Array(1)));
  for (const id of peers) solo.acknowledge(id).reply(id);
  return solo;
}

/** Records the arguments of each later call of a method. */
export function callsOf<T extends object>(target: T, method: keyof T): unknown[][] {
  const calls: unknown[][] = [];
  const original = (target[method] as (...values: unknown[]) => unknown).bind(target);
  const recording = (...values: unknown[]): unknown => {
    calls.push(values);
    return original(...values);
  };
  Object.assign(target, { [method]: recording });
  return calls;
}
