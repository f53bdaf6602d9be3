/** The dump format of docs/operating/editing.md. Every later release must read version 1. */
import { jsonExcess } from '../base/json-size.ts';
import { printable } from '../base/printable.ts';
import { type Acl, entryText, parseEntry } from './acl.ts';
import { decodeBase64, decodeDataFile, isText, lineAt } from './encoding.ts';
import { RAISE_HEAP, SubtreeError } from './errors.ts';
import { compareNatural } from './order.ts';
import { isPath, isWithin, parentOf } from './paths.ts';
import { type Subtree, ZNODE_HEAP_BYTES, type Znode } from './read.ts';
import type { Data } from './tree.ts';

const FORMAT = 'quoll-subtree';
const VERSION = 1;
/** A dump is parsed as one string, and V8 limits a string to about 512 MiB. */
export const DUMP_BYTES_MAX: number = 500 * 2 ** 20;
/** The text, and the strings parsed from it, with two bytes per character. */
const HEAP_BYTES_PER_BYTE = 4;
const VALUE_HEAP_BYTES = 200;
const ZNODE_KEYS = ['path', 'text', 'base64', 'acl', 'ephemeral'];

type Fields = Readonly<Record<string, unknown>>;

/** The lines of a dump, each with its line end. Throws `tooLarge` for one that would not load. */
export function* dumpLines({ root, znodes }: Subtree): Generator<string, void> {
  yield `{"format": "${FORMAT}", "version": ${VERSION}, "root": ${quoted(root)}, "znodes": [\n`;
  let bytes = 0;
  for (const [index, znode] of znodes.entries()) {
    const line = `  {${fieldsOf(znode).join(', ')}}${index + 1 < znodes.length ? ',' : ''}\n`;
    bytes += Buffer.byteLength(line);
    if (bytes > DUMP_BYTES_MAX - 2 ** 20) {
      throw new SubtreeError('tooLarge', 'a dump is limited to 500 MiB; dump smaller subtrees');
    }
    yield line;
  }
  yield ']}\n';
}

function fieldsOf({ path, data, acl, isEphemeral }: Znode): string[] {
  const fields = [`"path": ${quoted(path)}`];
  if (data === null) fields.push('"text": null');
  else if (isText(data)) fields.push(`"text": ${quoted(Buffer.from(data).toString())}`);
  else fields.push(`"base64": "${Buffer.from(data).toString('base64')}"`);
  if (acl !== null) fields.push(`"acl": [${acl.map(entryText).map(quoted).join(', ')}]`);
  if (isEphemeral) fields.push('"ephemeral": true');
  return fields;
}

/** Also escapes the characters that an editor, a terminal or `decodeTextFile` would act on. */
function quoted(text: string): string {
  return printable(JSON.stringify(text))
    .replaceAll('\uFEFF', '\\ufeff')
    .replaceAll('\uFFFD', '\\ufffd');
}

function badFile(problem: string): SubtreeError {
  return new SubtreeError('badFile', problem);
}

/** The largest dump that fits into this much heap. */
export function dumpBytesMax(heapBytes: number): number {
  return Math.min(DUMP_BYTES_MAX, Math.floor(heapBytes / HEAP_BYTES_PER_BYTE));
}

