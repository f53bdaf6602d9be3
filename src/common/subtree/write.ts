/** The applier: every copy, move, load and undo sends the writes of its plan here. */

import { nameOf, parentPath } from '../base/path.ts';
import { isSameAcl } from './acl.ts';
import { BATCH_CHANGES, type BatchStage, batchesOf, fitsOneRequest, stagesOf } from './batches.ts';
import { type CheckedPlan, type CheckOptions, checkPlan, confirmedZnodes } from './check.ts';
import type { Comparison } from './compare.ts';
import { raiseCounters } from './counters.ts';
import { isRedacted } from './digest.ts';
import {
  ConcurrentWriteError,
  hasCode,
  isInDoubt,
  SubtreeError,
  type SubtreeErrorCode,
  unless,
} from './errors.ts';
import { BATCH_ATTEMPTS_MAX, HeldGuards, unguardedText, witnessOf } from './guard.ts';
import { sortByPath } from './pace.ts';
import { somePaths } from './paths.ts';
import { PhaseRunner, type StepOptions } from './phase-runner.ts';
import { planCopy } from './plan.ts';
import { findZnode, type ReadOptions, readSubtree, type Subtree, withAcls } from './read.ts';
import type { WriteReport } from './report.ts';
import { rulesOfCommand } from './rules.ts';
import { closedParents, withTemporaryEntries } from './temporary-acl.ts';
import type { PlannedAcl, PlannedChange, SubtreeLocation, TreeClient } from './tree.ts';
import { needsCredentials, probeRecreations } from './unreadable.ts';

/** Batches in flight, in a round of `--follow`. */
const ROUND_WINDOW = 2;

export interface WriteOptions extends CheckOptions {
  /** Gives the guards up after a failure, for a caller that cannot release them later. */
  readonly leavesNoGuard?: boolean | undefined;
  /** Reports what would happen, and writes nothing. */
  readonly dryRun?: boolean | undefined;
}

/** `changed` has the source's znodes that changed during the read. */
export async function copySubtree(
  from: SubtreeLocation,
  to: SubtreeLocation,
  options: ReadOptions & WriteOptions = {},
): Promise<WriteReport & { readonly changed: readonly string[] }> {
  const source = await readSubtree(from.tree, from.path, { ...withAcls(options), rechecks: true });
  return { ...(await writeSubtree(source, to, options)), changed: source.changed ?? [] };
}

/**
 * Writes a subtree so that its root becomes `to.path`. It deletes nothing, and fails rather than
 * replace a change that another client makes meanwhile. After a failure, `merge` continues it.
 */
export async function writeSubtree(
  source: Subtree,
  to: SubtreeLocation,
  options: WriteOptions = {},
): Promise<WriteReport> {
  const plan = await checkPlan(await planCopy(source, to, options), options);
  return options.dryRun ? plan.report : applyPlan(plan, options);
}

/** False if `applyPlan` certainly writes all of it in one transaction. */
export async function mayTakeSeveralWrites(plan: CheckedPlan): Promise<boolean> {
  return (
    !fitsOneRequest(plan.tree, plan.changes) ||
    plan.isReordered ||
    plan.counters.some(({ steps }) => steps > 0) ||
    plan.acls.length > 0 ||
    (await closedParents(plan.changes)).size > 0
  );
}

