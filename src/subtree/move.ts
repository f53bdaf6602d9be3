import { hasCode, RaceError, SubtreeError, unless } from './errors.ts';
import { checkGuardable, Guards, isGuard, isStaying, unguardedError } from './guards.ts';
import { checkSeparatePaths, checkSeparateZnodes } from './overlap.ts';
import { byLevel, checkWritable, parentOf, rebase, somePaths } from './paths.ts';
import { dataChanges, needsSetAcl, type Plan, planWrite } from './plan.ts';
import { type LiveZnode, type ReadOptions, readSubtree } from './read.ts';
import { type StepOptions, Steps } from './steps.ts';
import type { Tree } from './tree.ts';
import {
  applyPlan,
  asConflict,
  fitsOneRequest,
  type Place,
  raiseCounters,
  reportOf,
  type WriteReport,
} from './write.ts';

export interface MoveOptions extends ReadOptions {
  /** As for a copy. There is no `skip`, which would delete znodes that have no copy. */
  readonly existing?: 'refuse' | 'merge' | 'overwrite' | undefined;
  /** The default is `refuse`. `leave` keeps them in the source, with their ancestors. */
  readonly ephemerals?: 'refuse' | 'leave' | undefined;
  readonly dryRun?: boolean | undefined;
}

export interface MoveReport extends WriteReport {
  readonly deleted: number;
  /** Source znodes that stay because another client changed them, or removed their copy. */
  readonly kept: readonly string[];
}

/**
 * Copies a subtree, and deletes each source znode only if it still equals its copy. Pass the same
 * `Tree` object twice for a move within an ensemble: it is then one multi if it fits a request.
 */
export async function moveSubtree(
  from: Place,
  to: Place,
  options: MoveOptions = {},
): Promise<MoveReport> {
  checkSeparatePaths(from, to);
  checkWritable(from.tree, from.path);
  const read = await readSubtree(from.tree, from.path, options);
  const znodes = read.znodes.filter((znode) => !isGuard(znode));
  const doomed = deletable(znodes, options);
  const planOptions = { ...options, ephemerals: 'skip' } as const;
  const plan = await planWrite({ root: from.path, znodes }, to.tree, to.path, planOptions);
  const whole = { deleted: doomed.length, kept: [] };
  if (options.dryRun) return { ...reportOf(plan), ...whole };
  if (from.tree !== to.tree) {
    const existing = plan.targets.flatMap(({ current }) => current ?? []);
    await checkSeparateZnodes({ tree: from.tree, znodes }, { tree: to.tree, znodes: existing });
  }
  // A killed move leaves its guards until its session expires. Without them it deletes nothing.
  await new Steps({}, 'delete', null).each(read.znodes.filter(isGuard), ({ path }) =>
    unless(from.tree.commit([{ kind: 'delete', path, version: -1 }]), 'noNode'),
  );
  await checkGuardable(from.tree, doomed, options);
  const copyOf = (path: string): string => rebase(path, from.path, to.path);
  if (from.tree === to.tree && (await moveAtomically(from.tree, plan, doomed, copyOf, options))) {
    return { ...(await raiseCounters(to.tree, plan, options)), ...whole };
  }
  const report = await applyPlan(to.tree, plan, options);
  const hasCopy = (path: string): Promise<boolean> => isStaying(to.tree, copyOf(path));
  return { ...report, ...(await deleteUnchanged(from.tree, doomed, hasCopy, options)) };
}

/** All but the root of the tree, the ephemeral znodes and their ancestors. */
function deletable(znodes: readonly LiveZnode[], options: MoveOptions): LiveZnode[] {
  const ephemerals = znodes.filter(({ isEphemeral }) => isEphemeral).map(({ path }) => path);
  if (ephemerals.length > 0 && options.ephemerals !== 'leave') {
    const message = `ephemeral znodes belong to their sessions and cannot be moved: ${somePaths(ephemerals)}`;
    throw new SubtreeError('hasEphemerals', message);
  }
  const staying = new Set(['/']);
  for (const path of ephemerals) addWithAncestors(staying, path);
  return znodes.filter(({ path }) => !staying.has(path));
}

function addWithAncestors(paths: Set<string>, path: string): void {
  for (let at = path; !paths.has(at); at = parentOf(at)) paths.add(at);
}

/** Returns false, with nothing changed, if one request is too small or a guard is denied. */
async function moveAtomically(
  tree: Tree,
  plan: Plan,
  doomed: readonly LiveZnode[],
  copyOf: (path: string) => string,
  options: StepOptions,
): Promise<boolean> {
  const existing = new Set(plan.targets.flatMap(({ current }) => current?.path ?? []));
  const guards = new Guards(tree);
  const writes = plan.targets.flatMap(dataChanges);
  const childrenFirst = [...doomed].reverse();
  const changes = [...writes, ...childrenFirst.flatMap((znode) => guards.deletions(znode))];
  if (plan.targets.some(needsSetAcl) || !fitsOneRequest(tree, changes)) return false;
  let isGuarded = true;
  try {
    await new Steps(options, 'compare', doomed.length).each(doomed, async (znode) => {
      const state = await guards.check(znode);
      if (state === 'unguarded') isGuarded = false;
      else if (state !== 'same')
        throw new RaceError(`another client changed ${znode.path} meanwhile`);
      const copy = copyOf(znode.path);
      if (existing.has(copy) && !(await isStaying(tree, copy)))
        throw new RaceError(`another client is removing ${copy}`);
    });
    return isGuarded && (await unless(guards.commit(changes, doomed), 'noAuth')) !== null;
  } catch (error) {
    const failure = asConflict(error);
    if (!hasCode(failure, 'conflict')) throw failure;
    throw new RaceError(`${failure.message}; nothing was moved`);
  } finally {
    await guards.remove();
  }
}

async function deleteUnchanged(
  tree: Tree,
  doomed: readonly LiveZnode[],
  hasCopy: (path: string) => Promise<boolean>,
  options: StepOptions,
): Promise<Pick<MoveReport, 'deleted' | 'kept'>> {
  const guards = new Guards(tree);
  const kept: string[] = [];
  const staying = new Set<string>();
  let deleted = 0;
  const remove = async (znode: LiveZnode, onUnguarded: () => void): Promise<void> => {
    const state = await guards.check(znode);
    if (state === 'gone') return;
    if (state === 'unguarded') return onUnguarded();
    if (state === 'same' && (await hasCopy(znode.path))) {
      const deletion = guards.commit(guards.deletions(znode), [znode]);
      if ((await unless(deletion, 'badVersion', 'notEmpty', 'noNode')) !== null) {
        deleted++;
        return;
      }
    }
    kept.push(znode.path);
    addWithAncestors(staying, znode.path);
  };
  const attempt = (znode: LiveZnode, onUnguarded: () => void): Promise<void> =>
    remove(znode, onUnguarded).finally(() => guards.remove([znode.path]));
  const steps = new Steps(options, 'delete', doomed.length);
  for (const level of byLevel(doomed).reverse()) {
    const denied: LiveZnode[] = [];
    await steps.each(level, async (znode) => {
      if (!staying.has(znode.path)) await attempt(znode, () => denied.push(znode));
    });
    // A quota may have room for only one guard at a time.
    for (const znode of denied) {
      options.signal?.throwIfAborted();
      await attempt(znode, () => {
        throw unguardedError(znode.path, 'it has been copied, and stays in the source');
      });
    }
  }
  return { deleted, kept };
}
