import {
  CLIENT_OUTPUT_BYTES_MAX,
  OUTPUT_ALLOWANCE_BYTES,
  OUTPUT_PART_BYTES,
} from '../../../common/base/limits.ts';
import type { Writer } from '../../../common/base/writer.ts';
import type { Stream } from '../../../common/io/network.ts';
import type { SharedValue } from '../../../core/state/tree/large-blobs.ts';
import type { Row } from '../../../core/state/tree/layout.ts';
import { OutputBatch } from './output-batch.ts';
import type { OutputPool } from './output-pool.ts';
import { ReplyAccount, type ReplyHolder } from './reply-account.ts';
import type { ReplyMemory } from './reply-memory.ts';

/**
 * The unsent replies of one connection. They collect in one batch while the previous batch is sent,
 * in one write or, if it is long, in several parts.
 */
export class OutputQueue {
  readonly account: ReplyAccount;
  private readonly pool: OutputPool;
  private readonly memory: ReplyMemory;
  private readonly stream: Stream;
  private gathering = new OutputBatch();
  private leaving = new OutputBatch();
  /** The current part in one piece, for a stream without `writev`. */
  private joined: Writer | null = null;
  /** The bytes of `leaving` that the kernel has not taken, and those of them being written. */
  private leavingBytes = 0;
  private partBytes = 0;
  /** The account was not empty when it was last counted. */
  private isCounted = false;
  private isDiscarded = false;
  /** `Stream.queuedBytes` at the last check of the current part. */
  private queuedBytes: number | undefined = undefined;
  private readonly release = (value: SharedValue): void => this.memory.release(this.account, value);

  constructor(pool: OutputPool, memory: ReplyMemory, stream: Stream, holder: ReplyHolder) {
    this.account = new ReplyAccount(holder);
    this.pool = pool;
    this.memory = memory;
    this.stream = stream;
  }

  /** Where the next reply goes. */
  get writer(): Writer {
    this.gathering.writer ??= this.pool.acquire();
    return this.gathering.writer;
  }

  /** Bytes that the kernel has not taken yet. */
  get bytes(): number {
    return this.gathering.length + this.leavingBytes;
  }

  /** True if there is output and the stream would accept a write. */
  get canSend(): boolean {
    return this.partBytes === 0 && this.bytes > 0;
  }

  /** While this is false, every read may run, and `admit` need not be asked. */
  get needsAdmission(): boolean {
    return this.memory.isScarce || this.account.wait !== null;
  }

  /**
   * Whether a read may run whose reply is expected to add `bytes` to the server's memory. Reads
   * keep the pace of their own socket, so only a reply that alone exceeds the allowance competes
   * with other connections. After a refusal, a flush or `resumeReads` is the time to ask again.
   */
  admit(bytes: number): boolean {
    const { account, memory } = this;
    // Events do not count, or a steady flow of them would keep the reads from running.
    const earlierBytes = this.copiedBytes - this.gathering.eventBytes - this.leaving.eventBytes;
    const { aheadBytesMax } = memory;
    let wait: ReplyAccount['wait'] = null;
    if (memory.isScarce && earlierBytes + bytes > aheadBytesMax) {
      if (bytes <= aheadBytesMax || earlierBytes > aheadBytesMax) wait = 'socket';
      else if (!memory.admit(account, bytes)) wait = 'memory';
    }
    if (wait !== 'memory') memory.stopWaiting(account);
    account.wait = wait;
    if (account.wait === 'socket' || this.isCounted) this.count();
    return account.wait === null;
  }

  /**
   * Whether a write may follow reads whose replies are expected to take `bytes`, of which
   * `promisedBytes` are promised already. Shared values count, because the write may orphan them.
   */
  mayPromise(bytes: number, promisedBytes: number): boolean {
    const totalBytes = this.bytes + bytes;
    if (totalBytes <= OUTPUT_ALLOWANCE_BYTES) return true;
    if (totalBytes > CLIENT_OUTPUT_BYTES_MAX / 2) return false;
    return this.memory.mayPromise(bytes - promisedBytes);
  }

  /** Whether the client has taken any byte of the current part since the last call. */
  checkProgress(): boolean {
    const before = this.queuedBytes;
    this.queuedBytes = this.stream.queuedBytes?.();
    return before !== undefined && this.queuedBytes !== before;
  }

  /** Appends the data or the list of the znode in `row` without copying it. */
  share(value: SharedValue, row: Row): void {
    if (this.isDiscarded) return;
    this.gathering.share(this.writer.at, value);
    this.memory.retain(this.account, value, row);
  }

  /**
   * Like `share`, for a body that has its own memory budget. No limit on unread output counts it.
   */
  shareReserved(chunks: readonly Uint8Array[], onFreed: () => void): void {
    this.gathering.shareReserved(this.writer.at, chunks, onFreed);
  }

