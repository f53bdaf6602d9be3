import { assert } from '../../../common/base/assert.ts';
import { partOf, viewOf } from '../../../common/base/bytes.ts';
import { CHUNKS_MAX } from '../../../common/base/limits.ts';
import { LargeBlobs, SharedValue } from './large-blobs.ts';

/** A slab chunk; offsets in it take 18 bits. */
export const CHUNK_BYTES = 262_144;
/** Blobs above this size have a chunk of their own. */
export const SLAB_MAX_BYTES = 32_768;
export const LARGE: number = 255;
export const SLAB_CLASSES = 80;
/** Larger than any frame that a client can send. The loader refuses larger blobs. */
export const LARGE_MAX_BYTES = 1_073_741_824;
/** Free chunks kept for reuse by any size class. The rest are left to the garbage collector. */
const POOL_MAX = 8;
const BORROWED_SHARE_MIN = 7 / 8;

/** Words in a chunk's metadata. */
const META_WORDS = 9;
const CLASS = 0;
/** Live slots. In a sealed chunk, this includes slots whose free is deferred. */
const USED = 1;
/** The high-water mark: bytes from here on have never been allocated. */
const TOP = 2;
/** Offset + 1 of the first free slot; each holds that of the next in its first three bytes. */
const FREE_SLOT = 3;
const NEXT_PARTIAL = 4;
const PREVIOUS_PARTIAL = 5;
/** The head of this chunk's list of deferred frees. */
const DEFERRED = 6;
const IS_PARTIAL = 7;
const IS_SEALED = 8;

const NO_BYTES = new Uint8Array(0);
const NO_VIEW = viewOf(NO_BYTES);

/** Slot sizes: every 8 bytes up to 128, then eight per doubling, so at most 12.5 % is lost. */
export function sizeClass(bytes: number): number {
  if (bytes > SLAB_MAX_BYTES) return LARGE;
  const units = (bytes + 7) >>> 3;
  if (units <= 16) return units;
  const shift = 28 - Math.clz32(units - 1);
  return shift * 8 + ((units - 1) >>> shift) + 1;
}

export function slotBytes(sizeClass: number): number {
  if (sizeClass <= 16) return sizeClass * 8;
  const shift = ((sizeClass - 1) >>> 3) - 1;
  return (sizeClass - shift * 8) << (shift + 3);
}

/** What a large blob's chunk takes. */
export function largeBytes(bytes: number): number {
  return Math.ceil(bytes / 8) * 8;
}

/** Bytes, and the view over them. */
interface Chunk {
  readonly bytes: Uint8Array;
  readonly view: DataView;
}

/**
 * A slab allocator for blobs. A chunk has slots of one size, and returns to a shared pool when its
 * last slot is freed. One live blob pins its whole chunk, so snapshots and loads move blobs out of
 * sparse chunks (`compact.ts`).
 *
 * During a snapshot, the existing chunks are sealed until they are copied. Nothing is allocated in
 * a sealed chunk and its frees are deferred, so it can be copied as it is. A chunk that is
 * added meanwhile is not sealed, whatever its number, and is no part of the snapshot.
 */
export class Arena {
  /** By chunk number, from 1; empty where there is none. */
  readonly chunks: Uint8Array[] = [NO_BYTES];
  readonly views: DataView[] = [NO_VIEW];
  private meta: Int32Array = new Int32Array(64 * META_WORDS);
  private readonly partial: Int32Array = new Int32Array(SLAB_CLASSES + 1);
  private readonly unusedChunks: number[] = [];
  private readonly pool: Chunk[] = [];
  private readonly large = new LargeBlobs();
  /** By chunk number: what `share` gave out. */
  private readonly shared = new Map<number, SharedValue>();
  /** Full slabs that the loader left in its read buffers, and how many there were at first. */
  private readonly borrowed = new Set<number>();
  private borrowedAtLoad = 0;
  /** Slabs that get no new blobs, until they are empty and dropped. */
  private readonly draining = new Set<number>();
  bytesUsed = 0;
  /** Where the last `allocate` put the blob. */
  chunk = 0;
  offset = 0;

  /** No chunk outside [sealedFrom, sealedTo) is sealed. */
  private sealedFrom = 0;
  private sealedTo = 0;
  private deferredOffset: number[] = [0];
  private deferredLink: number[] = [0];

