// Conversions of znode data. None of them may alter a byte that the user did not edit.

export function encodeText(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

export function toBase64(bytes: Uint8Array): string {
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));
}

export function fromBase64(text: string): Uint8Array {
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}

/** Null for binary data: invalid UTF-8, or control characters other than white space. */
export function decodeText(bytes: Uint8Array): string | null {
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
    return /[^\P{Cc}\t\n\r]/u.test(text) ? null : text;
  } catch {
    return null;
  }
}

/** The first `length` bytes, or up to three less, so that they do not end inside a character. */
export function startOf(bytes: Uint8Array, length: number): Uint8Array {
  let end = length;
  while (end > length - 3 && ((bytes[end] ?? 0) & 0xc0) === 0x80) end--;
  return bytes.subarray(0, end);
}

function toHex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(' ');
}

function fromHex(text: string): Uint8Array {
  const words = text.split(/\s+/);
  if (words.some((word) => word.length % 2 === 1 || /[^\da-f]/i.test(word))) {
    throw new Error('Hex data must consist of pairs of the digits 0-9 and a-f.');
  }
  return Uint8Array.from(words.join('').match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

export interface Draft {
  encoding: 'text' | 'crlf' | 'hex';
  text: string;
  /** The byte order mark, which is not part of `text`. */
  hasBom?: boolean;
}

const BOM = '\ufeff';

/** The editor converts every line ending to LF, so text with mixed endings is edited as hex. */
export function toDraft(bytes: Uint8Array, preferHex: boolean): Draft {
  const text = preferHex ? null : decodeText(bytes);
  if (text === null || (text.includes('\r') && /\r(?!\n)|(?<!\r)\n/.test(text)))
    return { encoding: 'hex', text: hexLines(bytes) };
  const encoding = text.includes('\r') ? 'crlf' : 'text';
  return { encoding, text: editable(text), hasBom: text.startsWith(BOM) };
}

export function fromDraft({ encoding, text, hasBom }: Draft): Uint8Array {
  if (encoding === 'hex') return fromHex(text);
  const lines = encoding === 'crlf' ? text.replaceAll('\n', '\r\n') : text;
  return encodeText(hasBom ? BOM + lines : lines);
}

/** Other data in the notation of a draft, to merge the two. Null if a text cannot hold it. */
export function comparable(bytes: Uint8Array, { encoding }: Draft): string | null {
  const other = toDraft(bytes, encoding === 'hex');
  return other.encoding === 'hex' && encoding !== 'hex' ? null : other.text;
}

function editable(text: string): string {
  return text.slice(text.startsWith(BOM) ? 1 : 0).replaceAll('\r\n', '\n');
}

/** Sixteen bytes per line. */
function hexLines(bytes: Uint8Array): string {
  return toHex(bytes).replace(/(.{47}) /g, '$1\n');
}

export function hexDump(bytes: Uint8Array): string {
  const lines: string[] = [];
  for (let offset = 0; offset < bytes.length; offset += 16) {
    const row = bytes.subarray(offset, offset + 16);
    const ascii = String.fromCharCode(...row).replace(/[^ -~]/g, '.');
    lines.push(`${offset.toString(16).padStart(8, '0')}  ${toHex(row).padEnd(47)}  ${ascii}`);
  }
  return lines.join('\n');
}

export interface JsonToken {
  kind: 'key' | 'string' | 'literal' | 'punctuation';
  text: string;
}

const INDENT_LEVELS_MAX = 32;

/**
 * Indents JSON, or returns null for other text. Works on tokens, because JSON.parse rounds 64-bit
 * integers, reorders numeric keys and drops duplicate keys.
 */
export function indentJson(source: string): JsonToken[] | null {
  try {
    JSON.parse(source.trim());
  } catch {
    return null;
  }
  const tokens = source.match(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[\w.+-]+|\S/g) ?? [];
  let depth = 0;
  const newline = (change: number): string => {
    depth += change;
    return `\n${'  '.repeat(Math.min(depth, INDENT_LEVELS_MAX))}`;
  };
  return tokens.map((text, index): JsonToken => {
    const kind = 'punctuation';
    if (text === '{' || text === '[') return { kind, text: text + newline(1) };
    if (text === '}' || text === ']') return { kind, text: newline(-1) + text };
    if (text === ',') return { kind, text: text + newline(0) };
    if (text === ':') return { kind, text: ': ' };
    if (!text.startsWith('"')) return { kind: 'literal', text };
    return { kind: tokens[index + 1] === ':' ? 'key' : 'string', text };
  });
}
