import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { onTestFinished } from 'vitest';
import { silentLogger } from '../../logger.ts';
import { IoThreads } from './io-threads.ts';

let bundling: Promise<URL> | undefined;

/** The program of an I/O thread as the package has it, because a thread cannot load TypeScript. */
export function ioThreadModule(): Promise<URL> {
  bundling ??= bundle();
  return bundling;
}

async function bundle(): Promise<URL> {
  const { rolldown } = await import('rolldown');
  const directory = mkdtempSync(`${tmpdir()}/quoll-io-thread-`);
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  const input = fileURLToPath(new URL('../../../../entry/io-thread.ts', import.meta.url));
  const file = `${directory}/io-thread.cjs`;
  const build = await rolldown({ input, external: [/^node:/, 'koffi'] });
  await build.write({ file, format: 'cjs' });
  return pathToFileURL(file);
}

/** Two threads, which stop after the test. */
export async function startTestThreads(): Promise<IoThreads> {
  const warn = (fields: object): never => {
    throw new Error(JSON.stringify(fields));
  };
  const threads = await IoThreads.start(2, await ioThreadModule(), { ...silentLogger, warn });
  onTestFinished(() => threads?.stop());
  return threads as IoThreads;
}
