/**
 * The paths that one connection watches. A `Set` that becomes empty allocates a new table, so a
 * write that fires the only watch of thousands of connections would fill the old generation. The
 * first path is therefore kept in a field.
 */
export class WatchedPaths<T extends object> implements Iterable<T> {
  private first: T | null = null;
  private others: Set<T> | null = null;

  get size(): number {
    return (this.first === null ? 0 : 1) + (this.others?.size ?? 0);
  }

  /** The path must not be in the collection. */
  add(path: T): void {
    if (this.size === 0) this.first = path;
    else {
      this.others ??= new Set();
      this.others.add(path);
    }
  }

  delete(path: T): void {
    if (path === this.first) this.first = null;
    else this.others?.delete(path);
  }

  /** In the order in which they were added. */
  *[Symbol.iterator](): Iterator<T> {
    if (this.first !== null) yield this.first;
    if (this.others !== null) yield* this.others;
  }
}
