import { utf8Encode } from '../../../common/base/utf8.ts';
import type { Row } from '../../../core/state/tree/layout.ts';
import { snapshotBlocks } from './snapshot-writer.ts';
import { LoggedOperation } from './transaction.ts';
import { TreeBuilder } from './tree-builder.ts';

const CHILDREN = 999;
const TIME_MS = 1_700_000_000_000;

/** A snapshot of /parent-N with 999 children each, as one multi per parent would create them. */
export function largeSnapshot(
  parents: number,
  data: string,
  lastZxid: number,
): ReturnType<typeof snapshotBlocks> {
  const builder = new TreeBuilder({ seed: [1, 2] });
  const { tree, state } = builder;
  const node = new LoggedOperation();
  node.dataLength = utf8Encode(data).length;
  const insert = (parent: Row, bytes: Uint8Array, zxid: number): Row => {
    node.pathTo = bytes.length;
    return builder.insert(parent, bytes, node.dataLength, node, zxid, TIME_MS, state.acls.open);
  };
  const children = Array.from({ length: CHILDREN }, (_, i) => utf8Encode(`${data}/child-${i}`));
  for (let i = 0; i < parents; i++) {
    const zxid = lastZxid - parents + i + 1;
    const parent = insert(tree.root, utf8Encode(`${data}/parent-${i}`), zxid);
    for (const child of children) insert(parent, child, zxid);
    tree.setCversion(parent, CHILDREN);
    tree.settle();
  }
  tree.setCversion(tree.root, parents);
  tree.setPzxid(tree.root, lastZxid);
  state.zxid = lastZxid;
  return snapshotBlocks(state);
}
