/** Returns a subtree of a running ensemble to an earlier state. */

import { isWithin, parentPath } from '../base/path.ts';
import { latestVersion, versionAfter } from '../base/znode-version.ts';
import { Perm } from '../protocol/constants.ts';
import { commonRoot, fitsOneRequest } from './batches.ts';
import type { WriteTarget } from './changes.ts';
import { type CheckedPlan, checkPlan } from './check.ts';
import { type Difference, differingFields } from './diff.ts';
import { ConcurrentWriteError, unless } from './errors.ts';
import { unguardedText } from './guard.ts';
import { byPath, eachPaced, mapPaced, sortByPath } from './pace.ts';
import { checkWritable } from './paths.ts';
import { type CopyPlan, planCopy } from './plan.ts';
import { isSameData, type ReadOptions, readSubtree, ZNODE_HEAP_BYTES } from './read.ts';
import type { CopyChoices } from './rules.ts';
import { hasTemporaryEntry } from './temporary-acl.ts';
import { isRecreation, type LiveZnode, type Stamps, type TreeClient, type Znode } from './tree.ts';
import { unreadableError } from './unreadable.ts';
import { applyPlan } from './write.ts';

/** Leaders' clocks differ, so a znode that seems only a little older proves nothing. */
const SKEW_MS_MAX = 300_000;
/** For recreating missing znodes while other clients create and delete their own. */
const PLANS_MAX = 10;
/** A live znode shares the plan's memory with its earlier state. */
const EARLIER_HEAP_BYTES = ZNODE_HEAP_BYTES / 2;

export interface EarlierZnode extends Znode {
  readonly czxid: number;
  readonly stat: Stamps;
  /** The highest that the source knows, also from after the earlier point. */
  counter: number;
  /** The highest versions that the path had later. Undefined if it was unchanged. */
  laterVersion: number | undefined;
  laterAversion: number | undefined;
}

/** The persistent znodes of a subtree at one point, and its ancestors. Parents come first. */
export interface Earlier {
  readonly root: string;
  readonly znodes: readonly EarlierZnode[];
  readonly ancestors: readonly EarlierZnode[];
  readonly zxid: number;
  readonly timeMs: number;
  /** The czxid and ctime of old znodes that the source has only later, such as moved ones. */
  readonly explained: Set<string>;
}

export interface UndoOptions extends ReadOptions, Pick<CopyChoices, 'keepsNew' | 'force'> {
  /** Only recreates the missing znodes, so that other clients may go on changing the rest. */
  readonly onlyMissing?: boolean | undefined;
  /** A missing znode for which this is false stays missing, with its descendants. */
  readonly recreates?: ((path: string) => boolean) | undefined;
}

export interface UndoPlan {
  readonly write: CopyPlan;
  /** The subtree as it is now. */
  readonly live: readonly LiveZnode[];
  /** From now to then, by absolute path. */
  readonly differences: readonly Difference[];
  /** Live ephemeral znodes that keep a znode from being restored or deleted. */
  readonly inTheWay: readonly string[];
  /** A znode that is older than the source, and that the source lacks; null if there is none. */
  readonly contradiction: string | null;
}

/** Changes nothing. */
export async function planUndo(
  earlier: Earlier,
  tree: TreeClient,
  options: UndoOptions = {},
): Promise<UndoPlan> {
  const { root } = earlier;
  checkWritable(tree, root);
  const { heapBytesMax = Number.POSITIVE_INFINITY, onlyMissing = false } = options;
  const keepsNew = options.keepsNew || onlyMissing;
  const heapLeft = heapBytesMax - earlier.znodes.length * EARLIER_HEAP_BYTES;
  const unreadable = new Set<string>();
  const reading = { ...options, heapBytesMax: heapLeft, ignoresGuards: true, unreadable };
  const live = (await unless(readSubtree(tree, root, reading), 'noNode'))?.znodes ?? [];
  const current = await byPath(live);
  const then = await byPath(live.length === 0 ? [] : earlier.znodes);
  const ephemerals = await mapPaced(live, ({ path, isEphemeral }) => (isEphemeral ? path : null));
  const skipped = new Set(ephemerals);
  const znodes = await mapPaced(earlier.znodes, (znode) => {
    const { path } = znode;
    if (skipped.size > 0 && skipped.has(parentPath(path))) skipped.add(path);
    const live = current.get(path);
    if (live === undefined && options.recreates?.(path) === false) skipped.add(path);
    if (skipped.has(path)) return null;
    return onlyMissing && live ? { ...znode, stat: undefined } : withVersions(znode, live);
  });
  const ancestors = earlier.ancestors.map((znode) => withVersions(znode, undefined));
  const existing = onlyMissing ? 'skip' : 'overwrite';
  const choices = { ...options, command: 'undo', existing, keepsNew } as const;
  const known = { current, ancestors, unreadable };
  const write = await planCopy({ root, znodes }, { tree, path: root }, choices, known);
  if (unreadable.size > 0) await checkCreatedByUndo(unreadable, write, then);
  const contradictions = await mapPaced(live, (znode) =>
    contradicts(znode, then.get(znode.path), earlier) ? znode.path : null,
  );
  return {
    write: onlyMissing ? write : await withWholeGuard(write, live),
    live,
    differences: await differencesOf(write),
    inTheWay: ephemerals.filter(
      (path) => then.has(path) || !(keepsNew || then.has(parentPath(path))),
    ),
    contradiction: contradictions[0] ?? null,
  };
}

/**
 * An undo also sets the ACLs of existing znodes, whose versions and counters a recreation could
 * lower. It does that after all other writes, and they are never below a parent that it creates.
 */
