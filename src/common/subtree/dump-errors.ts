/** Finds the cause and the line of a dump's problem. Only a file that is refused pays for that. */

import { isUtf8 } from 'node:buffer';
import { decodeDataFile } from './encoding.ts';
import { SubtreeError } from './errors.ts';

const INCOMPLETE = 'the file is incomplete';
const NEWLINE = 0x0a;
export const ZNODES_START: RegExp = /"znodes"\s*:\s*\[/;
/** For an unexpected token, V8 gives no position, but quotes this many characters before it. */
const QUOTED_BEFORE = 10;

export class BadDumpError extends SubtreeError {
  /** The key that is wrong or missing, if the problem is not one of the whole file. */
  readonly key: string | undefined;
  /** The index of the znode that has the key; -1 for a key of the file. */
  znode: number;

  constructor(problem: string, key?: string, znode = -1) {
    super('badFile', problem);
    this.key = key;
    this.znode = znode;
  }
}

function errorAt(text: string, offset: number, problem: string): BadDumpError {
  let line = 1;
  for (let at = text.indexOf('\n'); at >= 0 && at < offset; at = text.indexOf('\n', at + 1)) line++;
  return new BadDumpError(`line ${line}: ${problem}`);
}

/** Adds the line of the key, or else that of the object which lacks it. */
export function withLine({ message, key, znode }: BadDumpError, text: string): BadDumpError {
  // No string contains a brace before an unescaped quote and a letter.
  const starts = /\{\s*"\w/g;
  starts.lastIndex = text.search(ZNODES_START);
  let start = 0;
  for (let i = 0; i <= znode; i++) start = starts.exec(text)?.index ?? start;
  const end = znode < 0 ? undefined : starts.exec(text)?.index;
  return errorAt(text, start + Math.max(text.slice(start, end).indexOf(`"${key}"`), 0), message);
}

/** Leaves out the text that V8 quotes, which may be a secret. */
export function syntaxError(text: string, { message }: SyntaxError): BadDumpError {
  const [, cause, at] = /^(.*?)(?: in JSON)? at position (\d+)/s.exec(message) ?? [];
  if (/^Unexpected end/.test(message) || Number(at) >= text.trimEnd().length)
    return new BadDumpError(INCOMPLETE);
  if (cause !== undefined) return errorAt(text, Number(at), `invalid JSON: ${cause}`);
  const [, token = '', dots, quoted = ''] = /'(.)', (\.*)"(.*)"/s.exec(message) ?? [];
  const offset = text.indexOf(quoted) + (dots ? QUOTED_BEFORE : quoted.indexOf(token));
  return errorAt(text, offset, `invalid JSON: Unexpected ${JSON.stringify(token)}`);
}

export function decodeDump(bytes: Uint8Array): string {
  if (isUtf8(bytes) || bytes.subarray(0, 4).includes(0)) return decodeDataFile(bytes);
  let line = 1;
  let from = 0;
  let to = bytes.indexOf(NEWLINE);
  for (; to >= 0 && isUtf8(bytes.subarray(from, to)); to = bytes.indexOf(NEWLINE, from)) {
    from = to + 1;
    line++;
  }
  const endsInCharacter = to < 0 && [1, 2, 3].some((cut) => isUtf8(bytes.subarray(from, -cut)));
  if (endsInCharacter && (bytes.at(-1) ?? 0) >= 0x80) throw new BadDumpError(INCOMPLETE);
  throw new BadDumpError(`line ${line}: the file is not UTF-8; save it as UTF-8`);
}
