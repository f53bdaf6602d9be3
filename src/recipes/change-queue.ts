import type { Guarded } from './copies.ts';

/** What has happened to one key of a live map. */
export type Change<V> =
  | { readonly type: 'added'; readonly key: string; readonly value: V; readonly before: undefined }
  | { readonly type: 'changed'; readonly key: string; readonly value: V; readonly before: V }
  | {
      readonly type: 'removed';
      readonly key: string;
      readonly value: undefined;
      readonly before: V;
    };

type Result<V> = IteratorResult<Change<V>, undefined>;

/** The change between two entries; null if there is none. */
export function changeOf<V>(
  key: string,
  before: Guarded<V> | undefined,
  now: Guarded<V> | undefined,
): Change<V> | null {
  if (before?.original === now?.original) return null;
  const type = before === undefined ? 'added' : now === undefined ? 'removed' : 'changed';
  return { type, key, value: now?.read(), before: before?.read() } as Change<V>;
}

/**
 * Changes of a map, to be taken one by one. Those of one key that wait are one change: a slow
 * reader costs an entry for each key, however long it sleeps, and is told the way from what it
 * knew to what the map has.
 */
export class ChangeQueue<V> implements AsyncIterableIterator<Change<V>, undefined> {
  private readonly map: ReadonlyMap<string, Guarded<V>>;
  private readonly onClose: (queue: ChangeQueue<V>) => void;
  /** What was there before the first change that has not been taken, by key. */
  private readonly pending = new Map<string, Guarded<V> | undefined>();
  private readonly waiting: ((result: Result<V>) => void)[] = [];
  private isEnded = false;

  constructor(map: ReadonlyMap<string, Guarded<V>>, onClose: (queue: ChangeQueue<V>) => void) {
    this.map = map;
    this.onClose = onClose;
  }

  /** The map has changed already. */
  note(key: string, before: Guarded<V> | undefined): void {
    if (!this.pending.has(key)) this.pending.set(key, before);
    if (this.waiting.length === 0) return;
    const change = this.take();
    if (change !== null) this.waiting.shift()?.({ value: change, done: false });
  }

  /** Nothing comes any more; what has come can still be taken. */
  end(): void {
    this.isEnded = true;
    for (const waiter of this.waiting.splice(0)) waiter({ value: undefined, done: true });
  }

  next(): Promise<Result<V>> {
    const change = this.take();
    if (change !== null) return Promise.resolve({ value: change, done: false });
    if (this.isEnded) return Promise.resolve({ value: undefined, done: true });
    return new Promise((resolve) => this.waiting.push(resolve));
  }

  return(): Promise<Result<V>> {
    this.pending.clear();
    this.end();
    this.onClose(this);
    return Promise.resolve({ value: undefined, done: true });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  private take(): Change<V> | null {
    for (const [key, before] of this.pending) {
      this.pending.delete(key);
      const change = changeOf(key, before, this.map.get(key));
      if (change !== null) return change;
    }
    return null;
  }
}