/** Writes in one multi if it can, and otherwise in several under a guard. */
export async function applyPlan(plan: CheckedPlan, options: WriteOptions): Promise<WriteReport> {
  // The user may have taken so long to confirm that the session needs to be opened again.
  if (rulesOfCommand(plan).makesEqual) await plan.tree.sync();
  const executor = new PlanExecutor(plan, plan, options);
  const { guards } = executor;
  const denied = await executor.run().catch(async (error: unknown) => {
    if (options.leavesNoGuard || !(executor.hasWritten || isInDoubt(error)))
      await guards.withdraw();
    const failure = asConflict(error);
    if (failure instanceof Error && guards.paths.length > 0 && !hasCode(failure, 'guarded'))
      options.onNote?.(
        `${somePaths(guards.paths)} stays guarded against other clients until the command is run again, or with --release`,
      );
    throw failure;
  });
  const counters = plan.report.counters.map((one) =>
    denied.has(one.path) ? { ...one, isRaised: false } : one,
  );
  if (denied.size > 0) {
    const problem = `an ACL or a quota has kept the sequence counter low in ${somePaths([...denied])}`;
    if (!options.force && !options.plain)
      throw new SubtreeError('lowCounter', `${problem}; the data is written`);
    options.onNote?.(problem);
  }
  return { ...plan.report, counters };
}

/** Writes a round of `--follow`, which must be quick: it has no check, and takes no guard. */
export async function applyRound(writes: Writes, options: StepOptions): Promise<void> {
  await new PlanExecutor(writes, null, options).run();
}

/** A version would not show that a znode was created again while the user read the preview. */
async function checkUnchanged(plan: CheckedPlan, options: StepOptions): Promise<void> {
  const { tree, announcement } = plan;
  const znodes = await confirmedZnodes(plan);
  if (znodes.length > 0) await tree.sync();
  await new PhaseRunner(options, 'compare', znodes.length).each(znodes, async ({ path, stat }) => {
    const now = (await findZnode(tree, path, false, announcement !== null))?.stat;
    if (now?.mzxid !== stat.mzxid || now.aversion !== stat.aversion)
      throw new ConcurrentWriteError(
        `another client changed ${path} meanwhile; nothing was written`,
      );
  });
}

/** The plan ruled these errors out, so they mean that another client has written since. */
export function asConflict(error: unknown): unknown {
  if (!hasCode(error, 'nodeExists', 'badVersion', 'noNode', 'notEmpty')) return error;
  return new ConcurrentWriteError(`${error.message}; another client changed it meanwhile`);
}

type Writes = Comparison & Pick<CheckedPlan, 'tree' | 'hasQuota'>;

class PlanExecutor {
  readonly guards: HeldGuards;
  hasWritten = false;
  private readonly tree: TreeClient;
  private readonly writes: Writes;
  /** Null in a round of `--follow`. */
  private readonly plan: CheckedPlan | null;
  private readonly options: StepOptions;

  constructor(writes: Writes, plan: CheckedPlan | null, options: StepOptions) {
    this.tree = writes.tree;
    this.writes = writes;
    this.plan = plan;
    this.options = options;
    this.guards = new HeldGuards(writes.tree, plan?.command ?? 'cp', plan?.inherited ?? []);
  }

  /** Returns the paths of the counters that an ACL or a quota has kept low. */
  async run(): Promise<Set<string>> {
    const { tree, writes, options } = this;
    const closing = await this.writeData();
    const denied = await raiseCounters(tree, writes.counters, options);
    const acls = await sortByPath(closing.concat(writes.acls));
    // A signal does not stop this: a rerun may be unable to read a znode that has its final ACL.
    const runner = new PhaseRunner({ onProgress: options.onProgress }, 'acl', acls.length);
    await runner.each(acls, async (one) => {
      await this.setAclOnce(one);
      if (one.raise) await tree.commit([{ kind: 'raise', path: one.path, exact: one.raise }]);
    });
    await this.guards.release();
    return denied;
  }

