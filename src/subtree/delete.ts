import { RECURSIVE_DELETE_PATH_BYTES_MAX, RECURSIVE_DELETE_ZNODES_MAX } from '../base/limits.ts';
import { hasCode, SubtreeError, unless } from './errors.ts';
import { deepestFirst } from './pace.ts';
import { checkWritable } from './paths.ts';
import { checkDeletable } from './policy.ts';
import { type ListOptions, listSubtree } from './read.ts';
import { PhaseRunner } from './steps.ts';
import type { TreeClient } from './tree.ts';

export interface DeleteOptions extends ListOptions {
  /** Only counts. */
  readonly dryRun?: boolean | undefined;
  /** The count that the user confirmed. A larger subtree fails with `conflict`, and stays whole. */
  readonly confirmedZnodes?: number | undefined;
}

export interface DeleteReport {
  /** Including the root. */
  readonly znodes: number;
  readonly ephemerals: number;
  readonly bytes: number;
}

/**
 * Deletes the znodes that it has counted. One that is created meanwhile fails it with `notEmpty`.
 */
export async function deleteSubtree(
  tree: TreeClient,
  root: string,
  options: DeleteOptions = {},
): Promise<DeleteReport> {
  if (root === '/') throw new SubtreeError('badArguments', 'the root cannot be deleted');
  checkWritable(tree, root);
  await checkDeletable(tree, root);
  const listed = await listSubtree(tree, root, options);
  const { confirmedZnodes = listed.length } = options;
  if (listed.length > confirmedZnodes) {
    const message = `${root} now has ${listed.length} znodes instead of ${confirmedZnodes}; nothing was deleted`;
    throw new SubtreeError('conflict', message);
  }
  const steps = new PhaseRunner(options, 'delete', listed.length);
  options.signal?.throwIfAborted();
  const pathBytes = listed.reduce((sum, { path }) => sum + Buffer.byteLength(path), 0);
  const isDone = options.dryRun || (await deleteAtOnce(tree, root, listed.length, pathBytes));
  for (const level of isDone ? [] : await deepestFirst(listed)) {
    await steps.each(level, ({ path }) =>
      unless(tree.commit([{ kind: 'delete', path }]), 'noNode'),
    );
  }
  return {
    znodes: listed.length,
    ephemerals: listed.filter(({ stat }) => stat.ephemeralOwner !== 0n).length,
    bytes: listed.reduce((sum, { stat }) => sum + stat.dataLength, 0),
  };
}

/**
 * Deletes a subtree that has been counted, in one transaction. Returns false if that is not
 * possible, and single deletes may still succeed.
 */
export async function deleteAtOnce(
  tree: TreeClient,
  root: string,
  znodes: number,
  pathBytes: number,
): Promise<boolean> {
  const fits =
    znodes <= RECURSIVE_DELETE_ZNODES_MAX && pathBytes <= RECURSIVE_DELETE_PATH_BYTES_MAX;
  if (tree.deleteAtomically === undefined || !fits || znodes === 1) return false;
  try {
    await tree.deleteAtomically(root, znodes);
    return true;
  } catch (error) {
    // A single delete does not need the DELETE permission on the znode itself.
    if (hasCode(error, 'noAuth')) return false;
    if (!hasCode(error, 'notEmpty')) throw error;
    throw new SubtreeError(
      'notEmpty',
      `${root} has grown since it was counted, and was not deleted`,
    );
  }
}
