import type { Row } from '../state/tree/layout.ts';
import type { Znodes } from '../state/tree/znodes.ts';

/**
 * A pre-order traversal that may pause while the tree changes. It visits every znode that exists
 * throughout, once. A new znode is its parent's first child, so `next` never becomes one that the
 * current command has created.
 */
export class Walk {
  /** The znode to visit; 0 at the end. */
  next: Row;
  private readonly tree: Znodes;
  private readonly top: Row;

  constructor(tree: Znodes, top: Row) {
    this.tree = tree;
    this.top = top;
    this.next = top;
  }

  get isAtTop(): boolean {
    return this.next === this.top;
  }

  /** Moves on, into the children of `next` or past them. */
  advance(descends: boolean): void {
    const { tree, top } = this;
    let next = descends ? tree.firstChild(this.next) : 0;
    for (let at = this.next; next === 0 && at !== top; at = tree.parent(at)) {
      next = tree.nextSibling(at);
    }
    this.next = next;
  }
}

/** The paused walks of a tree. They step over a znode before it is deleted. */
export class Walks {
  readonly paused: Set<Walk> = new Set();
  /** Where the walks were that the current command has moved. */
  private readonly moved = new Map<Walk, Row>();

  deleting(row: Row): void {
    if (this.paused.size === 0) return;
    for (const walk of this.paused) {
      if (walk.next !== row) continue;
      if (!this.moved.has(walk)) this.moved.set(walk, row);
      walk.advance(false);
    }
  }

  rollback(): void {
    for (const [walk, row] of this.moved) walk.next = row;
    this.commit();
  }

  commit(): void {
    if (this.moved.size > 0) this.moved.clear();
  }
}
