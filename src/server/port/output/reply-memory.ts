// The memory that unsent output adds to the server's, and every decision that depends on it.
//
// The invariant: apart from an allowance for each connection, unsent output adds at most twice the
// limit, plus its largest reply. A value or list that a reply shares with the tree or the cache
// adds nothing until it is orphaned, that is, until only replies keep it.
//
// - A read that needs more than its allowance starts only while there is room, and otherwise waits.
// - A read that a write follows cannot wait, so that write is submitted only if the expected reply
//   can be promised. All promises together take at most half of the limit.
// - Those two rules keep output below twice the limit, unless it comes unasked: events, the results
//   of writes, orphans, and replies that are larger than expected. For those, connections are
//   closed.
//
// Clients that do not read would keep the room for good, so they are closed when others need it.
import { CHECKS, check } from '../../../common/base/check.ts';
import {
  CLIENT_OUTPUT_BYTES_MAX,
  CLIENT_OUTPUT_BYTES_MIN,
  OUTPUT_ALLOWANCE_BYTES,
  OUTPUT_STALL_MS,
  REPLY_OUTPUT_SHARE,
} from '../../../common/base/limits.ts';
import type { Clock } from '../../../common/io/clock.ts';
import type { SharedValue } from '../../../core/state/tree/large-blobs.ts';
import type { Row } from '../../../core/state/tree/layout.ts';
import type { EventLoopTurn, Flushable } from '../../replica/turn.ts';
import type { ReplyAccount } from './reply-account.ts';

/** A stall is counted in checks, not in time, so that a pause of the server does not count. */
const PROGRESS_CHECK_MS = 500;

export class ReplyMemory implements Flushable {
  /** The buffers beyond the allowances, and the orphans. */
  bytes = 0;
  readonly bytesMax: number;
  /** The size up to which a read may build a reply out of many results. */
  readonly replyBytesMax: number;
  /** The expected replies to the reads that a write follows. `PendingRequests` keeps it. */
  promisedBytes = 0;
  private readonly turn: EventLoopTurn;
  private readonly clock: Clock;
  /** How many unsent replies refer to each shared value. */
  private readonly values = new Map<SharedValue, number>();
  /** The orphans among them, each with its znode. */
  private readonly orphans = new Map<SharedValue, Row>();
  /** The accounts that have more output than their allowance, or wait for their socket. */
  private readonly holding = new Set<ReplyAccount>();
  private readonly waiting = new Set<ReplyAccount>();
  private served: ReplyAccount | null = null;
  /** The largest of the accounts' replies; null if it must be found again. */
  private knownLargestBytes: number | null = null;
  private isScheduled = false;
  private cancelCheck: (() => void) | null = null;

  constructor({ turn, clock }: { turn: EventLoopTurn; clock: Clock }, bytesMax: number) {
    this.turn = turn;
    this.clock = clock;
    this.bytesMax = bytesMax;
    const share = Math.min(
      Math.max(bytesMax / 2, CLIENT_OUTPUT_BYTES_MIN),
      CLIENT_OUTPUT_BYTES_MAX,
    );
    this.replyBytesMax = Math.floor(Math.min(bytesMax, REPLY_OUTPUT_SHARE * share));
  }

  /** While this is false, there is room for any read, and no reply needs to be estimated. */
  get isScarce(): boolean {
    return this.bytes >= this.bytesMax / 2 || this.waiting.size > 0;
  }

  /** What output that cannot wait may still take without closing a connection. */
  get spareBytes(): number {
    return 2 * this.bytesMax - this.bytes;
  }

  /** Whether a read may start that adds `bytes`. If not, `resumeReads` is called when it may. */
  admit(account: ReplyAccount, bytes: number): boolean {
    if ((this.waiting.size === 0 || this.served === account) && this.hasRoom(bytes)) return true;
    account.wantedBytes = bytes;
    account.waitingSinceMs ??= this.clock.monotonicMs();
    this.waiting.add(account);
    this.schedule();
    return false;
  }

  /** Whether a write may follow reads whose replies are expected to take `bytes` more. */
  mayPromise(bytes: number): boolean {
    return !this.isScarce && this.promisedBytes + bytes <= this.bytesMax / 2;
  }

  /** The znode changes faster than its readers take it, so one more version would be charged. */
  hasOrphanOf(row: Row): boolean {
    for (const one of this.orphans.values()) if (one === row) return true;
    return false;
  }

  /** Enforces the invariant after a frame of `frameBytes` that has been counted. */
  enforce(account: ReplyAccount, frameBytes: number): void {
    if (frameBytes > account.largestBytes) this.knownLargestBytes = null;
    account.largestBytes = Math.max(account.largestBytes, frameBytes);
    if (account.copiedBytes > CLIENT_OUTPUT_BYTES_MAX) this.drop(account);
    this.keepInvariant();
  }

