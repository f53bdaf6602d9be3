import { copyBytes, equalBytes } from '../../base/bytes.ts';
import { sipHash32 } from '../../base/siphash.ts';
import { utf8Decode } from '../../base/utf8.ts';
import { CellIndex, HASH, NEXT_IN_BUCKET } from './cell-index.ts';
import { CELL_BYTES, Cells } from './cells.ts';

const LENGTH = 2;
const TEXT = 3;
/** The words of a path's cell that `WatchTable` owns. All are zero in a new or free cell. */
export const FIRST_WATCH = 4;
export const LAST_WATCH = 5;
export const WATCHERS = 6;
export const DATA_WATCHERS = 7;

/** A cell of text starts with the number of the next one. */
const LINK_BYTES = 4;
export const TEXT_BYTES: number = CELL_BYTES - LINK_BYTES;
const SLASH = 0x2f;
const ROOT = Uint8Array.of(SLASH);

/** The watched paths, each stored once and known by the number of its cell. */
export class Paths {
  readonly cells: Cells = new Cells();
  private readonly index = new CellIndex(this.cells);
  private readonly texts = new Cells();
  private readonly keyLow: number;
  private readonly keyHigh: number;
  private readonly rootHash: number;

  /** Clients choose the paths, so they must not know the key of the hash. */
  constructor(key: readonly [number, number]) {
    this.keyLow = key[0] | 0;
    this.keyHigh = key[1] | 0;
    this.rootHash = this.hashOf(ROOT, 0, 1);
  }

  get size(): number {
    return this.index.size;
  }

  get allocatedBytes(): number {
    return this.cells.allocatedBytes + this.texts.allocatedBytes + this.index.allocatedBytes;
  }

  /** Returns 0 if the path is not stored. */
  find(bytes: Uint8Array, from: number, to: number): number {
    return this.lookUp(this.hashOf(bytes, from, to), bytes, from, to);
  }

  /** Appends the stored ancestors of a valid path to `found`, and returns `find` of the path. */
  findWithAncestors(bytes: Uint8Array, from: number, to: number, found: number[]): number {
    const root = this.lookUp(this.rootHash, ROOT, 0, 1);
    if (to - from === 1) return root;
    let path = root;
    for (let at = from, hash = 0; at < to; ) {
      if (path !== 0) found.push(path);
      const end = nameEnd(bytes, at, to);
      hash = sipHash32(this.keyLow, this.keyHigh, hash, bytes, at, end);
      path = this.lookUp(hash, bytes, from, end);
      at = end;
    }
    return path;
  }

  findOrAdd(bytes: Uint8Array, from: number, to: number): number {
    const { cells, texts } = this;
    const hash = this.hashOf(bytes, from, to);
    const known = this.lookUp(hash, bytes, from, to);
    if (known !== 0) return known;
    const path = cells.allocate();
    cells.set(path, LENGTH, to - from);
    for (let at = from, last = 0; at < to; at += TEXT_BYTES) {
      const text = texts.allocate();
      const end = Math.min(at + TEXT_BYTES, to);
      copyBytes(bytes, at, end, texts.bytesOf(text), texts.offsetOf(text) + LINK_BYTES);
      if (last === 0) cells.set(path, TEXT, text);
      else texts.set(last, 0, text);
      last = text;
    }
    this.index.insert(path, hash);
    return path;
  }

  remove(path: number): void {
    const { cells, texts } = this;
    let text = cells.get(path, TEXT);
    for (let left = this.lengthOf(path); left > 0; left -= TEXT_BYTES) {
      const next = texts.get(text, 0);
      texts.free(text);
      text = next;
    }
    this.index.remove(path);
    cells.free(path);
  }

  /** In bytes. */
  lengthOf(path: number): number {
    return this.cells.get(path, LENGTH);
  }

  textOf(path: number): string {
    const { texts } = this;
    const length = this.lengthOf(path);
    const bytes = length <= SCRATCH.length ? SCRATCH : new Uint8Array(length);
    let text = this.cells.get(path, TEXT);
    for (let at = 0; at < length; at += TEXT_BYTES, text = texts.get(text, 0)) {
      const from = texts.offsetOf(text) + LINK_BYTES;
      copyBytes(texts.bytesOf(text), from, from + Math.min(TEXT_BYTES, length - at), bytes, at);
    }
    return utf8Decode(bytes, 0, length);
  }

  /** Hashes name by name, so that one pass over a path yields the hashes of its ancestors. */
  private hashOf(bytes: Uint8Array, from: number, to: number): number {
    let hash = 0;
    for (let at = from; at < to; ) {
      const end = nameEnd(bytes, at, to);
      hash = sipHash32(this.keyLow, this.keyHigh, hash, bytes, at, end);
      at = end;
    }
    return hash;
  }

  private lookUp(hash: number, bytes: Uint8Array, from: number, to: number): number {
    const { cells } = this;
    let path = this.index.first(hash);
    while (path !== 0 && !(cells.get(path, HASH) === hash && this.equals(path, bytes, from, to)))
      path = cells.get(path, NEXT_IN_BUCKET);
    return path;
  }

  private equals(path: number, bytes: Uint8Array, from: number, to: number): boolean {
    const { texts } = this;
    if (this.lengthOf(path) !== to - from) return false;
    let text = this.cells.get(path, TEXT);
    for (let at = from; at < to; at += TEXT_BYTES, text = texts.get(text, 0)) {
      const length = Math.min(TEXT_BYTES, to - at);
      const textAt = texts.offsetOf(text) + LINK_BYTES;
      if (!equalBytes(texts.bytesOf(text), textAt, bytes, at, length)) return false;
    }
    return true;
  }
}

const SCRATCH = new Uint8Array(1_024);

/** The end of the name whose slash is at `from`. */
function nameEnd(bytes: Uint8Array, from: number, to: number): number {
  let at = from + 1;
  while (at < to && bytes[at] !== SLASH) at++;
  return at;
}
