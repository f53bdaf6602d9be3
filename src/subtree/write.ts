import { type Counter, planCounters, raiseCounter } from './counters.ts';
import { hasCode, RaceError, unless } from './errors.ts';
import { byLevel, parentOf } from './paths.ts';
import { dataChanges, needsSetAcl, type Plan, type PlanOptions, planWrite } from './plan.ts';
import { type ReadOptions, readSubtree, type Subtree } from './read.ts';
import { type StepOptions, Steps } from './steps.ts';
import { createWithTemporaryEntry, letsAnyoneCreate } from './temporary-acl.ts';
import { type Change, requestBytes, type Tree } from './tree.ts';

/** A longer multi would delay the other clients. */
const ATOMIC_CHANGES_MAX = 3_000;

export interface WriteOptions extends PlanOptions {
  /** Reports what would happen, and writes nothing. */
  readonly dryRun?: boolean | undefined;
}

/** The paths are those of the destination, except for `skippedEphemerals`. */
export interface WriteReport {
  readonly created: readonly string[];
  readonly updated: readonly string[];
  readonly unchanged: number;
  /** Existing znodes that differ, with `existing: 'skip'`. */
  readonly skipped: readonly string[];
  readonly skippedEphemerals: readonly string[];
  readonly counters: readonly Counter[];
}

/** A path in the tree of a session. */
export interface Place {
  readonly tree: Tree;
  readonly path: string;
}

export async function copySubtree(
  from: Place,
  to: Place,
  options: ReadOptions & WriteOptions = {},
): Promise<WriteReport> {
  return writeSubtree(await readSubtree(from.tree, from.path, options), to, options);
}

/**
 * Writes a subtree so that its root becomes `to.path`. It deletes nothing, and fails rather than
 * replace a change that another client makes meanwhile. After a failure, `merge` continues it.
 */
export async function writeSubtree(
  source: Subtree,
  { tree, path }: Place,
  options: WriteOptions = {},
): Promise<WriteReport> {
  const plan = await planWrite(source, tree, path, options);
  return options.dryRun ? reportOf(plan) : applyPlan(tree, plan, options);
}

export function reportOf(
  plan: Plan,
  counters: readonly Counter[] = planCounters(plan.targets),
): WriteReport {
  const paths = (wanted: string): string[] =>
    plan.targets.filter(({ action }) => action === wanted).map(({ path }) => path);
  return {
    created: paths('create'),
    updated: paths('update'),
    unchanged: paths('unchanged').length,
    skipped: paths('skip'),
    skippedEphemerals: plan.skippedEphemerals,
    counters: counters.map(({ path, next, isRaised }) => ({ path, next, isRaised })),
  };
}

export function fitsOneRequest(tree: Tree, changes: readonly Change[]): boolean {
  return (
    changes.length <= ATOMIC_CHANGES_MAX && requestBytes(tree, changes) <= tree.requestBytesMax
  );
}

/** Writes in one multi if it can, and level by level otherwise. `deletions` has children first. */
export async function applyPlan(
  tree: Tree,
  plan: Plan,
  options: StepOptions,
  deletions: readonly Change[] = [],
): Promise<WriteReport> {
  const writes = plan.targets.flatMap(dataChanges);
  const changes = [...writes, ...deletions];
  const temporary = new Set<string>();
  try {
    options.signal?.throwIfAborted();
    const isWritten =
      changes.length === 0 ||
      (fitsOneRequest(tree, changes) && (await unless(tree.commit(changes), 'noAuth')) !== null);
    if (isWritten)
      options.onProgress?.({ phase: 'write', done: changes.length, total: changes.length });
    else {
      await writeLevels(tree, writes, temporary, options);
      const steps = new Steps(options, 'delete', deletions.length);
      for (const level of byLevel(deletions).reverse())
        await steps.each(level, (change) => tree.commit([change]));
    }
    const report = await raiseCounters(tree, plan, options);
    const targets = plan.targets.filter((one) => temporary.has(one.path) || needsSetAcl(one));
    const steps = new Steps(options, 'acl', targets.length);
    await steps.each(targets, ({ path, acl, current }) =>
      tree.setAcl(path, acl ?? [], current?.stat.aversion ?? 0),
    );
    return report;
  } catch (error) {
    throw asConflict(error);
  }
}

/** The plan ruled these errors out, so they mean that another client has written since. */
export function asConflict(error: unknown): unknown {
  if (!hasCode(error, 'nodeExists', 'badVersion', 'noNode', 'notEmpty')) return error;
  return new RaceError(`${error.message}; another client changed it meanwhile`);
}

export async function raiseCounters(
  tree: Tree,
  plan: Plan,
  options: StepOptions,
): Promise<WriteReport> {
  const counters = [];
  for (const counter of planCounters(plan.targets)) {
    const isRaised = counter.isRaised && (await raiseCounter(tree, counter, options));
    counters.push({ ...counter, isRaised });
  }
  return reportOf(plan, counters);
}

async function writeLevels(
  tree: Tree,
  changes: readonly Change[],
  temporary: Set<string>,
  options: StepOptions,
): Promise<void> {
  const parents = new Set(changes.map(({ path }) => parentOf(path)));
  const steps = new Steps(options, 'write', changes.length);
  for (const level of byLevel(changes)) {
    await steps.each(level, (change) => {
      if (change.kind !== 'create' || !parents.has(change.path) || letsAnyoneCreate(change.acl)) {
        return tree.commit([change]);
      }
      temporary.add(change.path);
      return createWithTemporaryEntry(tree, change);
    });
  }
}
