import type { Clock } from '../../../common/io/clock.ts';
import type { Allowance, PathEntry } from '../../../common/protocol/policy.ts';
import { bytesIn, findPath, znodesIn } from '../../../core/state/policy/subtrees.ts';
import type { State } from '../../../core/state/state.ts';
import { CrossSessionGrowth, type Newcomer } from './cross-session-growth.ts';
import type { Waiter, WaitQueue } from './queues.ts';

/** An hour, and a margin for writes that several servers admit at the same moment. */
const LASTS_MS = 4_000_000;
/** The share of the rest that is available at once. */
const BURST_SHARE = 0.1;
/** Enough for a few locks and markers, unless that is over half of the rest. */
const BURST_MIN = { znodes: 16, bytes: 16_384 };
/** For this long, the room that a delete frees is kept from sessions that have grown much. */
const REFUND_MS = 10_000;
/** For this long after usage passes the threshold, writes admitted below it may still arrive. */
const CROSSING_MS = 10_000;
const POLL_MS = 100;

type Resource = keyof typeof BURST_MIN;

/** What one session has done to a subtree since that passed its threshold. */
interface SessionGrowth {
  grown: number;
  /** What it has deleted, and not yet used again. */
  credit: number;
}

/** Whose write it is. */
export interface GrowthSource {
  readonly session: object;
  /** Null if the session is older than the connection or the policy. */
  readonly newcomer: Newcomer | null;
}

interface ThrottleEntry extends PathEntry {
  readonly path: string;
  readonly slowFrom: number;
}

/**
 * Slows the growth of one subtree in one resource. Usage may not pass a ceiling that rises at a
 * fixed rate. Every server compares its ceiling with the replicated usage, so all share one
 * allowance without a message. A session must leave as much of it free as it has grown itself, up
 * to half of the burst, so a runaway writer on any server cannot take what the others need.
 */
export class GrowthThrottle implements WaitQueue {
  readonly entry: string;
  readonly resource: Resource;
  readonly isDryRun: boolean;
  readonly limit: number;
  readonly threshold: number;
  readonly waiters: Set<Waiter> = new Set();
  /** Writes that waited beyond the threshold, or that would have without the dry run. */
  delayedRequests = 0;
  delayMs = 0;
  used = 0;
  /** The growth of the writes that this server has submitted and not yet applied. */
  private inFlight = 0;
  private readonly state: State;
  private readonly clock: Clock;
  private readonly burst: number;
  private readonly perMs: number;
  private ceiling: number = Number.POSITIVE_INFINITY;
  private measuredAtMs = 0;
  /** The highest usage of about the last `REFUND_MS`. */
  private peak = 0;
  private peakMs = 0;
  /** When the peak was first seen beyond the threshold, or the last measurement until then. */
  private crossedMs = 0;
  /** A waiting write that is too large for the burst, for which the allowance must add up. */
  private savingFor = 0;
  private savingMs = 0;
  private tallies: WeakMap<object, SessionGrowth> | null = null;
  private crossSessionGrowth: CrossSessionGrowth | null = null;
  private readonly ranks = new WeakMap<Waiter, number>();
  /** No write of a higher rank may pass, because one of this rank waits. */
  private firstRank: number = Number.POSITIVE_INFINITY;
  private cancelTimer: (() => void) | null = null;
  private isDue = false;

  constructor(entry: ThrottleEntry, resource: Resource, state: State, clock: Clock) {
    this.entry = entry.path;
    this.resource = resource;
    this.isDryRun = entry.dryRun === true;
    this.limit = entry[resource] as number;
    this.threshold = Math.round(entry.slowFrom * this.limit);
    this.state = state;
    this.clock = clock;
    const rest = this.limit - this.threshold;
    this.burst = Math.max(rest * BURST_SHARE, Math.min(rest / 2, BURST_MIN[resource]));
    this.perMs = Math.max(rest - this.burst, 1) / LASTS_MS;
    this.measure();
  }

