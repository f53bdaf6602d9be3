/** Returns a subtree of a running ensemble to an earlier state. */
import { OPEN_ACL } from './acl.ts';
import { COUNTER_STEPS_MAX, type Counter, counterOf, raiseCounter } from './counters.ts';
import { type Difference, diffSubtrees } from './diff.ts';
import { hasCode, RaceError, unless } from './errors.ts';
import { checkWritable, isWithin, parentOf } from './paths.ts';
import { type Plan, planWrite, type Target } from './plan.ts';
import { findZnode, type LiveZnode, type ReadOptions, readSubtree, type Znode } from './read.ts';
import { type StepOptions, Steps } from './steps.ts';
import type { Change, Tree } from './tree.ts';
import { applyPlan, type WriteReport } from './write.ts';

/** Leaders' clocks differ, so a znode that seems only a little older proves nothing. */
const SKEW_MS_MAX = 300_000;
const CREATE_REFUSALS = ['nodeExists', 'noNode', 'noAuth', 'quotaExceeded'] as const;

export interface EarlierZnode extends Znode {
  readonly czxid: number;
  readonly ctime: number;
  /** The next sequence number for a child. */
  readonly counter: number;
}

/** The persistent znodes of a subtree at one point, and its ancestors. Parents come first. */
export interface Earlier {
  readonly root: string;
  readonly znodes: readonly EarlierZnode[];
  readonly ancestors: readonly Znode[];
  readonly zxid: number;
  readonly timeMs: number;
}

export interface UndoOptions extends ReadOptions {
  /** Keeps the znodes that were created since. */
  readonly keepsNew?: boolean | undefined;
}

export interface UndoPlan {
  readonly earlier: Earlier;
  readonly write: Plan;
  /** Children come first. */
  readonly doomed: readonly LiveZnode[];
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
  tree: Tree,
  options: UndoOptions = {},
): Promise<UndoPlan> {
  const { root } = earlier;
  checkWritable(tree, root);
  const live = (await unless(readSubtree(tree, root, options), 'noNode'))?.znodes ?? [];
  const then = new Map(earlier.znodes.map((znode) => [znode.path, znode]));
  const ephemerals = live.filter(({ isEphemeral }) => isEphemeral).map(({ path }) => path);
  const skipped = new Set(ephemerals);
  for (const { path } of earlier.znodes) if (skipped.has(parentOf(path))) skipped.add(path);
  const znodes = earlier.znodes.filter(({ path }) => !skipped.has(path));
  const planned = await planWrite({ root, znodes }, tree, root, {
    ...options,
    existing: 'overwrite',
  });
  const asThen = planned.targets.map((target) => withEarlierAncestor(target, earlier));
  const notes = await refusedTtls(tree, asThen);
  const targets = asThen.map((one) =>
    notes.has(one.path) ? { ...one, lifetime: undefined } : one,
  );
  const staying = new Set(['/', ...then.keys()]);
  for (const path of ephemerals)
    for (let at = path; !staying.has(at); at = parentOf(at)) staying.add(at);
  const doomed = options.keepsNew ? [] : live.filter(({ path }) => !staying.has(path));
  const holdsNew = (path: string): boolean => !options.keepsNew && !then.has(parentOf(path));
  const now = [...targets.flatMap(({ current }) => current ?? []), ...doomed];
  const wanted = targets.map((target) => ({ ...target, isEphemeral: false }));
  const differences = diffSubtrees({ root: '/', znodes: now }, { root: '/', znodes: wanted });
  return {
    earlier,
    write: { ...planned, targets },
    doomed: doomed.reverse(),
    differences: differences.map((one) => ({ ...one, note: notes.get(one.path) })),
    inTheWay: ephemerals.filter((path) => then.has(path) || holdsNew(path)),
    contradiction: live.find((one) => contradicts(one, then.get(one.path), earlier))?.path ?? null,
  };
}

function withEarlierAncestor(target: Target, { root, ancestors }: Earlier): Target {
  if (isWithin(target.path, root)) return target;
  const { data, acl, lifetime } = ancestors.find(({ path }) => path === target.path) ?? target;
  return { ...target, data, acl, lifetime };
}

