import { parentPath } from '../base/path.ts';
import { Perm } from '../protocol/constants.ts';
import { fitsOneDeletion } from '../protocol/keeper.ts';
import { entryText, isOpenFor } from './acl.ts';
import { hasCode, isInDoubt, SubtreeError, unless } from './errors.ts';
import { guardedError, guardsOf, overlapping } from './guard.ts';
import { mergedCommit } from './merger.ts';
import { byPath, deepestFirst, eachPaced, mapPaced } from './pace.ts';
import { checkWritable } from './paths.ts';
import { PhaseRunner, type StepOptions } from './phase-runner.ts';
import { checkDeletable } from './policy.ts';
import { type Listed, type ListOptions, listSubtree } from './read.ts';
import { type PlannedChange, requestBytes, type TreeClient } from './tree.ts';

/** The server does not compare a field that has this value. */
const ANY_ZXID = -1;

export interface DeleteOptions extends ListOptions {
  /** Only counts, and checks the permissions. */
  readonly dryRun?: boolean | undefined;
  /** The count that the user confirmed. A larger subtree fails with `conflict`, and stays whole. */
  readonly confirmedZnodes?: number | undefined;
  readonly preview?: DeletePreview | undefined;
}

/**
 * What the user has confirmed. A znode that was created or written after it fails the deletion with
 * `conflict`. Znodes that have gone do not, because nothing that the user has not seen is lost.
 */
export interface DeletePreview {
  /** The server's zxid when the preview began. */
  readonly zxid: number;
  /** The server can compare a znode's zxids in the transaction that deletes it. */
  readonly hasCheckStat: boolean;
  /**
   * Throws if the subtree has a newer znode by now, because the listing may be seconds old. Without
   * it, the recursive delete is not used, because that compares only the number of znodes.
   */
  readonly recheck?: (() => Promise<void>) | undefined;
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
  const { preview } = options;
  const newer = preview && listed.find(({ stat }) => stat.mzxid > preview.zxid);
  if (newer !== undefined) throw changedSincePreview(newer.path);
  checkConfirmed(root, listed.length, options);
  options.signal?.throwIfAborted();
  const pathBytes = listed.reduce((sum, { path }) => sum + Buffer.byteLength(path), 0);
  const atOnce = (): Promise<boolean> =>
    deleteAtOnce(tree, root, listed.length, pathBytes, preview);
  const inOneMulti = (): Promise<boolean> => deleteInOneMulti(tree, root, listed, preview);
  // The recursive delete is faster, but only a multi compares each znode.
  const [first, second] = preview === undefined ? [atOnce, inOneMulti] : [inOneMulti, atOnce];
  const isDone =
    !options.dryRun &&
    fitsOneDeletion(listed.length, pathBytes) &&
    ((await first()) || (await second()));
  if (!isDone) await checkDeletions(tree, root, [root, ...(await samplesOf(listed))], options);
  if (!isDone && !options.dryRun) await deleteEach(tree, root, listed, options);
  return {
    znodes: listed.length,
    ephemerals: listed.filter(({ stat }) => stat.ephemeralOwner !== 0n).length,
    bytes: listed.reduce((sum, { stat }) => sum + stat.dataLength, 0),
  };
}

