import { RESETS_DECIDED, type SessionKey, type Withheld } from '../../../core/liveness/messages.ts';
import type { PendingReset } from '../../../core/liveness/session-tracker.ts';
import type { Paxos } from '../../../core/paxos/paxos.ts';
import type { PeerPort } from '../peer-port.ts';

/** The part of `Paxos` that `LeaseConfirmationQueue` uses. */
export type Confirming = Pick<Paxos, 'confirm' | 'status'>;

/** A session report, as the leader has received it. */
export interface ReceivedReport {
  readonly peer: number;
  readonly number: number;
  /** See `SessionReport`. */
  readonly acceptsWithheld: boolean;
  /** Without that, this mark must be decided first. It follows all age resets so far. */
  readonly mark: number;
  /** Its sender had promised no higher ballot when it sent the report. */
  readonly isEndorsed: boolean;
  /** See `ReportReceipt`. */
  readonly pendingResets: readonly PendingReset[];
  readonly unknown: readonly SessionKey[];
  readonly endedSlot: number;
}

/** Receives the confirmations of the leader's own reports. */
export interface OwnConfirmations {
  onReportConfirmed(number: number, withheld: readonly Withheld[]): void;
}

interface Waiting extends ReceivedReport {
  /** A quorum must answer this heartbeat or this request for endorsement; 0 if it need not. */
  readonly probe: number;
  readonly request: number;
}

/**
 * The reports that wait on the leader until a write quorum is known to have promised no higher
 * ballot when they were sent. The README of `liveness` lists the three kinds of evidence.
 */
export class LeaseConfirmationQueue {
  private readonly paxos: Confirming;
  private readonly peers: () => PeerPort;
  private readonly serverId: number;
  /**
   * The waiting reports, by sender, because confirming a report makes its sender discard the
   * earlier ones.
   */
  private readonly queues = new Map<number, Waiting[]>();
  /** For each replica with withheld sessions, the first mark that lets one of them be confirmed. */
  private readonly awaitedMarks = new Map<number, number>();
  private lastRequest = 0;
  /** The probe of the latest report that needs one, now and at the last tick. */
  private lastProbe = 0;
  private probeAtTick = 0;

  constructor(paxos: Confirming, peers: () => PeerPort, serverId: number) {
    this.paxos = paxos;
    this.peers = peers;
    this.serverId = serverId;
  }

  add(report: ReceivedReport): void {
    const { paxos, queues } = this;
    const hasQuorum = report.isEndorsed && paxos.status.decidesWith(report.peer);
    if (!hasQuorum) this.lastProbe = paxos.confirm();
    const waiting = hasQuorum
      ? { ...report, probe: 0, request: 0 }
      : { ...report, probe: this.lastProbe, request: this.lastRequest + 1 };
    const queue = queues.get(report.peer);
    if (queue === undefined) queues.set(report.peer, [waiting]);
    else queue.push(waiting);
  }

  /** Requests endorsements once a heartbeat has been unanswered for a whole tick. */
  tick(): void {
    const { paxos, peers, serverId, probeAtTick } = this;
    this.probeAtTick = this.lastProbe;
    if (probeAtTick <= paxos.status.confirmedProbe) return;
    this.lastProbe = this.probeAtTick = 0;
    this.lastRequest++;
    for (const { id } of paxos.status.configuration.quorums.voters)
      if (id !== serverId) peers().requestEndorsement?.(id, paxos.status.ballot, this.lastRequest);
  }

  /** Removes and answers the reports that are confirmed. */
  answer(passedMark: number, own: OwnConfirmations): void {
    if (this.queues.size === 0 && this.awaitedMarks.size === 0) return;
    const { confirmedProbe, endorsedRequest } = this.paxos.status;
    for (const [peer, mark] of this.awaitedMarks) {
      if (mark > passedMark) continue;
      this.awaitedMarks.delete(peer);
      this.send(peer, RESETS_DECIDED, 0, [], own);
    }
    for (const [peer, queue] of this.queues) {
      for (let first = queue[0]; first !== undefined; first = queue[0]) {
        const hasQuorum = first.probe <= confirmedProbe || first.request <= endorsedRequest;
        if (!hasQuorum || (!first.acceptsWithheld && first.mark > passedMark)) break;
        queue.shift();
        const { number, unknown, endedSlot, acceptsWithheld } = first;
        if (acceptsWithheld) this.send(peer, number, 0, this.withheldOf(first, passedMark), own);
        else this.send(peer, number, unknown.length > 0 ? endedSlot : 0, [], own);
      }
      if (queue.length === 0) this.queues.delete(peer);
    }
  }

  clear(): void {
    this.queues.clear();
    this.awaitedMarks.clear();
    this.lastProbe = this.probeAtTick = 0;
  }

  private withheldOf(report: ReceivedReport, passedMark: number): Withheld[] {
    const { peer, unknown, pendingResets, endedSlot } = report;
    const withheld = unknown.map(({ high, low }) => ({ high, low, untilSlot: endedSlot }));
    for (const { high, low, mark } of pendingResets) {
      if (mark <= passedMark) continue;
      withheld.push({ high, low, untilSlot: Number.POSITIVE_INFINITY });
      this.awaitedMarks.set(peer, Math.min(mark, this.awaitedMarks.get(peer) ?? mark));
    }
    return withheld;
  }

  private send(
    peer: number,
    number: number,
    endedSlot: number,
    withheld: readonly Withheld[],
    own: OwnConfirmations,
  ): void {
    const { decidedSlot } = this.paxos.status;
    if (peer === this.serverId) own.onReportConfirmed(number, withheld);
    else this.peers().confirmReport(peer, { number, decidedSlot, endedSlot, withheld });
  }
}
