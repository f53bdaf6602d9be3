import {
  OUTPUT_ALL_MAX_BYTES,
  OUTPUT_HIGH_WATER_BYTES,
  OUTPUT_MAX_BYTES,
  OUTPUT_PART_BYTES,
  OUTPUT_POOL_BUFFER_MAX_BYTES,
  OUTPUT_POOL_BUFFERS,
} from '../base/limits.ts';
import { Writer } from '../base/writer.ts';
import type { Stream } from '../io/network.ts';

/** Buffers for replies, shared by all connections: an idle connection holds none. */
export class OutputPool {
  /** What all connections had left with the kernel, or before it, when each was last flushed. */
  unreadBytes = 0;
  readonly unreadBytesMax: number;
  private readonly free: Writer[] = [];

  constructor(unreadBytesMax: number = OUTPUT_ALL_MAX_BYTES) {
    this.unreadBytesMax = unreadBytesMax;
  }

  acquire(): Writer {
    return this.free.pop() ?? new Writer(16 * 1024);
  }

  release(writer: Writer): void {
    writer.clear();
    if (this.free.length >= OUTPUT_POOL_BUFFERS) return;
    if (writer.bytes.length <= OUTPUT_POOL_BUFFER_MAX_BYTES) this.free.push(writer);
  }
}

/**
 * What one connection has to say: replies gather in one buffer and leave in one write a turn, or in
 * several if they are long. While the buffer before is leaving, the next one gathers and waits.
 */
export class Output {
  private readonly pool: OutputPool;
  private readonly stream: Stream;
  private gathering: Writer | null = null;
  private leaving: Writer | null = null;
  /** How much of `leaving` the kernel has, and where the part ends that it has yet to take. */
  private taken = 0;
  private given = 0;
  /** This connection's part in `unreadBytes` of the pool. */
  private unreadBytes = 0;

  constructor(pool: OutputPool, stream: Stream) {
    this.pool = pool;
    this.stream = stream;
  }

  /** Where the next reply goes. */
  get writer(): Writer {
    this.gathering ??= this.pool.acquire();
    return this.gathering;
  }

  /** Bytes that the kernel has not taken yet. */
  get bytes(): number {
    return (this.gathering?.at ?? 0) + (this.leaving?.at ?? 0) - this.taken;
  }

  /** The client does not read, and others need the memory. */
  get isTooMuch(): boolean {
    const { bytes } = this;
    if (bytes <= OUTPUT_HIGH_WATER_BYTES) return false;
    if (bytes > OUTPUT_MAX_BYTES) return true;
    const isUnread = this.unreadBytes > OUTPUT_HIGH_WATER_BYTES;
    return isUnread && this.pool.unreadBytes > this.pool.unreadBytesMax;
  }

  /** Brings the pool's total up to date before the next flush. */
  recount(): void {
    this.count(this.bytes);
  }

  flush(): void {
    if (this.leaving === null) {
      this.leaving = this.gathering;
      this.gathering = null;
    }
    while (this.leaving !== null && this.taken === this.given) this.write(this.leaving);
    if (this.leaving !== null || this.unreadBytes > 0) this.count(this.bytes);
  }

  /** The kernel has taken the last part; `flush` goes on with the next. */
  drained(): void {
    this.taken = this.given;
    if (this.leaving !== null && this.taken === this.leaving.at) this.finish(this.leaving);
    this.count(this.bytes);
  }

  /** The connection is gone. A buffer that the socket may still hold is not reused. */
  discard(): void {
    if (this.gathering !== null) this.pool.release(this.gathering);
    this.gathering = null;
    this.leaving = null;
    this.taken = this.given = 0;
    this.count(0);
  }

  private write(writer: Writer): void {
    const { at } = writer;
    this.given = Math.min(at, this.taken + OUTPUT_PART_BYTES);
    const isWhole = this.given - this.taken === at;
    const part = isWhole ? writer.lend() : writer.bytes.subarray(this.taken, this.given);
    if (at > 0 && !this.stream.write(part)) return;
    this.taken = this.given;
    if (this.taken === at) this.finish(writer);
  }

  private finish(writer: Writer): void {
    this.pool.release(writer);
    this.leaving = null;
    this.taken = this.given = 0;
  }

  private count(unreadBytes: number): void {
    this.pool.unreadBytes += unreadBytes - this.unreadBytes;
    this.unreadBytes = unreadBytes;
  }
}
