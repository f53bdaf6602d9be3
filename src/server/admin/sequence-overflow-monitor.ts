import { utf8Encode } from '../../common/base/utf8.ts';
import type { Logger } from '../../common/io/logger.ts';
import type { Row } from '../../core/state/tree/layout.ts';
import type { Tree } from '../../core/state/tree/tree.ts';
import type { Condition } from '../health/service-state.ts';

/** The last number that a parent can give to a sequential child. */
const SEQUENCE_MAX: number = 2 ** 31 - 1;
/** Leaves six days at 1,000 creates a second. */
const SEQUENCE_WARNING: number = 0.75 * 2 ** 31;

/** A millisecond or two of work. */
const ROWS_PER_STEP = 131_072;
const LOGGED_MAX = 100;

/**
 * Finds the parent whose sequence counter is closest to its end. A scan in small steps costs writes
 * nothing, and works the same after a restart or a snapshot transfer.
 */
export class SequenceOverflowMonitor {
  private readonly tree: Tree;
  private readonly logger: Logger;
  /** These are paths, because shrinking moves znodes to other rows. */
  private readonly logged = new Set<string>();
  /** Read again at each use, since its counter grows and its znode may be deleted. */
  private top = '/';
  private next: Row = 0;
  /** When the last scan began. Shrinking moves rows without a write, and lowers `end`. */
  private scanned = { slot: -1, end: 0 };

  constructor(tree: Tree, logger: Logger) {
    this.tree = tree;
    this.logger = logger;
  }

  get highest(): number {
    return this.counterAt(this.top);
  }

  get conditions(): Condition[] {
    const { highest } = this;
    if (highest < SEQUENCE_WARNING) return [];
    return [{ code: 'sequence-near-end', detail: `${Math.max(0, SEQUENCE_MAX - highest)} left` }];
  }

  /** Does nothing once it has scanned the whole tree at this `slot`. */
  step(slot: number): void {
    const { first, end } = this.tree.rows;
    const from = this.next >= first && this.next < end ? this.next : first;
    if (from === first) {
      if (slot === this.scanned.slot && end === this.scanned.end) return;
      this.scanned = { slot, end };
    }
    this.next = Math.min(end, from + ROWS_PER_STEP);
    let { highest } = this;
    let top: Row = 0;
    for (let row = from; row < this.next; row++) {
      const counter = this.counterOf(row);
      if (counter >= SEQUENCE_WARNING) this.warn(row, counter);
      if (counter <= highest) continue;
      highest = counter;
      top = row;
    }
    if (top !== 0) this.top = this.tree.pathString(top);
    for (const path of this.logged) {
      if (this.counterAt(path) < SEQUENCE_WARNING) this.logged.delete(path);
    }
  }

  private counterAt(path: string): number {
    const bytes = utf8Encode(path);
    return this.counterOf(this.tree.find(bytes, 0, bytes.length));
  }

  /** Unsigned, so that a counter that has overflowed stays the highest. */
  private counterOf(row: Row): number {
    return this.tree.rows.isLive(row) ? this.tree.cversion(row) >>> 0 : 0;
  }

  private warn(row: Row, counter: number): void {
    if (this.logged.size >= LOGGED_MAX) return;
    const path = this.tree.pathString(row);
    if (this.logged.has(path)) return;
    this.logged.add(path);
    const fields = { path, counter, limit: SEQUENCE_MAX };
    this.logger.warn(fields, 'the sequence counter of a znode is near its end');
  }
}
