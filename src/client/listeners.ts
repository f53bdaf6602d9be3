/** Callbacks that are called in the order in which they were added. */
export class Listeners<T> {
  private readonly listeners = new Set<(value: T) => void>();

  get size(): number {
    return this.listeners.size;
  }

  /** Returns a function that unsubscribes. A listener that is added twice is called once. */
  add(listener: (value: T) => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  /** A listener's error is rethrown later as uncaught, so the other listeners still run. */
  tell(value: T): void {
    this.tellEach(() => value);
  }

  /** Like `tell`, with a new value for each listener, so that none can modify that of the next. */
  tellEach(make: () => T): void {
    for (const listener of [...this.listeners]) {
      try {
        listener(make());
      } catch (error) {
        queueMicrotask(() => {
          throw error;
        });
      }
    }
  }

  clear(): void {
    this.listeners.clear();
  }
}