export function checkConfirmed(root: string, znodes: number, options: DeleteOptions): void {
  const { confirmedZnodes = znodes } = options;
  if (znodes <= confirmedZnodes) return;
  const message = `${root} now has ${znodes} znodes instead of ${confirmedZnodes}; nothing was deleted`;
  throw new SubtreeError('conflict', message);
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
  preview: DeletePreview | undefined,
): Promise<boolean> {
  const fits = fitsOneDeletion(znodes, pathBytes);
  if (tree.deleteAtomically === undefined || !fits || znodes === 1) return false;
  if (preview !== undefined && preview.recheck === undefined) return false;
  await preview?.recheck?.();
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

/** False if single deletes may still succeed, as they do if another client has deleted a znode. */
async function deleteInOneMulti(
  tree: TreeClient,
  root: string,
  listed: readonly Listed[],
  preview: DeletePreview | undefined,
): Promise<boolean> {
  const changes = await mapPaced(listed, (znode) => deletionOf(znode, preview));
  if (requestBytes(tree, changes) > tree.requestBytesMax) {
    // Versions take half the room of zxids, and still compare more than a recursive delete does.
    if (!preview?.hasCheckStat) return false;
    return deleteInOneMulti(tree, root, listed, { ...preview, hasCheckStat: false });
  }
  await preview?.recheck?.();
  return wasDeleted(tree.commit(changes.reverse()), root, preview);
}

function deletionOf(
  { path, stat, acl }: Listed,
  preview: DeletePreview | undefined,
): PlannedChange {
  // Comparing zxids needs READ, whereas ADMIN is enough to list a leaf.
  const mayBeUnreadable = acl.some(
    ({ perms }) => (perms & (Perm.read | Perm.admin)) === Perm.admin,
  );
  if (!preview?.hasCheckStat || mayBeUnreadable)
    return { kind: 'delete', path, version: preview && stat.version };
  // Deleting the children changes the pzxid, and a new child fails the delete anyway.
  return { kind: 'prune', path, czxid: stat.czxid, mzxid: stat.mzxid, pzxid: ANY_ZXID };
}

/** False if a znode was already gone. */
async function wasDeleted(
  commit: Promise<void>,
  path: string,
  preview: DeletePreview | undefined,
): Promise<boolean> {
  try {
    return (await unless(commit, 'noNode')) !== null;
  } catch (error) {
    throw preview && hasCode(error, 'badVersion', 'notEmpty') ? changedSincePreview(path) : error;
  }
}

export function changedSincePreview(path: string): SubtreeError {
  const advice = 'preview it again, or use "quoll rm -r" for a subtree that never stops changing';
  return new SubtreeError(
    'conflict',
    `${path} has changed since the preview, and was not deleted; ${advice}`,
  );
}

/** One child for each ACL that a parent has. */
async function samplesOf(listed: readonly Listed[]): Promise<Iterable<string>> {
  const parents = await byPath(listed);
  const samples = new Map<string, string>();
  await eachPaced(listed, ({ path }) => {
    const parent = parents.get(parentPath(path));
    if (parent !== undefined) samples.set(parent.acl.map(entryText).join(), path);
    parents.delete(parentPath(path));
  });
  return samples.values();
}

/**
 * Throws if a guard or an ACL would stop deletions in a subtree halfway. `samples` has one of the
 * znodes for each ACL that their parents have.
 */
export async function checkDeletions(
  tree: TreeClient,
  root: string,
  samples: readonly string[],
  { signal }: StepOptions,
): Promise<void> {
  const [guard] = overlapping(guardsOf(tree, await tree.announcement()), root);
  if (guard !== undefined) throw guardedError(guard);
  const judged = new Set<string>();
  await new PhaseRunner({ signal }, 'compare', null).each(samples, async (path) => {
    const parent = await unless(tree.getAcl(parentPath(path)), 'noAuth', 'noNode');
    if (parent !== null && isOpenFor(parent.acl, Perm.delete)) return;
    // Each attempt is a write to the log. Two ACLs with hidden digests may differ.
    const isKnown = parent?.acl.every(({ id }) => !id.endsWith(':x')) === true;
    const key = isKnown ? JSON.stringify(parent?.acl) : path;
    if (judged.has(key)) return;
    judged.add(key);
    // The second deletion cannot succeed.
    const deletion: PlannedChange = { kind: 'delete', path };
    await unless(tree.commit([deletion, deletion]), 'noNode', 'notEmpty');
  });
}

async function deleteEach(
  tree: TreeClient,
  root: string,
  listed: readonly Listed[],
  options: DeleteOptions,
): Promise<void> {
  const runner = new PhaseRunner(options, 'delete', listed.length);
  const commit = mergedCommit(tree);
  const { preview } = options;
  let deleted = 0;
  await preview?.recheck?.();
  try {
    for (const level of await deepestFirst(listed)) {
      await runner.each(level, async (znode) => {
        if (await wasDeleted(commit([deletionOf(znode, preview)]), znode.path, preview)) deleted++;
      });
    }
  } catch (error) {
    throw afterDeleting(error, root, deleted);
  }
}

/** Adds to a failure what has been deleted before it. */
export function afterDeleting(error: unknown, root: string, deleted: number): unknown {
  if (!(error instanceof SubtreeError) || deleted === 0) return error;
  const amount = isInDoubt(error) ? `at least ${deleted}` : deleted;
  const effect = `${root} is partly deleted: ${amount} of its znodes are gone`;
  return new SubtreeError(error.code, `${error.message}; ${effect}`);
}
