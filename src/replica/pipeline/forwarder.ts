import { viewOf } from '../../base/bytes.ts';
import type { Clock } from '../../io/clock.ts';
import type { Touch } from '../../liveness/messages.ts';
import { type Ballot, NO_BALLOT } from '../../paxos/ballot.ts';
import type { Paxos } from '../../paxos/paxos.ts';
import type { Leadership } from '../leadership.ts';
import type { PeerPort } from '../peer-port.ts';
import type { Freshness } from '../sessions/freshness.ts';
import type { LocalSessions } from '../sessions/local-sessions.ts';
import type { Chunk, Outbox } from './outbox.ts';
import { areSubmittable, type ProposalQueue } from './proposal-queue.ts';
import type { ReadIndexQueue } from './read-index-queue.ts';
import type { Relay } from './relay.ts';

export interface ForwarderOptions {
  readonly serverId: number;
  readonly paxos: Paxos;
  readonly peers: PeerPort;
  readonly clock: Clock;
  readonly outbox: Outbox;
  readonly proposals: ProposalQueue;
  readonly readIndexes: ReadIndexQueue;
  readonly freshness: Freshness;
  readonly sessions: LocalSessions;
  readonly leadership: Leadership;
  readonly relay: Relay;
}

/**
 * Sends the leader the commands, session reports and read index requests of this replica and of its
 * dynamic observers. On the leader itself, it makes direct calls.
 */
export class Forwarder {
  leaderId: number | null = null;
  leaderBallot: Ballot = NO_BALLOT;
  private readonly options: ForwarderOptions;

  constructor(options: ForwarderOptions) {
    this.options = options;
  }

  /** Sends what has accumulated in this turn. */
  route(): void {
    const { leaderId, leaderBallot } = this;
    const { outbox, relay, peers } = this.options;
    if (leaderId === null) return;
    while (peers.takesCommands?.(leaderId) ?? true) {
      const own = outbox.next();
      const relayed = relay.chunks.next();
      if (own === null && relayed === null) break;
      if (own !== null) this.forward(leaderId, own);
      if (relayed === null) continue;
      const { origin, number, bytes } = relayed;
      peers.relay(leaderId, leaderBallot, origin, number, bytes);
    }
    this.requestReadIndex();
  }

  /**
   * Queues an observer's chunk, which is sent in the next turn at the earliest. Returns false if it
   * is malformed. That is checked here because the leader would blame this replica.
   */
  relayChunk(origin: number, relayEpoch: number, number: number, bytes: Uint8Array): boolean {
    const { proposals, relay, serverId } = this.options;
    const { leaderId } = this;
    const view = viewOf(bytes);
    if (!areSubmittable(view, 0, bytes.length)) return false;
    if (leaderId === null || !relay.isOpen(relayEpoch)) return true;
    if (leaderId !== serverId) relay.chunks.add({ origin, number, bytes });
    else proposals.arrive(origin, number, bytes, view, 0, bytes.length);
    return true;
  }

  /** Reports this replica's active sessions to the leader. */
  reportTouches(which: 'all' | 'awaited'): void {
    const { paxos, freshness, sessions, relay, clock } = this.options;
    if (this.leaderId === null || paxos.isAlone || !this.mayReport) return;
    const nowMs = clock.monotonicMs();
    const report =
      which === 'all' || freshness.needsFullReport
        ? freshness.report(sessions.values(), nowMs)
        : freshness.reportAwaited((one) => sessions.get(one.high, one.low) === one, nowMs);
    if (report === null) return;
    this.report(report.number, [...report.sessions, ...relay.takeReport(report.number)]);
  }

  /** Sends the observers' reports within a tick, because the extra hop has already delayed them. */
  relayReports(): void {
    const { freshness, relay } = this.options;
    if (this.leaderId === null || !relay.hasReports || !this.mayReport) return;
    const number = freshness.nextNumber();
    this.report(number, relay.takeReport(number));
  }

  private forward(leaderId: number, chunk: Chunk): void {
    const { proposals, serverId, peers } = this.options;
    const { number, commands } = chunk;
    if (leaderId !== serverId) peers.forward(leaderId, this.leaderBallot, chunk);
    else proposals.arrive(leaderId, number, commands.bytes, commands.view, 0, commands.at);
  }

  /** A leader cannot confirm its leadership with a quorum until it has opened. */
  private get mayAsk(): boolean {
    const { serverId, paxos } = this.options;
    return this.leaderId !== serverId || paxos.isOpen;
  }

  private get mayReport(): boolean {
    const { serverId, leadership } = this.options;
    return this.mayAsk && (this.leaderId !== serverId || leadership.hasBegun);
  }

  private report(number: number, touches: readonly Touch[]): void {
    const { leaderId, leaderBallot } = this;
    const { serverId, peers, leadership, paxos } = this.options;
    if (leaderId === null) return;
    if (leaderId === serverId) leadership.onReport(leaderId, number, touches);
    else peers.report(leaderId, leaderBallot, number, touches, paxos.endorses(leaderBallot));
  }

  private requestReadIndex(): void {
    const { readIndexes, relay, clock } = this.options;
    if (!this.mayAsk) return;
    this.ask(readIndexes.takeIndexRequest(clock.monotonicMs()));
    this.ask(relay.takeIndexRequest());
  }

  private ask(number: number | null): void {
    const { leaderId, leaderBallot } = this;
    const { serverId, peers, leadership } = this.options;
    if (leaderId === null || number === null) return;
    if (leaderId === serverId) leadership.onReadIndexRequest(leaderId, number);
    else peers.requestReadIndex(leaderId, leaderBallot, number);
  }
}
