import type { Clock } from '../../common/io/clock.ts';
import { each, SlicedWorkQueue, slicesOf } from '../../common/io/slices.ts';
import { Op } from '../../common/protocol/constants.ts';
import { EXPIRY_SLACK, type SessionExpiryQueue, type Timer } from '../../core/liveness/expiry.ts';
import type { SessionReport } from '../../core/liveness/messages.ts';
import { type AgeChange, SessionTracker } from '../../core/liveness/session-tracker.ts';
import { CommandKind } from '../../core/state/command.ts';
import type { ApplyOutcome } from '../../core/state/outcome.ts';
import type { State } from '../../core/state/state.ts';
import type { PeerPort } from './peer-port.ts';
import type { ProposalQueue } from './pipeline/proposal-queue.ts';
import {
  type Confirming,
  LeaseConfirmationQueue,
  type OwnConfirmations,
} from './sessions/confirmations.ts';

/** A read index request that awaits confirmation. */
interface Question {
  readonly probe: number;
  readonly peer: number;
  readonly number: number;
  readonly slot: number;
}

/** Receives the answers to this replica's own requests. */
export interface OwnAnswers extends OwnConfirmations {
  onReadIndex(number: number, slot: number): void;
}

/** The result of a request to expire a session, which only a leader can do. */
export type Expiring = 'proposed' | 'noSession' | 'notLeading';

/** The `sessionLow` that distinguishes an age reset's mark from a chunk's. */
export const AGES_MARK = 1;
/** The most session ages in one command, because apply can pause only between commands. */
const AGES_PER_COMMAND = 512;
/** In the units of `Work`. Most of it is closing the session's local connection, if any. */
const EXPIRE_COST = 40;
const PENDING_BYTES_MAX = 262_144;

/** The leader's duties: session expiry, read indexes and the genesis of a converted log. */
export class LeaderDuties {
  private readonly tracker: SessionTracker;
  private readonly state: State;
  private readonly paxos: Confirming;
  private readonly proposals: ProposalQueue;
  private readonly clock: Clock;
  private readonly hasPeers: boolean;
  private readonly peers: () => PeerPort;
  private readonly serverId: number;
  private readonly conversionCommand: Uint8Array | null;
  private readonly reports: LeaseConfirmationQueue;
  /** The read index requests that wait for a quorum to confirm the leadership. */
  private readonly questions: Question[] = [];
  /** Requests that came before the opening was decided, when the decided slot was not yet known. */
  readonly earlyIndexRequests: Pick<Question, 'peer' | 'number'>[] = [];
  private readonly expiries: SlicedWorkQueue;
  /** Counts the calls of `cancelExpiries`. */
  private cancellations = 0;
  /** True while this replica leads with a state that is no older than its leadership. */
  hasBegun = false;
  /**
   * Session timers start once this slot is applied; null if they have started or when not leading.
   */
  private startsAt: number | null = null;
  /** The decided slot at the last sweep for expired sessions. */
  private sweptSlot = 0;

  constructor(options: {
    state: State;
    paxos: Confirming;
    proposals: ProposalQueue;
    clock: Clock;
    hasPeers: boolean;
    peers: () => PeerPort;
    sweepEveryMs: number;
    serverId: number;
    /** Differs between instances, as for the outbox, so that earlier marks are ignored. */
    firstNumber: number;
    /** The genesis command that turns a standalone server into an ensemble, if not yet logged. */
    conversionCommand: Uint8Array | null;
  }) {
    this.state = options.state;
    this.paxos = options.paxos;
    this.proposals = options.proposals;
    this.clock = options.clock;
    this.hasPeers = options.hasPeers;
    this.peers = options.peers;
    this.serverId = options.serverId;
    this.conversionCommand = options.conversionCommand;
    this.reports = new LeaseConfirmationQueue(options.paxos, options.peers, options.serverId);
    this.expiries = new SlicedWorkQueue(slicesOf(options.clock));
    const { sessions, slot } = options.state;
    this.tracker = new SessionTracker(sessions, options.sweepEveryMs, options.firstNumber, slot);
    this.startSessionTimers();
  }