/** Checks the whole file, and throws `badFile` with the first problem. */
export function parseDump(
  bytes: Uint8Array,
  heapBytes: number = Number.POSITIVE_INFINITY,
): Subtree {
  const json = parseJson(bytes, Math.floor(heapBytes / VALUE_HEAP_BYTES));
  const { format, version, root, znodes: entries } = fieldsIn(json, 'the file');
  if (format !== FORMAT) throw badFile(`this is not a subtree dump: "format" is not "${FORMAT}"`);
  if (version !== VERSION) {
    const problem = `the dump has version ${JSON.stringify(version)}, and this release reads version ${VERSION}`;
    throw badFile(problem);
  }
  if (typeof root !== 'string' || !isPath(root)) throw badFile('"root" is not a znode path');
  if (!Array.isArray(entries)) throw badFile('"znodes" is not an array');
  if (entries.length * ZNODE_HEAP_BYTES > heapBytes)
    throw badFile(`the file has too many znodes; ${RAISE_HEAP}`);
  const znodes = entries.map(znodeOf).sort((a, b) => compareNatural(a.path, b.path));
  const seen = new Map<string, Znode>();
  for (const znode of znodes) {
    const { path } = znode;
    if (!isWithin(path, root)) throw badFile(`${path} is outside the root ${root}`);
    if (seen.has(path)) throw badFile(`${path} is listed twice`);
    const parent = seen.get(parentOf(path));
    if (path !== root && !parent) throw badFile(`the parent of ${path} is not listed`);
    if (parent?.isEphemeral) throw badFile(`the parent of ${path} is ephemeral`);
    seen.set(path, znode);
  }
  if (znodes.length === 0) throw badFile(`the root ${root} is not listed`);
  return { root, znodes };
}

function parseJson(bytes: Uint8Array, valuesMax: number): unknown {
  if (bytes.length > DUMP_BYTES_MAX) throw badFile('the file is larger than 500 MiB');
  const text = decodeDataFile(bytes);
  if (text.trim() === '') throw badFile('the file is empty');
  const excess = jsonExcess(text, valuesMax);
  if (excess !== null)
    throw badFile(`the file has ${excess}${excess.endsWith('values') ? `; ${RAISE_HEAP}` : ''}`);
  try {
    return JSON.parse(text);
  } catch (error) {
    const { message } = error as SyntaxError;
    const [, problem = message, at] = /^(.*?)(?: in JSON)? at position (\d+)/s.exec(message) ?? [];
    const isCutOff = /end of JSON/.test(message) || Number(at) >= text.trimEnd().length;
    if (isCutOff) throw badFile('the file is incomplete');
    throw badFile(`invalid JSON${at ? ` in line ${lineAt(text, Number(at))}` : ''}: ${problem}`);
  }
}

function fieldsIn(value: unknown, subject: string): Fields {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Fields;
  throw badFile(`${subject} is not a JSON object`);
}

function znodeOf(entry: unknown, index: number): Znode {
  const fields = fieldsIn(entry, `znode ${index + 1}`);
  const { path, ephemeral = false } = fields;
  if (typeof path !== 'string' || !isPath(path)) {
    throw badFile(`znode ${index + 1} has no valid "path": ${JSON.stringify(path)}`);
  }
  // A misspelled key would otherwise load as empty data or as the open ACL.
  const unknown = Object.keys(fields).find((key) => !ZNODE_KEYS.includes(key));
  if (unknown !== undefined) {
    throw badFile(`${path} has the unknown key "${unknown}"; use ${ZNODE_KEYS.join(', ')}`);
  }
  if (typeof ephemeral !== 'boolean') throw badFile(`"ephemeral" of ${path} is not true or false`);
  return { path, data: dataOf(fields, path), acl: aclOf(fields, path), isEphemeral: ephemeral };
}

function dataOf({ text, base64 }: Fields, path: string): Data {
  if (base64 === undefined) {
    if (text === null) return null;
    if (text === undefined) return new Uint8Array();
    if (typeof text === 'string' && !/\p{Cs}/u.test(text)) return Buffer.from(text);
    throw badFile(`"text" of ${path} is not a valid string`);
  }
  if (text !== undefined) throw badFile(`${path} has both "text" and "base64"`);
  const data = typeof base64 === 'string' ? decodeBase64(base64) : null;
  if (data === null) throw badFile(`"base64" of ${path} is not valid base64`);
  return data;
}

function aclOf({ acl }: Fields, path: string): Acl | null {
  if (acl === undefined) return null;
  if (!Array.isArray(acl) || acl.length === 0 || acl.some((one) => typeof one !== 'string')) {
    throw badFile(`"acl" of ${path} is not a list such as ["world:anyone:cdrwa"]`);
  }
  return acl.flatMap((entry: string) =>
    parseEntry(entry, (problem) => {
      throw badFile(`"acl" of ${path}: ${problem}`);
    }),
  );
}
