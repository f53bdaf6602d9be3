import { parentPath } from '../base/path.ts';
import { ANY_VERSION } from '../base/znode-version.ts';
import { Err } from '../protocol/constants.ts';
import { ATOMIC_CHANGES_MAX, fitsOneRequest } from './batches.ts';
import { checkPlan, checkRemoval, mayMergeWrites, type Work } from './check.ts';
import { changesOfSteps } from './counters.ts';
import { ConcurrentWriteError, hasCode, requestError, SubtreeError, unless } from './errors.ts';
import { type MergedReads, mergedCommit, mergedReads, unlessRefused } from './merger.ts';
import { isMarker, isStaying, MoveMarkers, unmarkedError } from './move-markers.ts';
import { checkSeparatePaths, checkSeparateZnodes } from './overlap.ts';
import { byPath, deepestFirst, mapPaced } from './pace.ts';
import { checkWritable, rebase, somePaths, withAncestors } from './paths.ts';
import { PhaseRunner, type StepOptions, windowsOf } from './phase-runner.ts';
import { type CopyPlan, planCopy } from './plan.ts';
import { refuseEntries } from './policy.ts';
import { hasCheckStat } from './prune.ts';
import { QuotaTransfer } from './quotas.ts';
import { findZnode, type ReadOptions, readSubtree, withAcls } from './read.ts';
import type { WriteReport } from './report.ts';
import { inWindows, type Round } from './rounds.ts';
import type { LiveZnode, PlannedChange, SubtreeLocation, TreeClient } from './tree.ts';
import { applyPlan, asConflict, type WriteOptions } from './write.ts';

export interface MoveOptions extends ReadOptions, Omit<WriteOptions, 'ephemerals'> {
  /** As for a copy. There is no `skip`, which would delete znodes that have no copy. */
  readonly existing?: 'refuse' | 'merge' | 'overwrite' | undefined;
  /** The default is `refuse`. `leave` keeps them in the source, with their ancestors. */
  readonly ephemerals?: 'refuse' | 'leave' | undefined;
}

export interface MoveReport extends WriteReport {
  readonly deleted: number;
  /** Source znodes that stay because another client changed them, or removed their copy. */
  readonly kept: readonly string[];
  /** The copies of source znodes that another client has deleted meanwhile. Children come first. */
  readonly revived: readonly string[];
}

/**
 * Copies a subtree, and deletes each source znode only if it still equals its copy. Pass the same
 * `TreeClient` object twice for a move within an ensemble: it is then one multi if it fits a
 * request.
 */
export async function moveSubtree(
  from: SubtreeLocation,
  to: SubtreeLocation,
  options: MoveOptions = {},
): Promise<MoveReport> {
  checkSeparatePaths(from, to);
  checkWritable(from.tree, from.path);
  const read = await unless(readSubtree(from.tree, from.path, withAcls(options)), 'noNode');
  if (read === null) return moveRemainingQuotas(from, to, options);
  const znodes = await mapPaced(read.znodes, (znode) => (isMarker(znode) ? null : znode));
  const doomed = await deletable(znodes, options);
  if (!options.force) await refuseEntries(from.tree, from.path);
  const copying = { ...options, ephemerals: 'skip', command: 'mv' } as const;
  const unchecked = await planCopy({ ...read, znodes }, to, copying);
  const creations = new Map<string, number>();
  const merged = (await mayMergeWrites(from)) ? { commit: mergedCommit(from.tree) } : null;
  const isComparable = from.tree === to.tree && unchecked.hasExactWrites;
  const source = {
    tree: from.tree,
    reads: mergedReads(from.tree, !read.hidesKinds),
    copies: mergedReads(to.tree, unchecked.announcement !== null),
    markers: new MoveMarkers(merged ?? from.tree, creations),
    direct: isComparable && (await hasCheckStat(from.tree)) ? merged : null,
    doomed,
    hidesKinds: read.hidesKinds === true,
    copyOf: (path: string): string => rebase(path, from.path, to.path),
  };
  const multi = from.tree === to.tree ? oneMulti(source, unchecked) : null;
  const removal = await removalOf(source, from.path, znodes);
  const later = from.tree === to.tree ? removal : undefined;
  if (later === undefined) await checkRemoval(from.tree, removal, options);
  const plan = await checkPlan(
    unchecked,
    copying,
    multi ? inOneMulti(source, removal, multi) : later,
  );
  const quotas = new QuotaTransfer(from, to);
  await quotas.plan(options);
  const whole = { deleted: doomed.length, kept: [], revived: [] };
  if (options.dryRun) return { ...plan.report, ...whole };
  if (from.tree !== to.tree) {
    const existing = await mapPaced(plan.targets, ({ current }) => current);
    const own = { tree: from.tree, znodes, creations };
    await checkSeparateZnodes(own, { tree: to.tree, znodes: existing });
  }
  // A killed move leaves its markers until its session expires. Without them it deletes nothing.
  await new PhaseRunner({}, 'delete', null).each(read.znodes.filter(isMarker), ({ path }) =>
    unless(from.tree.commit([{ kind: 'delete', path }]), 'noNode'),
  );
  // Not every server reports its limits.
  if (doomed[0] !== undefined) await source.markers.checkAllowed(doomed[0].path);
  const isAtomic = multi !== null && (await moveAtomically(source, plan, multi, options));
  if (isAtomic)
    options.onProgress?.({ phase: 'delete', done: doomed.length, total: doomed.length });
  // Several transactions meet other limits than one does.
  const quiet = { ...copying, onNote: undefined, onPlan: undefined };
  const split = multi === null || isAtomic ? plan : await checkPlan(unchecked, quiet, later);
  const report = isAtomic ? plan.report : await applyPlan(split, copying);
  await quotas.copy();
  const outcome = isAtomic ? whole : await deleteUnchanged(source, plan, options);
  await quotas.removeUnused(options);
  return { ...report, ...outcome };
}

