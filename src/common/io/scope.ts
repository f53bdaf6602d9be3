import type { Clock } from './clock.ts';

/** Owns timers, subscriptions and parts, so that each says how it ends where it begins. */
export class Scope {
  isEnded = false;
  private readonly entries = new Set<() => unknown>();
  private ended: Promise<unknown> | null = null;

  /** Calls `end` when the scope ends, or at once if it has. The result does so earlier. */
  add(end: () => unknown): () => void {
    if (this.isEnded) end();
    else this.entries.add(end);
    return () => void (this.entries.delete(end) && end());
  }

  own<T extends { stop(): unknown }>(part: T): T {
    this.add(() => part.stop());
    return part;
  }

  /** As `Clock.after`, but the timer ends with the scope. */
  after(clock: Pick<Clock, 'after'>, delayMs: number, task: () => void): () => void {
    const cancel = this.add(
      clock.after(delayMs, () => {
        cancel();
        task();
      }),
    );
    return cancel;
  }

  /** A scope that ends with this one, or earlier. */
  child(): Scope {
    const child = new Scope();
    this.add(() => child.end());
    return child;
  }

  /**
   * Calls all entries before it returns, the latest first, so that no timer fires while a file or
   * socket closes. Resolves when the promises that they have returned do.
   */
  end(): Promise<unknown> {
    this.isEnded = true;
    const entries = [...this.entries].reverse();
    this.entries.clear();
    this.ended ??= Promise.all(entries.map(async (end) => end()));
    return this.ended;
  }
}
