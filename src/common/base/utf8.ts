/**
 * UTF-8 by hand. Most texts are short paths inside a larger buffer, which TextEncoder takes about
 * twice as long to write, because it needs a view and a native call. TextDecoder is no faster for
 * them, and replaces malformed bytes differently.
 */

/** Bytes that `text` takes in UTF-8; a lone surrogate takes three, as U+FFFD. */
export function utf8Length(text: string): number {
  let length = 0;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x80) length += 1;
    else if (unit < 0x800) length += 2;
    else if (isPair(text, i)) {
      length += 4;
      i++;
    } else length += 3;
  }
  return length;
}

/** Writes `text` at `at`, and returns the offset after it. The caller reserves the space. */
export function utf8Write(text: string, target: Uint8Array, at: number): number {
  for (let i = 0; i < text.length; i++) {
    let point = text.charCodeAt(i);
    if (point < 0x80) {
      target[at++] = point;
      continue;
    }
    if (point < 0x800) {
      target[at++] = 0xc0 | (point >> 6);
    } else {
      if (isPair(text, i)) {
        point = text.codePointAt(i) as number;
        i++;
        target[at++] = 0xf0 | (point >> 18);
        target[at++] = 0x80 | ((point >> 12) & 0x3f);
      } else {
        if (point >= 0xd800 && point <= 0xdfff) point = 0xfffd;
        target[at++] = 0xe0 | (point >> 12);
      }
      target[at++] = 0x80 | ((point >> 6) & 0x3f);
    }
    target[at++] = 0x80 | (point & 0x3f);
  }
  return at;
}

export function utf8Encode(text: string): Uint8Array {
  const bytes = new Uint8Array(utf8Length(text));
  utf8Write(text, bytes, 0);
  return bytes;
}

/** From this length on, converting many characters in one call is faster. */
const LONG_TEXT_BYTES = 64;
/** Characters converted in one call. They are arguments, so they must fit on the stack. */
const RUN_MAX = 4096;
/** Scratch space by length, so that decoding a path allocates only its string. */
const SHORT_TEXTS: number[][] = Array.from({ length: LONG_TEXT_BYTES + 1 }, (_, length) =>
  new Array<number>(length).fill(0),
);

/**
 * Decodes leniently, as Java does: each malformed byte becomes U+FFFD. A string built character by
 * character would stay a rope in V8, at 32 bytes of heap for each character.
 */
export function utf8Decode(bytes: Uint8Array, from: number, to: number): string {
  if (to - from <= LONG_TEXT_BYTES && asciiEnd(bytes, from, to) === to) {
    const units = SHORT_TEXTS[to - from] as number[];
    for (let i = 0; i < units.length; i++) units[i] = bytes[from + i] as number;
    return Reflect.apply(String.fromCharCode, null, units);
  }
  let text = '';
  let at = from;
  while (at < to) {
    const end = Math.min(to, at + RUN_MAX);
    if (end - at > LONG_TEXT_BYTES && asciiEnd(bytes, at, end) === end) {
      text += Reflect.apply(String.fromCharCode, null, bytes.subarray(at, end));
      at = end;
      continue;
    }
    const units: number[] = [];
    while (at < end) at += pushCharacter(bytes, at, to, units);
    text += Reflect.apply(String.fromCharCode, null, units);
  }
  return text;
}

/** Appends the UTF-16 units of the character at `at`, and returns its length in bytes. */
function pushCharacter(bytes: Uint8Array, at: number, to: number, units: number[]): number {
  const lead = bytes[at] as number;
  const point = lead < 0x80 ? lead : decodePoint(bytes, at, to);
  if (point > 0xffff) units.push(0xd7c0 + (point >> 10), 0xdc00 | (point & 0x3ff));
  else units.push(point < 0 ? 0xfffd : point);
  return encodedLength(point);
}

function asciiEnd(bytes: Uint8Array, from: number, to: number): number {
  let at = from;
  while (at < to && (bytes[at] as number) < 0x80) at++;
  return at;
}

/** The code point of a well-formed sequence of two to four bytes at `at`, or -1. */
export function decodePoint(bytes: Uint8Array, at: number, to: number): number {
  const lead = bytes[at] as number;
  const extra = lead >= 0xf0 ? 3 : lead >= 0xe0 ? 2 : 1;
  if (lead < 0xc2 || lead > 0xf4 || at + extra >= to) return -1;
  let point = lead & (0x3f >> extra);
  for (let i = 1; i <= extra; i++) {
    const next = bytes[at + i] as number;
    if ((next & 0xc0) !== 0x80) return -1;
    point = (point << 6) | (next & 0x3f);
  }
  const overlong = encodedLength(point) !== extra + 1;
  const surrogate = point >= 0xd800 && point <= 0xdfff;
  return overlong || surrogate || point > 0x10ffff ? -1 : point;
}

function encodedLength(point: number): number {
  return point < 0x80 ? 1 : point < 0x800 ? 2 : point < 0x10000 ? 3 : 4;
}

function isPair(text: string, i: number): boolean {
  const high = text.charCodeAt(i);
  const low = text.charCodeAt(i + 1);
  return high >= 0xd800 && high <= 0xdbff && low >= 0xdc00 && low <= 0xdfff;
}
