/** About one buffer for each size from 32 KiB to 1 MiB, in steps of an eighth. */
const SPARES_MAX = 32;
const SPARE_BYTES_MAX = 8_388_608;

/** A large value that replies refer to instead of copying it. */
export class SharedValue {
  readonly bytes: Uint8Array;
  /** The bytes stay unchanged while this is above 0. A reader that is done may decrement it. */
  readers = 0;
  /** Its owner has replaced or deleted it, so only its readers keep it in memory. */
  isOrphaned = false;
  onOrphaned: (() => void) | null = null;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  orphan(): void {
    this.isOrphaned = true;
    this.onOrphaned?.();
  }
}

/**
 * Memory for blobs that have a chunk of their own. The most recently freed buffers are reused,
 * because V8 runs a full garbage collection for every few megabytes of new ones.
 */
export class LargeBlobs {
  /** Other chunks, such as those of a loaded snapshot, may be parts of a larger buffer. */
  private readonly own = new WeakSet<Uint8Array>();
  /** Oldest first. */
  private readonly spares: ArrayBufferLike[] = [];
  private spareBytes = 0;

  /** As in a slab, at most an eighth of the memory is unused. It may hold old data. */
  take(length: number): Uint8Array {
    const { spares } = this;
    const index = spares.findLastIndex(
      ({ byteLength }) => byteLength >= length && byteLength <= length + length / 8,
    );
    // Where values are being replaced, the next one is often slightly longer.
    const headroom = spares.length > 0 ? length >>> 5 : 0;
    const buffer = index < 0 ? new ArrayBuffer(length + headroom) : this.removeSpare(index);
    const blob = new Uint8Array(buffer, 0, length);
    this.own.add(blob);
    return blob;
  }

  capacityOf(chunk: Uint8Array): number {
    return this.own.has(chunk) ? chunk.buffer.byteLength : chunk.length;
  }

  /** Ignores chunks that did not come from `take`. */
  release(chunk: Uint8Array): void {
    if (!this.own.has(chunk)) return;
    this.spares.push(chunk.buffer);
    this.spareBytes += chunk.buffer.byteLength;
    while (this.spares.length > SPARES_MAX || this.spareBytes > SPARE_BYTES_MAX) {
      this.removeSpare(0);
    }
  }

  private removeSpare(index: number): ArrayBufferLike {
    const [buffer] = this.spares.splice(index, 1) as [ArrayBufferLike];
    this.spareBytes -= buffer.byteLength;
    return buffer;
  }
}
