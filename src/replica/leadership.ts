import type { Clock } from '../io/clock.ts';
import { each, slicesOf, WorkQueue } from '../io/slices.ts';
import { activeMsOf, EXPIRY_SLACK, Expiry, type Timer } from '../liveness/expiry.ts';
import type { Touch } from '../liveness/messages.ts';
import type { Paxos } from '../paxos/paxos.ts';
import { Op } from '../protocol/constants.ts';
import { CommandKind } from '../state/command.ts';
import type { Outcome } from '../state/outcome.ts';
import type { Session } from '../state/sessions.ts';
import type { State } from '../state/state.ts';
import { NO_PEERS, type PeerPort } from './peer-port.ts';
import type { ProposalQueue } from './pipeline/proposal-queue.ts';
import { Confirmations, type Confirming } from './sessions/confirmations.ts';

/** A read index request that awaits confirmation. */
interface Question {
  readonly probe: number;
  readonly peer: number;
  readonly number: number;
  readonly slot: number;
}

/** The part of `Paxos` that `Leadership` uses. */
export type Leading = Confirming & Pick<Paxos, 'lastSlot' | 'readIndex' | 'isAlone'>;

/** Receives the answers to this replica's own requests. */
export interface OwnAnswers {
  onReportConfirmed(number: number): void;
  onReadIndex(number: number, slot: number): void;
}

/** The result of a request to expire a session, which only a leader can do. */
export type Expiring = 'proposed' | 'noSession' | 'notLeading';

/** The `sessionLow` that distinguishes an age reset's mark from a chunk's. */
export const AGES_MARK = 1;
const QUARTERS = 4;
/** Apply can pause only between commands. */
const AGES_PER_COMMAND = 512;
/** In the units of `Work`. Most of it is closing the session's local connection, if any. */
const EXPIRE_COST = 40;
const PENDING_BYTES_MAX = 262_144;
/** A log that is stuck for less than this fraction of a timeout does not endanger a live client. */
const STUCK_SHARE = 1 / 8;

/** The leader's duties: session expiry, read indexes and feature level upgrades. */
export class Leadership {
  expiry: Expiry;
  private readonly state: State;
  private readonly paxos: Leading;
  private readonly proposals: ProposalQueue;
  private readonly clock: Clock;
  private readonly peers: PeerPort;
  private readonly sweepEveryMs: number;
  private readonly serverId: number;
  private readonly levelMax: number;
  private readonly conversionCommand: Uint8Array | null;
  private readonly reports: Confirmations;
  private readonly questions: Question[] = [];
  /** Requests that came before the opening was decided, when the decided slot was not yet known. */
  readonly earlyIndexRequests: Pick<Question, 'peer' | 'number'>[] = [];
  /** `Sessions.agings` when `expiry.aged` was last completed from the state; null if never. */
  private knownAgings: number | null = null;
  private readonly expiries: WorkQueue;
  /** Counts the calls of `cancelExpiries`. */
  private cancellations = 0;
  /** True while this replica leads with a state that is no older than its leadership. */
  hasBegun = false;
  /**
   * Session timers start once this slot is applied; null if they have started or when not leading.
   */
  private startsAt: number | null = null;
  /** No session has ended in a later slot, as far as this replica has applied the log. */
  private endedSlot: number;
  private sweptMs = 0;
  private sweptSlot = 0;
  /** The slot that the last sweep found waiting to be applied, or 0, and since when it has. */
  private awaitedSlot = 0;
  private awaitedSinceMs = 0;
  private lastMark: number;
  private passedMark: number;

