import { availableParallelism, loadavg } from 'node:os';

const LOAD_FACTOR_MAX = 4;

export function pauseMs(milliseconds) {
  return new Promise((done) => setTimeout(done, milliseconds));
}

/** Waits until `condition` gives something, which is the result; false when it never does. */
export async function waitFor(condition, limitMs, everyMs = 20) {
  const deadline = performance.now() + limitMs;
  for (;;) {
    const result = await condition();
    if (result) return result;
    if (performance.now() > deadline) return false;
    await pauseMs(everyMs);
  }
}

/**
 * Like `waitFor`, for a condition that must come true. `limitMs` is for an idle machine. It grows
 * with the load per core, up to four times, because each process then gets only a share of a core.
 */
export async function waitUnderLoad(condition, limitMs, everyMs = 20) {
  const result = await waitFor(condition, limitMs, everyMs);
  const factor = Math.min(loadavg()[0] / availableParallelism(), LOAD_FACTOR_MAX);
  return result || (factor > 1 && waitFor(condition, limitMs * (factor - 1), everyMs));
}

/** The same, but throws when the condition never comes true. */
export async function eventually(what, condition, limitMs = 20_000, everyMs = 20) {
  const result = await waitUnderLoad(condition, limitMs, everyMs);
  if (result === false) throw new Error(`not within ${limitMs} ms: ${what}`);
  return result;
}

/** The result of `promise`. Throws if it has not settled within `limitMs`. */
export function within(what, promise, limitMs) {
  let timer;
  const late = new Promise((_, failed) => {
    timer = setTimeout(failed, limitMs, new Error(`not within ${limitMs} ms: ${what}`));
  });
  return Promise.race([promise, late]).finally(() => clearTimeout(timer));
}