/** A move that is interrupted after its last znode leaves only the quotas in the source. */
async function moveRemainingQuotas(
  from: SubtreeLocation,
  to: SubtreeLocation,
  options: MoveOptions,
): Promise<MoveReport> {
  const missing = requestError(Err.noNode, 'read', from.path);
  if ((await unless(findZnode(to.tree, to.path, false), 'noAuth')) === null) throw missing;
  const quotas = new QuotaTransfer(from, to);
  await quotas.plan(options);
  if (quotas.isEmpty) {
    const message = `${missing.message}; ${to.path} exists, so an earlier move may be complete`;
    throw new SubtreeError('noNode', message);
  }
  if ((options.existing ?? 'refuse') === 'refuse')
    throw new SubtreeError(
      'nodeExists',
      `${to.path} already exists, and only a quota is left of ${from.path}`,
    );
  if (!options.dryRun) {
    await quotas.copy();
    await quotas.removeUnused(options);
  }
  const lists = { created: [], updated: [], skipped: [], skippedEphemerals: [], counters: [] };
  const others = { madePublic: [], expiring: [], surplus: [], kept: [], revived: [] };
  return { ...lists, ...others, unchanged: 0, deleted: 0 };
}

interface Source {
  readonly tree: TreeClient;
  readonly reads: MergedReads;
  /** Reads the destination. */
  readonly copies: MergedReads;
  readonly markers: MoveMarkers;
  /** Null unless one transaction can compare a znode and its copy, and so spare the marker. */
  readonly direct: Pick<TreeClient, 'commit'> | null;
  readonly doomed: readonly LiveZnode[];
  readonly hidesKinds: boolean;
  copyOf(path: string): string;
}

/** All but the root of the tree, the ephemeral znodes and their ancestors. */
function deletable(znodes: readonly LiveZnode[], options: MoveOptions): Promise<LiveZnode[]> {
  const ephemerals = znodes.filter(({ isEphemeral }) => isEphemeral).map(({ path }) => path);
  if (ephemerals.length > 0 && options.ephemerals !== 'leave') {
    const message = `ephemeral znodes belong to their sessions and cannot be moved: ${somePaths(ephemerals)}`;
    throw new SubtreeError('hasEphemerals', message);
  }
  const staying = withAncestors(ephemerals);
  return mapPaced(znodes, (znode) => (staying.has(znode.path) ? null : znode));
}

/** How the source is deleted at the least cost to its limits: with one marker at a time. */
async function removalOf(
  { markers, doomed }: Source,
  root: string,
  znodes: readonly LiveZnode[],
): Promise<Work> {
  const levels = await deepestFirst(doomed);
  function* changes(): Generator<PlannedChange, void> {
    for (const level of levels)
      for (const znode of level) yield* [markers.creation(znode.path), ...markers.deletions(znode)];
  }
  const rereads = levels.flatMap((level) => windowsOf(level));
  const rounds = async (): Promise<Round[]> => {
    const pairs = await mapPaced(rereads, (some) => [
      { requests: some.map(({ path }) => markers.marking(path)) },
      { requests: some.map((znode) => markers.deletions(znode)) },
    ]);
    return pairs.flat();
  };
  const current = await byPath(znodes);
  return { root, doomed, current, changes: { [Symbol.iterator]: changes }, rounds, rereads };
}

function inOneMulti({ markers, doomed }: Source, removal: Work, multi: PlannedChange[]): Work {
  const rounds = async (): Promise<Round[]> => [
    ...inWindows(doomed.map(({ path }) => markers.marking(path))),
    { requests: [multi] },
  ];
  return { ...removal, rounds, rereads: windowsOf(doomed), isOneMulti: true };
}

/** The whole move as one transaction; null if it does not fit one. */
function oneMulti({ tree, markers, doomed }: Source, plan: CopyPlan): PlannedChange[] | null {
  if (plan.inherited.length > 0 || doomed.length > ATOMIC_CHANGES_MAX) return null;
  const changes = plan.changes.concat(
    changesOfSteps(plan.counters),
    doomed.toReversed().flatMap((znode) => markers.deletions(znode)),
  );
  return plan.acls.length > 0 || !fitsOneRequest(tree, changes) ? null : changes;
}

