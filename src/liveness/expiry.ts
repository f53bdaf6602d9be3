import { PairMap } from '../base/pair-map.ts';
import type { Touch } from './messages.ts';

/** The time of a session's last activity. It is not replicated state. */
export interface Lease {
  readonly high: number;
  readonly low: number;
  timeoutMs: number;
  heardMs: number;
}

/** The leader's view of a session, which expires a timeout after the latest of three times. */
export interface Timer extends Lease {
  /** The end of the latest grant of `generation`. A later grant may shorten it. */
  grantedMs: number;
  generation: number;
  serial: number;
  /** The end of the windows that no replica can shorten. */
  fixedMs: number;
  /** The start of those windows. Not `heardMs`, or the leader would report it as new activity. */
  touchedMs: number;
  /** The interval in which the sweep next checks this timer. */
  bucket: number;
}

/** The sweep's timer and its buckets each delay an expiry by up to this fraction of a tick. */
export const SWEEPS_PER_TICK = 8;
/** The longest that a replica may rely on one report, as a fraction of the session timeout. */
export const EXPIRY_SLACK: number = 1 / 4;
const NEVER = Number.NEGATIVE_INFINITY;

/** The time from which a session's age counts. */
export function activeMsOf({ heardMs, grantedMs, touchedMs }: Timer): number {
  return Math.max(heardMs, grantedMs, touchedMs);
}

/**
 * Session timers in buckets, as in ZooKeeper: an idle session expires at most one interval after
 * its deadline. Activity only stores a time. The timer moves to its correct bucket when the sweep
 * finds it in an earlier one.
 */
export class Expiry {
  readonly intervalMs: number;
  /** The timers of sessions whose age in the log is, or will be, above 0. */
  readonly aged: Set<Timer> = new Set();
  private readonly leases = new PairMap<Timer>();
  private readonly buckets = new Map<number, Set<Timer>>();
  private sweptBucket: number;
  /** The end of all grants for sessions whose opening has not been applied here yet. */
  private unknownMs = NEVER;

  constructor(intervalMs: number, nowMs: number) {
    this.intervalMs = intervalMs;
    this.sweptBucket = Math.floor(nowMs / intervalMs);
  }

  get size(): number {
    return this.leases.size;
  }

  get(high: number, low: number): Timer | undefined {
    return this.leases.get(high, low);
  }

  values(): IterableIterator<Timer> {
    return this.leases.values();
  }

  /** Starts a session's timer, or restarts it with a new timeout. */
  start(high: number, low: number, timeoutMs: number, nowMs: number): Timer {
    let lease = this.leases.get(high, low);
    if (lease === undefined) {
      lease = {
        high,
        low,
        timeoutMs,
        heardMs: nowMs,
        grantedMs: NEVER,
        generation: 0,
        serial: 0,
        fixedMs: this.unknownMs,
        touchedMs: NEVER,
        bucket: 0,
      };
      this.leases.set(high, low, lease);
    }
    this.unbucket(lease);
    // Attaching resets the age in the log, so no confirmation has to wait for another reset.
    this.aged.delete(lease);
    lease.timeoutMs = timeoutMs;
    lease.heardMs = nowMs;
    this.enqueue(lease);
    return lease;
  }

