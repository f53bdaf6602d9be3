import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';
import { setImmediate } from 'node:timers/promises';
import { isatty } from 'node:tty';
import { CommandError } from './exit-code.ts';
import { canEndBySignal, endByInterrupt, interruption } from './interruption.ts';
import { isDetached } from './terminal.ts';

/** As of the start: a terminal that has hung up no longer counts as one. */
const IGNORES_HANGUP = isDetached();

/** SIGHUP stops a command on a terminal, but not one under nohup. */
export const STOP_SIGNALS: readonly NodeJS.Signals[] = IGNORES_HANGUP
  ? ['SIGINT', 'SIGTERM']
  : ['SIGINT', 'SIGTERM', 'SIGHUP'];

/** Asks a child process to shut down on Windows, where any signal would kill it at once. */
export const SHUTDOWN_MESSAGE = 'shutdown';

/** Sends a signal to this process. Windows would skip its listeners, and cannot send SIGHUP. */
export function raise(signal: NodeJS.Signals): void {
  if (process.platform !== 'win32') process.kill(process.pid, signal);
  else if (!process.emit(signal, signal)) process.kill(process.pid);
}

/** Lets a process without a terminal outlive the SSH connection that started it. */
export function restoreNohup(): void {
  if (IGNORES_HANGUP) process.on('SIGHUP', () => {});
}

/**
 * On exit, Node.js restores the modes of the terminals that it had at the start, and many versions
 * abort if one has hung up. It skips a descriptor that refers to another file by then.
 */
export function exitCleanlyAfterHangup(): void {
  const terminals = [0, 1, 2].filter((fd) => isatty(fd));
  process.on('exit', () => {
    for (const fd of terminals.filter((one) => !isatty(one))) {
      try {
        closeSync(fd);
        // It gets the lowest free descriptor, so that late output cannot reach another file.
        openSync(devNull, 'r+');
      } catch {
        // The exit code matters more.
      }
    }
  });
}

/** While `work` runs, the signals call `listener` instead of ending the process. */
export async function withSignals<T>(
  signals: readonly NodeJS.Signals[],
  listener: (signal: NodeJS.Signals) => void,
  work: () => Promise<T>,
): Promise<T> {
  for (const signal of signals) process.on(signal, listener);
  try {
    return await work();
  } finally {
    for (const signal of signals) process.off(signal, listener);
  }
}

/**
 * Lets the listeners run for a signal that has arrived, which removing them would discard. Node.js
 * reads signals in the poll phase of its event loop, and one lies between any two immediates.
 */
async function deliverSignals(): Promise<void> {
  await setImmediate();
  await setImmediate();
}

/** Ctrl-C may cause the failure itself, by ending a tunnel or the other end of a pipe. */
async function withLateSignals<T>(result: Promise<T>): Promise<T> {
  try {
    return await result;
  } catch (error) {
    await deliverSignals();
    throw error;
  }
}

/** SIGINT takes precedence, because only it changes how the process ends. */
function noteSignal(signal: NodeJS.Signals): void {
  if (interruption.signal !== 'SIGINT') interruption.signal = signal;
}

/** A stop signal aborts the signal, so that `work` can stop cleanly. */
export function abortable<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const abort = new AbortController();
  const stop = (): void => abort.abort(interruptedError());
  return withSignals(STOP_SIGNALS, stop, () => work(abort.signal));
}

/** Like `abortable`, but the signal also stops the calling script, even if `work` completes. */
export function interruptible<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  return withSignals(STOP_SIGNALS, noteSignal, () =>
    abortable(async (signal) => {
      try {
        return await work(signal);
      } finally {
        // A signal may arrive together with the last reply.
        await deliverSignals();
      }
    }),
  );
}

export function interruptedError(): CommandError {
  return new CommandError('interrupted', { code: 'interrupted' });
}

/** If a stop signal arrives while `work` runs, calls `cleanUp`, and then lets the signal act. */
export function withCleanup<T>(cleanUp: () => void, work: () => Promise<T>): Promise<T> {
  const onSignal = (signal: NodeJS.Signals): void => {
    cleanUp();
    const isEnd = signal === 'SIGINT' && process.listenerCount(signal) === 1 && canEndBySignal();
    if (isEnd) interruption.report();
    // Last, because timeout(1) sends its signal twice.
    for (const one of STOP_SIGNALS) process.off(one, onSignal);
    if (isEnd) endByInterrupt();
    else raise(signal);
  };
  return withSignals(STOP_SIGNALS, onSignal, () => withLateSignals(work()));
}
