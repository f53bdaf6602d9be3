import { partOf } from '../../base/bytes.ts';
import type { Writer } from '../../base/writer.ts';
import type { SharedValue } from '../../state/tree/large-blobs.ts';
import type { OutputPool } from './output-pool.ts';

interface SharedBody {
  /** The offset in the writer at which the body belongs. */
  readonly at: number;
  readonly bytes: Uint8Array;
  readonly isReserved: boolean;
  readonly value?: SharedValue | undefined;
}

/** Consecutive replies: a pooled buffer, and the large bodies that are not copied into it. */
export class OutputBatch {
  writer: Writer | null = null;
  sharedBytes = 0;
  /** The part of `sharedBytes` whose memory is reserved elsewhere, and not counted in the pool. */
  reservedBytes = 0;
  /** The part of `sharedBytes` that repeats a body of this batch, and so needs no memory. */
  repeatedBytes = 0;
  private bodies: Set<Uint8Array> | null = null;
  private onFreed: (() => void)[] | null = null;
  private shared: SharedBody[] | null = null;

  get length(): number {
    return this.writer === null ? 0 : this.writer.at + this.sharedBytes;
  }

  share(at: number, bytes: Uint8Array, pool: OutputPool, value?: SharedValue): void {
    if (this.shared !== null) {
      this.bodies ??= new Set(this.shared.map((body) => body.bytes));
      if (this.bodies.has(bytes)) this.repeatedBytes += bytes.length;
      else this.bodies.add(bytes);
    }
    this.shared ??= [];
    this.shared.push({ at, bytes, isReserved: false, value });
    this.sharedBytes += bytes.length;
    pool.retainShared(bytes);
  }

  shareReserved(at: number, chunks: readonly Uint8Array[], onFreed: () => void): void {
    this.shared ??= [];
    for (const bytes of chunks) {
      this.shared.push({ at, bytes, isReserved: true });
      this.sharedBytes += bytes.length;
      this.reservedBytes += bytes.length;
    }
    this.onFreed = [...(this.onFreed ?? []), onFreed];
  }

  /** Views of the batch's bytes in [from, to), in order. */
  slice(from: number, to: number): Uint8Array[] {
    const writer = this.writer as Writer;
    const views: Uint8Array[] = [];
    let offset = 0;
    const add = (bytes: Uint8Array, start: number, end: number): void => {
      const first = start + Math.max(from - offset, 0);
      const last = Math.min(end, start + to - offset);
      if (first < last)
        views.push(last - first === bytes.length ? bytes : partOf(bytes, first, last));
      offset += end - start;
    };
    let copiedAt = 0;
    for (const { at, bytes } of this.shared ?? []) {
      add(writer.bytes, copiedAt, at);
      add(bytes, 0, bytes.length);
      copiedAt = at;
    }
    add(writer.bytes, copiedAt, writer.at);
    return views;
  }

  /** Lets the tree reuse the values' memory. Only after the whole batch has been sent. */
  releaseValues(): void {
    for (const { value } of this.shared ?? []) if (value !== undefined) value.readers--;
  }

  clear(pool: OutputPool): void {
    if (this.writer !== null) pool.release(this.writer);
    this.writer = null;
    if (this.shared === null) return;
    for (const { bytes, isReserved } of this.shared) if (!isReserved) pool.releaseShared(bytes);
    for (const onFreed of this.onFreed ?? []) onFreed();
    this.shared = this.bodies = this.onFreed = null;
    this.sharedBytes = this.reservedBytes = this.repeatedBytes = 0;
  }
}