  get expiry(): SessionExpiryQueue {
    return this.tracker.expiry;
  }

  /** This replica begins to lead. */
  begin(): void {
    this.startsAt = this.paxos.status.decidedSlot;
    for (const { peer, number } of this.earlyIndexRequests.splice(0))
      this.onReadIndexRequest(peer, number);
  }

  /**
   * True once everything decided before this leadership has been applied. Until then no report is
   * accepted and no session expires, because a leader with a slow disk may have a stale state. A
   * session logged there as silent for three quarters of its timeout, but active since, would get
   * only one quarter. A session that stayed silent would get younger with each new leader, or would
   * look active by a follower's timers if a report arrived in the turn of the opening.
   */
  get isDue(): boolean {
    return this.startsAt !== null && this.state.slot >= this.startsAt;
  }

  /** Starts all session timers, at this leader's first commit. */
  startSessionTimers(): SessionExpiryQueue {
    this.hasBegun = this.startsAt !== null;
    this.startsAt = null;
    const ensemble = { hasPeers: this.hasPeers, logsAges: !this.paxos.status.isAlone };
    this.tracker.start(this.clock.monotonicMs(), ensemble);
    return this.expiry;
  }

  /** Drops the expiries that wait for a slice. Only `startSessionTimers` times them again. */
  cancelExpiries(): void {
    this.cancellations++;
  }

  stop(): void {
    this.cancelExpiries();
    this.hasBegun = false;
    this.startsAt = null;
    this.reports.clear();
    this.questions.length = 0;
    this.earlyIndexRequests.length = 0;
    this.tracker.stop();
  }

  /** Handles a session report from a peer or from this replica. */
  onReport(peer: number, report: SessionReport, isEndorsed = false): void {
    const { tracker, proposals, clock } = this;
    const { resets, pendingResets, unknown } = tracker.receive(report.touches, clock.monotonicMs());
    if (resets.length > 0) {
      this.proposeAges(resets);
      proposals.begin(CommandKind.mark, this.serverId, AGES_MARK, 0, tracker.lastMark);
      proposals.end();
    }
    this.reports.add({
      peer,
      number: report.number,
      acceptsWithheld: report.acceptsWithheld,
      mark: tracker.lastMark,
      isEndorsed,
      pendingResets,
      unknown,
      endedSlot: tracker.endedSlot,
    });
  }

  /** The entry that is being applied, which follows `state.slot`, has ended a session. */
  onSessionEnded(high: number, low: number): void {
    this.tracker.ended(high, low, this.state.slot + 1);
  }

  tick(): void {
    this.reports.tick();
  }

  /**
   * A replica may answer a session that it has just attached, as if it had sent a report with the
   * longest grant. A leader that is alone sends no reports, and sees its own sessions' activity.
   */
  allowForAttachment(outcome: ApplyOutcome, isLocal: boolean, nowMs: number): void {
    if (!this.hasPeers || (isLocal && this.paxos.status.isAlone)) return;
    const { sessionHigh: high, sessionLow: low, generation, timeoutMs } = outcome;
    const grant = { generation, serial: 0, windowMs: timeoutMs * EXPIRY_SLACK };
    this.expiry.touch({ high, low, grant }, nowMs);
  }

  /** The syncs that a server received in one event loop turn count as one. */
  get pendingSyncs(): number {
    return this.questions.length + this.earlyIndexRequests.length;
  }

  /**
   * `isEndorsed`: the peer had promised no higher ballot after its sync arrived. If the two are a
   * write quorum, no other leader can have decided anything by then, and no heartbeat is needed.
   */
  onReadIndexRequest(peer: number, number: number, isEndorsed = false): void {
    const slot = this.paxos.status.readIndex;
    if (isEndorsed && this.paxos.status.decidesWith(peer))
      this.peers().sendReadIndex(peer, number, slot);
    else this.questions.push({ probe: this.paxos.confirm(), peer, number, slot });
  }

