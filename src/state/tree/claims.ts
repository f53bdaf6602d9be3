import { type Arena, LARGE, largeBytes, sizeClass, slotBytes } from './arena.ts';
import { check } from './check.ts';
import {
  BLOB,
  BLOB_CHUNK,
  DATA_LENGTH,
  FLAG_SYSTEM,
  LONG_NAME,
  NAME_IS_LONG,
  NAME_SHIFT,
  OFFSET_MASK,
  type Row,
} from './layout.ts';
import type { Rows } from './rows.ts';

const KNOWN_BITS: number = OFFSET_MASK | FLAG_SYSTEM | (NAME_IS_LONG << NAME_SHIFT);
const NO_BITS = new Int32Array(0);

/** Which slots of a loaded arena rows own: each has one owner at most, the others are free. */
export class Claims {
  private readonly rows: Rows;
  private readonly arena: Arena;
  /** By chunk: a bit for each slot that a row owns, and how many do. */
  private readonly bits: Int32Array[] = [];
  private readonly used: Int32Array;

  constructor(rows: Rows, arena: Arena) {
    this.rows = rows;
    this.arena = arena;
    this.used = new Int32Array(arena.chunks.length);
    for (let chunk = 0; chunk < arena.chunks.length; chunk++) {
      const isSlab = arena.topOf(chunk) > 0 && arena.classOf(chunk) !== LARGE;
      const slots = isSlab ? arena.topOf(chunk) / slotBytes(arena.classOf(chunk)) : 0;
      this.bits.push(slots === 0 ? NO_BITS : new Int32Array((slots + 31) >>> 5));
    }
  }

  /**
   * The row, which lies at `at` of `ints`, gets its blob: a slot of the right size that no other row
   * has. Returns the length of its name.
   */
  claim(row: Row, ints: Int32Array, at: number): number {
    const word = ints[at + BLOB] as number;
    check((word & KNOWN_BITS) === word, 'unknown flags');
    const short = word >>> NAME_SHIFT;
    const long = this.rows.extras.get(row, LONG_NAME);
    check((long !== 0) === (short === NAME_IS_LONG), 'name length fields disagree');
    check(long === 0 || long >= NAME_IS_LONG, 'extended name length is too small');
    const nameLength = long === 0 ? short : long;
    const dataLength = ints[at + DATA_LENGTH] as number;
    check(dataLength >= -1, 'negative length');
    const bytes = nameLength + Math.max(dataLength, 0);
    const chunk = ints[at + BLOB_CHUNK] as number;
    if (chunk !== 0) this.mark(chunk, word & OFFSET_MASK, bytes);
    else check(bytes === 0 && (word & OFFSET_MASK) === 0, 'name or data without a blob');
    return nameLength;
  }

  private mark(chunk: number, offset: number, bytes: number): void {
    const { arena, used } = this;
    check(chunk > 0 && chunk < arena.chunks.length, 'blob refers to a missing chunk');
    const top = arena.topOf(chunk);
    const sizeClassOfChunk = arena.classOf(chunk);
    check(top > 0, 'blob refers to a missing chunk');
    check(sizeClassOfChunk === sizeClass(bytes), 'blob size class mismatch');
    if (sizeClassOfChunk === LARGE) {
      check(offset === 0 && top === largeBytes(bytes), 'large blob size mismatch');
      check(used[chunk] === 0, 'blob with two owners');
    } else {
      const slot = offset / slotBytes(sizeClassOfChunk);
      check(Number.isInteger(slot) && offset < top, 'misaligned blob');
      const bits = this.bits[chunk] as Int32Array;
      const word = bits[slot >>> 5] as number;
      check(((word >>> (slot & 31)) & 1) === 0, 'blob with two owners');
      bits[slot >>> 5] = word | (1 << (slot & 31));
    }
    used[chunk] = (used[chunk] as number) + 1;
  }

  /** Once all rows have claimed theirs: makes the other slots free. */
  freeOthers(): void {
    const { arena } = this;
    for (let chunk = 1; chunk < arena.chunks.length; chunk++) {
      if (arena.topOf(chunk) === 0) continue;
      arena.rebuild(chunk, this.bits[chunk] as Int32Array, this.used[chunk] as number);
    }
  }
}
