import { viewOf } from '../../../common/base/bytes.ts';
import type { Clock } from '../../../common/io/clock.ts';
import type { Touch } from '../../../core/liveness/messages.ts';
import { type Ballot, NO_BALLOT } from '../../../core/paxos/ballot.ts';
import type { Paxos } from '../../../core/paxos/paxos.ts';
import type { LeaderDuties } from '../leader-duties.ts';
import type { PeerPort } from '../peer-port.ts';
import type { EventLoopTurn } from '../turn.ts';
import type { Chunk, Outbox } from './outbox.ts';
import { areSubmittable, type ProposalQueue } from './proposal-queue.ts';
import type { ReadIndexQueue } from './read-index-queue.ts';
import type { ObserverRelay } from './relay.ts';

export interface ForwarderOptions {
  readonly serverId: number;
  readonly paxos: Paxos;
  readonly peers: () => PeerPort;
  readonly clock: Clock;
  readonly outbox: Outbox;
  readonly proposals: ProposalQueue;
  readonly readIndexes: ReadIndexQueue;
  readonly turn: EventLoopTurn;
  readonly leadership: LeaderDuties;
  readonly relay: ObserverRelay;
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
    while (peers().takesCommands?.(leaderId) ?? true) {
      const own = outbox.next();
      const relayed = relay.chunks.next();
      if (own === null && relayed === null) break;
      if (own !== null) this.forward(leaderId, own);
      if (relayed === null) continue;
      const { origin, number, bytes } = relayed;
      peers().relay(leaderId, leaderBallot, origin, number, bytes);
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

  /** Another replica leads. */
  get isRemote(): boolean {
    return this.leaderId !== this.options.serverId;
  }

  get mayReport(): boolean {
    if (this.leaderId === null) return false;
    return this.isRemote || (this.mayAsk && this.options.leadership.hasBegun);
  }

  /** A leader that is alone sees the activity of its own sessions directly. */
  get reportsOwnSessions(): boolean {
    return this.mayReport && !this.options.paxos.status.isAlone;
  }

  /** Sends a report with these touches and those of the dynamic observers. */
  report(number: number, own: readonly Touch[]): void {
    const { leaderId, leaderBallot } = this;
    const { peers, leadership, paxos, relay, turn } = this.options;
    if (leaderId === null) return;
    const { acceptsWithheld } = relay;
    const report = { number, touches: [...own, ...relay.takeReport(number)], acceptsWithheld };
    if (this.isRemote)
      peers().report(leaderId, leaderBallot, report, paxos.status.endorses(leaderBallot));
    else {
      leadership.onReport(leaderId, report);
      turn.wake();
    }
  }

  private forward(leaderId: number, chunk: Chunk): void {
    const { proposals, serverId, peers } = this.options;
    const { number, commands } = chunk;
    if (leaderId !== serverId) peers().forward(leaderId, this.leaderBallot, chunk);
    else proposals.arrive(leaderId, number, commands.bytes, commands.view, 0, commands.at);
  }

  /** A leader cannot confirm its leadership with a quorum until it has opened. */
  private get mayAsk(): boolean {
    const { serverId, paxos } = this.options;
    return this.leaderId !== serverId || paxos.status.isOpen;
  }

  private requestReadIndex(): void {
    const { readIndexes, relay, clock } = this.options;
    if (!this.mayAsk) return;
    this.ask(readIndexes.takeIndexRequest(clock.monotonicMs()));
    this.ask(relay.takeIndexRequest());
  }

  private ask(number: number | null): void {
    const { leaderId, leaderBallot } = this;
    const { serverId, peers, leadership, paxos } = this.options;
    if (leaderId === null || number === null) return;
    if (leaderId === serverId) leadership.onReadIndexRequest(leaderId, number);
    else
      peers().requestReadIndex(leaderId, leaderBallot, number, paxos.status.endorses(leaderBallot));
  }
}