  /** Reads the usage, and moves the ceiling. */
  measure(): void {
    const nowMs = this.clock.monotonicMs();
    const { tree } = this.state;
    this.used = (this.resource === 'znodes' ? znodesIn : bytesIn)(tree, findPath(tree, this.entry));
    if (this.peak <= this.threshold) this.crossedMs = nowMs;
    if (this.used >= this.peak || nowMs - this.peakMs >= REFUND_MS) {
      this.peak = this.used;
      this.peakMs = nowMs;
    }
    const risen = this.ceiling + (nowMs - this.measuredAtMs) * this.perMs;
    const saved = nowMs - this.savingMs < REFUND_MS ? this.savingFor : 0;
    const top = Math.max(this.threshold, this.peak) + this.burst + saved;
    // Usage above the ceiling stops all writers until the ceiling has caught up. That must not
    // last for minutes because a lagging server has admitted writes by a usage that was still below
    // the threshold, nor for an hour because of what operators add, who are not slowed.
    const owedMax = nowMs - this.crossedMs < CROSSING_MS ? 0 : this.burst;
    this.ceiling = Math.max(Math.min(risen, top), this.used - owedMax);
    this.measuredAtMs = nowMs;
    if (this.peak + this.inFlight < this.threshold) this.tallies = this.crossSessionGrowth = null;
  }

  equals({ resource, limit, threshold, isDryRun }: GrowthThrottle): boolean {
    const isSameLimit = resource === this.resource && limit === this.limit;
    return isSameLimit && threshold === this.threshold && isDryRun === this.isDryRun;
  }

  private isBeyond(growth: number): boolean {
    return this.used + this.inFlight + growth > this.threshold;
  }

  /**
   * When a write may be submitted; `soon` is after writes in flight. Call `measure` first.
   * `isSettled`: the connection has no pending request.
   */
  judge(source: GrowthSource, growth: number, isSettled: boolean): 'now' | 'soon' | 'slowed' {
    const { used, inFlight, ceiling } = this;
    // Apply refuses it, unless an earlier write of the connection makes room.
    if (used + growth > this.limit) return isSettled ? 'now' : 'soon';
    // `ceiling - used` is the free allowance. The other servers' writes in flight are unknown, so
    // each of n servers stops at 1/(2n) of it. Together they then have about half of it in flight,
    // and the other half is a margin for the last write of each.
    const servers = this.state.membership?.members.length ?? 0;
    if (inFlight > 0 && 2 * servers * inFlight > ceiling - used && !this.isDryRun) return 'soon';
    if (!this.isBeyond(growth)) return 'now';
    const rank = this.rankOf(source, growth);
    // The write passes if `needed + growth` fits under the ceiling, where `needed` is the usage
    // plus what this session must leave free for others. That is as much as it has grown itself,
    // up to `reserve`. A session that has reached `reserve` counts from the recent peak instead of
    // the usage, so it cannot take what others have just freed. For example, with a burst of 20, a
    // ceiling of 820 and 812 znodes in use, a session that has added 3 may add 5 more at once. A
    // session that has added 50 waits until the ceiling has risen to 823.
    const reserve = this.burst / 2;
    const grown = Math.max(rank - growth, 0);
    const needed = grown < reserve ? used + grown : this.peak + reserve;
    if (needed + growth > ceiling) {
      // The burst may never cover so large a write, so `measure` lets the ceiling rise further.
      if (growth > reserve && rank <= this.firstRank) {
        this.savingFor = growth;
        this.savingMs = this.measuredAtMs;
      }
      return 'slowed';
    }
    // The write fits by itself, so the results of the writes in flight decide.
    if (needed + inFlight + growth > ceiling) return this.isDryRun ? 'slowed' : 'soon';
    // A waiting session that has grown less goes first.
    return rank > this.firstRank ? 'slowed' : 'now';
  }