  /** Age resets up to this mark are decided. */
  passed(mark: number): void {
    this.tracker.passed(mark);
  }

  /** Answers the reports and read index requests that a quorum has confirmed. */
  answerConfirmed(own: OwnAnswers): void {
    const { reports, questions, peers, serverId } = this;
    const { confirmedProbe } = this.paxos.status;
    reports.answer(this.tracker.passedMark, own);
    for (let first = questions[0]; first !== undefined; first = questions[0]) {
      if (first.probe > confirmedProbe) break;
      questions.shift();
      if (first.peer === serverId) own.onReadIndex(first.number, first.slot);
      else peers().sendReadIndex(first.peer, first.number, first.slot);
    }
  }

  proposeReap(path: Uint8Array): void {
    this.proposals.begin(CommandKind.reapNode, 0, 0, 0).buffer(path);
    this.proposals.end();
  }

  /**
   * Proposes to expire silent sessions, and the genesis if it is due.
   *
   * `stalledMs` is how long this process did not run since the last sweep.
   *
   * `onEnding` must close the session's local connection, if any. Otherwise a client that resumes
   * now would get a reply, and trust a session that ends as soon as the write completes. If many
   * sessions expire at once, it is called in later turns too.
   */
  sweep(stalledMs = 0, onEnding: (high: number, low: number) => void = () => {}): void {
    const { decidedSlot, lastSlot } = this.paxos.status;
    const awaitedSlot = lastSlot > this.state.slot ? this.state.slot + 1 : 0;
    const { silent, ages } = this.tracker.sweep(this.clock.monotonicMs(), stalledMs, awaitedSlot);
    const isStuck =
      decidedSlot === this.sweptSlot && this.proposals.pendingBytes > PENDING_BYTES_MAX;
    this.sweptSlot = decidedSlot;
    this.proposeAges(ages);
    this.expireSilent(silent, onEnding);
    // This proposal repeats until it is decided, so skip it while the log is stuck.
    if (!isStuck) this.proposeGenesis();
  }

  private expireSilent(
    silent: readonly Timer[],
    onEnding: (high: number, low: number) => void,
  ): void {
    if (silent.length === 0) return;
    const { cancellations } = this;
    const end = (timer: Timer): void => {
      if (cancellations !== this.cancellations || !this.expiry.confirmExpired(timer)) return;
      this.expire(timer.high, timer.low);
      onEnding(timer.high, timer.low);
    };
    this.expiries.add(each(silent, EXPIRE_COST, end));
  }

  /** Proposes to expire a session; false if it does not exist. */
  expire(high: number, low: number): boolean {
    const session = this.state.sessions.get(high, low);
    if (session === undefined) return false;
    const kind = CommandKind.expireSession;
    this.proposals.begin(kind, high, low, session.generation, 0, Op.closeSession);
    this.proposals.end();
    return true;
  }

  /** Adds the membership to a log that began standalone, because joining servers read it there. */
  proposeGenesis(): void {
    const { conversionCommand, state, proposals } = this;
    if (conversionCommand === null || state.membership !== null) return;
    proposals.begin(CommandKind.genesis, 0, 0, 0).raw(conversionCommand);
    proposals.end();
  }

  private proposeAges(ages: readonly AgeChange[]): void {
    for (let from = 0; from < ages.length; from += AGES_PER_COMMAND) {
      const part = ages.slice(from, from + AGES_PER_COMMAND);
      const writer = this.proposals.begin(CommandKind.sessionAges, 0, 0, 0);
      writer.i32(part.length);
      for (const { session, age } of part) {
        writer.i32(session.high);
        writer.i32(session.low);
        writer.i32(session.generation);
        writer.u8(age);
      }
      this.proposals.end();
    }
  }
}
