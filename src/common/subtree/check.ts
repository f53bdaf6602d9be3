/**
 * The one check that a copy, move, load or undo passes before its first write: ACLs, hard quotas,
 * the tenant policy's keys, which `policy-keys.ts` lists, and the losses that need consent.
 */

import { ANY_VERSION } from '../base/znode-version.ts';
import type { TenantRates } from '../protocol/policy.ts';
import type { PlannedAccess } from './access.ts';
import { fitsOneRequest } from './batches.ts';
import { needsSetAcl, type WriteTarget } from './changes.ts';
import type { Rereads } from './delays.ts';
import { SubtreeError, uncheckedAclError } from './errors.ts';
import { eachPaced, mapPaced } from './pace.ts';
import { type StepOptions, windowsOf } from './phase-runner.ts';
import type { CopyPlan } from './plan.ts';
import { rulesOf } from './policy.ts';
import { checkPermitted, type Deleting, judgeLoad } from './policy-keys.ts';
import { type Preview, previewOf, refuseLosses } from './report.ts';
import { type Round, roundsOf } from './rounds.ts';
import { type CopyChoices, rulesOfCommand } from './rules.ts';
import { closedParents, hasTemporaryEntry } from './temporary-acl.ts';
import type { LiveZnode, PlannedChange, SubtreeLocation, TreeClient } from './tree.ts';
import {
  type Forecast,
  forecast,
  fullText,
  isQuota,
  type Limit,
  type LimitFinding,
  leavesNoRoom,
  plannedGrowthOf,
  readLimits,
} from './usage.ts';

const UNWRITTEN = 'nothing was written';
const UNMOVED =
  'nothing was moved (a move first writes the copy, and gives each source znode a temporary child)';

/** The writes of a run in one subtree. */
export interface Work extends Deleting {
  /** Its write requests. */
  rounds(hasQuota: boolean): Promise<Round[]>;
  readonly rereads: Rereads;
  /** Its last multi includes the plan, and a quota does not add up the changes of a multi. */
  readonly isOneMulti?: boolean;
}

export interface CheckOptions extends CopyChoices {
  /** Awaited before the first write, and in a dry run. It may refuse the plan. */
  readonly onPlan?: ((plan: CheckedPlan) => Promise<void>) | undefined;
}

/** Its changes have an order that fits the limits. */
export interface CheckedPlan extends CopyPlan, Preview {
  /** A hard quota counts only what was there before a multi, so batches would overshoot it. */
  readonly hasQuota: boolean;
  /** The plan fits only because it frees space first. */
  readonly isReordered: boolean;
}

/**
 * Throws if the server would refuse a write of the plan, or delay it too long. It then tells the
 * user what the copy loses, and throws unless that is accepted. `later` is what a move writes
 * afterwards in the same session. Changes nothing.
 */
export async function checkPlan(
  plan: CopyPlan,
  options: CheckOptions,
  later?: Work,
): Promise<CheckedPlan> {
  const limited = await fitLimits(plan, options, later);
  const checked = { ...plan, ...limited, ...(await previewOf(plan)) };
  await options.onPlan?.(checked);
  for (const note of [...checked.ancestorNotes, ...checked.losses, ...checked.notes])
    options.onNote?.(note);
  refuseLosses(plan, options);
  return checked;
}

/** The znodes that a plan changes or deletes, if the user may take minutes to confirm it. */
export async function confirmedZnodes(plan: CopyPlan): Promise<LiveZnode[]> {
  if (!rulesOfCommand(plan).makesEqual) return [];
  const updated = await mapPaced(plan.targets, (one) =>
    one.action === 'update' ? one.current : null,
  );
  return updated.concat(plan.replaced, plan.surplus);
}

async function fitLimits(
  plan: CopyPlan,
  options: StepOptions,
  later: Work | undefined,
): Promise<Pick<CheckedPlan, 'changes' | 'notes' | 'isReordered' | 'hasQuota'>> {
  // Deleting last leaves more for the operator if the run is interrupted and given up.
  const { tree, root, current, changes: usual } = plan;
  const outcome = plan.command === 'mv' ? UNMOVED : UNWRITTEN;
  await eachPaced(plan.targets, checkAclVersion);
  const rereads = windowsOf(await confirmedZnodes(plan));
  const doomed = plan.replaced.concat(plan.surplus);
  const acls = await aclPaths(plan);
  const worksOf = (changes: readonly PlannedChange[]): Work[] => {
    const rounds: Work['rounds'] = async (hasQuota) =>
      later?.isOneMulti ? [] : roundsOf({ ...plan, changes }, acls, hasQuota);
    return [{ root, current, changes, doomed, acls, rereads, rounds }, ...(later ? [later] : [])];
  };
  for (const work of worksOf(usual)) await checkPermitted(tree, work, outcome, options);
  const limits = await readLimits(tree, later ? [root, later.root] : [root]);
  let changes = usual;
  let findings = await predict(tree, limits, worksOf(usual));
  if (findings.some(mayFail)) {
    const reordered = await shrinkingFirst(usual, current);
    const lowest = await predict(tree, limits, worksOf(reordered));
    // A plan that goes ahead although neither order fits must not delete first, and then fail.
    if (findings.some(({ effect }) => effect === 'fails') || !lowest.some(mayFail)) {
      changes = reordered;
      findings = lowest;
    }
  }
  const notes = [...plan.notes, ...warningsOf(findings, outcome)];
  return { changes, notes, isReordered: changes !== usual, hasQuota: limits.some(isQuota) };
}

