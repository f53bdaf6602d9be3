/**
 * Up to this many bytes a loop beats `set(subarray())`, which costs about 90 ns for its view
 * whatever the length; the loop takes 2 ns a byte (measured on Node.js 20).
 */
const LOOP_COPY_MAX = 40;

/** Copies `source[from, to)` to `target` at `at`. The ranges must not overlap in one buffer. */
export function copyBytes(
  source: Uint8Array,
  from: number,
  to: number,
  target: Uint8Array,
  at: number,
): void {
  if (to - from > LOOP_COPY_MAX) {
    target.set(partOf(source, from, to), at);
    return;
  }
  for (let i = from, o = at; i < to; i++, o++) target[o] = source[i] as number;
}

/** Up to this many bytes, a word loop is faster than allocating a view for `set`. */
const WORD_COPY_MAX = 160;

/**
 * Like `copyBytes`, for callers that have views; `target` is the view of `bytes`. Copies four bytes
 * at a time at any alignment: 100 bytes take 80 ns instead of 190 on Node.js 20.
 */
export function copyWords(
  source: DataView,
  from: number,
  to: number,
  bytes: Uint8Array,
  target: DataView,
  at: number,
): void {
  if (to - from > WORD_COPY_MAX) {
    bytes.set(new Uint8Array(source.buffer, source.byteOffset + from, to - from), at);
    return;
  }
  let i = from;
  let o = at;
  // V8 does not unroll loops, and checks both views again in every iteration.
  for (; i + 16 <= to; i += 16, o += 16) {
    target.setInt32(o, source.getInt32(i, true), true);
    target.setInt32(o + 4, source.getInt32(i + 4, true), true);
    target.setInt32(o + 8, source.getInt32(i + 8, true), true);
    target.setInt32(o + 12, source.getInt32(i + 12, true), true);
  }
  for (; i + 4 <= to; i += 4, o += 4) target.setInt32(o, source.getInt32(i, true), true);
  for (; i < to; i++, o++) target.setUint8(o, source.getUint8(i));
}

/** A view, not a copy. It takes a third of the time of `subarray` on Node.js 20. */
export function partOf(bytes: Uint8Array, from: number, to: number): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset + from, to - from);
}

/** True if `a[aAt, aAt + length)` equals `b[bAt, bAt + length)`. */
export function equalBytes(
  a: Uint8Array,
  aAt: number,
  b: Uint8Array,
  bAt: number,
  length: number,
): boolean {
  for (let i = 0; i < length; i++) if (a[aAt + i] !== b[bAt + i]) return false;
  return true;
}

/** A DataView over exactly the range of `bytes`. */
export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

export function hexOf(bytes: Uint8Array): string {
  return [...bytes].map((byte) => byte.toString(16).padStart(2, '0')).join('');
}
