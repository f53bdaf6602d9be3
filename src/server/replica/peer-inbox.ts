import { viewOf } from '../../common/base/bytes.ts';
import type { Writer } from '../../common/base/writer.ts';
import type {
  ReceivedConfirmation,
  SessionReport,
  Withheld,
} from '../../core/liveness/messages.ts';
import { type Ballot, sameBallot } from '../../core/paxos/ballot.ts';
import type { Message } from '../../core/paxos/messages.ts';
import type { PaxosStatus } from '../../core/paxos/status.ts';
import type { State } from '../../core/state/state.ts';
import type { ConsensusTimer } from './consensus-timer.ts';
import type { DigestCheck } from './digests/digest-check.ts';
import type { StateDigest } from './digests/digest-votes.ts';
import type { LeaderTracker } from './leader-tracker.ts';
import type { Forwarder, ForwarderOptions } from './pipeline/forwarder.ts';
import type { ReceivedBuffers } from './pipeline/received-buffers.ts';
import type { LeaseDriver } from './sessions/lease-driver.ts';

export interface PeerInboxOptions extends ForwarderOptions {
  readonly state: State;
  readonly timer: ConsensusTimer;
  readonly leader: LeaderTracker;
  readonly forwarder: Forwarder;
  readonly received: ReceivedBuffers;
  readonly liveness: LeaseDriver;
  readonly digests: DigestCheck;
}

/**
 * Handles input from other replicas; `PeerPort` is the outgoing side. A request for the leader
 * names a ballot and is ignored under any other.
 */
export class PeerInbox {
  private readonly options: PeerInboxOptions;

  constructor(options: PeerInboxOptions) {
    this.options = options;
  }

  /** `buffer` is the pooled memory that the message refers to. */
  onMessage(from: number, message: Message, buffer?: Writer): void {
    const { paxos, state, turn, received, leader, timer } = this.options;
    if (!isFromVoter(message, paxos.status, state)) return;
    const { lastSlot } = paxos.status;
    timer.beforeMessage(message.type === 'heartbeat');
    paxos.receive(from, message);
    if (message.type === 'accepted') leader.noteAcknowledgement(from);
    if (message.type === 'prepare') received.forget();
    if (message.type === 'accept' && buffer !== undefined && paxos.status.lastSlot > lastSlot) {
      received.retain(message.entries, buffer);
    }
    turn.wake();
  }

  /** A part of a frame has arrived. It shows that the peer is alive, and nothing more. */
  onBytes(from: number): void {
    this.options.paxos.receiveBytes(from);
  }

  /** False if the bytes are not valid commands, so the sender cannot be trusted. */
  onForward(
    from: number,
    ballot: Ballot,
    number: number,
    bytes: Uint8Array,
    buffer?: Writer,
  ): boolean {
    const { leader, turn, proposals } = this.options;
    if (!leader.leadsUnder(ballot)) return true;
    turn.wake();
    return proposals.arrive(from, number, bytes, viewOf(bytes), 0, bytes.length, buffer);
  }

  /** Relays a chunk from an observer connected to this replica; false if it is malformed. */
  relayChunk(origin: number, relayEpoch: number, number: number, bytes: Uint8Array): boolean {
    const { turn, forwarder } = this.options;
    turn.wake();
    return forwarder.relayChunk(origin, relayEpoch, number, bytes);
  }

  onReport(from: number, ballot: Ballot, report: SessionReport, isEndorsed = false): void {
    const { leader, leadership, turn } = this.options;
    if (!leader.leadsUnder(ballot) || !leader.tracksSessions) return;
    leadership.onReport(from, report, isEndorsed);
    turn.wake();
  }

  /** From the leader, on a path that may have overtaken entries. */
  onConfirmation(confirmation: ReceivedConfirmation): void {
    this.options.liveness.receive(confirmation);
  }

  /** From this replica as the leader, or from the voter of this dynamic observer. */
  onReportConfirmed(number: number, withheld: readonly Withheld[]): void {
    this.options.liveness.confirm(number, withheld);
  }

  onEndorsementRequest(from: number, ballot: Ballot, request: number): void {
    const { paxos, peers } = this.options;
    if (paxos.status.endorses(ballot)) peers().endorse?.(from, ballot, request);
  }

  onEndorsement(from: number, ballot: Ballot, request: number): void {
    const { paxos, turn } = this.options;
    paxos.receiveEndorsement(from, ballot, request);
    turn.wake();
  }

  onReadIndexRequest(from: number, ballot: Ballot, number: number, isEndorsed: boolean): void {
    const { leader, paxos, leadership, turn } = this.options;
    if (!leader.leadsUnder(ballot)) return;
    if (paxos.status.isOpen) leadership.onReadIndexRequest(from, number, isEndorsed);
    else if (!leader.wasOpen) leadership.earlyIndexRequests.push({ peer: from, number });
    turn.wake();
  }

  onReadIndex(number: number, slot: number): void {
    const { relay, readIndexes, state } = this.options;
    relay.answered(number, slot);
    readIndexes.answered(number, slot);
    readIndexes.applied(state.slot);
  }

  onDigests(from: number, ballot: Ballot, received: readonly StateDigest[]): void {
    const { leader, digests } = this.options;
    if (leader.leadsUnder(ballot)) digests.onDigests(from, received);
  }

  onDigestMismatch(from: number, ballot: Ballot, digest: StateDigest): void {
    const { forwarder, digests } = this.options;
    const { leaderId, leaderBallot } = forwarder;
    if (from === leaderId && sameBallot(ballot, leaderBallot)) digests.onDigestMismatch(digest);
  }

  /** The connection to a peer is new: frames in flight on the old one may be lost. */
  onConnected(peer: number): void {
    const { paxos, forwarder, leader, turn } = this.options;
    paxos.connected(peer);
    if (peer === forwarder.leaderId) leader.resendPending();
    turn.wake();
  }

  /** Reports in flight to the peer may be lost, or be overtaken by the next ones. */
  onReturnPathChanged(peer: number): void {
    const { forwarder, leader } = this.options;
    if (peer === forwarder.leaderId) leader.resendReports();
  }

  onDisconnected(peer: number): void {
    const { paxos, leader, turn } = this.options;
    leader.noteDisconnection(peer);
    paxos.disconnected(peer);
    turn.wake();
  }
}

/**
 * False for a promise that may come from a replaced replica. A configuration is in force as soon as
 * its stop-sign is decided, and counts votes by server id, but the replica identity for each id is
 * known only once the stop-sign has been applied.
 *
 * Suppose that server 3 was replaced and its old replica keeps running. Server 2, lagging in apply,
 * is elected by itself and the old 3, and the two decide and acknowledge a write. When 2 dies,
 * server 1 and the new 3 form a quorum that lacks the write. So promises are ignored until the
 * stop-sign is applied; the candidate requests them again at each heartbeat.
 *
 * Only the applied state shows this. A replica that has joined or lost part of its log knows the
 * configuration long before it has the stop-sign, and can campaign as soon as it has fetched it.
 */
export function isFromVoter(
  { type }: Pick<Message, 'type'>,
  { configuration }: Pick<PaxosStatus, 'configuration'>,
  { membership }: Pick<State, 'membership'>,
): boolean {
  // The first configuration replaces no replica, and a standalone server's log records it late.
  return type !== 'promise' || (membership?.number ?? 1) >= configuration.id;
}