/** The same check for the source of a move to another session. */
export async function checkRemoval(
  tree: TreeClient,
  work: Work,
  options: StepOptions,
): Promise<void> {
  await checkPermitted(tree, work, UNMOVED, options);
  const findings = await predict(tree, await readLimits(tree, [work.root]), [work]);
  for (const note of warningsOf(findings, UNMOVED)) options.onNote?.(note);
}

async function predict(
  tree: TreeClient,
  limits: readonly Limit[],
  works: readonly Work[],
): Promise<LimitFinding[]> {
  const [first, second] = works as [Work, Work?];
  const rates = await readRates(tree, first.root);
  const all = await forecast(tree, limits, works);
  let rounds: Round[] = [];
  for (const work of mayDelay(limits, rates) ? works : [])
    rounds = rounds.concat(await work.rounds(limits.some(isQuota)));
  const current = { get: (path: string) => first.current.get(path) ?? second?.current.get(path) };
  const traffic = { tree, rounds, rereads: works.flatMap(({ rereads }) => rereads), current };
  const forecasts = second?.isOneMulti ? all.map(withinOneMulti) : all;
  return judgeLoad({ limits, rates, traffic, forecasts });
}

/** Warnings of the limits that leave no room in a subtree as it is now. */
export async function fullLimitNotes({ tree, path }: SubtreeLocation): Promise<string[]> {
  const forecasts = await forecast(tree, await readLimits(tree, [path]), []);
  return forecasts.filter(leavesNoRoom).map(fullText);
}

/**
 * Whether a move may merge its writes in a subtree. A multi could overshoot a hard quota, and the
 * predicted delays are those of single writes.
 */
export async function mayMergeWrites({ tree, path }: SubtreeLocation): Promise<boolean> {
  const limits = await readLimits(tree, [path]);
  return !limits.some(isQuota) && !mayDelay(limits, await readRates(tree, path));
}

function checkAclVersion(target: WriteTarget): void {
  const { path, acl, current } = target;
  if (current?.stat.aversion !== ANY_VERSION || !needsSetAcl(target)) return;
  // An interrupted run leaves its temporary entries at that version, under a guard.
  if (!hasTemporaryEntry(current.acl ?? [], acl ?? [])) throw uncheckedAclError(path);
}

async function readRates(tree: TreeClient, root: string): Promise<TenantRates> {
  return (await rulesOf(tree, root))?.writes.rates ?? {};
}

/** Listing a large plan's requests takes time and memory. */
function mayDelay(limits: readonly Limit[], { writesPerSecond }: TenantRates): boolean {
  return writesPerSecond !== undefined || limits.some(({ allowances }) => allowances !== undefined);
}

async function aclPaths({ tree, changes, acls }: CopyPlan): Promise<string[]> {
  const temporary = fitsOneRequest(tree, changes) ? [] : await closedParents(changes);
  return [...acls, ...temporary].map(({ path }) => path);
}

/** Deletions, then data that shrinks, then the rest. The usage then falls, and rises to its end. */
export async function shrinkingFirst(
  changes: readonly PlannedChange[],
  current: PlannedAccess['current'],
): Promise<PlannedChange[]> {
  const rankOf = (change: PlannedChange): number =>
    change.kind === 'delete' ? 0 : plannedGrowthOf(change, current).bytes < 0 ? 1 : 2;
  let ordered: PlannedChange[] = [];
  for (const rank of [0, 1, 2])
    ordered = ordered.concat(await mapPaced(changes, (one) => (rankOf(one) === rank ? one : null)));
  return ordered;
}

function withinOneMulti(one: Forecast): Forecast {
  const { limit, before, after } = one;
  return isQuota(limit) && one.unit === 'bytes'
    ? { ...one, peak: after > before ? after : 0 }
    : one;
}

/** Throws for the first finding that fails the run. */
function warningsOf(findings: readonly LimitFinding[], outcome: string): string[] {
  for (const one of findings) {
    if (one.effect === 'fails')
      throw new SubtreeError('quotaExceeded', `${one.text}; ${outcome}. ${one.remedy}`);
  }
  return findings.map(({ text }) => text);
}

function mayFail({ effect }: LimitFinding): boolean {
  return effect !== 'warns';
}
