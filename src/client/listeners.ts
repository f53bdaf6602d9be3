/** Functions that are told of something, in the order in which they came. */
export class Listeners<T> {
  private readonly listeners = new Set<(value: T) => void>();

  get size(): number {
    return this.listeners.size;
  }

  /** Returns the way to stop. A function that listens twice is told once. */
  add(listener: (value: T) => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  /** One that throws does not keep the others from being told: its error is uncaught, later. */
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
