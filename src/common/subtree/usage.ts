/** Predicts what a series of changes does to the tenant limits and hard quotas that it touches. */

import { isWithin, nameOf, parentPath } from '../base/path.ts';
import type { SubtreeLimit } from '../protocol/policy.ts';
import type { PlannedAccess } from './access.ts';
import { eachPaced } from './pace.ts';
import { absolutePath } from './paths.ts';
import { rulesOf } from './policy.ts';
import { readQuotaUsage } from './quotas.ts';
import type { PlannedChange, TreeClient } from './tree.ts';

export const UNITS = ['znodes', 'bytes'] as const;

type Amounts = Record<(typeof UNITS)[number], number>;

/** Its path is absolute. */
export interface Limit extends SubtreeLimit {
  /** A tenant limit counts names and data. A quota counts data, and only the nearest one counts. */
  readonly kind: 'tenant limit' | 'hard quota';
  /** Whether it refuses this client's writes. ZooKeeper does not say if it enforces quotas. */
  readonly applies: 'yes' | 'not to this client' | 'to no one' | 'unknown';
}

/** One unit of one limit. */
export interface Forecast {
  readonly limit: Limit;
  readonly unit: keyof Amounts;
  readonly max: number;
  readonly before: number;
  /** The highest usage that the server would compare with the limit; 0 if it compares none. */
  readonly peak: number;
  readonly after: number;
}

/** What a limit does to a run. */
export type LimitFinding =
  | { readonly effect: 'fails'; readonly text: string; readonly remedy: string }
  | { readonly effect: 'may fail' | 'warns'; readonly text: string };

/** The limits above, at and below the roots. */
export async function readLimits(tree: TreeClient, roots: readonly string[]): Promise<Limit[]> {
  const limits = new Map<string, Limit>();
  const add = (limit: Limit): unknown => limits.set(`${limit.kind} ${limit.path}`, limit);
  for (const path of roots) {
    const rules = (await rulesOf(tree, path))?.writes;
    const toClient = rules?.bypassesLimits ? 'not to this client' : 'yes';
    for (const one of rules?.limits ?? []) add({ ...one, kind: 'tenant limit', applies: toClient });
    const quotas = await readQuotaUsage({ tree, path });
    const isEnforced = quotas.length > 0 && (await tree.announcement())?.enforcesQuota;
    const applies = isEnforced === undefined ? 'unknown' : isEnforced ? 'yes' : 'to no one';
    for (const one of quotas) add({ ...one, kind: 'hard quota', applies });
  }
  return [...limits.values()];
}

interface Tally {
  readonly limit: Limit;
  readonly now: Amounts;
  readonly peak: Amounts;
}

export async function forecast(
  tree: TreeClient,
  limits: readonly Limit[],
  works: readonly PlannedAccess[],
): Promise<Forecast[]> {
  if (limits.length === 0) return [];
  const tallies = limits.map((limit) => ({
    limit,
    now: { znodes: limit.znodes, bytes: limit.bytes },
    peak: { znodes: 0, bytes: 0 },
  }));
  const talliesAt = lookupOf(tallies);
  for (const { changes, current } of works) {
    await eachPaced(changes, (change) => {
      const path = absolutePath(tree, change.path);
      const growth = plannedGrowthOf(change, current);
      const nameBytes = growth.znodes * Buffer.byteLength(nameOf(path));
      for (const { limit, now, peak } of talliesAt(path)) {
        const bytes = growth.bytes + (isQuota(limit) ? 0 : nameBytes);
        now.znodes += growth.znodes;
        now.bytes += bytes;
        if (growth.znodes > 0) peak.znodes = Math.max(peak.znodes, now.znodes);
        // A quota also refuses data that shrinks, unless that brings the usage within it.
        if (bytes > 0 || (isQuota(limit) && bytes < 0 && change.kind === 'set'))
          peak.bytes = Math.max(peak.bytes, now.bytes);
      }
    });
  }
  return tallies.flatMap(({ limit, now, peak }) =>
    UNITS.flatMap((unit) => {
      const max = limit[`${unit}Max`];
      if (max === null) return [];
      return { limit, unit, max, before: limit[unit], peak: peak[unit], after: now[unit] };
    }),
  );
}