  constructor(firstChunk = 1) {
    this.skipNumbers(firstChunk);
  }

  /** For tests of high chunk numbers: those below `end` that are still new are never used. */
  skipNumbers(end: number): void {
    while (this.chunks.length < end) this.appendChunk();
  }

  isSealed(chunk: number): boolean {
    return this.meta[chunk * META_WORDS + IS_SEALED] === 1;
  }

  classOf(chunk: number): number {
    return this.meta[chunk * META_WORDS + CLASS] as number;
  }

  topOf(chunk: number): number {
    return this.meta[chunk * META_WORDS + TOP] as number;
  }

  /** True if a blob of `bytes` may overwrite the one that begins in `chunk`. */
  fits(chunk: number, bytes: number): boolean {
    if (this.isSealed(chunk)) return false;
    const wanted = sizeClass(bytes);
    if (this.classOf(chunk) !== wanted) return false;
    if (wanted !== LARGE) return true;
    if (this.shared.has(chunk)) return false;
    return (this.chunks[chunk] as Uint8Array).length === largeBytes(bytes);
  }

  /** Adds a reader of a large blob's data. The blob's next write takes a new chunk. */
  share(chunk: number, from: number, to: number): SharedValue {
    let value = this.shared.get(chunk);
    if (value === undefined) {
      value = new SharedValue(partOf(this.chunks[chunk] as Uint8Array, from, to));
      this.shared.set(chunk, value);
    }
    value.readers++;
    return value;
  }

  /** Allocates a blob, and sets `chunk` and `offset`. An empty blob gets chunk 0. */
  allocate(bytes: number): void {
    const wanted = sizeClass(bytes);
    this.offset = 0;
    if (wanted === 0) this.chunk = 0;
    else if (wanted === LARGE) this.allocateLarge(bytes);
    else this.allocateSlot(wanted);
  }

  private allocateSlot(wanted: number): void {
    let chunk = this.partial[wanted] as number;
    if (chunk === 0) {
      chunk = this.addChunk(wanted, this.pool.pop() ?? newChunk(CHUNK_BYTES));
      this.linkPartial(chunk);
    }
    const meta = this.meta;
    const at = chunk * META_WORDS;
    const freeSlot = meta[at + FREE_SLOT] as number;
    if (freeSlot !== 0) {
      this.offset = freeSlot - 1;
      meta[at + FREE_SLOT] = read24(this.chunks[chunk] as Uint8Array, freeSlot - 1);
    } else {
      this.offset = meta[at + TOP] as number;
      meta[at + TOP] = this.offset + slotBytes(wanted);
    }
    meta[at + USED] = (meta[at + USED] as number) + 1;
    this.chunk = chunk;
    if (!this.hasCapacity(chunk)) this.unlinkPartial(chunk);
  }

  private allocateLarge(bytes: number): void {
    const size = largeBytes(bytes);
    assert(size <= LARGE_MAX_BYTES, 'blob too large');
    const blob = this.large.take(size);
    const chunk = this.addChunk(LARGE, { bytes: blob, view: viewOf(blob) });
    this.meta[chunk * META_WORDS + USED] = 1;
    this.meta[chunk * META_WORDS + TOP] = size;
    this.chunk = chunk;
  }

  free(chunk: number, offset: number): void {
    if (chunk === 0) return;
    if (this.isSealed(chunk)) this.defer(chunk, offset);
    else this.freeNow(chunk, offset);
  }

  private freeNow(chunk: number, offset: number): void {
    const meta = this.meta;
    const at = chunk * META_WORDS;
    const used = (meta[at + USED] as number) - 1;
    assert(used >= 0, 'blob freed twice');
    meta[at + USED] = used;
    if (used === 0) {
      this.dropChunk(chunk);
      return;
    }
    write24(this.chunks[chunk] as Uint8Array, offset, meta[at + FREE_SLOT] as number);
    meta[at + FREE_SLOT] = offset + 1;
    if (meta[at + IS_PARTIAL] === 0) this.linkPartial(chunk);
  }

  private hasCapacity(chunk: number): boolean {
    const at = chunk * META_WORDS;
    const size = slotBytes(this.meta[at + CLASS] as number);
    return this.meta[at + FREE_SLOT] !== 0 || (this.meta[at + TOP] as number) + size <= CHUNK_BYTES;
  }

