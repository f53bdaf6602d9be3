import {
  CLIENT_OUTPUT_BYTES_MAX,
  CLIENT_OUTPUT_BYTES_MIN,
  OUTPUT_POOL_BUFFER_MAX_BYTES,
  OUTPUT_POOL_BYTES,
  OUTPUT_POOL_SMALL_BUFFERS,
} from '../../base/limits.ts';
import { Writer } from '../../base/writer.ts';

/** Enough for a watch event or a short reply. One write can notify every connection. */
const SMALL_BYTES = 256;

/** Buffers for replies, shared by all connections: an idle connection holds none. */
export class OutputPool {
  /** Memory held by the unsent output of all connections. A shared body counts once. */
  unreadBytes = 0;
  readonly unreadBytesMax: number;
  /** Output that has been sent, but whose buffer stays in memory until the rest is sent too. */
  retainedBytes = 0;
  /** A client with more unread output is disconnected. */
  readonly clientBytesMax: number;
  /** Above this many `unreadBytes`, a read that a write follows gets no large reply. */
  readonly passedReadBytesMax: number;
  private readonly small: Writer[] = [];
  private readonly grown: Writer[] = [];
  private grownBytes = 0;
  private readonly holders = new Map<Uint8Array, number>();

  constructor(unreadBytesMax: number = 2 * CLIENT_OUTPUT_BYTES_MIN) {
    this.unreadBytesMax = unreadBytesMax;
    this.passedReadBytesMax = 2 * unreadBytesMax;
    const share = Math.max(unreadBytesMax / 2, CLIENT_OUTPUT_BYTES_MIN);
    this.clientBytesMax = Math.min(share, CLIENT_OUTPUT_BYTES_MAX);
  }

  /** Prefers a buffer that has grown, so that the small ones stay small. */
  acquire(): Writer {
    const writer = this.grown.pop();
    if (writer === undefined) return this.small.pop() ?? new Writer(SMALL_BYTES);
    this.grownBytes -= writer.bytes.length;
    return writer;
  }

  release(writer: Writer): void {
    writer.clear();
    const { length } = writer.bytes;
    if (length <= SMALL_BYTES) {
      if (this.small.length < OUTPUT_POOL_SMALL_BUFFERS) this.small.push(writer);
      return;
    }
    if (length > OUTPUT_POOL_BUFFER_MAX_BYTES) return;
    if (this.grownBytes + length > Math.min(OUTPUT_POOL_BYTES, this.unreadBytesMax)) return;
    this.grownBytes += length;
    this.grown.push(writer);
  }

  /** One more unsent reply refers to `body`. */
  retainShared(body: Uint8Array): void {
    const holders = this.holders.get(body) ?? 0;
    if (holders === 0) this.unreadBytes += body.length;
    this.holders.set(body, holders + 1);
  }

  releaseShared(body: Uint8Array): void {
    const holders = (this.holders.get(body) as number) - 1;
    if (holders > 0) {
      this.holders.set(body, holders);
      return;
    }
    this.holders.delete(body);
    this.unreadBytes -= body.length;
  }
}
