import { onAbort } from '../common/io/abort.ts';
import type { Clock } from '../common/io/clock.ts';
import { type CallOptions, checkLimits } from './options.ts';

/**
 * Runs `task` with one signal that combines the caller's signal and timeout. The timeout uses the
 * client's clock, and aborts with the error from `late`. There is no default timeout. The limits
 * must have been checked. `task` also gets a function that fires the signal.
 */
export async function within<T>(
  { clock }: { readonly clock: Clock },
  limits: CallOptions,
  late: () => Error,
  task: (signal: AbortSignal, abort: (reason: Error) => void) => Promise<T>,
): Promise<T> {
  const { signal, timeoutMs = Number.POSITIVE_INFINITY } = limits;
  // Polyfills such as `abort-controller` have no `throwIfAborted`.
  if (signal?.aborted === true) throw signal.reason;
  const controller = new AbortController();
  const unsubscribe = onAbort(signal, () => controller.abort(signal?.reason));
  let timeout: Error | null = null;
  const expire = (): void => {
    timeout = late();
    controller.abort(timeout);
  };
  const stopTimer =
    timeoutMs === Number.POSITIVE_INFINITY ? () => {} : clock.after(timeoutMs, expire);
  try {
    return await task(controller.signal, (reason) => controller.abort(reason));
  } catch (error) {
    // The error's stack shows only the timer. After an `await`, the async stack shows the caller.
    if (timeout !== null && error === timeout) Error.captureStackTrace?.(timeout);
    throw error;
  } finally {
    stopTimer();
    unsubscribe();
  }
}

/**
 * Checks the limits of a method with several steps. In the result, `timeoutMs` is a getter for the
 * remaining time.
 */
export function withOneDeadline(
  { clock }: { readonly clock: Clock },
  options: CallOptions = {},
): CallOptions {
  const { signal, timeoutMs } = checkLimits(options);
  // Callers spread the result over their defaults, which an undefined value would replace.
  const rest = signal === undefined ? {} : { signal };
  if (timeoutMs === undefined) return rest;
  const endMs = clock.monotonicMs() + timeoutMs;
  return {
    ...rest,
    get timeoutMs() {
      return Math.max(endMs - clock.monotonicMs(), 0);
    },
  };
}