  /**
   * Assigns a chunk number to `memory`. The numbers of dropped chunks come first, so the tables are
   * only as long as the most chunks that have existed at once.
   */
  private addChunk(wanted: number, memory: Chunk): number {
    const chunk = this.unusedChunks.pop() ?? this.appendChunk();
    this.install(chunk, wanted, memory);
    return chunk;
  }

  private appendChunk(): number {
    const chunk = this.chunks.length;
    assert(chunk < CHUNKS_MAX, 'no chunk number left');
    this.chunks.push(NO_BYTES);
    this.views.push(NO_VIEW);
    if (this.chunks.length * META_WORDS > this.meta.length) {
      const grown = new Int32Array(this.meta.length * 2);
      grown.set(this.meta);
      this.meta = grown;
    }
    return chunk;
  }

  private install(chunk: number, wanted: number, { bytes, view }: Chunk): void {
    this.chunks[chunk] = bytes;
    this.views[chunk] = view;
    this.bytesUsed += this.large.capacityOf(bytes);
    const at = chunk * META_WORDS;
    this.meta.fill(0, at, at + META_WORDS);
    this.meta[at + CLASS] = wanted;
  }

  private dropChunk(chunk: number): void {
    const bytes = this.chunks[chunk] as Uint8Array;
    if (this.meta[chunk * META_WORDS + IS_PARTIAL] !== 0) this.unlinkPartial(chunk);
    if (
      this.classOf(chunk) !== LARGE &&
      !this.borrowed.delete(chunk) &&
      this.pool.length < POOL_MAX
    ) {
      this.pool.push({ bytes, view: this.views[chunk] as DataView });
    }
    this.draining.delete(chunk);
    const value = this.shared.get(chunk);
    if (value === undefined || value.readers === 0) this.large.release(bytes);
    else value.orphan();
    this.shared.delete(chunk);
    this.chunks[chunk] = NO_BYTES;
    this.views[chunk] = NO_VIEW;
    this.bytesUsed -= this.large.capacityOf(bytes);
    this.unusedChunks.push(chunk);
  }

  /** Stops allocating in a slab, whose blobs the caller then moves out. */
  drain(chunk: number): void {
    if (this.meta[chunk * META_WORDS + IS_PARTIAL] !== 0) this.unlinkPartial(chunk);
    this.draining.add(chunk);
  }

  isDraining(chunk: number): boolean {
    return this.draining.has(chunk);
  }

  private linkPartial(chunk: number): void {
    if (this.draining.has(chunk)) return;
    const meta = this.meta;
    const at = chunk * META_WORDS;
    const sizeClass = meta[at + CLASS] as number;
    const next = this.partial[sizeClass] as number;
    meta[at + NEXT_PARTIAL] = next;
    meta[at + PREVIOUS_PARTIAL] = 0;
    meta[at + IS_PARTIAL] = 1;
    if (next !== 0) meta[next * META_WORDS + PREVIOUS_PARTIAL] = chunk;
    this.partial[sizeClass] = chunk;
  }

  private unlinkPartial(chunk: number): void {
    const meta = this.meta;
    const at = chunk * META_WORDS;
    const next = meta[at + NEXT_PARTIAL] as number;
    const previous = meta[at + PREVIOUS_PARTIAL] as number;
    if (next !== 0) meta[next * META_WORDS + PREVIOUS_PARTIAL] = previous;
    if (previous !== 0) meta[previous * META_WORDS + NEXT_PARTIAL] = next;
    else this.partial[meta[at + CLASS] as number] = next;
    meta[at + IS_PARTIAL] = 0;
  }

  /** Slabs of which less than half is in use. */
  sparseChunks(): number[] {
    const found: number[] = [];
    for (let chunk = 1; chunk < this.chunks.length; chunk++) {
      const isSlab = (this.chunks[chunk] as Uint8Array).length > 0 && this.classOf(chunk) !== LARGE;
      if (isSlab && this.usedBytes(chunk) < CHUNK_BYTES / 2) found.push(chunk);
    }
    return found;
  }

  /** The bytes of a slab's live slots. */
  usedBytes(chunk: number): number {
    return (this.meta[chunk * META_WORDS + USED] as number) * slotBytes(this.classOf(chunk));
  }

