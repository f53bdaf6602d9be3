import { partOf } from '../../../common/base/bytes.ts';
import type { Writer } from '../../../common/base/writer.ts';
import type { SharedValue } from '../../../core/state/tree/large-blobs.ts';
import type { OutputPool } from './output-pool.ts';

interface SharedBody {
  /** The offset in the writer at which the body belongs. */
  readonly at: number;
  readonly bytes: Uint8Array;
  /** Absent unless the bytes belong to the tree or to the cache of lists. */
  readonly value?: SharedValue;
}

/** Consecutive replies: a pooled buffer, and the large bodies that are not copied into it. */
export class OutputBatch {
  writer: Writer | null = null;
  sharedBytes = 0;
  /** The part of `sharedBytes` that is in values and lists. */
  valueBytes = 0;
  /** The part of `copiedBytes` that is watch events and pages of change streams. */
  eventBytes = 0;
  /** The part of `sharedBytes` that is in earlier buffers of this batch. */
  private sealedBytes = 0;
  private onFreed: (() => void)[] | null = null;
  private shared: SharedBody[] | null = null;

  get length(): number {
    return this.writer === null ? 0 : this.writer.at + this.sharedBytes;
  }

  get copiedBytes(): number {
    return (this.writer?.at ?? 0) + this.sealedBytes;
  }

  share(at: number, value: SharedValue): void {
    this.shared ??= [];
    this.shared.push({ at, bytes: value.bytes, value });
    this.sharedBytes += value.bytes.length;
    this.valueBytes += value.bytes.length;
  }

  shareReserved(at: number, chunks: readonly Uint8Array[], onFreed: () => void): void {
    this.shared ??= [];
    for (const bytes of chunks) {
      this.shared.push({ at, bytes });
      this.sharedBytes += bytes.length;
    }
    this.onFreed = [...(this.onFreed ?? []), onFreed];
  }

  /** Keeps what has been written as bodies, so that the batch can go on in another buffer. */
  seal(): void {
    const writer = this.writer as Writer;
    const bodies: SharedBody[] = [];
    let from = 0;
    const keepUpTo = (to: number): void => {
      if (from < to) bodies.push({ at: 0, bytes: partOf(writer.bytes, from, to) });
      from = to;
    };
    for (const body of this.shared ?? []) {
      keepUpTo(body.at);
      bodies.push({ ...body, at: 0 });
    }
    keepUpTo(writer.at);
    this.shared = bodies;
    this.sharedBytes += writer.at;
    this.sealedBytes += writer.at;
    this.writer = null;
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

  clear(pool: OutputPool, release: (value: SharedValue) => void): void {
    if (this.writer !== null) pool.release(this.writer);
    this.writer = null;
    this.eventBytes = 0;
    if (this.shared === null) return;
    for (const { value } of this.shared) if (value !== undefined) release(value);
    for (const onFreed of this.onFreed ?? []) onFreed();
    this.shared = this.onFreed = null;
    this.sharedBytes = this.valueBytes = this.sealedBytes = 0;
  }
}