  /** The connection now has buffers of `copiedBytes`, and refers to values of `sharedBytes`. */
  count(account: ReplyAccount, copiedBytes: number, sharedBytes: number): void {
    const countedBytes = Math.max(copiedBytes - OUTPUT_ALLOWANCE_BYTES, 0);
    this.bytes += countedBytes - account.copiedBytes;
    account.copiedBytes = countedBytes;
    account.unplannedBytes = Math.min(account.unplannedBytes, countedBytes);
    account.hasOutgrown &&= countedBytes > 0;
    if (account.largestBytes > copiedBytes + sharedBytes) {
      account.largestBytes = copiedBytes + sharedBytes;
      this.knownLargestBytes = null;
    }
    if (countedBytes > 0 || sharedBytes > 0 || account.wait === 'socket') {
      this.holding.add(account);
      if (account.idleChecks !== null) this.watchProgress();
    } else if (this.holding.delete(account) && this.holding.size === 0) {
      this.cancelCheck?.();
      this.cancelCheck = null;
    }
    if (this.waiting.size > 0) this.schedule();
  }

  /** One more unsent reply refers to `value`, which comes from the znode in `row`. */
  retain(account: ReplyAccount, value: SharedValue, row: Row): void {
    account.values.push(value);
    const replies = this.values.get(value) ?? 0;
    this.values.set(value, replies + 1);
    if (replies > 0) return;
    // This runs in the middle of a write, so connections are closed at the end of the turn.
    value.onOrphaned = () => {
      this.orphans.set(value, row);
      this.bytes += value.bytes.length;
      if (this.spareBytes < 0) this.schedule();
    };
    if (value.isOrphaned) value.onOrphaned();
  }

  /** Call `count` afterwards. */
  release(account: ReplyAccount, value: SharedValue): void {
    account.values.splice(account.values.indexOf(value), 1);
    const replies = (this.values.get(value) as number) - 1;
    if (replies > 0) {
      this.values.set(value, replies);
      return;
    }
    this.values.delete(value);
    value.onOrphaned = null;
    if (this.orphans.delete(value)) this.bytes -= value.bytes.length;
  }

  stopWaiting(account: ReplyAccount): void {
    this.waiting.delete(account);
  }

  /** Frees what stalled clients hold if it is needed, and serves the reads that wait. */
  flush(): void {
    this.isScheduled = false;
    this.keepInvariant();
    const nowMs = this.clock.monotonicMs();
    while (this.waiting.size > 0) {
      const next = most(this.waiting, (one) => one.priority(nowMs));
      while (!this.hasRoom(next.wantedBytes)) if (!this.dropStalled()) return;
      this.waiting.delete(next);
      this.served = next;
      next.holder.resumeReads();
      this.served = null;
    }
  }

  /**
   * As in the invariant, the largest reply is not counted, which may be the new one. A reply leaves
   * room for smaller ones, because on a slow link it can keep its memory for minutes.
   */
  private hasRoom(bytes: number): boolean {
    const othersBytes = this.bytes + bytes - Math.max(this.largestBytes(), bytes);
    return othersBytes + Math.min(bytes, this.bytesMax / 4) <= this.bytesMax;
  }

  private largestBytes(): number {
    if (this.holding.size === 0) return 0;
    this.knownLargestBytes ??= most(this.holding, (one) => one.largestBytes).largestBytes;
    return this.knownLargestBytes;
  }

  private keepInvariant(): void {
    while (this.spareBytes < 0 && this.spareBytes + this.largestBytes() < 0) {
      if (this.dropStalled()) continue;
      this.drop(most(this.holding, (one) => one.unplannedBytes + this.orphanedBytesOf(one)));
    }
  }

  /**
   * Its share of the orphans. An orphan is freed only with its last reader, and the shares of the
   * others grow with each one that is closed, so they are the next.
   */
  private orphanedBytesOf({ values }: ReplyAccount): number {
    let bytes = 0;
    for (const value of values)
      if (value.isOrphaned) bytes += value.bytes.length / (this.values.get(value) as number);
    return bytes;
  }

  /** Closes the connection that has been stalled for longest, among those that add memory. */
  private dropStalled(): boolean {
    if (this.holding.size === 0) return false;
    const stalledMsOf = (one: ReplyAccount): number => {
      const idleMs = (one.idleChecks ?? 0) * PROGRESS_CHECK_MS;
      return idleMs > OUTPUT_STALL_MS && one.copiedBytes + this.orphanedBytesOf(one) > 0
        ? idleMs
        : 0;
    };
    const account = most(this.holding, stalledMsOf);
    if (stalledMsOf(account) === 0) return false;
    account.holder.dropForMemory('stalled');
    return true;
  }

  private drop(account: ReplyAccount): void {
    account.holder.dropForMemory(account.hasOutgrown ? 'outgrown' : 'behind');
    if (CHECKS) check(!this.holding.has(account), 'a dropped connection holds no memory');
  }

  private watchProgress(): void {
    this.cancelCheck ??= this.clock.after(PROGRESS_CHECK_MS, () => {
      this.cancelCheck = null;
      for (const account of this.holding) {
        if (account.idleChecks === null) continue;
        account.idleChecks = account.holder.checkProgress() ? 0 : account.idleChecks + 1;
        this.watchProgress();
      }
      if (this.waiting.size > 0) this.schedule();
    });
  }

  private schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.turn.add(this);
  }
}

/** The first account with the highest score. There must be one. */
function most(
  accounts: Iterable<ReplyAccount>,
  scoreOf: (account: ReplyAccount) => number,
): ReplyAccount {
  let best: ReplyAccount | undefined;
  let bestScore = Number.NEGATIVE_INFINITY;
  for (const account of accounts) {
    const score = scoreOf(account);
    if (score <= bestScore) continue;
    best = account;
    bestScore = score;
  }
  return best as ReplyAccount;
}