/** A note for each TTL znode to be created, by path, if the server has TTL znodes disabled. */
async function refusedTtls(tree: Tree, targets: readonly Target[]): Promise<Map<string, string>> {
  const timed = targets.flatMap(({ path, lifetime }) =>
    lifetime !== undefined && 'ttlMs' in lifetime ? [{ path, lifetime }] : [],
  );
  if (timed[0] === undefined) return new Map();
  const create: Change = { kind: 'create', ...timed[0], data: null, acl: OPEN_ACL };
  try {
    // This cannot succeed, and a server checks the kind of a znode before all else.
    await unless(tree.commit([create, create]), ...CREATE_REFUSALS);
    return new Map();
  } catch (error) {
    if (!hasCode(error, 'unimplemented')) throw error;
  }
  const note = (ttlMs: number): string =>
    `persistent: its TTL of ${ttlMs} ms needs extendedTypesEnabled=true on the server`;
  return new Map(timed.map(({ path, lifetime }) => [path, note(lifetime.ttlMs)]));
}

/** A znode that existed at the source's point, and still does, must be in the source. */
function contradicts(
  { stat, isEphemeral }: LiveZnode,
  then: EarlierZnode | undefined,
  { zxid, timeMs }: Earlier,
): boolean {
  const [czxid, ctime] = [Number(stat.czxid), Number(stat.ctime)];
  const isOlder = czxid <= zxid || ctime < timeMs - SKEW_MS_MAX;
  return isOlder && !isEphemeral && (then?.czxid !== czxid || then.ctime !== ctime);
}

/** Fails rather than replace a change that the plan has not seen. A new plan continues it. */
export async function applyUndo(
  tree: Tree,
  { earlier, write, doomed }: UndoPlan,
  options: StepOptions = {},
): Promise<WriteReport> {
  const updated = write.targets.flatMap(({ action, current }) =>
    action === 'update' && current !== null ? [current] : [],
  );
  await checkUnchanged(tree, [...updated, ...doomed], options);
  const deletions = doomed.map(
    ({ path, stat }): Change => ({ kind: 'delete', path, version: stat.version }),
  );
  const report = await applyPlan(tree, write, options, deletions);
  const counters = new Map(report.counters.map((counter) => [counter.path, counter]));
  for (const counter of await restoreCounters(tree, earlier, write, options))
    counters.set(counter.path, counter);
  return { ...report, counters: [...counters.values()] };
}

/** The operator may have taken minutes to confirm, and a version restarts with a new znode. */
async function checkUnchanged(
  tree: Tree,
  znodes: readonly LiveZnode[],
  options: StepOptions,
): Promise<void> {
  await tree.sync();
  await new Steps(options, 'compare', znodes.length).each(znodes, async ({ path, stat }) => {
    const now = (await findZnode(tree, path, false))?.stat;
    if (now?.mzxid !== stat.mzxid || now.aversion !== stat.aversion)
      throw new RaceError(`another client changed ${path} meanwhile; nothing was written`);
  });
}

/** A parent that is created again would reuse the numbers of children that were deleted earlier. */
async function restoreCounters(
  tree: Tree,
  { znodes }: Earlier,
  { targets }: Plan,
  options: StepOptions,
): Promise<Counter[]> {
  const known = new Map(targets.map(({ path, current }) => [path, current]));
  const counters: Counter[] = [];
  let budget = COUNTER_STEPS_MAX;
  for (const { path, counter: next } of znodes) {
    const current = known.get(path);
    if (current === undefined || next <= (current === null ? 0 : counterOf(current.stat))) continue;
    const now = await unless(tree.getAcl(path), 'noNode', 'noAuth');
    const steps = now === null ? 0 : next - counterOf(now.stat);
    if (steps <= 0) continue;
    const isRaised =
      steps <= budget && (await unless(raiseCounter(tree, { path, steps }, options), 'noNode'));
    // The server may delete an empty container or TTL znode at any time.
    if (isRaised === null) continue;
    if (isRaised) budget -= steps;
    counters.push({ path, next, isRaised });
  }
  return counters;
}