  constructor(options: {
    state: State;
    paxos: Leading;
    proposals: ProposalQueue;
    clock: Clock;
    peers: PeerPort;
    sweepEveryMs: number;
    serverId: number;
    /** Absent: the highest feature level that `state` supports. */
    levelMax?: number;
    /** Differs between instances, as for the outbox, so that earlier marks are ignored. */
    firstNumber: number;
    /** The genesis command that turns a standalone server into an ensemble, if not yet logged. */
    conversionCommand?: Uint8Array | null;
  }) {
    this.state = options.state;
    this.paxos = options.paxos;
    this.proposals = options.proposals;
    this.clock = options.clock;
    this.peers = options.peers;
    this.sweepEveryMs = options.sweepEveryMs;
    this.serverId = options.serverId;
    this.levelMax = options.levelMax ?? options.state.levelSupported;
    this.conversionCommand = options.conversionCommand ?? null;
    this.reports = new Confirmations(options.paxos, options.peers, options.serverId);
    this.expiries = new WorkQueue(slicesOf(options.clock));
    this.lastMark = this.passedMark = options.firstNumber;
    this.endedSlot = options.state.slot;
    this.expiry = this.startSessionTimers();
  }

  /** This replica begins to lead. */
  begin(): void {
    this.startsAt = this.paxos.decidedSlot;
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

  /**
   * Starts all session timers at this leader's first commit, so time without a leader does not
   * count. The silence recorded in the log still counts, so that a dead session expires even if
   * leaders change frequently.
   */
  startSessionTimers(): Expiry {
    this.hasBegun = this.startsAt !== null;
    this.startsAt = null;
    const nowMs = this.clock.monotonicMs();
    this.sweptMs = nowMs;
    this.awaitedSlot = 0;
    // Replicas may still answer under reports that an earlier leader confirmed.
    const slack = this.peers === NO_PEERS ? 0 : EXPIRY_SLACK;
    this.expiry = new Expiry(this.sweepEveryMs, nowMs);
    for (const { high, low, timeoutMs, age } of this.state.sessions.values()) {
      const lease = this.expiry.start(high, low, timeoutMs, nowMs - (timeoutMs * age) / QUARTERS);
      lease.fixedMs = lease.heardMs + timeoutMs * slack;
    }
    this.knownAgings = null;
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
    // Undecided marks are not proposed again, so do not wait for them.
    this.passedMark = this.lastMark;
  }

  /**
   * Handles a session report from a peer or from this replica. It is confirmed once a quorum has
   * confirmed the leadership and the logged ages of its sessions have been reset. Otherwise a
   * session that was silent for three quarters of its timeout could be served on the basis of this
   * report, and then get only one quarter from a leader that takes over before the reset.
   */
  onReport(peer: number, number: number, touches: readonly Touch[], isEndorsed = false): void {
    const nowMs = this.clock.monotonicMs();
    for (const touch of touches) this.expiry.touch(touch, nowMs);
    this.restoreAges(peer, touches, nowMs);
    const hasEnded = touches.some(({ high, low }) => this.expiry.get(high, low) === undefined);
    const endedSlot = hasEnded ? this.endedSlot : 0;
    this.reports.add({ peer, number, mark: this.lastMark, isEndorsed, endedSlot });
  }

  /** The entry that is being applied, which follows `state.slot`, has ended a session. */
  onSessionEnded(high: number, low: number): void {
    this.expiry.stop(high, low);
    this.endedSlot = this.state.slot + 1;
  }

  tick(): void {
    this.reports.tick();
  }

  /**
   * A replica may answer a session that it has just attached, as if it had sent a report with the
   * longest grant. A leader that is alone sends no reports, and sees its own sessions' activity.
   */
  allowForAttachment(outcome: Outcome, isLocal: boolean, nowMs: number): void {
    if (this.peers === NO_PEERS || (isLocal && this.paxos.isAlone)) return;
    const { sessionHigh: high, sessionLow: low, generation, timeoutMs } = outcome;
    const grant = { generation, serial: 0, windowMs: timeoutMs * EXPIRY_SLACK };
    this.expiry.touch({ high, low, grant }, nowMs);
  }

  /** The syncs that a server received in one event loop turn count as one. */
  get pendingSyncs(): number {
    return this.questions.length + this.earlyIndexRequests.length;
  }

  onReadIndexRequest(peer: number, number: number): void {
    const slot = this.paxos.readIndex;
    this.questions.push({ probe: this.paxos.confirm(), peer, number, slot });
  }

  /** Age resets up to this mark are decided. */
  passed(mark: number): void {
    if (mark <= this.lastMark) this.passedMark = Math.max(this.passedMark, mark);
  }

  /** Answers the reports and read index requests that a quorum has confirmed. */
  answerConfirmed(own: OwnAnswers): void {
    const { reports, questions, peers, serverId } = this;
    const { confirmedProbe } = this.paxos;
    reports.answer(this.passedMark, own);
    for (let first = questions[0]; first !== undefined; first = questions[0]) {
      if (first.probe > confirmedProbe) break;
      questions.shift();
      if (first.peer === serverId) own.onReadIndex(first.number, first.slot);
      else peers.sendReadIndex(first.peer, first.number, first.slot);
    }
  }

  proposeReap(path: Uint8Array): void {
    this.proposals.begin(CommandKind.reapNode, 0, 0, 0).buffer(path);
    this.proposals.end();
  }

  /**
   * Proposes to expire silent sessions, and any feature level upgrade that is due.
   *
   * `stalledMs` is how long this process did not run since the last sweep.
   *
   * `onEnding` must close the session's local connection, if any. Otherwise a client that resumes
   * now would get a reply, and trust a session that ends as soon as the write completes. If many
   * sessions expire at once, it is called in later turns too.
   */
  sweep(stalledMs = 0, onEnding: (high: number, low: number) => void = () => {}): void {
    const nowMs = this.clock.monotonicMs();
    this.discountStalls(stalledMs, nowMs);
    const { decidedSlot } = this.paxos;
    const isStuck =
      decidedSlot === this.sweptSlot && this.proposals.pendingBytes > PENDING_BYTES_MAX;
    this.sweptSlot = decidedSlot;
    this.expireSilent(nowMs, onEnding);
    // The proposals below repeat until they are decided, so skip them while the log is stuck.
    if (isStuck) return;
    this.upgradeLog([]);
    if (!this.paxos.isAlone) this.logAges();
  }

  private expireSilent(nowMs: number, onEnding: (high: number, low: number) => void): void {
    const silent: Timer[] = [];
    this.expiry.sweep(nowMs, (lease) => silent.push(lease));
    if (silent.length === 0) return;
    const { cancellations } = this;
    const end = (lease: Timer): void => {
      if (cancellations !== this.cancellations || !this.expiry.confirmExpired(lease)) return;
      this.expire(lease.high, lease.low);
      onEnding(lease.high, lease.low);
    };
    this.expiries.add(each(silent, EXPIRE_COST, end));
  }

  /**
   * Stops the session timers while this process does not run or the log does not advance. A client
   * whose write is stuck may get no reply to its pings, disconnect, and be unable to attach again.
   */
  private discountStalls(stalledMs: number, nowMs: number): void {
    const { state, paxos, expiry, sweptMs } = this;
    const awaitedSlot = paxos.lastSlot > state.slot ? state.slot + 1 : 0;
    if (awaitedSlot === 0 || awaitedSlot !== this.awaitedSlot) this.awaitedSinceMs = nowMs;
    this.awaitedSlot = awaitedSlot;
    this.sweptMs = nowMs;
    const stuckMs = nowMs - this.awaitedSinceMs;
    if (stalledMs === 0 && stuckMs === 0) return;
    const sinceMs = nowMs - sweptMs;
    for (const lease of expiry.values()) {
      const isStuck = stuckMs > lease.timeoutMs * STUCK_SHARE;
      expiry.postpone(lease, isStuck ? sinceMs : Math.min(stalledMs, sinceMs), nowMs);
    }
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

  /** Proposes genesis and the next feature level if due. `absent` voters are not waited for. */
  upgradeLog(absent: readonly number[]): void {
    this.raiseLevel(absent);
    this.found();
  }

  /** Adds the membership to a log that began standalone, because joining servers read it there. */
  private found(): void {
    const { conversionCommand, state, proposals } = this;
    if (conversionCommand === null || state.membership !== null) return;
    proposals.begin(CommandKind.genesis, 0, 0, 0).raw(conversionCommand);
    proposals.end();
  }

  /**
   * Raises the feature level at one slot, once all voters and all other connected replicas support
   * it. An absent replica that does not support it stops at that slot instead of diverging.
   */
  private raiseLevel(absent: readonly number[]): void {
    const { state, peers, serverId, proposals, levelMax } = this;
    if (levelMax <= state.level) return;
    const levels = new Map(peers.levels).set(serverId, peers.ownLevel ?? levelMax);
    const { voters } = this.paxos.configuration.quorums;
    const level = Math.min(...levels.values());
    if (level <= state.level || voters.some(({ id }) => !levels.has(id) && !absent.includes(id)))
      return;
    const writer = proposals.begin(CommandKind.openEpoch, 0, 0, 0);
    writer.i32(0);
    writer.i32(level);
    proposals.end();
  }

  /** Logs the ages of sessions that are silent for half their timeout or more, or active again. */
  private logAges(): void {
    const nowMs = this.clock.monotonicMs();
    const changed: Aged[] = [];
    for (const lease of this.expiry.values()) {
      const session = this.state.sessions.get(lease.high, lease.low);
      if (session === undefined) continue;
      const age = ageOf(lease, nowMs);
      if (age !== session.age) changed.push({ session, age });
      if (age > 0) this.expiry.aged.add(lease);
    }
    this.proposeAges(changed);
  }

  /** Resets the logged ages of sessions that have become active again. */
  private restoreAges(peer: number, touches: readonly Touch[], nowMs: number): void {
    const { expiry } = this;
    const { sessions } = this.state;
    const hasNewAges = this.knownAgings !== sessions.agings;
    if (hasNewAges) this.findAged();
    if (expiry.aged.size === 0) return;
    // Only a touch shows the activity of a peer's session. Local activity changes a timer directly.
    const checksAll = hasNewAges || peer === this.serverId;
    const leases = checksAll ? expiry.aged : touches.map(({ high, low }) => expiry.get(high, low));
    const active: Aged[] = [];
    for (const lease of leases) {
      if (lease === undefined || ageOf(lease, nowMs) > 0 || !expiry.aged.delete(lease)) continue;
      const session = sessions.get(lease.high, lease.low);
      // A grant of the next generation shows that an attachment is decided, which resets the age.
      if (session === undefined || lease.generation === session.generation + 1) continue;
      active.push({ session, age: 0 });
    }
    if (active.length === 0) return;
    this.proposeAges(active);
    this.proposals.begin(CommandKind.mark, this.serverId, AGES_MARK, 0, ++this.lastMark);
    this.proposals.end();
  }

  /** The log may have ages that this leader has not proposed. */
  private findAged(): void {
    const { sessions } = this.state;
    this.knownAgings = sessions.agings;
    for (const { high, low, age } of sessions.values()) {
      const lease = age > 0 ? this.expiry.get(high, low) : undefined;
      if (lease !== undefined) this.expiry.aged.add(lease);
    }
  }

  private proposeAges(ages: readonly Aged[]): void {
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

interface Aged {
  readonly session: Session;
  readonly age: number;
}

/** Quarters of its timeout for which a session has been silent; 0 if less than a half. */
function ageOf(lease: Timer, nowMs: number): number {
  const quarters = Math.floor(((nowMs - activeMsOf(lease)) * QUARTERS) / lease.timeoutMs);
  return quarters < QUARTERS / 2 ? 0 : Math.min(quarters, QUARTERS - 1);
}
