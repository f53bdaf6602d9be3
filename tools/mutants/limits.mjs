// Ends the worker process if a mutant makes a test hang. Neither limit counts wall time, which
// depends on the machine's load.

import { isMainThread, Worker, workerData } from 'node:worker_threads';

const TICK_MS = 20;
const NO_LIMIT = Number.POSITIVE_INFINITY;

const cpuMsMax = isMainThread ? new Float64Array(new SharedArrayBuffer(8)) : workerData;
/** Counts the time spent waiting. A process that gets no CPU misses its ticks. */
let ticks = 0;
let ticksMax = NO_LIMIT;

export function usage() {
  const { user, system } = process.cpuUsage();
  return { ticks, cpuMs: (user + system) / 1000 };
}

/** Allows this much more usage from now on. */
export function allow(more = { ticks: NO_LIMIT, cpuMs: NO_LIMIT }) {
  ticksMax = ticks + more.ticks;
  cpuMsMax[0] = usage().cpuMs + more.cpuMs;
}

const end = () => process.kill(process.pid, 'SIGKILL');

if (isMainThread) {
  allow();
  setInterval(() => ++ticks > ticksMax && end(), TICK_MS);
  // Only another thread can end a loop that takes no steps in the instrumented files.
  new Worker(new URL(import.meta.url), { workerData: cpuMsMax });
} else {
  setInterval(() => usage().cpuMs > cpuMsMax[0] && end(), 500);
}
