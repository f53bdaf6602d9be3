import { monotonicMs, pause } from './clock.ts';

const TIMEOUT_MS = 30_000;
const EVERY_MS = 2;

/** Polls `find` until it returns a value. `lacks` describes what was missing at the timeout. */
export async function eventually<T>(find: () => T | null, lacks: () => string): Promise<T> {
  const giveUpMs = monotonicMs() + TIMEOUT_MS;
  for (;;) {
    const found = find();
    if (found !== null) return found;
    if (monotonicMs() > giveUpMs)
      throw new Error(`timed out after ${TIMEOUT_MS / 1_000} s: ${lacks()}`);
    await pause(EVERY_MS);
  }
}
