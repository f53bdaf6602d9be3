import {
  hasInvisibleMark,
  INVISIBLE_MARK,
  isUndecoded,
  linesOf,
  NotUtf8Error,
} from './text-file.ts';

/** Each unknown key is compared with all known ones, and gets a message. */
export const SETTINGS_MAX = 5_000;

/** A key and its value, with the line where the key begins. */
export interface PropertyLine {
  readonly line: number;
  readonly key: string;
  readonly value: string;
  /** The value had a single backslash where Java writes none, as in a Windows path. */
  readonly hasLostBackslash?: true;
}

export interface PropertiesError {
  readonly line: number;
  readonly message: string;
}

export interface ParsedProperties {
  readonly lines: readonly PropertyLine[];
  readonly errors: readonly PropertiesError[];
}

interface LogicalLine {
  readonly line: number;
  readonly text: string;
}

const BLANKS = ' \t\f';
/** An escape gives what Java reads from the byte. An editor may convert it to another one. */
const USE_ESCAPES =
  'write each byte outside ASCII as an escape, such as \\u00e4 for E4 (ä), which ZooKeeper reads alike';
/** Stored by 0.1.0: its first build put U+FFFD in the name of such a directory. */
const CHECK_DIRECTORY = ', and check that the result names the directory that holds the data';

/**
 * Java's properties syntax: `key=value`, `key: value` or `key value`; `#` and `!` begin comments; a
 * backslash escapes a character or joins the next line. Keys and values are trimmed, as ZooKeeper
 * trims them. The text is Unicode, whereas Java reads a UTF-8 path as Latin-1 and creates a
 * directory with a different name.
 */
export function parseProperties(
  text: string,
  trim: (text: string) => string = (padded) => padded.trim(),
): ParsedProperties {
  const lines: PropertyLine[] = [];
  const errors: PropertiesError[] = [];
  for (const { line, text: content } of logicalLines(text)) {
    if (lines.length + errors.length === SETTINGS_MAX) {
      const message = `the file has more than ${SETTINGS_MAX} settings; check that it is the right file`;
      return { lines: [], errors: [{ line, message }] };
    }
    const keyEnd = endOfKey(content);
    const key = unescapeText(content.slice(0, keyEnd));
    const written = content.slice(startOfValue(content, keyEnd));
    const value = unescapeText(written);
    if (key === null || value === null) {
      errors.push({ line, message: 'a \\u must be followed by four hexadecimal digits' });
    } else {
      const parsed = { line, key: trim(key), value: trim(value) };
      const hasLostBackslash = written.replace(/\\[\\:=#! u]/g, '').includes('\\');
      lines.push(hasLostBackslash ? { ...parsed, hasLostBackslash } : parsed);
    }
  }
  return { lines, errors };
}

/**
 * Parses the result of `decodeConfiguration`. Throws for a setting that did not decode, which might
 * name another directory than the one that its author meant.
 */
export function parsePropertiesFile(file: string): ParsedProperties {
  // Each of several concatenated files may begin with a byte order mark.
  // Stored by 0.10.0: it read CR CR LF as one line end, also where a directory's name continues.
  const text = file.replace(/^\uFEFF/gm, '').replaceAll('\r\r\n', '\n');
  for (const { line, text: content } of logicalLines(text)) {
    const isDirectory = /^\W*data(Log)?Dir/.test(content);
    if (isUndecoded(content))
      throw new NotUtf8Error(`line ${line}`, USE_ESCAPES + (isDirectory ? CHECK_DIRECTORY : ''));
    const keyEnd = endOfKey(content);
    // Trimming takes a byte order mark off a value, and a line of only Ctrl-Z sets nothing.
    const value = content.slice(startOfValue(content, keyEnd)).trim();
    if (value !== '' && hasInvisibleMark(content.slice(0, keyEnd) + value))
      throw new Error(`line ${line} ${INVISIBLE_MARK}`);
  }
  return parseProperties(text);
}

/** A line from which Quoll and Java both read exactly this value. Java reads files as Latin-1. */
export function propertyLine(key: string, value: string): string {
  const escaped = value
    .replaceAll('\\', '\\\\')
    .replace(/[^ -~]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);
  return `${key}=${escaped}`;
}

/** Drops comments and blank lines, and joins what a backslash at the end continues. */
function logicalLines(text: string): LogicalLine[] {
  // A file has lost its byte order mark already, but a reconfig command in a log may have one.
  const natural = linesOf(text.replace(/^\uFEFF/, ''));
  const result: LogicalLine[] = [];
  for (let i = 0; i < natural.length; i++) {
    const line = i + 1;
    let content = withoutIndent(natural[i] ?? '');
    if (content === '' || content.startsWith('#') || content.startsWith('!')) continue;
    while (isContinued(content)) {
      content = content.slice(0, -1);
      if (i + 1 === natural.length) break;
      i += 1;
      content += withoutIndent(natural[i] ?? '');
    }
    result.push({ line, text: content });
  }
  return result;
}

function withoutIndent(line: string): string {
  let at = 0;
  while (at < line.length && BLANKS.includes(line.charAt(at))) at += 1;
  return line.slice(at);
}

/** An even number of backslashes at the end are escaped backslashes, and no continuation. */
function isContinued(line: string): boolean {
  let backslashes = 0;
  while (line.charAt(line.length - 1 - backslashes) === '\\') backslashes += 1;
  return backslashes % 2 === 1;
}

function endOfKey(line: string): number {
  for (let at = 0; at < line.length; at++) {
    const char = line.charAt(at);
    if (char === '\\') at += 1;
    else if (char === '=' || char === ':' || BLANKS.includes(char)) return at;
  }
  return line.length;
}

/** One `=` or `:` separates, with blanks on both sides; a second one belongs to the value. */
function startOfValue(line: string, keyEnd: number): number {
  let at = keyEnd;
  while (at < line.length && BLANKS.includes(line.charAt(at))) at += 1;
  if (line.charAt(at) === '=' || line.charAt(at) === ':') at += 1;
  while (at < line.length && BLANKS.includes(line.charAt(at))) at += 1;
  return at;
}

const ESCAPES: ReadonlyMap<string, string> = new Map([
  ['t', '\t'],
  ['n', '\n'],
  ['r', '\r'],
  ['f', '\f'],
]);

/** Null when a Unicode escape is broken. */
function unescapeText(text: string): string | null {
  let result = '';
  for (let at = 0; at < text.length; at++) {
    const char = text.charAt(at);
    if (char !== '\\') {
      result += char;
      continue;
    }
    at += 1;
    const escaped = text.charAt(at);
    if (escaped !== 'u') {
      result += ESCAPES.get(escaped) ?? escaped;
      continue;
    }
    const digits = text.slice(at + 1, at + 5);
    if (!/^[0-9a-fA-F]{4}$/.test(digits)) return null;
    result += String.fromCharCode(Number.parseInt(digits, 16));
    at += 4;
  }
  return result;
}
