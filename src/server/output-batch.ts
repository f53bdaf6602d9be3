import { partOf } from '../base/bytes.ts';
import type { Writer } from '../base/writer.ts';
import type { OutputPool } from './output-pool.ts';

interface SharedBody {
  /** The offset in the writer at which the body belongs. */
  readonly at: number;
  readonly bytes: Uint8Array;
}

/** Consecutive replies: a pooled buffer, and the large bodies that are not copied into it. */
export class OutputBatch {
  writer: Writer | null = null;
  sharedBytes = 0;
  private shared: SharedBody[] | null = null;

  get length(): number {
    return this.writer === null ? 0 : this.writer.at + this.sharedBytes;
  }

  share(at: number, bytes: Uint8Array, pool: OutputPool): void {
    this.shared ??= [];
    this.shared.push({ at, bytes });
    this.sharedBytes += bytes.length;
    pool.retainShared(bytes);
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

  clear(pool: OutputPool): void {
    if (this.writer !== null) pool.release(this.writer);
    this.writer = null;
    if (this.shared === null) return;
    for (const { bytes } of this.shared) pool.releaseShared(bytes);
    this.shared = null;
    this.sharedBytes = 0;
  }
}
