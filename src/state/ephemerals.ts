import type { Session } from './sessions.ts';
import type { State } from './state.ts';

/**
 * The paths of a session's ephemerals, oldest first. The loop may pause: it still visits each one
 * that exists throughout. Null stands for one that has been deleted meanwhile.
 *
 * It delays shrinking. If the tree aborts its scans, an ephemeral that moves counts as deleted.
 */
export function* ephemeralsOf(
  { tree, sessions }: Pick<State, 'tree' | 'sessions'>,
  { high, low }: Pick<Session, 'high' | 'low'>,
): Generator<string | null, void, void> {
  const list = sessions.get(high, low)?.list;
  if (list === undefined || tree.listSize(list) === 0) return;
  // The links of the list do not survive a pause.
  const rows = new Int32Array(tree.listSize(list));
  for (let i = 0, row = tree.listFirst(list); row !== 0; row = tree.listNext(row)) rows[i++] = row;
  const { scanAborts } = tree;
  tree.pausedScans++;
  try {
    for (const row of rows) {
      const isOwn =
        tree.rows.isLive(row) && tree.ownerHigh(row) === high && tree.ownerLow(row) === low;
      yield isOwn ? tree.pathString(row) : null;
    }
  } finally {
    if (tree.scanAborts === scanAborts) tree.pausedScans--;
  }
}
