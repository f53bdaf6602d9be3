/** Time and event loop turns, behind an interface so that the simulator can control both. */
export interface Clock {
  /** Milliseconds since 1970. May step; nothing orders by it. */
  wallMs(): number;
  /** Milliseconds from an arbitrary start. Never goes back; fractions allowed. */
  monotonicMs(): number;
  /** Runs once everything that is ready in this turn of the loop has been handled. */
  afterTurn(task: () => void): void;
  /** Runs `task` every `periodMs`. Returns a function that stops it. */
  every(periodMs: number, task: () => void): () => void;
  /** Runs `task` once, after `delayMs`. Returns a function that cancels it. */
  after(delayMs: number, task: () => void): () => void;
}

/** Resolves after `delayMs` on this clock. */
export function sleep(clock: Pick<Clock, 'after'>, delayMs: number): Promise<void> {
  return new Promise((resolve) => {
    clock.after(delayMs, resolve);
  });
}

/** Shorter delays are normal on a busy machine, or under a CPU quota with its period of 100 ms. */
const STALL_MS_MIN = 150;

/**
 * Like `Clock.every`, for tasks that measure the silence of others. `stalledMs` is how long this
 * process did not run (SIGSTOP, a suspended machine, a blocked event loop), or 0. Timers fire
 * before sockets are read, so after a stall the peers' messages have not been seen yet.
 */
export function everyWithStalls(
  clock: Pick<Clock, 'every' | 'monotonicMs'>,
  periodMs: number,
  task: (stalledMs: number) => void,
): () => void {
  let lastMs = clock.monotonicMs();
  return clock.every(periodMs, () => {
    const nowMs = clock.monotonicMs();
    const lateMs = nowMs - lastMs - periodMs;
    lastMs = nowMs;
    task(lateMs > Math.max(periodMs, STALL_MS_MIN) ? lateMs : 0);
  });
}
