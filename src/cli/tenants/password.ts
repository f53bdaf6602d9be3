import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import { decodeText } from '../../common/base/text-file.ts';
import type { Stdio } from '../stdio.ts';
import type { Terminal } from '../terminal.ts';
import { readInput } from '../znodes/input.ts';

const LIMIT = { bytes: 4_096, problem: 'a password has at most 4096 bytes' };

/** Prompts on a terminal, without an echo. Empty if the user gives up. */
export async function readPassword(terminal: Terminal, stdin: Stdio['stdin']): Promise<string> {
  if (stdin.isTTY !== true) return passwordIn(await readInput('-', stdin, LIMIT));
  // Readline turns the terminal's own echo off, and writes its echo to this stream.
  const output = new Writable({ write: (_chunk, _encoding, done) => done() });
  const lines = createInterface({ input: stdin, output, terminal: true, historySize: 0 });
  terminal.err('Password: ');
  const { value = '' } = await lines[Symbol.asyncIterator]().next();
  lines.close();
  terminal.err('\n');
  return value;
}

function passwordIn(input: Uint8Array): string {
  return decodeText(input, 'the password').replace(/\r?\n$|\r$/, '');
}
