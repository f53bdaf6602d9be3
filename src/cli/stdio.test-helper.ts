import { PassThrough, Readable } from 'node:stream';
import { runCommandLine } from './program.ts';
import { Kept } from './terminal.test-helper.ts';

interface Streams {
  readonly input?: string | Buffer | Readable;
  readonly isTTY?: boolean;
  /** To look at the output while the command runs. */
  readonly kept?: Kept;
}

/** Runs a command line in this process, with the given standard input. */
export async function runWithStdio(
  args: string[],
  { input = '', isTTY = false, kept = new Kept() }: Streams = {},
): Promise<{ code: number; out: string; err: string; bytes: Buffer }> {
  const chunks: Buffer[] = [];
  const stdout = Object.assign(new PassThrough(), { isTTY });
  stdout.on('data', (chunk: Buffer) => {
    chunks.push(chunk);
    kept.out += chunk;
  });
  const stdin = input instanceof Readable ? input : Readable.from([Buffer.from(input)]);
  const code = await runCommandLine(args, kept.terminal, { stdin, stdout });
  return { code, out: kept.out, err: kept.err, bytes: Buffer.concat(chunks) };
}