  /** Seals all existing chunks. `unseal` releases them in order. */
  seal(): void {
    for (let chunk = 1; chunk < this.chunks.length; chunk++) {
      if ((this.chunks[chunk] as Uint8Array).length === 0) continue;
      if (this.meta[chunk * META_WORDS + IS_PARTIAL] !== 0) this.unlinkPartial(chunk);
      this.meta[chunk * META_WORDS + IS_SEALED] = 1;
    }
    this.sealedFrom = 1;
    this.sealedTo = this.chunks.length;
  }

  /** Unseals the chunks below `to`, and performs their deferred frees. */
  unseal(to: number): void {
    while (this.sealedFrom < to) {
      const chunk = this.sealedFrom++;
      if (this.isSealed(chunk)) this.open(chunk);
    }
    if (this.sealedFrom < this.sealedTo) return;
    this.sealedFrom = 0;
    this.sealedTo = 0;
    this.deferredOffset = [0];
    this.deferredLink = [0];
  }

  unsealAll(): void {
    this.unseal(this.sealedTo);
  }

  private open(chunk: number): void {
    const at = chunk * META_WORDS;
    this.meta[at + IS_SEALED] = 0;
    if (this.meta[at + CLASS] !== LARGE && this.hasCapacity(chunk)) this.linkPartial(chunk);
    let entry = this.meta[at + DEFERRED] as number;
    this.meta[at + DEFERRED] = 0;
    while (entry !== 0) {
      this.freeNow(chunk, this.deferredOffset[entry] as number);
      entry = this.deferredLink[entry] as number;
    }
  }

  private defer(chunk: number, offset: number): void {
    const at = chunk * META_WORDS + DEFERRED;
    this.deferredOffset.push(offset);
    this.deferredLink.push(this.meta[at] as number);
    this.meta[at] = this.deferredOffset.length - 1;
  }

  /** For the loader: adds a snapshot's chunk, and returns its number. */
  adopt(wanted: number, top: number, bytes: Uint8Array): number {
    const chunk = this.addChunk(wanted, { bytes, view: viewOf(bytes) });
    this.meta[chunk * META_WORDS + TOP] = top;
    return chunk;
  }

  /** As `adopt`, for a slab with no room to grow whose `bytes` are part of a larger buffer. */
  borrow(wanted: number, bytes: Uint8Array): number {
    const chunk = this.adopt(wanted, bytes.length, bytes);
    this.borrowed.add(chunk);
    this.borrowedAtLoad++;
    return chunk;
  }

  /**
   * One borrowed chunk keeps its whole buffer alive. So once enough of them have been dropped, this
   * copies a remaining one to memory of its own. Not inside a command.
   */
  detachIfWasteful(chunk: number): void {
    if (this.borrowed.size >= this.borrowedAtLoad * BORROWED_SHARE_MIN) return;
    if (!this.borrowed.delete(chunk)) return;
    const old = this.chunks[chunk] as Uint8Array;
    const { bytes, view } = newChunk(CHUNK_BYTES);
    bytes.set(old);
    this.chunks[chunk] = bytes;
    this.views[chunk] = view;
    this.bytesUsed += bytes.length - old.length;
  }

  /** For the loader: frees the slots whose bit in `usedSlots` is clear. */
  rebuild(chunk: number, usedSlots: Int32Array, used: number): void {
    const at = chunk * META_WORDS;
    const bytes = this.chunks[chunk] as Uint8Array;
    this.meta[at + USED] = used;
    if (used === 0) {
      this.dropChunk(chunk);
      return;
    }
    const sizeClass = this.classOf(chunk);
    if (sizeClass === LARGE) return;
    const size = slotBytes(sizeClass);
    const slots = this.topOf(chunk) / size;
    for (let slot = slots - 1; slot >= 0 && used < slots; slot--) {
      if (((usedSlots[slot >>> 5] as number) >>> (slot & 31)) & 1) continue;
      write24(bytes, slot * size, this.meta[at + FREE_SLOT] as number);
      this.meta[at + FREE_SLOT] = slot * size + 1;
    }
    if (this.hasCapacity(chunk)) this.linkPartial(chunk);
  }
}

function newChunk(length: number): Chunk {
  const bytes = new Uint8Array(length);
  return { bytes, view: viewOf(bytes) };
}

function read24(bytes: Uint8Array, at: number): number {
  return (
    (bytes[at] as number) | ((bytes[at + 1] as number) << 8) | ((bytes[at + 2] as number) << 16)
  );
}

function write24(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
}
