import { createReadStream, statSync } from 'node:fs';
import { errorOf } from '../../base/error-of.ts';
import { printable } from '../../base/printable.ts';
import { hasCode } from '../../subtree/errors.ts';
import { InvocationError } from '../exit-code.ts';
import type { Stdio } from '../stdio.ts';

export interface InputLimit {
  readonly bytes: number;
  readonly problem: string;
  /** Throws for a file of the wrong kind, which would otherwise be refused for its size. */
  checkStart?(first: Buffer): void;
}

export function requestLimit(bytes: number): InputLimit {
  const problem = `data exceeds ${bytes} bytes; raise jute.maxbuffer on the servers and --max-request-bytes`;
  return { bytes, problem };
}

function nameOf(file: string): string {
  return file === '-' ? 'standard input' : file;
}

/** Reads a file, or standard input for `-`. */
export async function readInput(
  file: string,
  stdin: Stdio['stdin'],
  limit: InputLimit,
): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let length = 0;
  try {
    const size = file === '-' ? 0 : statSync(file).size;
    for await (const chunk of file === '-' ? stdin : createReadStream(file)) {
      if (length === 0) limit.checkStart?.(chunk);
      if (size > limit.bytes) throw new Error(limit.problem);
      chunks.push(chunk);
      length += chunk.length;
      if (length > limit.bytes) throw new Error(limit.problem);
    }
  } catch (error) {
    throw new InvocationError(`cannot read ${nameOf(file)}: ${errorOf(error).message}`);
  }
  return Buffer.concat(chunks);
}

/** Reads and parses a file, and names it in the `badFile` errors of `parse`. */
export async function parseInput<T>(
  file: string,
  stdin: Stdio['stdin'],
  limit: InputLimit,
  parse: (bytes: Buffer) => T | Promise<T>,
): Promise<T> {
  const bytes = await readInput(file, stdin, limit);
  try {
    return await parse(bytes);
  } catch (error) {
    if (!hasCode(error, 'badFile')) throw error;
    throw new InvocationError(printable(`${nameOf(file)}: ${error.message.slice(0, 500)}`));
  }
}
