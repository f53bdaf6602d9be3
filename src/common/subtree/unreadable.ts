/**
 * A client can write znodes with another user's ACL, and then cannot read or compare them. To
 * finish an interrupted run, it writes such leaves again under that run's guard.
 */

import { isWithin, parentPath } from '../base/path.ts';
import { Perm } from '../protocol/constants.ts';
import type { AclList } from './acl.ts';
import { batchesOf } from './batches.ts';
import { SubtreeError } from './errors.ts';
import { eachPaced, mapPaced } from './pace.ts';
import { somePaths } from './paths.ts';
import { probe } from './probe.ts';
import { isRecreation, type PlannedChange, type TreeClient, type Znode } from './tree.ts';

/** Adds to a refusal who could do the job: the users that administer these znodes. */
export function needsCredentials(
  problem: string,
  znodes: readonly { readonly acl: AclList | null }[],
): SubtreeError {
  const owners = new Set<string>();
  for (const { acl } of znodes) {
    const admins = acl?.filter(({ perms }) => perms & Perm.admin) ?? [];
    if (admins[0] === undefined || admins.some(({ scheme }) => /^(world|auth)$/.test(scheme)))
      continue;
    const { scheme, id } = admins[0];
    owners.add(`${scheme}:${scheme === 'digest' ? id.split(':')[0] : id}`);
  }
  const users = owners.size === 0 ? '' : `, or add the credentials of ${somePaths([...owners])}`;
  const advice = `To finish the job, run the command as the super user${users}`;
  return new SubtreeError('noAuth', `${problem}; nothing was changed. ${advice}`);
}

export function unreadableError(path: string, wanted: readonly Znode[]): SubtreeError {
  const problem = `cannot read ${path} with its whole ACL: the ACL or the tenant policy denies it`;
  return needsCredentials(problem, wanted);
}

/** Throws unless each unreadable znode is a leaf of `wanted` below one of the guards. */
export async function checkRecreatable(
  unreadable: ReadonlySet<string>,
  wanted: readonly Znode[],
  guards: readonly { readonly path: string }[],
): Promise<void> {
  if (unreadable.size === 0) return;
  const leaves = new Set<string>();
  await eachPaced(wanted, ({ path }) => leaves.add(path).delete(parentPath(path)));
  await eachPaced(unreadable, (path) => {
    if (!leaves.has(path) || !guards.some((guard) => isWithin(parentPath(path), guard.path)))
      throw unreadableError(path, wanted);
  });
}

/** Tests their deletion in multis that cannot succeed. Only the holder of the guard can do that. */
export async function probeRecreations(
  tree: TreeClient,
  changes: readonly PlannedChange[],
): Promise<void> {
  const deletions = await mapPaced(changes, (change): PlannedChange | null =>
    isRecreation(change) ? { kind: 'delete', path: change.path } : null,
  );
  for (const batch of await batchesOf(tree, deletions)) {
    const error = await probe(tree, batch, 'noAuth', 'notEmpty');
    if (error) throw new SubtreeError('noAuth', error.message);
  }
}
