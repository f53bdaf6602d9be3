/** Asks the tenant policy before a plan deletes anything, so that it does not fail halfway. */

import { parentPath } from '../base/path.ts';
import { RULES_PATH, type SubtreeRules } from '../protocol/policy.ts';
import { SubtreeError } from './errors.ts';
import { mapPaced } from './pace.ts';
import { absolutePath, somePaths } from './paths.ts';
import { PhaseRunner, type StepOptions } from './phase-runner.ts';
import { readServerJson } from './protocol-tree.ts';
import type { TreeClient } from './tree.ts';

/** Null on ZooKeeper, without a policy, and for a path that the caller may not see. */
export function rulesOf(tree: TreeClient, path: string): Promise<SubtreeRules | null> {
  return readServerJson(tree.unrooted(), RULES_PATH + absolutePath(tree, path));
}

/** Throws if the policy forbids deleting any znode of the subtree. */
export async function checkDeletable(tree: TreeClient, root: string): Promise<void> {
  const rules = await rulesOf(tree, root);
  if (rules === null || (rules.protectedBy === null && !rules.forbidsDelete)) return;
  const reason =
    rules.protectedBy === null
      ? 'does not let this client delete all of it'
      : `protects ${rules.protectedBy}`;
  const message = `cannot delete ${root}: the tenant policy ${reason}; nothing was changed`;
  throw new SubtreeError('noAuth', message);
}

/** The same for some whole subtrees below `root`, given as all of their znodes. */
export async function checkAllDeletable(
  tree: TreeClient,
  root: string,
  doomed: readonly { readonly path: string }[],
  { signal }: StepOptions,
): Promise<void> {
  const rules = doomed.length === 0 ? null : await rulesOf(tree, root);
  if (rules === null || (rules.protectedBy === null && !rules.forbidsDelete)) return;
  const paths = new Set(await mapPaced(doomed, ({ path }) => path));
  const tops = await mapPaced(doomed, ({ path }) => (paths.has(parentPath(path)) ? null : path));
  await new PhaseRunner({ signal }, 'read', null).each(tops, (path) => checkDeletable(tree, path));
}

/** Entries name paths, so their access and limits do not follow a subtree that moves. */
export async function refuseEntries(tree: TreeClient, root: string): Promise<void> {
  const entries = (await rulesOf(tree, root))?.entries ?? [];
  if (entries.length === 0) return;
  const message = `the tenant policy's entries for ${somePaths(entries)} would stay behind, so nothing was moved; give the destination its own entries, then use "quoll mv --force"`;
  throw new SubtreeError('conflict', message);
}
