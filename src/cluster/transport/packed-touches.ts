/**
 * The compact encoding of a report's touches. It is lossless, because a window that is rounded down
 * would let a session expire early. It keeps no state between frames, so a report names the same
 * sessions whichever others were lost, repeated or reordered.
 *
 *     touches := count:varint gap:varint* high:column generation:column serial:column window:column
 *     column  := size:varint least:f64 gap:varint* index:bits*
 *
 * The touches are sorted by the low half of the id, and each gap leads to the next one. A column
 * lists its distinct values in rising order. Each touch then has the index of its value, in as few
 * bits as the size allows, lowest bit first.
 */
import { DecodeError, type Reader } from '../../base/reader.ts';
import { COUNT_MAX, putCount, takeCount } from '../../base/varint.ts';
import type { Writer } from '../../base/writer.ts';
import type { Touch } from '../../liveness/messages.ts';

/** Touches in one frame. */
export const TOUCHES_MAX = 100_000;
/** In place of a generation, which starts at 1. */
export const NO_GRANT = 0;
/** For fewer touches, the columns' headers take more bytes than they save. */
const TOUCHES_MIN = 3;
/** Above `TOUCHES_MAX`. A position and 32 bits of an id fit one number exactly. */
const POSITIONS = 2 ** 17;

interface Range {
  readonly least: number;
  readonly below: number;
}

const I32: Range = { least: -(2 ** 31), below: 2 ** 31 };
const SERIALS: Range = { least: 0, below: COUNT_MAX };

/** A relayed serial may be any number, because the plain encoding does not restrict it. */
export function shouldPack(touches: readonly Touch[]): boolean {
  return (
    touches.length >= TOUCHES_MIN && touches.every(({ grant }) => isIn(SERIALS, grant?.serial ?? 0))
  );
}

/** The touches of one session keep their order, on which the leader's timer depends. */
export function putPackedTouches(writer: Writer, touches: readonly Touch[]): void {
  const count = touches.length;
  const keys = new Float64Array(count);
  for (let i = 0; i < count; i++) keys[i] = ((touches[i] as Touch).low >>> 0) * POSITIONS + i;
  keys.sort();
  const highs: number[] = [];
  const generations: number[] = [];
  const serials: number[] = [];
  const windows: number[] = [];
  putCount(writer, count);
  let lastLow = 0;
  for (let i = 0; i < count; i++) {
    const key = keys[i] as number;
    const low = Math.floor(key / POSITIONS);
    const { high, grant } = touches[key - low * POSITIONS] as Touch;
    putCount(writer, low - lastLow);
    lastLow = low;
    highs.push(high | 0);
    generations.push((grant?.generation ?? NO_GRANT) | 0);
    serials.push(grant?.serial ?? 0);
    windows.push(Math.ceil(grant?.windowMs ?? 0) | 0);
  }
  for (const column of [highs, generations, serials, windows]) putColumn(writer, column);
}

/** A touch takes at least a byte, and no column has more values than there are touches. */
export function takePackedTouches(reader: Reader): Touch[] {
  const count = takeCount(reader);
  if (count < 1 || count > TOUCHES_MAX || count > reader.remaining) {
    throw new DecodeError(`${count} touches`);
  }
  const lows = takeRising(reader, takeCount(reader), count, 2 ** 32);
  const highs = new ColumnReader(reader, count, I32);
  const generations = new ColumnReader(reader, count, I32);
  const serials = new ColumnReader(reader, count, SERIALS);
  const windows = new ColumnReader(reader, count, I32);
  const touches: Touch[] = [];
  for (let i = 0; i < count; i++) {
    const high = highs.next() | 0;
    const low = (lows[i] as number) | 0;
    const generation = generations.next() | 0;
    const grant = { generation, serial: serials.next(), windowMs: windows.next() | 0 };
    touches.push(generation === NO_GRANT ? { high, low } : { high, low, grant });
  }
  return touches;
}

function putColumn(writer: Writer, column: readonly number[]): void {
  const values = distinctOf(column);
  putCount(writer, values.length);
  writer.f64(values[0] as number);
  for (let i = 1; i < values.length; i++)
    putCount(writer, (values[i] as number) - (values[i - 1] as number));
  const width = indexBits(values.length);
  if (width === 0) return;
  let pending = 0;
  let pendingBits = 0;
  for (let i = 0; i < column.length; i++) {
    pending |= indexOf(values, column[i] as number) << pendingBits;
    for (pendingBits += width; pendingBits >= 8; pendingBits -= 8) {
      writer.u8(pending & 0xff);
      pending >>>= 8;
    }
  }
  if (pendingBits > 0) writer.u8(pending);
}

/** Yields a column's value for each touch in turn. The constructor moves `reader` past it. */
class ColumnReader {
  private readonly values: readonly number[];
  private readonly width: number;
  private readonly bytes: Uint8Array;
  private at: number;
  private pending = 0;
  private pendingBits = 0;

  constructor(reader: Reader, count: number, range: Range) {
    const size = takeCount(reader);
    if (size < 1 || size > count) throw new DecodeError(`${size} values for ${count} touches`);
    const least = reader.f64();
    if (!isIn(range, least)) throw new DecodeError(`a touch has the value ${least}`);
    this.values = takeRising(reader, least, size, range.below);
    this.width = indexBits(size);
    this.bytes = reader.bytes;
    this.at = reader.at;
    reader.skip(Math.ceil((count * this.width) / 8));
  }

  next(): number {
    const { width } = this;
    for (; this.pendingBits < width; this.pendingBits += 8)
      this.pending |= (this.bytes[this.at++] as number) << this.pendingBits;
    const index = this.pending & ((1 << width) - 1);
    this.pending >>>= width;
    this.pendingBits -= width;
    if (index >= this.values.length) throw new DecodeError(`a touch has the index ${index}`);
    return this.values[index] as number;
  }
}

/** Reads the gaps between `count` values. */
function takeRising(reader: Reader, first: number, count: number, below: number): number[] {
  const values = [first];
  let value = first;
  while (values.length < count) {
    value += takeCount(reader);
    values.push(value);
  }
  if (value >= below) throw new DecodeError(`a touch has the value ${value}`);
  return values;
}

/** In rising order. */
function distinctOf(column: readonly number[]): number[] {
  const distinct = new Set<number>();
  let last = Number.NaN;
  for (let i = 0; i < column.length; i++) {
    // Most touches have the value of the one before, and a comparison is cheaper than a hash.
    if (column[i] === last) continue;
    last = column[i] as number;
    distinct.add(last);
  }
  return [...distinct].sort((a, b) => a - b);
}

function indexOf(rising: readonly number[], value: number): number {
  let from = 0;
  for (let to = rising.length - 1; from < to; ) {
    const middle = (from + to) >>> 1;
    if ((rising[middle] as number) < value) from = middle + 1;
    else to = middle;
  }
  return from;
}

function indexBits(size: number): number {
  return 32 - Math.clz32(size - 1);
}

function isIn({ least, below }: Range, value: number): boolean {
  return Number.isInteger(value) && value >= least && value < below;
}
