import { unlessAborted } from '../../../common/io/abort.ts';

/** Runs tasks one at a time, in order of arrival. One that gives up its wait leaves nothing. */
export class Turns {
  /** The first has the turn. */
  private readonly line = new Set<() => void>();

  async run<T>(signal: AbortSignal, task: () => Promise<T>): Promise<T> {
    let begin = (): void => {};
    const turn = new Promise<void>((resolve) => {
      begin = resolve;
    });
    this.line.add(begin);
    try {
      if (this.line.size > 1) await unlessAborted(turn, signal);
      signal.throwIfAborted();
      return await task();
    } finally {
      this.line.delete(begin);
      this.line.values().next().value?.();
    }
  }
}
