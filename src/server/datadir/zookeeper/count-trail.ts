import { findPath } from '../../../core/state/policy/subtrees.ts';
import type { Row } from '../../../core/state/tree/layout.ts';
import type { Tree } from '../../../core/state/tree/tree.ts';
import type { CountsAt, TreeCounts } from '../../cluster/bootstrap/seeds.ts';

/** By default, ZooKeeper has at most 1,000 requests in progress. */
const TRANSACTIONS = 1_024;

/** Leaves out /zookeeper, where each server writes its own server lines and quota usage. */
export function countTree(tree: Tree, dropped: Iterable<Row> = []): TreeCounts {
  return countWithout(tree, [findPath(tree, '/zookeeper'), ...dropped]);
}

function countWithout(tree: Tree, subtrees: readonly Row[]): TreeCounts {
  const bytesOf = (row: Row): number =>
    Math.max(tree.dataLength(row), 0) + tree.descendantBytes(row);
  let znodes = tree.descendantCount(tree.root);
  let dataBytes = bytesOf(tree.root);
  for (const row of subtrees) {
    znodes -= tree.descendantCount(row) + 1;
    dataBytes -= bytesOf(row);
  }
  return { znodes, dataBytes };
}

/** The size of a tree after each of its latest transactions, for voters whose logs end earlier. */
export class CountTrail {
  private readonly tree: Tree;
  private readonly system: readonly Row[];
  private readonly ring: CountsAt[] = [];
  private recorded = 0;

  constructor(tree: Tree) {
    this.tree = tree;
    this.system = [findPath(tree, '/zookeeper')];
  }

  record(zxid: number): void {
    const { znodes, dataBytes } = countWithout(this.tree, this.system);
    this.ring[this.recorded++ % TRANSACTIONS] = { zxid, znodes, dataBytes };
  }

  /** Oldest first. Every entry leaves out the znodes that `last`, the present size, leaves out. */
  endingWith(last: TreeCounts): CountsAt[] {
    const present = countWithout(this.tree, this.system);
    const oldest = this.recorded % TRANSACTIONS;
    return [...this.ring.slice(oldest), ...this.ring.slice(0, oldest)].map((one) => ({
      zxid: one.zxid,
      znodes: one.znodes - present.znodes + last.znodes,
      dataBytes: one.dataBytes - present.dataBytes + last.dataBytes,
    }));
  }
}
