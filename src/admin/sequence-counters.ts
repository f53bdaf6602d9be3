import { SEQUENCE_MAX, SEQUENCE_WARNING } from '../base/sequence-limit.ts';
import type { Logger } from '../io/logger.ts';
import type { Row } from '../state/tree/layout.ts';
import type { Tree } from '../state/tree/tree.ts';

/** A millisecond or two of work. */
const ROWS_PER_STEP = 131_072;
const LOGGED_MAX = 100;

/**
 * Finds the parent whose sequence counter is closest to its end. A scan in small steps costs writes
 * nothing, and works the same after a restart or a snapshot transfer.
 */
export class SequenceCounters {
  private readonly tree: Tree;
  private readonly logger: Logger;
  private readonly logged = new Set<Row>();
  private next: Row = 0;
  /** Read again at each use, since its counter grows and its znode may be deleted. */
  private top: Row = 0;

  constructor(tree: Tree, logger: Logger) {
    this.tree = tree;
    this.logger = logger;
  }

  get highest(): number {
    return this.counterOf(this.top);
  }

  step(): void {
    const { first, end } = this.tree.rows;
    const from = this.next >= first && this.next < end ? this.next : first;
    this.next = Math.min(end, from + ROWS_PER_STEP);
    let { highest } = this;
    for (let row = from; row < this.next; row++) {
      const counter = this.counterOf(row);
      if (counter >= SEQUENCE_WARNING) this.warn(row, counter);
      if (counter <= highest) continue;
      highest = counter;
      this.top = row;
    }
    for (const row of this.logged) {
      if (this.counterOf(row) < SEQUENCE_WARNING) this.logged.delete(row);
    }
  }

  /** Unsigned, so that a counter that has overflowed stays the highest. */
  private counterOf(row: Row): number {
    return this.tree.rows.isLive(row) ? this.tree.cversion(row) >>> 0 : 0;
  }

  private warn(row: Row, counter: number): void {
    if (this.logged.has(row) || this.logged.size >= LOGGED_MAX) return;
    this.logged.add(row);
    const fields = { path: this.tree.pathString(row), counter, limit: SEQUENCE_MAX };
    this.logger.warn(fields, 'the sequence counter of a znode is near its end');
  }
}
