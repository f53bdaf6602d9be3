import { OUTPUT_HIGH_WATER_BYTES, OUTPUT_PART_BYTES } from '../../base/limits.ts';
import type { Writer } from '../../base/writer.ts';
import type { Stream } from '../../io/network.ts';
import type { SharedValue } from '../../state/tree/large-blobs.ts';
import { OutputBatch } from './output-batch.ts';
import type { OutputPool } from './output-pool.ts';

/**
 * The unsent replies of one connection. They collect in one batch while the previous batch is sent,
 * in one write or, if it is long, in several parts.
 */
export class OutputQueue {
  private readonly pool: OutputPool;
  private readonly stream: Stream;
  private gathering = new OutputBatch();
  private leaving = new OutputBatch();
  /** The current part in one piece, for a stream without `writev`. */
  private joined: Writer | null = null;
  /** The bytes of `leaving` that the kernel has not taken, and those of them being written. */
  private leavingBytes = 0;
  private partBytes = 0;
  /** `bytes` at the last flush. */
  private unreadBytes = 0;
  /** This connection's part in `unreadBytes` of the pool. */
  private countedBytes = 0;
  /** Its part in `retainedBytes` of the pool. */
  private retainedBytes = 0;

  constructor(pool: OutputPool, stream: Stream) {
    this.pool = pool;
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

  /**
   * The memory that all output leaves for the next reply. What this connection retains counts as
   * free, because a pipelined request runs just before the previous reply ends.
   */
  get freeBytes(): number {
    const { unreadBytesMax, unreadBytes, retainedBytes } = this.pool;
    return unreadBytesMax - unreadBytes - (retainedBytes - this.retainedBytes);
  }

  /** True if there is output and the stream would accept a write. */
  get canSend(): boolean {
    return this.partBytes === 0 && this.bytes > 0;
  }

  /** True if the client must be disconnected to free its unread output. */
  get isTooMuch(): boolean {
    return this.bytes > OUTPUT_HIGH_WATER_BYTES && this.exceedsLimits();
  }

  private exceedsLimits(): boolean {
    const { gathering, leaving } = this;
    const leavingBytes = Math.max(this.leavingBytes - leaving.reservedBytes, 0);
    const bytes = gathering.length - gathering.reservedBytes + leavingBytes;
    if (bytes <= OUTPUT_HIGH_WATER_BYTES) return false;
    // Many deferred reads may return one value that was small when they arrived.
    const repeatedBytes = gathering.repeatedBytes + Math.min(leaving.repeatedBytes, leavingBytes);
    if (bytes - repeatedBytes > this.pool.clientBytesMax) return true;
    // Output that only waits for its turn in the send queue is not the client's fault.
    const isUnread = this.unreadBytes > OUTPUT_HIGH_WATER_BYTES && !this.canSend;
    return isUnread && this.pool.unreadBytes > this.pool.unreadBytesMax;
  }

  /** Appends `bytes` without copying them. They belong to `value`, or else never change. */
  share(bytes: Uint8Array, value?: SharedValue): void {
    this.gathering.share(this.writer.at, bytes, this.pool, value);
  }

  /**
   * Like `share`, for a body that has its own memory budget. No limit on unread output counts it.
   */
  shareReserved(chunks: readonly Uint8Array[], onFreed: () => void): void {
    this.gathering.shareReserved(this.writer.at, chunks, onFreed);
  }

  /** Frees a buffer that grew for a reply that was taken back. No limit counts its unused part. */
  trim(): void {
    const grown = this.writer;
    this.gathering.writer = null;
    this.writer.raw(grown.bytes, 0, grown.at);
    this.pool.release(grown);
  }

  /** Brings the pool's total up to date before the next flush. */
  recount(): void {
    this.unreadBytes = this.bytes;
    this.countMemory();
  }

  /** The same for output that the client has had no chance to read. */
  countMemory(): void {
    const copied = (this.gathering.writer?.at ?? 0) + (this.leaving.writer?.at ?? 0);
    const counted = Math.min(copied + (this.joined?.at ?? 0), this.bytes);
    this.pool.unreadBytes += counted - this.countedBytes;
    this.countedBytes = counted;
    const retained = Math.max(copied - counted, 0);
    this.pool.retainedBytes += retained - this.retainedBytes;
    this.retainedBytes = retained;
  }

  /** Writes parts until the stream is full or `budgetBytes` is reached. Returns their size. */
  flush(budgetBytes: number = Number.POSITIVE_INFINITY): number {
    let sent = 0;
    while (sent < budgetBytes && this.canSend) sent += this.writePart();
    if (this.unreadBytes > 0 || this.countedBytes > 0 || this.bytes > 0) this.recount();
    return sent;
  }

  /** The kernel has taken the last part; `flush` goes on with the next. */
  drained(): void {
    this.finishPart();
    this.recount();
  }

  /** The connection is gone. A buffer that the socket may still hold is not reused. */
  discard(): void {
    this.leaving.writer = this.joined = null;
    this.leaving.clear(this.pool);
    this.gathering.clear(this.pool);
    this.leavingBytes = this.partBytes = 0;
    this.recount();
  }

  private writePart(): number {
    if (this.leavingBytes === 0) {
      const empty = this.leaving;
      this.leaving = this.gathering;
      this.gathering = empty;
      this.leavingBytes = this.leaving.length;
    }
    const { leaving } = this;
    const count = Math.min(this.leavingBytes, OUTPUT_PART_BYTES);
    this.partBytes = count;
    const writer = leaving.writer as Writer;
    const isWhole = leaving.sharedBytes === 0 && count === writer.at;
    const isSent = isWhole ? this.stream.write(writer.lend()) : this.writeViews();
    if (isSent) this.finishPart();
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
    this.leaving.clear(this.pool);
  }
}
