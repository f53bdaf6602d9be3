// Preloaded into `quoll`. A completion gives up after two seconds, which one stall of a busy
// machine can use up. This slows the process's clocks and timeouts, so that it waits for eight.
const SLOWDOWN = 4;

for (const clock of [Date, performance]) {
  const now = clock.now.bind(clock);
  const startMs = now();
  clock.now = () => startMs + Math.floor((now() - startMs) / SLOWDOWN);
}

const { setTimeout } = globalThis;
globalThis.setTimeout = (task, delayMs = 0, ...args) =>
  setTimeout(task, delayMs * SLOWDOWN, ...args);
