// Runs programs for the suites: to their end, or in the background until this process exits.
import { execFile, spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { resolve } from 'node:path';
import { projectRoot } from './builds.mjs';

/**
 * Returns `{ code, stdout, stderr, bytes }`, whatever the exit code. `code` is the signal's name
 * for a killed program, and `bytes` is the raw standard output. Other options are `execFile`'s.
 */
export function execute(program, args, { input = '', ...options } = {}) {
  const all = { encoding: 'buffer', timeout: 600_000, killSignal: 'SIGKILL', ...options };
  return new Promise((done) => {
    const child = execFile(program, args, all, (error, bytes, stderr) => {
      const code = error === null ? 0 : (error.code ?? error.signal);
      done({ code, stdout: String(bytes), stderr: String(stderr), bytes });
    });
    child.stdin?.on('error', () => {}).end(input);
  });
}

/** Returns the standard output. For any exit code but 0, throws an error with `execute`'s fields. */
export async function outputOf(program, args, options) {
  const result = await execute(program, args, options);
  if (result.code === 0) return result.stdout;
  const summary = `${[program, ...args].join(' ')} ended with ${result.code}`;
  throw Object.assign(new Error(`${summary}\n${result.stderr}${result.stdout}`), result);
}

export const quollBinary = resolve(projectRoot, 'dist/quoll.cjs');

const withBinary =
  (run) =>
  (args, { binary = quollBinary, ...options } = {}) =>
    run(process.execPath, [resolve(projectRoot, binary), ...args], options);

/** `execute` for a `quoll` command. The option `binary` selects another build. */
export const runQuoll = withBinary(execute);

/** `outputOf` for a `quoll` command. */
export const quoll = withBinary(outputOf);

const children = new Set();
process.once('exit', killAll);

/** Kills every launched program. Unlike SIGTERM, SIGKILL also ends one that is paused. */
export function killAll() {
  for (const child of children) child.kill('SIGKILL');
}

/**
 * Starts a program that is killed when this process exits. Its output is appended to `logPath`.
 * The child's `ended` resolves to `{ code, signal }`.
 */
export function launch([program, ...args], { logPath, ...options } = {}) {
  const log = logPath === undefined ? undefined : openSync(logPath, 'a');
  const child = spawn(program, args, { stdio: log && ['ignore', log, log], ...options });
  if (log !== undefined) closeSync(log);
  children.add(child);
  child.once('exit', () => children.delete(child));
  child.ended = new Promise((done) => {
    child.once('exit', (code, signal) => done({ code, signal }));
    // A program that could not be started reports only 'error' and 'close'.
    child.once('close', (code, signal) => done({ code, signal }));
  });
  return child;
}

/** Signals a launched program, even a paused one, and waits until it has ended. */
export function end(child, signal = 'SIGTERM') {
  if (process.platform !== 'win32') child.kill('SIGCONT');
  child.kill(signal);
  return child.ended;
}
