/** Requests in flight. */
const WINDOW = 128;

export interface Progress {
  readonly phase: 'read' | 'compare' | 'write' | 'delete' | 'acl';
  /** Znodes handled in this phase. */
  readonly done: number;
  /** Null while it is unknown. */
  readonly total: number | null;
}

export interface StepOptions {
  /** Stops the operation after the requests in flight. It then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: ((progress: Progress) => void) | undefined;
}

/** Runs one phase of an operation, a window of znodes at a time. */
export class Steps {
  private readonly options: StepOptions;
  private progress: Progress;

  constructor(options: StepOptions, phase: Progress['phase'], total: number | null) {
    this.options = options;
    this.progress = { phase, done: 0, total };
  }

  /** No step is still running when this rejects. */
  async each<T>(items: readonly T[], step: (item: T) => Promise<unknown>): Promise<void> {
    for (let from = 0; from < items.length; from += WINDOW) {
      this.options.signal?.throwIfAborted();
      if (this.progress.done === 0) this.options.onProgress?.(this.progress);
      const outcomes = await Promise.allSettled(items.slice(from, from + WINDOW).map(step));
      for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
      this.progress = { ...this.progress, done: this.progress.done + outcomes.length };
      this.options.onProgress?.(this.progress);
    }
  }
}