/** Returns false, with nothing changed, if an ACL or a limit does not allow it in one multi. */
async function moveAtomically(
  { reads, copies, markers, doomed, copyOf }: Source,
  plan: CopyPlan,
  changes: readonly PlannedChange[],
  options: StepOptions,
): Promise<boolean> {
  const existing = new Set(plan.targets.flatMap(({ current }) => current?.path ?? []));
  let isMarked = true;
  try {
    await new PhaseRunner(options, 'compare', doomed.length).each(doomed, async (znode) => {
      const state = await markers.check(znode, reads);
      if (state === 'unmarked') isMarked = false;
      else if (state !== 'same')
        throw new ConcurrentWriteError(`another client changed ${znode.path} meanwhile`);
      const copy = copyOf(znode.path);
      if (existing.has(copy) && !(await isStaying(copies, copy, znode.stat.numChildren)))
        throw new ConcurrentWriteError(`another client is removing ${copy}`);
    });
    if (!isMarked) return false;
    return (await unless(markers.commit(changes, doomed), 'noAuth', 'quotaExceeded')) !== null;
  } catch (error) {
    const failure = asConflict(error);
    if (!hasCode(failure, 'conflict')) throw failure;
    throw new ConcurrentWriteError(`${failure.message}; nothing was moved`);
  } finally {
    await markers.remove();
  }
}

/**
 * Deletes a znode whose children are gone, if it is otherwise as it was read. Its new copy must
 * have the same children, which shows that no move in the other direction has marked or deleted it.
 */
function checkedDeletion({ path, stat }: LiveZnode, copy: string): PlannedChange[] | null {
  const { czxid, mzxid, aversion, cversion, numChildren } = stat;
  if (aversion === ANY_VERSION) return null;
  return [
    { kind: 'check', path: copy, stat: { cversion, numChildren } },
    {
      kind: 'check',
      path,
      stat: { czxid, mzxid, aversion, cversion: (cversion + numChildren) | 0 },
    },
    { kind: 'delete', path },
  ];
}

async function deleteUnchanged(
  source: Source,
  { current }: CopyPlan,
  options: StepOptions,
): Promise<Pick<MoveReport, 'deleted' | 'kept' | 'revived'>> {
  const { tree, reads, copies, markers, direct, doomed, copyOf } = source;
  const kept: string[] = [];
  const revived: string[] = [];
  /** The parents from which this move has taken a child. */
  const drained = new Set<string>();
  const staying = new Set<string>();
  let deleted = 0;
  const isDeleted = async (path: string, deletion: Promise<unknown>): Promise<boolean> => {
    if ((await deletion) === null) return false;
    deleted++;
    drained.add(parentPath(path));
    return true;
  };
  const remove = async (znode: LiveZnode, onUnmarked: () => void): Promise<void> => {
    const { path } = znode;
    const state = await markers.check(znode, reads);
    if (state === 'gone') {
      if (mayBeReaped(source, znode, drained.has(path))) drained.add(parentPath(path));
      else revived.push(copyOf(path));
      return;
    }
    if (state === 'unmarked') return onUnmarked();
    if (state === 'same' && (await isStaying(copies, copyOf(path), znode.stat.numChildren))) {
      const deletion = markers.commit(markers.deletions(znode), [znode]);
      if (await isDeleted(path, unless(deletion, 'badVersion', 'notEmpty', 'noNode'))) return;
      if ((await findZnode(tree, path, false)) === null) return void revived.push(copyOf(path));
    }
    kept.push(path);
    withAncestors([path], staying);
  };
  const attempt = (znode: LiveZnode, onUnmarked: () => void): Promise<void> =>
    remove(znode, onUnmarked).finally(() => markers.remove([znode.path]));
  const runner = new PhaseRunner(options, 'delete', doomed.length);
  for (const level of await deepestFirst(doomed)) {
    const denied: LiveZnode[] = [];
    await runner.each(level, async (znode) => {
      if (staying.has(znode.path)) return;
      const copy = copyOf(znode.path);
      const changes = direct && !current.has(copy) && checkedDeletion(znode, copy);
      if (changes && (await isDeleted(znode.path, unlessRefused(direct.commit(changes))))) return;
      await attempt(znode, () => denied.push(znode));
    });
    // A quota may have room for only one marker at a time.
    for (const znode of denied) {
      options.signal?.throwIfAborted();
      await attempt(znode, () => {
        throw unmarkedError(znode.path, 'it has been copied, and stays in the source');
      });
    }
  }
  if (revived.length > 0)
    options.onNote?.(
      `another client deleted source znodes during the move, and their copies remain: ${somePaths(revived)}`,
    );
  return { deleted, kept, revived };
}

/**
 * Whether the server may have removed a source znode by itself, as it does with a container that
 * has lost its last child. A parent on ZooKeeper may be a container too.
 */
function mayBeReaped(
  { markers, hidesKinds }: Source,
  znode: LiveZnode,
  isDrained: boolean,
): boolean {
  const { path, lifetime, counter } = znode;
  // The copy of a used container is removed in the same way, once it is empty.
  if (lifetime !== undefined && 'mode' in lifetime) return counter > 0 || markers.hasMarked(path);
  return isDrained && (hidesKinds || lifetime !== undefined);
}
