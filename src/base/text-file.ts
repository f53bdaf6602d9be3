import { utf8Decode } from './utf8.ts';

/** Decodes a file that a user saved as UTF-8, UTF-16 or Latin-1, with any line endings. */
export function decodeTextFile(bytes: Uint8Array): string {
  // Concatenated files have byte order marks in the middle, and DOS tools append Ctrl-Z.
  const text = decode(bytes).replaceAll('\uFEFF', '').replaceAll('\x1a', '');
  return text.replace(/\r{1,2}\n|\r/g, '\n');
}

function decode(bytes: Uint8Array): string {
  const [first, second] = bytes;
  if ((first === 0xff && second === 0xfe) || second === 0) return decodeUtf16(bytes, true);
  if ((first === 0xfe && second === 0xff) || first === 0) return decodeUtf16(bytes, false);
  // Line by line: one Latin-1 comment must not change the meaning of a UTF-8 path.
  let text = '';
  for (let from = 0, to = 0; from < bytes.length; from = to) {
    to = bytes.indexOf(0x0a, from) + 1 || bytes.length;
    const line = utf8Decode(bytes, from, to);
    text += line.includes('\uFFFD') ? decodeLatin1(bytes.subarray(from, to)) : line;
  }
  return text;
}

function decodeLatin1(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => String.fromCharCode(byte)).join('');
}

function decodeUtf16(bytes: Uint8Array, isLittleEndian: boolean): string {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let text = '';
  for (let at = 0; at + 1 < bytes.length; at += 2) {
    text += String.fromCharCode(view.getUint16(at, isLittleEndian));
  }
  return text;
}
