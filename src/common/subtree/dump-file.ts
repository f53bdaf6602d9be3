/** The format in docs/internals/dump-format.md. Every later release must read versions 1 and 2. */
import { isUtf8 } from 'node:buffer';
import { jsonExcess, parseBoundedJson } from '../base/json-size.ts';
import { isWithin, parentPath } from '../base/path.ts';
import { printable } from '../base/printable.ts';
import { OPEN_ACL } from '../protocol/acl.ts';
import { TIME_MS_MAX } from '../protocol/exact.ts';
import { type AclList, entryText, parseEntry } from './acl.ts';
import { BadDumpError, decodeDump, syntaxError, withLine, ZNODES_START } from './dump-errors.ts';
import { decodeBase64, isText } from './encoding.ts';
import { RAISE_HEAP, SubtreeError } from './errors.ts';
import { eachPaced, slice, sortByPath } from './pace.ts';
import { isPath } from './paths.ts';
import { type Subtree, ZNODE_HEAP_BYTES } from './read.ts';
import type { Data, Znode } from './tree.ts';

const FORMAT = 'quoll-subtree';
const PLAIN = 1;
const EXACT = 2;
const INT_MAX = 2 ** 31 - 1;
const TTL_MS_MAX = 2 ** 40 - 1;
/** A dump is decoded as one string, and V8 limits a string to about 512 MiB. */
export const DUMP_BYTES_MAX: number = 500 * 2 ** 20;
/** The text, and the strings parsed from it, with two bytes per character. */
const HEAP_BYTES_PER_BYTE = 4;
const VALUE_HEAP_BYTES = 200;
/** The text and values of a small piece are freed by V8's cheap, young collections. */
const PIECE_BYTES = 65_536;
const SEARCH_WINDOW_BYTES = 4_096;
const CHUNK_CHARS = 65_536;
const CLOSE_ARRAY = 0x5d;
/** In any layout: no string contains a brace before an unescaped quote and a letter. */
const BETWEEN_ZNODES = /,\s*\{\s*"[a-z]/;
/** A dump in which each znode has its own ACL must not keep their texts too. */
const SHARED_ACLS_MAX = 1_000;
const ZNODE_KEYS = ['path', 'text', 'base64', 'acl', 'ephemeral'];
const EXACT_KEYS = [
  ...ZNODE_KEYS,
  'counter',
  'version',
  'aversion',
  'ctime',
  'mtime',
  'container',
  'ttlMs',
];

type Fields = Readonly<Record<string, unknown>>;

/** A `Uint8Array`, or a file that is read on demand. */
export interface FileBytes {
  readonly length: number;
  subarray(from: number, to: number): Uint8Array;
}

/** The lines of a dump, each with its line end. Throws `tooLarge` for one that would not load. */
export function* dumpLines({ root, znodes }: Subtree, isExact = true): Generator<string, void> {
  yield `{"format": "${FORMAT}", "version": ${isExact ? EXACT : PLAIN}, "root": ${quoted(root)}, "znodes": [\n`;
  let bytes = 0;
  let last = { acl: null as AclList | null, field: '' };
  for (const [index, znode] of znodes.entries()) {
    const { path, data, acl, isEphemeral } = znode;
    // Neighbours mostly share one ACL.
    if (acl !== last.acl) last = { acl, field: aclField(acl) };
    let fields = `"path": ${quoted(path)}${dataField(data)}${last.field}`;
    if (isEphemeral) fields += ', "ephemeral": true';
    if (isExact) fields += exactFields(znode);
    const line = `  {${fields}}${index + 1 < znodes.length ? ',' : ''}\n`;
    bytes += Buffer.byteLength(line);
    if (bytes > DUMP_BYTES_MAX - 2 ** 20) {
      throw new SubtreeError('tooLarge', 'a dump is limited to 500 MiB; dump smaller subtrees');
    }
    yield line;
  }
  yield ']}\n';
}

/** Joins lines, so that each write has many. */
export function* chunksOf(lines: Iterable<string>): Generator<string, void> {
  let chunk = '';
  for (const line of lines) {
    chunk += line;
    if (chunk.length < CHUNK_CHARS) continue;
    yield chunk;
    chunk = '';
  }
  yield chunk;
}

function dataField(data: Data): string {
  if (data === null) return ', "text": null';
  const bytes = bufferOf(data);
  if (isText(bytes)) return `, "text": ${quoted(bytes.toString())}`;
  return `, "base64": "${bytes.toString('base64')}"`;
}

function aclField(acl: AclList | null): string {
  return acl === null ? '' : `, "acl": [${acl.map(entryText).map(quoted).join(', ')}]`;
}

function exactFields({ counter, stat, lifetime }: Znode): string {
  const { version, aversion, ctime, mtime } = stat ?? {};
  const fields = `, "counter": ${counter}, "version": ${version}, "aversion": ${aversion}, "ctime": ${ctime}, "mtime": ${mtime}`;
  if (lifetime === undefined) return fields;
  return `${fields}, ${'ttlMs' in lifetime ? `"ttlMs": ${lifetime.ttlMs}` : '"container": true'}`;
}

/** Also escapes what an editor or a terminal would act on, and what looks like a decoding error. */
function quoted(text: string): string {
  return printable(JSON.stringify(text))
    .replaceAll('\uFEFF', '\\ufeff')
    .replaceAll('\uFFFD', '\\ufffd');
}

/** The largest dump that fits into this much heap. */
export function dumpBytesMax(heapBytes: number): number {
  return Math.min(DUMP_BYTES_MAX, Math.floor(heapBytes / HEAP_BYTES_PER_BYTE));
}

/** Checks the whole file, and throws `badFile` with the first problem. */
export async function parseDump(
  file: FileBytes,
  heapBytes: number = Number.POSITIVE_INFINITY,
): Promise<Subtree> {
  if (file.length > DUMP_BYTES_MAX) throw new BadDumpError('the file is larger than 500 MiB');
  const valuesMax = Math.floor(heapBytes / VALUE_HEAP_BYTES);
  const whole = (): string => decodeDump(file.subarray(0, file.length));
  try {
    const { root, znodes } =
      (await parseInPieces(file, valuesMax, heapBytes)) ??
      (await subtreeOf(parseWhole(whole(), valuesMax), null, heapBytes));
    return { root, znodes: await sortedTree(root, znodes) };
  } catch (error) {
    throw error instanceof BadDumpError && error.key !== undefined
      ? withLine(error, whole())
      : error;
  }
}

/** `pieces` has the entries of `znodes`, if that array was parsed apart from the rest. */
async function subtreeOf(
  json: unknown,
  pieces: Iterable<readonly unknown[]> | null,
  heapBytes: number,
): Promise<Subtree> {
  const { format, version, root, znodes: entries } = fieldsIn(json, 'the file');
  if (format !== FORMAT)
    throw new BadDumpError(`this is not a subtree dump: "format" is not "${FORMAT}"`);
  if (version !== PLAIN && version !== EXACT) {
    const problem = `the dump has version ${JSON.stringify(version)}, and this release reads versions ${PLAIN} and ${EXACT}`;
    throw new BadDumpError(problem, 'version');
  }
  if (typeof root !== 'string' || !isPath(root))
    throw new BadDumpError('"root" is not a znode path', 'root');
  if (!Array.isArray(entries)) throw new BadDumpError('"znodes" is not an array', 'znodes');
  const znodes: Znode[] = [];
  const acls = new AclParser();
  for (const piece of pieces ?? [entries]) {
    if ((znodes.length + piece.length) * ZNODE_HEAP_BYTES > heapBytes)
      throw new BadDumpError(`the file has too many znodes; ${RAISE_HEAP}`);
    await eachPaced(piece, (entry) =>
      znodes.push(znodeOf(entry, znodes.length, version === EXACT, acls)),
    ).catch((error: unknown) => {
      if (error instanceof BadDumpError) error.znode = znodes.length;
      throw error;
    });
    await slice.pause();
  }
  return { root, znodes };
}

/** In natural order, each znode follows its parent or one of that parent's descendants. */
async function sortedTree(root: string, listed: readonly Znode[]): Promise<Znode[]> {
  const znodes = await sortByPath(listed.slice());
  const badZnode = (znode: Znode, problem: string): BadDumpError =>
    new BadDumpError(problem, 'path', listed.indexOf(znode));
  /** The previous znode and its ancestors. */
  const branch: Znode[] = [];
  await eachPaced(znodes, (znode) => {
    const { path } = znode;
    if (!isWithin(path, root)) throw badZnode(znode, `${path} is outside the root ${root}`);
    if (path === branch.at(-1)?.path) throw badZnode(znode, `${path} is listed twice`);
    const wanted = parentPath(path);
    while (branch.length > 0 && branch.at(-1)?.path !== wanted) branch.pop();
    const parent = branch.at(-1);
    if (path !== root && !parent) throw badZnode(znode, `the parent of ${path} is not listed`);
    if (parent?.isEphemeral) throw badZnode(znode, `the parent of ${path} is ephemeral`);
    branch.push(znode);
  });
  if (znodes.length === 0) throw new BadDumpError(`the root ${root} is not listed`);
  return znodes;
}

function parseWhole(text: string, valuesMax: number): unknown {
  if (text.trim() === '') throw new BadDumpError('the file is empty');
  if (!/^\s*\{/.test(text))
    throw new BadDumpError('this is not a subtree dump: it does not begin with {');
  const excess = jsonExcess(text, valuesMax);
  if (excess !== null)
    throw new BadDumpError(
      `the file has ${excess}${excess.endsWith('values') ? `; ${RAISE_HEAP}` : ''}`,
    );
  try {
    return JSON.parse(text);
  } catch (error) {
    throw syntaxError(text, error as SyntaxError);
  }
}

/**
 * One long `JSON.parse` would block heartbeats, and hold the whole text and its values at once.
 * Null for any problem of the encoding or the syntax, which only the whole text can describe.
 */
async function parseInPieces(
  file: FileBytes,
  valuesMax: number,
  heapBytes: number,
): Promise<Subtree | null> {
  if (file.length <= PIECE_BYTES) return null;
  const start = search(file, ZNODES_START, 0);
  const tail = file.length - PIECE_BYTES;
  const end = tail + file.subarray(tail, file.length).lastIndexOf(CLOSE_ARRAY);
  if (start === null || end < Math.max(tail, start.to)) return null;
  function* pieces(first: number): Generator<unknown[], void> {
    for (let from = first; from <= end; ) {
      const to = Math.min(search(file, BETWEEN_ZNODES, from + PIECE_BYTES)?.from ?? end, end);
      const share = (valuesMax * (to - from)) / file.length;
      const entries = parseBoundedJson(`[${textAt(file, from, to)}]`, share) as unknown[];
      if (entries.length === 0) throw new SyntaxError('a comma is followed by no znode');
      yield entries;
      from = to + 1;
    }
  }
  try {
    const head = textAt(file, 0, start.to).replace(/^\uFEFF/, '');
    const frame = parseBoundedJson(head + textAt(file, end, file.length)) as Fields | null;
    const { znodes: empty } = frame ?? {};
    if (!Array.isArray(empty) || empty.length > 0) return null;
    return await subtreeOf(frame, pieces(start.to), heapBytes).catch(async (error: unknown) => {
      // A syntax error comes first: if the file is cut off after an ACL, the frame is not its own.
      if (error instanceof SubtreeError) for (const _ of pieces(start.to)) await slice.pause();
      throw error;
    });
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

function textAt(file: FileBytes, from: number, to: number): string {
  const bytes = bufferOf(file.subarray(from, to));
  if (!isUtf8(bytes)) throw new SyntaxError('a piece is not UTF-8');
  return bytes.toString();
}

function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** The next match of an ASCII pattern. It may miss one that is longer than half a window. */
function search(
  file: FileBytes,
  pattern: RegExp,
  from: number,
): { from: number; to: number } | null {
  for (let at = from; at < file.length; at += SEARCH_WINDOW_BYTES / 2) {
    const match = pattern.exec(
      bufferOf(file.subarray(at, at + SEARCH_WINDOW_BYTES)).toString('latin1'),
    );
    if (match !== null) return { from: at + match.index, to: at + match.index + match[0].length };
  }
  return null;
}

function fieldsIn(value: unknown, subject: string): Fields {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Fields;
  throw new BadDumpError(`${subject} is not a JSON object`);
}

function znodeOf(entry: unknown, index: number, isExact: boolean, acls: AclParser): Znode {
  const fields = fieldsIn(entry, `znode ${index + 1}`);
  const { path, ephemeral = false } = fields;
  if (typeof path !== 'string' || !isPath(path)) {
    throw new BadDumpError(
      `znode ${index + 1} has no valid "path": ${JSON.stringify(path)}`,
      'path',
    );
  }
  // A misspelled key would otherwise load as empty data or as the open ACL.
  const keys = isExact ? EXACT_KEYS : ZNODE_KEYS;
  const unknown = Object.keys(fields).find((key) => !keys.includes(key));
  if (unknown !== undefined) {
    throw new BadDumpError(
      `${path} has the unknown key "${unknown}"; use ${keys.join(', ')}`,
      unknown,
    );
  }
  if (typeof ephemeral !== 'boolean')
    throw new BadDumpError(`"ephemeral" of ${path} is not true or false`, 'ephemeral');
  const data = dataOf(fields, path);
  const acl = acls.parse(fields, path);
  if (!isExact) return { path, data, acl, isEphemeral: ephemeral };
  // An object that is spread together takes several times the memory of a literal.
  const { lifetime, counter, stat } = exactOf(fields, path);
  return { path, data, acl, isEphemeral: ephemeral, lifetime, counter, stat };
}

function exactOf(fields: Fields, path: string): Pick<Znode, 'counter' | 'stat' | 'lifetime'> {
  const integer = (key: string, min: number, max: number): number => {
    const value = fields[key];
    if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max)
      return value;
    const advice = value === undefined ? '; add it, or edit a dump that was made with --plain' : '';
    throw new BadDumpError(
      `"${key}" of ${path} is not an integer from ${min} to ${max}${advice}`,
      key,
    );
  };
  const { container = false, ttlMs } = fields;
  if (typeof container !== 'boolean')
    throw new BadDumpError(`"container" of ${path} is not true or false`, 'container');
  if (container && ttlMs !== undefined)
    throw new BadDumpError(`${path} has both "container" and "ttlMs"`, 'ttlMs');
  const timed = ttlMs === undefined ? undefined : { ttlMs: integer('ttlMs', 1, TTL_MS_MAX) };
  const stat = {
    version: integer('version', -INT_MAX - 1, INT_MAX),
    aversion: integer('aversion', -INT_MAX - 1, INT_MAX),
    ctime: integer('ctime', 0, TIME_MS_MAX),
    mtime: integer('mtime', 0, TIME_MS_MAX),
  };
  const lifetime = container ? ({ mode: 'container' } as const) : timed;
  return { counter: integer('counter', 0, INT_MAX), stat, lifetime };
}

function dataOf({ text, base64 }: Fields, path: string): Data {
  if (base64 === undefined) {
    if (text === null) return null;
    if (text === undefined) return new Uint8Array();
    if (typeof text === 'string' && !/\p{Cs}/u.test(text)) return Buffer.from(text);
    throw new BadDumpError(`"text" of ${path} is not a valid string`, 'text');
  }
  if (text !== undefined) throw new BadDumpError(`${path} has both "text" and "base64"`, 'text');
  const data = typeof base64 === 'string' ? decodeBase64(base64) : null;
  if (data === null) throw new BadDumpError(`"base64" of ${path} is not valid base64`, 'base64');
  return data;
}

/** Equal ACLs share one list. */
class AclParser {
  private readonly known = new Map<string, AclList | null>();

  parse(fields: Fields, path: string): AclList | null {
    const { acl: entries } = fields;
    const key = JSON.stringify(entries);
    const acl = this.known.get(key) ?? aclOf(fields, path);
    if (this.known.size < SHARED_ACLS_MAX) this.known.set(key, acl);
    return acl;
  }
}

function aclOf({ acl }: Fields, path: string): AclList | null {
  if (acl === undefined) return null;
  if (!Array.isArray(acl) || acl.some((one) => typeof one !== 'string')) {
    throw new BadDumpError(`"acl" of ${path} is not a list such as ["world:anyone:cdrwa"]`, 'acl');
  }
  // Stored by 0.10.0: an empty ACL for ClickHouse Keeper's open znodes.
  if (acl.length === 0) return OPEN_ACL;
  return acl.flatMap((entry: string) =>
    parseEntry(entry, (problem) => {
      throw new BadDumpError(`"acl" of ${path}: ${problem}`, 'acl');
    }),
  );
}
