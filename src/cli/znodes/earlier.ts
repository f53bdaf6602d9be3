import { utf8Encode } from '../../base/utf8.ts';
import { Writer } from '../../base/writer.ts';
import type { Restored } from '../../datadir/restore.ts';
import { kindOf, NodeKind, ttlMsOf } from '../../state/node-kind.ts';
import type { Row } from '../../state/tree/layout.ts';
import { nextInPreorder } from '../../state/tree/preorder.ts';
import { RAISE_HEAP, SubtreeError } from '../../subtree/errors.ts';
import { isWithin, rebase } from '../../subtree/paths.ts';
import { ZNODE_HEAP_BYTES } from '../../subtree/read.ts';
import type { Lifetime } from '../../subtree/tree.ts';
import type { Earlier, EarlierZnode } from '../../subtree/undo.ts';
import { inputHeapBytes } from './steps.ts';

/** A subtree of a restored state, as a client with this chroot sees it; null if it is absent. */
export function earlierSubtree(
  { state, zxid, timeMs }: Restored,
  chroot: string,
  root: string,
): Earlier | null {
  const { tree, acls } = state;
  const base = chroot || '/';
  const absolute = utf8Encode(rebase(root, '/', base));
  const top = state.find(absolute, 0, absolute.length);
  if (top <= 0) return null;
  // The live subtree is read too.
  if (2 * tree.descendantCount(top) * ZNODE_HEAP_BYTES > inputHeapBytes()) {
    const message = `${root} is too large; undo smaller subtrees, or ${RAISE_HEAP}`;
    throw new SubtreeError('tooLarge', message);
  }
  const writer = new Writer();
  const znodeAt = (row: Row): EarlierZnode => {
    writer.clear();
    tree.writeData(row, writer);
    return {
      path: rebase(tree.pathString(row), base, '/'),
      data: tree.dataLength(row) < 0 ? null : Uint8Array.from(writer.written()),
      acl: acls.get(tree.acl(row)).entries,
      isEphemeral: false,
      lifetime: lifetimeOf(tree.ownerHigh(row), tree.ownerLow(row)),
      czxid: tree.czxid(row),
      ctime: tree.ctime(row),
      counter: tree.cversion(row),
    };
  };
  const znodes: EarlierZnode[] = [];
  for (let row = top; row !== 0; row = nextInPreorder(tree, row, top)) {
    if (!isWithin(tree.pathString(row), '/zookeeper')) znodes.push(znodeAt(row));
  }
  const ancestors: EarlierZnode[] = [];
  for (let row = top; tree.pathString(row) !== base; row = tree.parent(row))
    if (row !== top) ancestors.push(znodeAt(row));
  return { root, znodes, ancestors, zxid, timeMs };
}

function lifetimeOf(ownerHigh: number, ownerLow: number): Lifetime | undefined {
  const kind = kindOf(ownerHigh, ownerLow);
  if (kind === NodeKind.container) return { mode: 'container' };
  return kind === NodeKind.ttl ? { ttlMs: ttlMsOf(ownerHigh, ownerLow) } : undefined;
}
