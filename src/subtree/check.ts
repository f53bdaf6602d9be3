/**
 * The one check that a copy, move, load or undo passes before its first write: ACLs, the tenant
 * policy's access and `protect`, and the peak usage of tenant limits and hard quotas.
 */
import { checkAccess, type Work } from './access.ts';
import { fitsOneRequest } from './batches.ts';
import { needsSetAcl } from './changes.ts';
import { SubtreeError } from './errors.ts';
import { mapPaced } from './pace.ts';
import type { Plan } from './plan.ts';
import { checkAllDeletable } from './policy.ts';
import type { StepOptions } from './steps.ts';
import { closedParents } from './temporary-acl.ts';
import type { Change, LiveZnode, Place, Tree } from './tree.ts';
import { type Forecast, forecast, growthOf, type Limit, readLimits } from './usage.ts';

const UNWRITTEN = 'nothing was written';

/** Writes that delete whole subtrees, given as all of their znodes. */
export interface Removal extends Work {
  readonly doomed: readonly LiveZnode[];
}

export interface Additions {
  /** Znodes that the plan also deletes. Children come first. */
  readonly doomed?: readonly LiveZnode[];
  /** What the caller writes afterwards, in the same session. */
  readonly later?: Removal | undefined;
  /** The plan and `later` are one multi, in which a quota does not add up the changes. */
  readonly isOneMulti?: boolean;
  /** The end of a refusal's message. */
  readonly outcome?: string;
}

/** Its changes include the deletions, in an order that fits the limits. */
export interface CheckedPlan extends Plan {
  /** A hard quota counts only what was there before a multi, so batches would overshoot it. */
  readonly hasQuota: boolean;
  /** The plan fits only because it frees space first. */
  readonly isReordered: boolean;
}

/** Throws if the server would refuse a write of the plan. Changes nothing. */
export async function checkPlan(
  tree: Tree,
  plan: Plan,
  options: StepOptions,
  { doomed = [], later, isOneMulti = false, outcome = UNWRITTEN }: Additions = {},
): Promise<CheckedPlan> {
  const { root, current } = plan;
  // Deleting last leaves more for the operator if the run is interrupted and given up.
  const usual = plan.changes.concat(await deletionsOf(doomed));
  const own = { root, current, changes: usual, doomed, acls: await aclPaths(tree, plan, usual) };
  const others = later === undefined ? [] : [later];
  for (const work of [own, ...others]) await checkAllowed(tree, work, outcome, options);
  const limits = await readLimits(tree, [root, ...others.map((work) => work.root)]);
  const predict = async (changes: readonly Change[]): Promise<Forecast[]> => {
    const all = await forecast(tree, limits, [{ ...own, changes }, ...others]);
    return isOneMulti ? all.map(withinOneMulti) : all;
  };
  let changes = usual;
  let forecasts = await predict(changes);
  if (forecasts.some(mayBeRefused)) {
    const reordered = await shrinkingFirst(usual, current);
    const lowest = await predict(reordered);
    // A plan that goes ahead although neither order fits must not delete first, and then fail.
    if (forecasts.some(isRefused) || !lowest.some(mayBeRefused))
      [changes, forecasts] = [reordered, lowest];
  }
  const isReordered = changes !== usual;
  const notes = [...plan.notes, ...judge(forecasts, outcome)];
  return { ...plan, changes, notes, isReordered, hasQuota: limits.some(isQuota) };
}

/** The same check for the source of a move to another session. */
export async function checkRemoval(
  tree: Tree,
  removal: Removal,
  outcome: string,
  options: StepOptions,
): Promise<void> {
  await checkAllowed(tree, removal, outcome, options);
  const forecasts = await forecast(tree, await readLimits(tree, [removal.root]), [removal]);
  for (const note of judge(forecasts, outcome)) options.onNote?.(note);
}

/** Warnings of the limits that leave no room in a subtree as it is now. */
export async function fullLimitNotes({ tree, path }: Place): Promise<string[]> {
  const forecasts = await forecast(tree, await readLimits(tree, [path]), []);
  return forecasts.filter(leavesNoRoom).map(fullText);
}

export function deletionsOf(doomed: readonly LiveZnode[]): Promise<Change[]> {
  return mapPaced(doomed, ({ path, stat }) => ({ kind: 'delete', path, version: stat.version }));
}

async function checkAllowed(
  tree: Tree,
  work: Removal,
  outcome: string,
  options: StepOptions,
): Promise<void> {
  await checkAllDeletable(tree, work.root, work.doomed, options);
  await checkAccess(tree, work, outcome, options);
}

async function aclPaths(tree: Tree, plan: Plan, changes: readonly Change[]): Promise<string[]> {
  const updated = await mapPaced(plan.targets, (one) => (needsSetAcl(one) ? one.path : null));
  const temporary = fitsOneRequest(tree, changes) ? [] : [...(await closedParents(changes))];
  return updated.concat(temporary.map(({ path }) => path));
}

/** Deletions, then data that shrinks, then the rest. The usage then falls, and rises to its end. */
async function shrinkingFirst(
  changes: readonly Change[],
  current: Work['current'],
): Promise<Change[]> {
  const rankOf = (change: Change): number =>
    change.kind === 'delete' ? 0 : growthOf(change, current).bytes < 0 ? 1 : 2;
  let ordered: Change[] = [];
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

/** Throws for a limit that would refuse a write. Returns warnings of those that may or end full. */
function judge(forecasts: readonly Forecast[], outcome: string): string[] {
  const refusal = forecasts.find(isRefused);
  if (refusal !== undefined) {
    const message = `${excessText(refusal)}; ${outcome}. Raise the ${refusal.limit.kind}`;
    throw new SubtreeError('quotaExceeded', message);
  }
  return forecasts.flatMap((one) => {
    // ZooKeeper enforces no quota by default, and no harmless request shows whether it does.
    if (mayBeRefused(one))
      return `${excessText(one)}; if the servers have enforceQuota=true, the command may stop halfway`;
    return one.after > one.before && leavesNoRoom(one) ? fullText(one) : [];
  });
}

function excessText({ limit, unit, max, before, peak }: Forecast): string {
  return `${limit.path} would reach ${peak} ${unit}, but its ${limit.kind} is ${max} (${before} are in use)`;
}

function isQuota({ kind }: Limit): boolean {
  return kind === 'hard quota';
}

function isRefused(one: Forecast): boolean {
  return mayBeRefused(one) && one.limit.applies === 'yes';
}

function mayBeRefused({ limit: { applies }, peak, max }: Forecast): boolean {
  return peak > max && (applies === 'yes' || applies === 'unknown');
}

function leavesNoRoom({ limit, after, max }: Forecast): boolean {
  return after >= max && limit.applies !== 'to no one';
}

function fullText({ limit, unit, after, max }: Forecast): string {
  const bypass = limit.applies === 'not to this client' ? ', which the super user bypasses' : '';
  return `${limit.path} ends with ${after} ${unit}, and its ${limit.kind} is ${max}${bypass}; applications cannot create anything there until you raise it`;
}
