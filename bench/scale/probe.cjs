// Preloaded into Quoll's servers. It appends their long turns of the event loop and their garbage
// collections to the file QUOLL_BENCH_PROBE. `pauses.mjs` reads that file.
const { openSync, readSync, writeSync } = require('node:fs');
const { PerformanceObserver } = require('node:perf_hooks');
const { isMainThread } = require('node:worker_threads');

/** Work between two ticks counts as one turn, so a turn can be overstated by this much. */
const TICK_MS = 5;
const FLUSH_MS = 250;

function start(file) {
  const output = openSync(file, 'a');
  const schedstat = openSync('/proc/thread-self/schedstat', 'r');
  const buffer = Buffer.alloc(128);
  const threadCpuMs = () => {
    const length = readSync(schedstat, buffer, 0, buffer.length, 0);
    return Number.parseInt(buffer.latin1Slice(0, length), 10) / 1e6;
  };
  // All processes of a machine share the monotonic clock.
  const originMs = Number(process.hrtime.bigint()) / 1e6 - performance.now();
  let lines = '';
  let [fromMs, usedMs, flushedMs] = [originMs + performance.now(), threadCpuMs(), 0];
  new PerformanceObserver((list) => {
    for (const { startTime, duration } of list.getEntries())
      lines += `gc ${originMs + startTime} ${originMs + startTime + duration}\n`;
  }).observe({ entryTypes: ['gc'] });
  setInterval(() => {
    const [toMs, cpuMs] = [originMs + performance.now(), threadCpuMs()];
    const isDue = toMs - flushedMs >= FLUSH_MS;
    if (isDue || cpuMs - usedMs >= 1) lines += `turn ${fromMs} ${toMs} ${cpuMs - usedMs}\n`;
    [fromMs, usedMs] = [toMs, cpuMs];
    if (!isDue) return;
    writeSync(output, lines);
    [lines, flushedMs] = ['', toMs];
  }, TICK_MS).unref();
}

if (isMainThread) start(process.env.QUOLL_BENCH_PROBE);
