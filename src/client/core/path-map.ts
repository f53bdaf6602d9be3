/** Vacant entries that a map may keep beyond its size, so that a small one is rarely rebuilt. */
export const SPARE_ENTRIES = 16;

/**
 * A map for paths that are deleted and set again many times, like that of a renewed watch.
 *
 * V8's `Map` keeps a deleted entry in its bucket until the whole table is full. In a large `Map`,
 * each renewal would therefore make the lookup of that path longer. This map leaves the entry
 * vacant for the next `set`, and is rebuilt when most entries are vacant.
 */
export class PathMap<V extends object | true> {
  private entries = new Map<string, V | undefined>();
  size = 0;

  /** Includes the vacant entries. */
  get entryCount(): number {
    return this.entries.size;
  }

  get(path: string): V | undefined {
    return this.entries.get(path);
  }

  has(path: string): boolean {
    return this.get(path) !== undefined;
  }

  set(path: string, value: V): void {
    if (!this.has(path)) this.size++;
    this.entries.set(path, value);
  }

  delete(path: string): boolean {
    if (!this.has(path)) return false;
    this.entries.set(path, undefined);
    this.size--;
    if (this.entries.size > 2 * this.size + SPARE_ENTRIES) this.dropVacant();
    return true;
  }

  clear(): void {
    this.entries.clear();
    this.size = 0;
  }

  *keys(): IterableIterator<string> {
    for (const [path, value] of this.entries) if (value !== undefined) yield path;
  }

  *values(): IterableIterator<V> {
    for (const value of this.entries.values()) if (value !== undefined) yield value;
  }

  private dropVacant(): void {
    const { entries } = this;
    this.entries = new Map();
    entries.forEach((value, path) => {
      if (value !== undefined) this.entries.set(path, value);
    });
  }
}
