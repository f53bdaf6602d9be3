import { kindOf, NodeKind } from '../../../core/state/node-kind.ts';
import type { State } from '../../../core/state/state.ts';
import type { Row } from '../../../core/state/tree/layout.ts';
import { nextInPreorder } from '../../../core/state/tree/preorder.ts';
import type { Tree } from '../../../core/state/tree/tree.ts';

/** Space in a request for the path and the ACL. */
export const REQUEST_OVERHEAD_BYTES = 65_536;
/** Before each string. */
const LENGTH_BYTES = 4;

/** The length of the longest value. It visits every znode. */
export function largestDataBytes(tree: Tree): number {
  let largest = 0;
  for (let row = tree.root; row !== 0; row = nextInPreorder(tree, row, tree.root)) {
    largest = Math.max(largest, tree.dataLength(row));
  }
  return largest;
}

/**
 * The most that ZooKeeper reads in one piece, from a snapshot, its log or the leader: a znode's
 * path and value, an ACL, or the paths of a session's ephemerals, which one transaction deletes.
 */
export function largestRecordBytes({ tree, acls }: State): number {
  const sessions = new Map<string, number>();
  const ancestors: { readonly row: Row; readonly pathBytes: number }[] = [];
  let largest = acls.capture().reduce((most, { acl }) => Math.max(most, acl.encoded.length), 0);
  for (let row = tree.root; row !== 0; row = nextInPreorder(tree, row, tree.root)) {
    while (ancestors.length > 0 && ancestors.at(-1)?.row !== tree.parent(row)) ancestors.pop();
    const parent = ancestors.at(-1);
    const pathBytes = parent === undefined ? 0 : parent.pathBytes + 1 + tree.nameLength(row);
    ancestors.push({ row, pathBytes });
    largest = Math.max(largest, pathBytes + Math.max(tree.dataLength(row), 0));
    const high = tree.ownerHigh(row);
    const low = tree.ownerLow(row);
    if (kindOf(high, low) !== NodeKind.ephemeral) continue;
    const id = `${high} ${low}`;
    const sessionBytes = (sessions.get(id) ?? 0) + LENGTH_BYTES + pathBytes;
    sessions.set(id, sessionBytes);
    largest = Math.max(largest, sessionBytes);
  }
  return largest;
}