  /** Returns the final ACLs of the parents that it has given a temporary entry. */
  private async writeData(): Promise<PlannedAcl[]> {
    const { tree, writes, plan, options, guards } = this;
    const { changes, hasQuota: isSingly } = writes;
    options.signal?.throwIfAborted();
    try {
      await guards.holdOnly([]);
      await probeRecreations(tree, changes);
    } catch (error) {
      throw hasCode(error, 'noAuth') ? needsCredentials(error.message, writes.targets) : error;
    }
    // Without the check, a multi could overshoot a quota.
    if (fitsOneRequest(tree, changes) && (plan !== null || !isSingly)) {
      if (plan !== null) await checkUnchanged(plan, options);
      // Within a multi, a quota does not see the space that the deletions free.
      const retried: SubtreeErrorCode[] = plan?.isReordered
        ? ['noAuth', 'quotaExceeded']
        : ['noAuth'];
      if (changes.length === 0 || (await unless(this.commit(changes), ...retried)) !== null) {
        options.onProgress?.({ phase: 'write', done: changes.length, total: changes.length });
        return [];
      }
    }
    const { opened, closing } = await withTemporaryEntries(tree, changes);
    const batches = await batchesOf(tree, opened, isSingly ? 1 : BATCH_CHANGES);
    const runner = new PhaseRunner(options, 'write', changes.length);
    const window = isSingly ? undefined : plan === null ? ROUND_WINDOW : 1;
    for (const [index, stage] of (await this.stagesOf(batches)).entries()) {
      await guards.holdOnly(stage.guarded);
      if (index === 0 && plan !== null) await checkUnchanged(plan, options);
      await runner.each(
        stage.batches,
        (batch) => (isSingly ? this.commit(batch) : this.commitOnce(batch)),
        { window, sizeOf: (batch) => batch.length },
      );
    }
    return closing;
  }

  /** Without the admin permission, only new subtrees are guarded. */
  private async stagesOf(batches: BatchStage['batches']): Promise<BatchStage[]> {
    const { root = '/', hasExactWrites = false, whole } = this.plan ?? {};
    const isDenied = whole && (await unless(this.guards.holdOnly([whole]), 'noAuth')) === null;
    if (isDenied) this.options.onNote?.(unguardedText(whole));
    return stagesOf({ root, hasExactWrites }, isDenied ? undefined : whole, batches);
  }

  private async setAclOnce({ path, acl, aversion }: PlannedAcl): Promise<void> {
    const { tree, plan } = this;
    if ((await unless(tree.setAcl(path, acl, aversion), 'connectionLoss')) !== null) return;
    try {
      await tree.setAcl(path, acl, aversion);
    } catch (error) {
      if (!hasCode(error, 'badVersion', 'noAuth')) throw error;
      // The first request has been applied if the ACL is right, or now hides from this client.
      const now = await unless(findZnode(tree, path, true, Boolean(plan?.announcement)), 'noAuth');
      if (now?.acl && !isSameAcl(now.acl, acl) && !now.acl.some(isRedacted)) throw error;
    }
  }

  /** `delays.ts` predicts how long a delay these attempts outlast. */
  private async commitOnce(batch: readonly PlannedChange[]): Promise<void> {
    const { tree, guards } = this;
    const witness = witnessOf(batch, guards.paths);
    for (let attempt = 1; ; attempt++) {
      try {
        if (attempt > 1) await guards.renew();
        if (attempt > 1 && witness && (await isApplied(tree, witness))) return;
        return await this.commit(batch);
      } catch (error) {
        this.hasWritten ||= isInDoubt(error);
        if (!isInDoubt(error) || witness === undefined || attempt === BATCH_ATTEMPTS_MAX)
          throw error;
        this.options.signal?.throwIfAborted();
      }
    }
  }

  private async commit(changes: readonly PlannedChange[]): Promise<void> {
    const checked = [...this.guards.checks, ...changes];
    await this.tree.commit(fitsOneRequest(this.tree, checked) ? checked : changes);
    this.hasWritten = true;
  }
}

async function isApplied(tree: TreeClient, change: PlannedChange): Promise<boolean> {
  const { path, kind } = change;
  try {
    const znode = await findZnode(tree, path, false, true);
    if (kind === 'set') return znode?.stat.version !== change.version;
    return (znode !== null) === (kind === 'create');
  } catch (error) {
    if (kind !== 'create' || !hasCode(error, 'noAuth')) throw error;
    return (await tree.getExactChildren(parentPath(path))).includes(nameOf(path));
  }
}
