import type { Peer } from '../../../common/io/network.ts';
import { type ConnectionLimits, RESET_INTERVAL_MS, type Timeouts } from '../../config/timeouts.ts';

export type TimeoutName = keyof ConnectionLimits;
/** A server id or an address. */
type Subject = number | Peer;

/** One outage ends several connections at about the same time, which counts as one timeout. */
const SAME_OUTAGE_MS = 1_000;
/** Callers announce addresses, so their number has no other bound. */
const RECORDS_MAX = 4_096;

interface TimeoutRecord {
  readonly limitMs: number;
  readonly isRaised: boolean;
  notedMs: number;
}

/** The timeouts that have happened lately, by name and peer. */
export type Backoffs = Map<string, TimeoutRecord>;

/**
 * The current limits on this server's connections. A single timeout changes nothing, because the
 * peer has probably failed. Each further one doubles that limit for that peer, up to its maximum.
 */
export class PeerTimeouts {
  readonly configured: Timeouts;
  backoffs: Backoffs = new Map();
  private readonly nowMs: () => number;

  constructor(configured: Timeouts, nowMs: () => number) {
    this.configured = configured;
    this.nowMs = nowMs;
  }

  /** True while any limit is longer than normal. */
  get isBackedOff(): boolean {
    const nowMs = this.nowMs();
    return [...this.backoffs.values()].some(
      (one) => one.isRaised && nowMs - one.notedMs < RESET_INTERVAL_MS,
    );
  }

  limitMs(name: TimeoutName, subject: Subject): number {
    return this.find(name, subject)?.limitMs ?? this.configured[name].normalMs;
  }

  /** Records that the limit of `limitMs` has expired. */
  timedOut(name: TimeoutName, subject: Subject, limitMs: number): void {
    const { normalMs, maxMs } = this.configured[name];
    const known = this.find(name, subject);
    const notedMs = this.nowMs();
    const isRepeated =
      limitMs > normalMs || (known !== undefined && notedMs - known.notedMs >= SAME_OUTAGE_MS);
    const nextMs = Math.max(
      Math.min(isRepeated ? 2 * limitMs : 0, maxMs),
      known?.limitMs ?? normalMs,
    );
    if (this.backoffs.size >= RECORDS_MAX) this.prune();
    if (known === undefined && this.backoffs.size >= RECORDS_MAX) return;
    const backoff = { limitMs: nextMs, isRaised: nextMs > normalMs, notedMs };
    this.backoffs.set(keyOf(name, subject), backoff);
  }

  /** Records a wait that stayed within the limit. A long one keeps a raised limit in force. */
  waited(name: TimeoutName, subject: Subject, waitedMs: number): void {
    if (waitedMs <= this.configured[name].normalMs / 2) return;
    const known = this.find(name, subject);
    if (known?.isRaised === true) known.notedMs = this.nowMs();
  }

  /** For waits that are checked periodically. True, and recorded, if the limit has expired. */
  hasExpired(name: TimeoutName, subject: Subject, waitedMs: number, leastMs = 0): boolean {
    this.waited(name, subject, waitedMs);
    const limitMs = this.limitMs(name, subject);
    if (waitedMs <= Math.max(limitMs, leastMs)) return false;
    this.timedOut(name, subject, limitMs);
    return true;
  }

  private find(name: TimeoutName, subject: Subject): TimeoutRecord | undefined {
    if (this.backoffs.size === 0) return undefined;
    const known = this.backoffs.get(keyOf(name, subject));
    return known !== undefined && this.nowMs() - known.notedMs < RESET_INTERVAL_MS
      ? known
      : undefined;
  }

  private prune(): void {
    const nowMs = this.nowMs();
    for (const [key, { notedMs }] of this.backoffs) {
      if (nowMs - notedMs >= RESET_INTERVAL_MS) this.backoffs.delete(key);
    }
  }
}

function keyOf(name: TimeoutName, subject: Subject): string {
  return typeof subject === 'number'
    ? `${name} ${subject}`
    : `${name} ${subject.host} ${subject.port}`;
}
