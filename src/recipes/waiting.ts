import type { Client } from '../client/client.ts';
import {
  ConnectionLossError,
  errorOf,
  NoNodeError,
  SessionExpiredError,
  ZooKeeperError,
} from '../client/errors.ts';
import type { ReadOptions } from '../client/operations.ts';
import { unlessAborted } from '../client/within.ts';
import { Err } from '../protocol/constants.ts';

/** For calls whose time is limited by the signal that they get, or not at all. */
export const UNLIMITED: { readonly timeoutMs: number } = { timeoutMs: Number.POSITIVE_INFINITY };

/**
 * Asks again where connections broke before the answer. For what may be done twice only: reads, and
 * writes that find on the second time that they are done. Each attempt waits for a connection.
 */
export async function persistently<T>(ask: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await ask();
    } catch (error) {
      if (!(error instanceof ConnectionLossError)) throw error;
    }
  }
}

/** As {@link persistently}, over the end of sessions too: for what has nothing to do with them. */
export async function acrossSessions<T>(ask: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await persistently(ask);
    } catch (error) {
      if (!(error instanceof SessionExpiredError)) throw error;
    }
  }
}

const PASSING: readonly number[] = [
  Err.systemError,
  Err.throttledOp,
  Err.notReadOnly,
  Err.sessionMoved,
];

/** What a server refuses now and may take later: its disk is full, say, or it is too busy. */
export function isRefusedForNow(error: unknown): error is ZooKeeperError {
  return error instanceof ZooKeeperError && PASSING.includes(error.code);
}

/**
 * As {@link persistently}, and again after a pause where the server refuses for the time being: for
 * what others wait for. Ends with the session `owner`, by SessionExpiredError; if that is over
 * already, there is one attempt.
 */
export async function insistently<T>(
  zk: Client,
  ask: () => Promise<T>,
  owner: bigint = zk.sessionId,
): Promise<T> {
  for (;;) {
    try {
      return await persistently(ask);
    } catch (error) {
      if (!isRefusedForNow(error)) throw error;
      if (zk.sessionId === owner) await pause(zk);
      const { operation, path } = error;
      if (zk.sessionId !== owner) {
        throw errorOf({ code: Err.sessionExpired, operation, path });
      }
    }
  }
}

const PAUSE_MS = 1_000;

/** Before the next attempt at what would fail at once again. The end of the session ends it. */
export async function pause(zk: Client, signal?: AbortSignal): Promise<void> {
  const over = new AbortController();
  const end = (): void => over.abort();
  const stopTimer = zk.clock.after(PAUSE_MS, end);
  const stopStates = zk.onState(({ state }) => {
    if (state === 'lost' || state === 'closed') end();
  });
  await firstOf(signal === undefined ? [over.signal] : [over.signal, signal]);
  stopTimer();
  stopStates();
}

/** Resolves when one of the signals fires. */
export function firstOf(signals: readonly AbortSignal[]): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      for (const signal of signals) signal.removeEventListener('abort', end);
      resolve();
    };
    for (const signal of signals) signal.addEventListener('abort', end);
    if (signals.some((signal) => signal.aborted)) end();
  });
}

/** A question with a watch, of which the watch is told once when the answer has become another. */
export interface Question<T> {
  readonly path: string;
  /** A read of the path, with these options. */
  readonly ask: (options: ReadOptions) => Promise<T>;
  /** Something else that may make the answer good: calls back, and returns the way to stop. */
  readonly listen?: (wake: () => void) => () => void;
}

/**
 * Asks. If the answer is good that is all; otherwise waits until it may be another, and returns
 * false: ask again. So too when the session is lost, with which more may have changed than the
 * answer. Leaves no watch behind.
 */
export async function isSo<T>(
  zk: Client,
  { path, ask, listen }: Question<T>,
  isGood: (answer: T) => boolean,
  signal: AbortSignal,
): Promise<boolean> {
  let wake = (): void => {};
  const changed = new Promise<void>((resolve) => {
    wake = resolve;
  });
  const watch = (): void => wake();
  const options = { watch, signal, ...UNLIMITED };
  const stopListening = listen?.(watch);
  const stopStates = zk.onState(({ state }) => {
    if (state === 'lost' || state === 'closed') wake();
  });
  try {
    if (isGood(await persistently(() => ask(options)))) return true;
    await unlessAborted(changed, signal);
    return false;
  } catch (error) {
    if (error instanceof SessionExpiredError) return false;
    throw error;
  } finally {
    stopListening?.();
    stopStates();
    zk.unwatch(path, watch);
  }
}

/** Resolves when a znode has changed or gone, at once if it is not there, or as `isSo` says. */
export async function changeOf(zk: Client, path: string, signal: AbortSignal): Promise<void> {
  try {
    const ask = (options: ReadOptions): Promise<unknown> => zk.getData(path, options);
    await isSo(zk, { path, ask }, () => false, signal);
  } catch (error) {
    if (!(error instanceof NoNodeError)) throw error;
  }
}

/** Like `getChildren`, but a missing znode has none. No watch is set on a missing znode. */
export async function childrenOf(
  zk: Client,
  path: string,
  options?: ReadOptions,
): Promise<string[]> {
  try {
    return await zk.getChildren(path, options);
  } catch (error) {
    if (error instanceof NoNodeError) return [];
    throw error;
  }
}