  /** Goes on in a new buffer. One that doubled would leave several times its size as garbage. */
  nextWriter(): Writer {
    this.gathering.seal();
    return this.writer;
  }

  /** Frees a buffer that grew for a reply that was taken back. No limit counts its unused part. */
  trim(): void {
    const grown = this.writer;
    this.gathering.writer = null;
    this.writer.raw(grown.bytes, 0, grown.at);
    this.pool.release(grown);
  }

  /** Brings the account up to date. A batch keeps all its memory until its last part is sent. */
  count(): void {
    const { gathering, leaving } = this;
    const copied = this.copiedBytes;
    const shared = gathering.valueBytes + leaving.valueBytes;
    this.isCounted = copied > 0 || this.account.wait === 'socket';
    // The request that was running when its connection closed still writes its reply.
    if (this.isDiscarded) this.memory.count(this.account, 0, 0);
    else this.memory.count(this.account, copied, shared);
  }

  countEvent(bytes: number): void {
    this.gathering.eventBytes += bytes;
  }

  /** Counts a frame of which `copiedBytes` are in the buffer, and `plannedBytes` were admitted. */
  countFrame(copiedBytes: number, sharedBytes: number, plannedBytes: number): void {
    const { account } = this;
    if (copiedBytes > plannedBytes) {
      account.unplannedBytes += copiedBytes - plannedBytes;
      account.hasOutgrown ||= plannedBytes > 0;
    }
    this.count();
    this.memory.enforce(account, copiedBytes + sharedBytes);
  }

  /** Writes parts until the stream is full or `budgetBytes` is reached. Returns their size. */
  flush(budgetBytes: number = Number.POSITIVE_INFINITY): number {
    let sent = 0;
    while (sent < budgetBytes && this.canSend) sent += this.writePart();
    if (this.isCounted || this.leavingBytes > 0) this.count();
    return sent;
  }

  /** The kernel has taken the last part; `flush` goes on with the next. */
  drained(): void {
    this.account.idleChecks = null;
    this.queuedBytes = undefined;
    this.finishPart();
    this.count();
  }

  /** The connection is gone. A buffer that the socket may still hold is not reused. */
  discard(): void {
    this.isDiscarded = true;
    this.memory.stopWaiting(this.account);
    this.account.wait = null;
    this.leaving.writer = this.joined = null;
    this.leaving.clear(this.pool, this.release);
    this.gathering.clear(this.pool, this.release);
    this.leavingBytes = this.partBytes = 0;
    this.count();
  }

  /** Leaves an unfinished reply its buffer. `discard` must follow. */
  discardExceptWriter(): void {
    const { writer } = this.gathering;
    this.gathering.writer = null;
    this.discard();
    this.gathering.writer = writer;
  }

  private get copiedBytes(): number {
    return this.gathering.copiedBytes + this.leaving.copiedBytes + (this.joined?.at ?? 0);
  }

  private writePart(): number {
    if (this.leavingBytes === 0) {
      const empty = this.leaving;
      this.leaving = this.gathering;
      this.gathering = empty;
      this.leavingBytes = this.leaving.length;
    }
    const { leaving } = this;
    // Short parts keep `joined` within the allowance, and show progress without `queuedBytes`.
    const isShort = this.leavingBytes > OUTPUT_ALLOWANCE_BYTES && this.memory.isScarce;
    const count = Math.min(this.leavingBytes, isShort ? OUTPUT_ALLOWANCE_BYTES : OUTPUT_PART_BYTES);
    this.partBytes = count;
    const writer = leaving.writer as Writer;
    const isWhole = leaving.sharedBytes === 0 && count === writer.at;
    const isSent = isWhole ? this.stream.write(writer.lend()) : this.writeViews();
    if (isSent) this.finishPart();
    else this.account.idleChecks = 0;
    return count;
  }

  private writeViews(): boolean {
    const taken = this.leaving.length - this.leavingBytes;
    const views = this.leaving.slice(taken, taken + this.partBytes);
    if (views.length === 1) return this.stream.write(views[0] as Uint8Array);
    if (this.stream.writev !== undefined) return this.stream.writev(views);
    this.joined = this.pool.acquire();
    this.joined.reserve(this.partBytes);
    for (const view of views) this.joined.raw(view);
    return this.stream.write(this.joined.lend());
  }

  private finishPart(): void {
    this.leavingBytes -= this.partBytes;
    this.partBytes = 0;
    if (this.joined !== null) this.pool.release(this.joined);
    this.joined = null;
    if (this.leavingBytes > 0) return;
    if (this.leaving.sharedBytes > 0) this.leaving.releaseValues();
    this.leaving.clear(this.pool, this.release);
  }
}
