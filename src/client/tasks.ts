import type { Clock } from '../common/io/clock.ts';

/** One call of a user's function under a lock, a lease or a leadership. */
interface Task {
  /** The path of its recipe. */
  readonly path: string;
  /** Called if `close` stops waiting for it. A request that this sends precedes the session's end. */
  readonly onAbandon: (() => void) | undefined;
}

/** The tasks that recipes are running on one client. Its session must outlast them. */
export class RunningTasks {
  private readonly running = new Set<Task>();
  private onIdle: () => void = () => {};

  get size(): number {
    return this.running.size;
  }

  /** Returns the function to call when the task has returned. */
  begin(path: string, onAbandon?: () => void): () => void {
    const task = { path, onAbandon };
    this.running.add(task);
    return () => {
      this.running.delete(task);
      if (this.running.size === 0) this.onIdle();
    };
  }

  /** Waits for all tasks, and resolves with the paths of those that still run after `timeoutMs`. */
  async drain(clock: Clock, timeoutMs: number): Promise<string[]> {
    let stopTimer = (): void => {};
    await new Promise<void>((resolve) => {
      this.onIdle = resolve;
      if (this.running.size === 0) resolve();
      else if (timeoutMs !== Number.POSITIVE_INFINITY) stopTimer = clock.after(timeoutMs, resolve);
    });
    stopTimer();
    for (const { onAbandon } of this.running) onAbandon?.();
    return [...new Set([...this.running].map(({ path }) => path))];
  }
}
