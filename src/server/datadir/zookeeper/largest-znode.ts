import { nextInPreorder } from '../../../core/state/tree/preorder.ts';
import type { Tree } from '../../../core/state/tree/tree.ts';

/** Space in a request for the path and the ACL. */
export const REQUEST_OVERHEAD_BYTES = 65_536;

/** The length of the longest value. It visits every znode. */
export function largestDataBytes(tree: Tree): number {
  let largest = 0;
  for (let row = tree.root; row !== 0; row = nextInPreorder(tree, row, tree.root)) {
    largest = Math.max(largest, tree.dataLength(row));
  }
  return largest;
}
