import { isImmediate, Listeners, type ListenOptions } from './listeners.ts';
import { loggable, type StateChange } from './state-change.ts';

/** Delivers every state change to listeners and iterators. */
export class StateStream {
  private readonly listeners: Listeners<StateChange> = new Listeners();
  /** The last change that was delivered. The session itself may be a step ahead. */
  private last: StateChange = loggable({
    kind: 'state',
    state: 'connecting',
    sessionId: 0n,
    code: 0,
    server: null,
    cause: null,
  });

  private get isEnded(): boolean {
    return this.last.state === 'closed';
  }

  /** Returns a function that unsubscribes. */
  listen(listener: (change: StateChange) => void, options?: ListenOptions): () => void {
    return this.listeners.follow(listener, options, () => this.last);
  }

  tell(change: StateChange): void {
    this.last = change;
    this.listeners.tell(change);
    if (this.isEnded) this.listeners.clear();
  }

  /** The changes from now on. The last one is `closed`. */
  iterate(options?: ListenOptions): AsyncGenerator<StateChange, void, undefined> {
    const changes = this.follow(isImmediate('stateChanges', options) ? [this.last] : []);
    // A generator does not run before its first `next`, and would miss changes until then.
    void changes.next();
    return changes;
  }

  private async *follow(changes: StateChange[]): AsyncGenerator<StateChange, void, undefined> {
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
