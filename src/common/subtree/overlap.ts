import { childPath, isWithin } from '../base/path.ts';
import { SubtreeError } from './errors.ts';
import { MoveMarkers } from './move-markers.ts';
import { findZnode } from './read.ts';
import type { LiveZnode, SubtreeLocation, TreeClient } from './tree.ts';

interface Side {
  readonly tree: TreeClient;
  /** Existing znodes, starting with the root. */
  readonly znodes: readonly LiveZnode[];
  /** Counts the markers that are created. */
  readonly creations?: Map<string, number>;
}

export function overlapError(): SubtreeError {
  return new SubtreeError('badArguments', 'the source and the destination overlap');
}

export function checkSeparatePaths(from: SubtreeLocation, to: SubtreeLocation): void {
  if (from.tree !== to.tree) return;
  if (isWithin(from.path, to.path) || isWithin(to.path, from.path)) throw overlapError();
}

/**
 * Two sessions may reach the same znodes through other addresses or chroots. A move would take such
 * a znode for its own copy, and delete it. If two subtrees share a znode, they share one's root.
 */
export async function checkSeparateZnodes(a: Side, b: Side): Promise<void> {
  if ((await hasRootIn(a, b)) || (await hasRootIn(b, a))) throw overlapError();
}

async function hasRootIn({ tree, znodes: [root], creations }: Side, other: Side): Promise<boolean> {
  const alike = other.znodes.filter(
    ({ stat }) => stat.czxid === root?.stat.czxid && stat.ctime === root.stat.ctime,
  );
  if (root === undefined || alike.length === 0) return false;
  // A restored ensemble has the same stats, so only a write shows whether it is the same znode.
  const markers = new MoveMarkers(tree, creations);
  try {
    if (!(await markers.add(root.path))) return true;
    await other.tree.sync();
    for (const { path } of alike) {
      if (await findZnode(other.tree, childPath(path, markers.name), false)) return true;
    }
    return false;
  } finally {
    await markers.remove();
  }
}
