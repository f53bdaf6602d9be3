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
/** A read passes the waiting ones if the largest unsent reply is this many times its size. */
const PASSING_RATIO = 8;

export class ReplyMemory implements Flushable {
  /** The buffers beyond the allowances, and the orphans. */
  bytes = 0;
  readonly bytesMax: number;
  /** The size up to which a read may build a reply out of many results. */
  readonly replyBytesMax: number;
  /** The expected replies to the reads that a write follows. `PendingRequests` keeps it. */
  promisedBytes = 0;
  /** The size of all values that unsent replies share, orphans or not. */
  private sharedBytes = 0;
  /** The part of `bytes` that reads hold which have passed. It keeps no other read waiting. */
  private passedBytes = 0;
  private readonly turn: EventLoopTurn;
  private readonly clock: Clock;
  /** How many unsent replies refer to each shared value. */
  private readonly values = new Map<SharedValue, number>();
  /** The orphans among them, each with its znode. */
  private readonly orphans = new Map<SharedValue, Row>();
  /** The accounts that have more output than their allowance, or wait for their socket. */
  private readonly holding = new Set<ReplyAccount>();
  /** Oldest first. */
  private readonly waiting: ReplyAccount[] = [];
  /** When the first stalled client was closed for the reads that wait; null if none was. */
  private stallFoundMs: number | null = null;
  private isNewestNext = false;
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
    return this.bytes >= this.bytesMax / 2 || this.waiting.length > 0;
  }

  /** What output that cannot wait may still take without closing a connection. */
  get spareBytes(): number {
    return 2 * this.bytesMax - this.bytes;
  }

  /**
   * How far each connection's replies may run ahead of its socket while memory is scarce. It
   * shrinks to the allowance, so that the last quarter of the limit stays free for larger replies.
   */
  get aheadBytesMax(): number {
    return Math.max((0.75 * this.bytesMax - this.bytes) / 16, OUTPUT_ALLOWANCE_BYTES);
  }

  /** Memory would be scarce if all shared values became orphans. */
  get isExposed(): boolean {
    return this.bytes + this.sharedBytes >= this.bytesMax / 2;
  }

  /** Whether a read may start that adds `bytes`. If not, `resumeReads` is called when it may. */
  admit(account: ReplyAccount, bytes: number): boolean {
    const isNext = this.waiting.length === 0 || this.served === account;
    if (isNext && this.bytes < this.roomBytes) return true;
    if (this.waiting.length === 0) this.stallFoundMs = null;
    if (this.mayPass(account, bytes)) {
      if (!account.hasPassed) this.passedBytes += account.copiedBytes;
      account.hasPassed = true;
      return true;
    }
    if (account.wait !== 'memory') this.waiting.push(account);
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
    this.noteReply(account, frameBytes);
    if (account.copiedBytes > CLIENT_OUTPUT_BYTES_MAX) this.drop(account);
    this.keepInvariant();
  }

  /** The connection now has buffers of `copiedBytes`, and refers to values of `sharedBytes`. */
  count(account: ReplyAccount, copiedBytes: number, sharedBytes: number): void {
    const countedBytes = Math.max(copiedBytes - OUTPUT_ALLOWANCE_BYTES, 0);
    this.bytes += countedBytes - account.copiedBytes;
    if (account.hasPassed) this.passedBytes += countedBytes - account.copiedBytes;
    if (countedBytes === 0 && account.copiedBytes > 0) account.hasPassed = false;
    account.copiedBytes = countedBytes;
    account.unplannedBytes = Math.min(account.unplannedBytes, countedBytes);
    account.hasOutgrown &&= countedBytes > 0;
    if (account.largestBytes > copiedBytes + sharedBytes) {
      if (account.largestBytes === this.knownLargestBytes) this.knownLargestBytes = null;
      account.largestBytes = copiedBytes + sharedBytes;
    }
    if (countedBytes > 0 || sharedBytes > 0 || account.wait === 'socket') {
      this.holding.add(account);
      if (account.idleChecks !== null) this.watchProgress();
    } else if (this.holding.delete(account) && this.holding.size === 0) {
      this.cancelCheck?.();
      this.cancelCheck = null;
    }
    if (this.waiting.length > 0 && this.bytes < this.roomBytes) this.schedule();
  }

  /** One more unsent reply refers to `value`, which comes from the znode in `row`. */
  retain(account: ReplyAccount, value: SharedValue, row: Row): void {
    account.values.push(value);
    // The reply may send events to others before it ends, and those enforce the invariant.
    this.holding.add(account);
    this.noteReply(account, value.bytes.length);
    const replies = this.values.get(value) ?? 0;
    this.values.set(value, replies + 1);
    if (replies > 0) return;
    this.sharedBytes += value.bytes.length;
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
    this.sharedBytes -= value.bytes.length;
    value.onOrphaned = null;
    if (this.orphans.delete(value)) this.bytes -= value.bytes.length;
  }

  /** Call it before `account.wait` changes. */
  stopWaiting(account: ReplyAccount): void {
    if (account.wait === 'memory') this.waiting.splice(this.waiting.indexOf(account), 1);
  }

  /**
   * Frees what stalled clients hold if it is needed, and serves the reads that wait. The oldest and
   * the newest take turns: a client shows that it has frozen only once it has its reply, so a crowd
   * of them would delay every later read by their number.
   */
  flush(): void {
    this.isScheduled = false;
    this.keepInvariant();
    if (this.waiting.length > 0) this.dropDownTo(this.roomBytes - 1, isStalled);
    while (this.waiting.length > 0 && this.bytes < this.roomBytes) {
      const next = (this.isNewestNext ? this.waiting.pop() : this.waiting.shift()) as ReplyAccount;
      this.isNewestNext = !this.isNewestNext;
      next.wait = null;
      this.served = next;
      next.holder.resumeReads();
      this.served = null;
    }
  }

  /** The size of `bytes` below which the next read in turn may start. */
  private get roomBytes(): number {
    return this.bytesMax + Math.min(this.passedBytes, this.bytesMax / 4);
  }

  /**
   * On a slow link, large replies can keep their memory for minutes, so far smaller ones pass.
   * After a stall, the waiting clients may all have frozen, so one that has sent anything since
   * passes too. It leaves half of the room to the smaller reads.
   */
  private mayPass({ holder }: ReplyAccount, bytes: number): boolean {
    const { passedBytes, bytesMax, stallFoundMs } = this;
    const largestBytes = this.largestBytes();
    if (passedBytes + bytes > bytesMax / 4 || bytes > this.spareBytes + largestBytes) return false;
    if (bytes * PASSING_RATIO <= largestBytes) return true;
    return stallFoundMs !== null && holder.receivedMs >= stallFoundMs && passedBytes < bytesMax / 8;
  }

  private noteReply(account: ReplyAccount, bytes: number): void {
    if (bytes > (this.knownLargestBytes ?? bytes)) this.knownLargestBytes = bytes;
    account.largestBytes = Math.max(account.largestBytes, bytes);
  }

  private largestBytes(): number {
    if (this.knownLargestBytes !== null) return this.knownLargestBytes;
    let bytes = 0;
    for (const account of this.holding) bytes = Math.max(bytes, account.largestBytes);
    this.knownLargestBytes = bytes;
    return bytes;
  }

  private keepInvariant(): void {
    while (this.spareBytes < 0 && this.spareBytes + this.largestBytes() < 0)
      this.dropDownTo(2 * this.bytesMax + this.largestBytes(), () => true);
  }

  /**
   * Closes stalled connections first, and then those with the most unasked output. An orphan is
   * freed only with its last reader, so its readers share its size, and stay together in the order.
   */
  private dropDownTo(bytesMax: number, mayDrop: (account: ReplyAccount) => boolean): void {
    if (this.bytes <= bytesMax) return;
    const victims = [];
    for (const account of this.holding) {
      if (!mayDrop(account)) continue;
      const orphans = account.values.filter(({ isOrphaned }) => isOrphaned);
      if (account.copiedBytes === 0 && orphans.length === 0) continue;
      let bytes = isStalled(account) ? account.copiedBytes : account.unplannedBytes;
      for (const one of orphans) bytes += one.bytes.length / (this.values.get(one) as number);
      const row = this.orphans.get(orphans[0] as SharedValue) ?? 0;
      victims.push({ account, rank: isStalled(account) ? 0 : 1, bytes, row });
    }
    victims.sort((a, b) => a.rank - b.rank || b.bytes - a.bytes || a.row - b.row);
    for (const { account } of victims) if (this.bytes > bytesMax) this.drop(account);
  }

  private drop(account: ReplyAccount): void {
    const cause = account.hasOutgrown ? 'outgrown' : 'behind';
    if (isStalled(account)) this.stallFoundMs ??= this.clock.monotonicMs();
    account.holder.dropForMemory(isStalled(account) ? 'stalled' : cause);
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
      if (this.waiting.length > 0) this.schedule();
    });
  }

  private schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.turn.add(this);
  }
}

function isStalled({ idleChecks }: ReplyAccount): boolean {
  return (idleChecks ?? 0) * PROGRESS_CHECK_MS > OUTPUT_STALL_MS;
}
