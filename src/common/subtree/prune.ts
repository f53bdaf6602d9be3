/** Deletes childless znodes, unless they have changed since they were found. */

import { parentPath } from '../base/path.ts';
import { hasKeeperFlag, KeeperFlag, KeeperPath } from '../protocol/keeper.ts';
import { batchesOf } from './batches.ts';
import { checkDeletions } from './delete.ts';
import { hasCode, unless } from './errors.ts';
import { eachPaced } from './pace.ts';
import { PhaseRunner, type StepOptions } from './phase-runner.ts';
import { checkAllDeletable } from './policy.ts';
import type { PlannedChange, TreeClient } from './tree.ts';

export type Leaf = Extract<PlannedChange, { kind: 'prune' }>;

export interface PrunePlan {
  readonly leaves: readonly Leaf[];
  /** The server compares each znode in the transaction that deletes it. */
  readonly hasCheckStat: boolean;
}

export interface PruneReport {
  readonly deleted: number;
  /** Another client has changed or deleted them. */
  readonly skipped: number;
}

/** Batches in flight, so that the server applies one while it writes the next to disk. */
const WINDOW = 4;

/** Throws if the tenant policy, a guard or an ACL would stop the deletions halfway. */
export async function planPrune(
  tree: TreeClient,
  root: string,
  leaves: readonly Leaf[],
  options: StepOptions,
): Promise<PrunePlan> {
  const samples = new Map<string, string>();
  await eachPaced(leaves, ({ path }) => void samples.set(parentPath(path), path));
  await checkAllDeletable(tree, root, leaves, options);
  await checkDeletions(tree, root, [...samples.values()], options);
  return { leaves, hasCheckStat: await hasCheckStat(tree) };
}

export async function hasCheckStat(tree: TreeClient): Promise<boolean> {
  const reply = await unless(tree.unrooted().getData(KeeperPath.featureFlags), 'noNode', 'noAuth');
  // A real znode at that path has a zxid.
  if (reply === null || reply.stat.czxid !== 0 || reply.data === null) return false;
  return hasKeeperFlag(reply.data, KeeperFlag.checkStat);
}

export async function prune(
  tree: TreeClient,
  { leaves, hasCheckStat }: PrunePlan,
  options: StepOptions,
): Promise<PruneReport> {
  let deleted = 0;
  const remove = async (batch: readonly Leaf[]): Promise<void> => {
    const changes = hasCheckStat ? batch : await unchanged(tree, batch);
    try {
      if (changes.length > 0) await tree.commit(changes);
      deleted += changes.length;
    } catch (error) {
      if (!hasCode(error, 'badVersion', 'noNode', 'notEmpty', 'noAuth')) throw error;
      // A znode that has become unreadable has changed. Any other denial is an error.
      const isDenied = error.code === 'noAuth' && batch.length === 1;
      if (isDenied && (await unchanged(tree, batch)).length > 0) throw error;
      // A multi reports only its first failure, so a repeated batch could fail once for each znode.
      if (batch.length > 1)
        await new PhaseRunner({ signal: options.signal }, 'delete', null).each(batch, (leaf) =>
          remove([leaf]),
        );
    }
  };
  await new PhaseRunner(options, 'delete', leaves.length).each(
    await batchesOf(tree, leaves),
    remove,
    // Other batches would lengthen the time between a comparison and its delete.
    { window: hasCheckStat ? WINDOW : 1, sizeOf: (batch) => batch.length },
  );
  return { deleted, skipped: leaves.length - deleted };
}

/** Plain deletes for the znodes that the leader still has as they were found. */
async function unchanged(tree: TreeClient, batch: readonly Leaf[]): Promise<PlannedChange[]> {
  await tree.sync();
  const stats = await Promise.all(batch.map(({ path }) => unless(tree.stat(path), 'noAuth')));
  return batch.flatMap(({ path, czxid, mzxid, pzxid }, index) => {
    const now = stats[index];
    const isSame = now?.czxid === czxid && now.mzxid === mzxid && now.pzxid === pzxid;
    return isSame ? [{ kind: 'delete', path, version: now.version }] : [];
  });
}