/** In znodes, and in bytes of data. */
export function plannedGrowthOf(
  change: PlannedChange,
  current: Pick<PlannedAccess['current'], 'get'>,
): Amounts {
  if (change.kind === 'create' && change.replaces) return { znodes: 0, bytes: 0 };
  if (change.kind === 'create') return { znodes: 1, bytes: change.data?.length ?? 0 };
  const before = current.get(change.path)?.stat.dataLength ?? 0;
  if (change.kind === 'delete') return { znodes: -1, bytes: -before };
  return { znodes: 0, bytes: change.kind === 'set' ? (change.data?.length ?? 0) - before : 0 };
}

/** What a change adds to a tenant limit. */
export function growthIn(
  tree: TreeClient,
  limit: Limit,
  change: PlannedChange,
  current: Pick<PlannedAccess['current'], 'get'>,
): Amounts {
  const path = absolutePath(tree, change.path);
  if (!isWithin(path, limit.path)) return { znodes: 0, bytes: 0 };
  const { znodes, bytes } = plannedGrowthOf(change, current);
  return { znodes, bytes: bytes + znodes * Buffer.byteLength(nameOf(path)) };
}

/** Returns a function that finds the limits that count a znode. */
function lookupOf(tallies: readonly Tally[]): (path: string) => readonly Tally[] {
  const byPath = new Map<string, Tally[]>();
  for (const one of tallies)
    byPath.set(one.limit.path, [...(byPath.get(one.limit.path) ?? []), one]);
  const isOfQuota = ({ limit }: Tally): boolean => isQuota(limit);
  // Neighbours in a plan mostly have the same parent.
  let last: { parent: string; tallies: readonly Tally[] } | undefined;
  const find = (path: string): readonly Tally[] => {
    const own = byPath.get(path);
    if (path === '/') return own ?? [];
    const parent = parentPath(path);
    if (last?.parent !== parent) {
      let above: readonly Tally[] = [];
      for (let at = path; at !== '/'; at = parentPath(at))
        above = inward(above, byPath.get(parentPath(at)) ?? []);
      last = { parent, tallies: above };
    }
    return own === undefined ? last.tallies : inward(own, last.tallies);
  };
  const inward = (inner: readonly Tally[], outer: readonly Tally[]): readonly Tally[] =>
    inner.concat(inner.some(isOfQuota) ? outer.filter((one) => !isOfQuota(one)) : outer);
  return find;
}

/** Finds the limits of one unit that refuse a write, may refuse one, or end full. */
export function judgeUsage(forecasts: readonly Forecast[], unit: keyof Amounts): LimitFinding[] {
  return forecasts.flatMap((one): LimitFinding | [] => {
    const { limit, peak, max, before, after } = one;
    if (one.unit !== unit) return [];
    const excess = `${limit.path} would reach ${peak} ${unit}, but its ${limit.kind} is ${max} (${before} are in use)`;
    if (peak > max && limit.applies === 'yes')
      return { effect: 'fails', text: excess, remedy: `Raise the ${limit.kind}` };
    // ZooKeeper enforces no quota by default, and no harmless request shows whether it does.
    if (peak > max && limit.applies === 'unknown') {
      const text = `${excess}; if the servers have enforceQuota=true, the command may stop halfway`;
      return { effect: 'may fail', text };
    }
    return after > before && leavesNoRoom(one) ? { effect: 'warns', text: fullText(one) } : [];
  });
}

export function isQuota({ kind }: Limit): boolean {
  return kind === 'hard quota';
}

export function leavesNoRoom({ limit, after, max }: Forecast): boolean {
  return after >= max && limit.applies !== 'to no one';
}

export function fullText(one: Forecast): string {
  const { limit, unit, after, max } = one;
  const bypass = limit.applies === 'not to this client' ? ', which the super user bypasses' : '';
  return `${limit.path} ends with ${after} ${unit}, and its ${limit.kind} is ${max}${bypass}; applications cannot create anything there until you raise it`;
}
