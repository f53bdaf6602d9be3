import type { StateChange } from './core/deliveries.ts';
import { Listeners } from './listeners.ts';

/** Delivers every state change to listeners and iterators. */
export class StateStream {
  private readonly listeners: Listeners<StateChange> = new Listeners();
  private isEnded = false;

  /** Returns a function that unsubscribes. */
  listen(listener: (change: StateChange) => void): () => void {
    return this.listeners.add(listener);
  }

  tell(change: StateChange): void {
    if (change.state === 'closed') this.isEnded = true;
    this.listeners.tell(change);
    if (this.isEnded) this.listeners.clear();
  }

  /** The changes from now on. The last one is `closed`. */
  iterate(): AsyncGenerator<StateChange, void, undefined> {
    const changes = this.follow();
    // A generator does not run before its first `next`, and would miss changes until then.
    void changes.next();
    return changes;
  }

  private async *follow(): AsyncGenerator<StateChange, void, undefined> {
    const changes: StateChange[] = [];
    let wake: () => void = () => {};
    const stop = this.listen((change) => {
      changes.push(change);
      wake();
    });
    try {
      // Consumed by `iterate`, so that the listener is registered when that returns.
      yield undefined as never;
      for (;;) {
        const change = changes.shift();
        if (change !== undefined) {
          yield change;
          if (change.state === 'closed') return;
        } else if (this.isEnded) return;
        else
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
      }
    } finally {
      stop();
    }
  }
}
