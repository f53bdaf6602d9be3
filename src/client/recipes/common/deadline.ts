import { parentPath } from '../../../common/base/path.ts';
import { unlessAborted } from '../../../common/io/abort.ts';
import { timeoutOf } from '../../call-errors.ts';
import type { Client } from '../../client.ts';
import { ERR_CLOSING } from '../../core/call.ts';
import { errorOf, type ZooKeeperError } from '../../errors.ts';
import { tracedWait } from '../../observers.ts';
import { checkLimits } from '../../options.ts';
import type { CallOptions } from '../../session-driver.ts';
import { warnOfRefusal } from '../../warnings.ts';
import { within } from '../../within.ts';
import { isPlain } from './copies.ts';

/** The error for an expired `timeoutMs`. `why` is the cause to report if the client is connected. */
export function tooLate(
  zk: Client,
  operation: string,
  path: string,
  why = 'the operation did not finish in time',
): ZooKeeperError {
  return timeoutOf(zk, { operation, path, ...(zk.state === 'connected' ? { note: why } : {}) });
}

/** `within` for a public method. It checks the options. */
export async function withinLimits<T>(
  zk: Client,
  options: CallOptions,
  late: () => Error,
  task: (signal: AbortSignal, abort: (reason: Error) => void) => Promise<T>,
): Promise<T> {
  return await within(zk, checkLimits(options), late, task);
}

/** A method that waits for other clients. */
export interface Wait {
  readonly operation: string;
  readonly path: string;
  /** The cause to report after a timeout. */
  readonly why: string;
  /** Whether it goes on while the client closes, because its result is no grant and no job. */
  readonly outlastsClose?: boolean;
}

/**
 * {@link withinLimits} for a wait, which is also traced. The client's `close` rejects it at once: a
 * closing client gives no grant, and would otherwise wait for a task that is waiting for one.
 */
export function waitWithinLimits<T>(
  zk: Client,
  options: CallOptions,
  { operation, path, why, outlastsClose = false }: Wait,
  task: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const late = (): Error => tooLate(zk, operation, path, why);
  const closed = (): Error =>
    errorOf({ code: ERR_CLOSING, operation, path, note: 'the client has been closed' });
  const untilClose = async (signal: AbortSignal, abort: (reason: Error) => void): Promise<T> => {
    if (zk.isClosing) throw closed();
    const stopListening = zk.onClosing(() => abort(closed()));
    try {
      return await task(signal);
    } finally {
      stopListening();
    }
  };
  const wait = outlastsClose ? task : untilClose;
  return tracedWait(zk, operation, path, () => withinLimits(zk, options, late, wait));
}

/** The cleanups whose failure will cause a warning, because a caller has stopped waiting. */
const ABANDONED = new WeakSet<Promise<void>>();

/**
 * Waits for a release or a close. `signal` and `timeoutMs` end only the wait: other clients depend
 * on the cleanup, so it continues in the background. Repeated calls must pass the same promise
 * while it runs; see `singleFlight`.
 */
export function awaitCleanup(
  zk: Client,
  operation: string,
  path: string,
  cleanup: Promise<void>,
  options: CallOptions | undefined,
): Promise<void> {
  // These methods also serve as event handlers, which are called with arbitrary arguments.
  const hasLimits = options?.signal !== undefined || options?.timeoutMs !== undefined;
  if (typeof options !== 'object' || options === null) return cleanup;
  if (!hasLimits && (Array.isArray(options) || !isPlain(options))) return cleanup;
  const late = (): Error => tooLate(zk, operation, path, 'the cleanup continues in the background');
  const waited = withinLimits(zk, options, late, (signal) => unlessAborted(cleanup, signal));
  return waited.catch((reported: unknown) => {
    if (ABANDONED.has(cleanup)) throw reported;
    ABANDONED.add(cleanup);
    cleanup.catch((error: unknown) => {
      if (error === reported) return;
      warnOfRefusal(
        zk,
        parentPath(path),
        error,
        `${operation} failed after its caller stopped waiting`,
      );
    });
    throw reported;
  });
}
