import { CommandError } from './exit-code.ts';

export const STOP_SIGNALS: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGHUP'];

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

/** Ctrl-C or SIGTERM aborts the signal, so that `work` can stop cleanly. */
export function interruptible<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const abort = new AbortController();
  const stop = (): void => abort.abort(new CommandError('interrupted'));
  return withSignals(STOP_SIGNALS, stop, () => work(abort.signal));
}