  /** Keeps a session for its timeout beyond the time that the reporting replica may answer it. */
  touch({ high, low, grant }: Touch, nowMs: number): void {
    const lease = this.leases.get(high, low);
    if (lease === undefined) {
      this.unknownMs = Math.max(this.unknownMs, nowMs + (grant?.windowMs ?? NEVER));
      return;
    }
    // Not limited by the timeout here, which an attachment that is not applied yet may raise.
    const windowMs = grant?.windowMs ?? lease.timeoutMs * EXPIRY_SLACK;
    if (grant === undefined || grant.generation < lease.generation) {
      lease.touchedMs = Math.max(lease.touchedMs, nowMs + Math.min(windowMs, 0));
      lease.fixedMs = Math.max(lease.fixedMs, nowMs + windowMs);
      return;
    }
    if (grant.generation === lease.generation && grant.serial <= lease.serial) return;
    // The connection of an earlier generation may still be answered under its own grant.
    if (grant.generation > lease.generation)
      lease.fixedMs = Math.max(lease.fixedMs, lease.grantedMs);
    lease.generation = grant.generation;
    lease.serial = grant.serial;
    lease.grantedMs = nowMs + windowMs;
    if (lease.bucket <= this.sweptBucket || lease.bucket <= this.bucketOf(lease)) return;
    this.unbucket(lease);
    this.enqueue(lease);
  }

  /** Leaves out time in which this server could not hear or answer the session's client. */
  postpone(lease: Timer, byMs: number, nowMs: number): void {
    const later = (ms: number): number => Math.max(ms, Math.min(ms + byMs, nowMs));
    lease.heardMs = later(lease.heardMs);
    lease.grantedMs = later(lease.grantedMs);
    lease.fixedMs = later(lease.fixedMs);
    lease.touchedMs = later(lease.touchedMs);
  }

  stop(high: number, low: number): void {
    const lease = this.leases.get(high, low);
    if (lease === undefined) return;
    this.leases.delete(high, low);
    this.aged.delete(lease);
    this.unbucket(lease);
  }

  /**
   * Calls `expired` once for each session that has timed out, so that a hung disk does not cause a
   * new expiry proposal at every sweep. The lease remains until `stop`. If the session is attached
   * again before its expiry is applied, `start` restarts its timer.
   */
  sweep(nowMs: number, expired: (lease: Timer) => void): void {
    const last = Math.floor(nowMs / this.intervalMs);
    while (this.sweptBucket < last) {
      const bucket = this.buckets.get(++this.sweptBucket);
      if (bucket === undefined) continue;
      this.buckets.delete(this.sweptBucket);
      for (const lease of bucket) {
        lease.bucket = this.bucketOf(lease);
        if (lease.bucket > last) this.put(lease);
        else expired(lease);
      }
    }
  }

  /**
   * For a timer that `sweep` has reported in an earlier turn. False if it has been stopped,
   * restarted or extended since. An extended timer runs again.
   */
  confirmExpired(lease: Timer): boolean {
    if (this.get(lease.high, lease.low) !== lease || lease.bucket > this.sweptBucket) return false;
    if (this.bucketOf(lease) <= this.sweptBucket) return true;
    this.enqueue(lease);
    return false;
  }

  /** Sessions by the time at which they would expire, for `dump`. */
  byDeadline(): Map<number, Timer[]> {
    const sets = new Map<number, Timer[]>();
    for (const lease of this.leases.values()) {
      const deadlineMs = this.bucketOf(lease) * this.intervalMs;
      const set = sets.get(deadlineMs);
      if (set === undefined) sets.set(deadlineMs, [lease]);
      else set.push(lease);
    }
    return new Map([...sets].sort(([a], [b]) => a - b));
  }

  private bucketOf(lease: Timer): number {
    const fromMs = Math.max(lease.heardMs, lease.grantedMs, lease.fixedMs);
    return Math.floor((fromMs + lease.timeoutMs) / this.intervalMs) + 1;
  }

  private enqueue(lease: Timer): void {
    lease.bucket = Math.max(this.bucketOf(lease), this.sweptBucket + 1);
    this.put(lease);
  }

  private put(lease: Timer): void {
    const bucket = this.buckets.get(lease.bucket);
    if (bucket === undefined) this.buckets.set(lease.bucket, new Set([lease]));
    else bucket.add(lease);
  }

  private unbucket(lease: Timer): void {
    const bucket = this.buckets.get(lease.bucket);
    bucket?.delete(lease);
    if (bucket?.size === 0) this.buckets.delete(lease.bucket);
  }
}