async function checkCreatedByUndo(
  unreadable: ReadonlySet<string>,
  { changes, current, targets }: CopyPlan,
  then: ReadonlyMap<string, Znode>,
): Promise<void> {
  if (changes.some((change) => change.kind !== 'raise' && !isRecreation(change))) return;
  await eachPaced(unreadable, (path) => {
    const acl = current.get(parentPath(path))?.acl ?? [];
    const wanted = then.get(parentPath(path))?.acl ?? acl;
    if (acl.length === wanted.length || !hasTemporaryEntry(acl, wanted))
      throw unreadableError(path, targets);
  });
}

/** The operator must learn before confirming that the undo will be neither atomic nor guarded. */
async function withWholeGuard(plan: CopyPlan, live: readonly LiveZnode[]): Promise<CopyPlan> {
  const { tree, root, changes, hasExactWrites } = plan;
  const whole = hasExactWrites ? await commonRoot(root, changes) : undefined;
  if (whole === undefined) return plan;
  const locked = await mapPaced(live, ({ path, perms = 0 }) => (perms & Perm.admin ? null : path));
  const isDenied = !fitsOneRequest(tree, changes) && locked.some((path) => isWithin(path, whole));
  return isDenied ? { ...plan, notes: [unguardedText(whole)] } : { ...plan, whole };
}

/**
 * A version that has stood for other data must not return, or a client that remembers it would pass
 * its check. A live znode that is right, and has the highest version, stays as it is.
 */
function withVersions(znode: EarlierZnode, live: LiveZnode | undefined): Znode {
  const { stat, laterVersion, laterAversion } = znode;
  if (live === undefined && laterVersion === undefined && laterAversion === undefined) return znode;
  const liveStat = live?.stat;
  const next = (
    own: number,
    later: number | undefined,
    now: number | undefined,
    isRight: boolean,
  ): number => {
    const highest = latestVersion(own, later ?? own);
    if (now === undefined) return later === undefined ? own : versionAfter(highest);
    const latest = latestVersion(highest, now);
    return isRight && now === latest ? now : versionAfter(latest);
  };
  const hasData = live !== undefined && isSameData(live.data, znode.data);
  const version = next(stat.version, laterVersion, liveStat?.version, hasData);
  const hasAcl = live !== undefined && !differingFields(live, znode).includes('acl');
  // An interrupted run has left a temporary ACL one version below the right one.
  const isTemporary =
    laterAversion === undefined && liveStat?.aversion === ((stat.aversion - 1) | 0);
  const aversion = isTemporary
    ? stat.aversion
    : next(stat.aversion, laterAversion, liveStat?.aversion, hasAcl);
  return { ...znode, stat: { ...stat, version, aversion } };
}

const NO_FIELDS: Difference['fields'] = [];

async function differencesOf({ targets, surplus }: CopyPlan): Promise<Difference[]> {
  const differences = await mapPaced(targets, (right: WriteTarget): Difference | null => {
    const { path, current: left, action } = right;
    if (action === 'unchanged' || action === 'skip') return null;
    return { path, left, right, fields: left ? differingFields(left, right) : NO_FIELDS };
  });
  await eachPaced(surplus, (left) =>
    differences.push({ path: left.path, left, right: null, fields: NO_FIELDS }),
  );
  return sortByPath(differences);
}

/** A znode that existed at the source's point, and still does, must be in the source. */
function contradicts(
  { stat: { czxid, ctime }, isEphemeral }: LiveZnode,
  then: EarlierZnode | undefined,
  { zxid, timeMs, explained }: Earlier,
): boolean {
  const isSameTime = then?.stat.ctime === ctime;
  if (isEphemeral) return false;
  if (explained.size > 0 && explained.has(`${czxid} ${ctime}`)) return false;
  if (czxid <= zxid) return !isSameTime || then?.czxid !== czxid;
  // An earlier undo has created it again with the same time.
  return ctime < timeMs - SKEW_MS_MAX && !isSameTime;
}

/**
 * Returns how many znodes it has created. With `onlyMissing`, another client may create one of them
 * first, or delete a parent. It then plans again, but recreates nothing that `first` did not show.
 */
export async function applyUndo(
  earlier: Earlier,
  first: CheckedPlan,
  options: UndoOptions = {},
): Promise<number> {
  const choices = { ...options, command: 'undo' } as const;
  if (!options.onlyMissing) return (await applyPlan(first, choices)).created.length;
  let created = 0;
  const tree: TreeClient = {
    ...first.tree,
    async commit(changes) {
      await first.tree.commit(changes);
      // The steps of a counter create and delete a child.
      for (const { kind } of changes) created += kind === 'create' ? 1 : kind === 'delete' ? -1 : 0;
    },
  };
  for (let plan = { ...first, tree }, plans = 1; ; plans++) {
    // A note of a guard that stays is wrong if the next plan takes that guard over.
    const notes: string[] = [];
    try {
      const report = await applyPlan(plan, { ...choices, onNote: (note) => notes.push(note) });
      return plans === 1 ? report.created.length : created;
    } catch (error) {
      if (!(error instanceof ConcurrentWriteError) || plans === PLANS_MAX) throw error;
      const shown = new Set(first.report.created);
      const quiet = { ...choices, onNote: undefined, recreates: (path: string) => shown.has(path) };
      plan = await checkPlan((await planUndo(earlier, tree, quiet)).write, quiet);
      notes.length = 0;
    } finally {
      for (const note of notes) options.onNote?.(note);
    }
  }
}
