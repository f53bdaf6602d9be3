import { utf8Decode } from './utf8.ts';

/** Large texts are built in blocks, because each piece or match takes dozens of bytes of heap. */
const BLOCK = 8_192;

/** Decodes a file that a user saved as UTF-8, UTF-16 or Latin-1, with any line endings. */
export function decodeTextFile(bytes: Uint8Array): string {
  // Concatenated files have byte order marks in the middle, and DOS tools append Ctrl-Z.
  const text = replaceInBlocks(replaceInBlocks(decode(bytes), /\uFEFF/g, ''), /\cZ/g, '');
  return replaceInBlocks(text, /\r{1,2}\n|\r/g, '\n');
}

function decode(bytes: Uint8Array): string {
  const [first, second] = bytes;
  if ((first === 0xff && second === 0xfe) || second === 0) return decodeUtf16(bytes, true);
  if ((first === 0xfe && second === 0xff) || first === 0) return decodeUtf16(bytes, false);
  const blocks: string[] = [];
  for (let from = 0, to = 0; from < bytes.length; from = to) {
    to = bytes.indexOf(0x0a, from + BLOCK) + 1 || bytes.length;
    const block = utf8Decode(bytes, from, to);
    blocks.push(block.includes('\uFFFD') ? decodeLines(bytes.subarray(from, to)) : block);
  }
  return blocks.join('');
}

/** Line by line: one Latin-1 comment must not change the meaning of a UTF-8 path. */
function decodeLines(bytes: Uint8Array): string {
  const lines: string[] = [];
  for (let from = 0, to = 0; from < bytes.length; from = to) {
    to = bytes.indexOf(0x0a, from) + 1 || bytes.length;
    const line = utf8Decode(bytes, from, to);
    lines.push(line.includes('\uFFFD') ? textOf(bytes.subarray(from, to)) : line);
  }
  return lines.join('');
}

function decodeUtf16(bytes: Uint8Array, isLittleEndian: boolean): string {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const units = new Uint16Array(bytes.length >>> 1);
  return textOf(units.map((_, i) => view.getUint16(2 * i, isLittleEndian)));
}

function textOf(units: Uint8Array | Uint16Array): string {
  const blocks: string[] = [];
  for (let at = 0; at < units.length; at += BLOCK)
    blocks.push(String.fromCharCode(...units.subarray(at, at + BLOCK)));
  return blocks.join('');
}

/** No block ends inside a line ending. */
function replaceInBlocks(text: string, pattern: RegExp, replacement: string): string {
  if (text.search(pattern) < 0) return text;
  const blocks: string[] = [];
  for (let from = 0, to = 0; from < text.length; from = to) {
    to = from + BLOCK;
    to += /^\r?\n/.exec(text.slice(to, to + 2))?.[0].length ?? 0;
    blocks.push(text.slice(from, to).split(pattern).join(replacement));
  }
  return blocks.join('');
}