  /** What the session will have grown. 0 if its deletes pay for the write. */
  rankOf({ session, newcomer }: GrowthSource, growth: number): number {
    const tally = this.tallies?.get(session);
    const isPaid = (tally?.credit ?? 0) >= growth && this.used + growth <= this.ceiling;
    const inherited = newcomer && this.crossSessionGrowth?.inheritedBy(newcomer, this.measuredAtMs);
    return isPaid ? 0 : (inherited ?? 0) + (tally?.grown ?? 0) + growth;
  }

  /** Lets a command predict its delays; `common/subtree/delays.ts` repeats the rules of `judge`. */
  allowanceOf(source: GrowthSource): Allowance {
    const { threshold, ceiling, burst } = this;
    const grown = Math.max(this.rankOf(source, 1) - 1, 0);
    return { threshold, ceiling, perSecond: 1_000 * this.perMs, burst, grown };
  }

  /** A connection has closed, and its session leaves this growth behind. */
  ended(newcomer: Newcomer, growth: number): void {
    if (this.tallies === null || growth === 0) return;
    this.crossSessionGrowth ??= new CrossSessionGrowth();
    this.crossSessionGrowth.ended(newcomer, growth, this.clock.monotonicMs());
  }

  /** A write is submitted. Returns what to call with whether it has succeeded. */
  charge(session: object, growth: number): (hasSucceeded: boolean) => void {
    const tally = this.isBeyond(Math.max(growth, 0))
      ? this.tallyOf(session)
      : { grown: 0, credit: 0 };
    const added = Math.max(growth, 0);
    const spent = Math.min(tally.credit, added);
    this.inFlight += added;
    tally.grown += added;
    tally.credit -= spent;
    return (hasSucceeded) => {
      this.inFlight -= added;
      const refund = hasSucceeded ? added - growth : added;
      tally.grown = Math.max(tally.grown - refund, 0);
      tally.credit += hasSucceeded ? refund : spent;
      if (this.waiters.size > 0 && !this.isDue) this.schedule(true);
    };
  }

  /** Call it before `add`. */
  setRank(waiter: Waiter, rank: number): void {
    this.ranks.set(waiter, rank);
  }

  add(waiter: Waiter): void {
    this.waiters.add(waiter);
    this.firstRank = Math.min(this.firstRank, this.ranks.get(waiter) ?? 0);
    if (this.cancelTimer === null) this.schedule(false);
  }

  private tallyOf(session: object): SessionGrowth {
    this.tallies ??= new WeakMap();
    const tally = this.tallies.get(session) ?? { grown: 0, credit: 0 };
    this.tallies.set(session, tally);
    return tally;
  }

  private schedule(isDue: boolean): void {
    this.cancelTimer?.();
    this.isDue = isDue;
    this.cancelTimer = this.clock.after(isDue ? 0 : POLL_MS, () => this.serve());
  }

  /** Lets the waiters ask again, lowest rank first, until one makes no progress. */
  private serve(): void {
    const { waiters, ranks } = this;
    const rankOf = (waiter?: Waiter): number =>
      waiter === undefined ? Number.POSITIVE_INFINITY : (ranks.get(waiter) ?? 0);
    const sorted = [...waiters].sort((a, b) => rankOf(a) - rankOf(b));
    this.isDue = false;
    this.cancelTimer = null;
    this.measure();
    for (const [i, waiter] of sorted.entries()) {
      const rank = rankOf(waiter);
      const inFlight = this.inFlight;
      this.firstRank = rankOf(sorted[i + 1]);
      if (waiters.has(waiter)) waiter.release(this, 0);
      if (waiters.has(waiter) && rankOf(waiter) === rank && this.inFlight === inFlight) break;
    }
    this.firstRank = Number.POSITIVE_INFINITY;
    for (const waiter of waiters) this.firstRank = Math.min(this.firstRank, rankOf(waiter));
    if (waiters.size > 0 && this.cancelTimer === null) this.schedule(false);
  }
}
