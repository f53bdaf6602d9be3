import { setImmediate } from 'node:timers/promises';

const SLICE_MS = 2;

/** Returns a function to await between steps of work. It lets client requests run in between. */
export function timeSlices(): () => Promise<void> {
  let startedMs = performance.now();
  return async () => {
    if (performance.now() - startedMs < SLICE_MS) return;
    await setImmediate();
    startedMs = performance.now();
  };
}
