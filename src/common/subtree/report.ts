/** What a plan tells the user, for the commands and for HTTP: its losses, refusals and result. */

import { isWithin } from '../base/path.ts';
import { OPEN_ACL } from '../protocol/acl.ts';
import { NOW } from '../protocol/exact.ts';
import { entryText, isPublic } from './acl.ts';
import type { WriteTarget } from './changes.ts';
import { isSameKind } from './compare.ts';
import { type Counter, EXTRA_WRITES_MAX, extraWritesOf } from './counters.ts';
import { withoutHash } from './digest.ts';
import { SubtreeError } from './errors.ts';
import { eachPaced, mapPaced } from './pace.ts';
import { somePaths } from './paths.ts';
import type { CopyPlan } from './plan.ts';
import { type CopyChoices, rulesOfCommand } from './rules.ts';

export const HIDDEN_KINDS =
  'the source does not reveal container and TTL znodes, so any become persistent';
const WITHOUT_EXACT_WRITES = 'the destination is ZooKeeper, which cannot set';

/** The paths are those of the destination, except for `skippedEphemerals`. */
export interface WriteReport {
  readonly created: readonly string[];
  readonly updated: readonly string[];
  readonly unchanged: number;
  /** Existing znodes that differ, with `existing: 'skip'`. */
  readonly skipped: readonly string[];
  /** Existing znodes that the source lacks, if the command deletes them. Parents come first. */
  readonly surplus: readonly string[];
  readonly skippedEphemerals: readonly string[];
  readonly counters: readonly Counter[];
  /** Those that everyone may read afterwards, and could not in the source or the destination. */
  readonly madePublic: readonly string[];
  /** Containers and TTL znodes, which the server deletes by itself. */
  readonly expiring: readonly string[];
}

export interface Preview {
  readonly report: WriteReport;
  /** The missing ancestors that it creates, with their ACLs. */
  readonly ancestorNotes: readonly string[];
  /** What differs from the source or may surprise the user, a sentence for each. */
  readonly losses: readonly string[];
}

type Lists = Record<
  WriteTarget['action'] | 'madePublic' | 'expiring' | 'otherKinds' | 'lostTimes',
  string[]
>;

export async function previewOf(plan: CopyPlan): Promise<Preview> {
  const { root, skippedEphemerals, hasExactWrites, hidesKinds } = plan;
  const actions = { create: [], update: [], unchanged: [], skip: [] };
  const lists: Lists = { ...actions, madePublic: [], expiring: [], otherKinds: [], lostTimes: [] };
  const ancestors: WriteTarget[] = [];
  await eachPaced(plan.targets, (target) => {
    const { path, action, current, counter, stat } = target;
    lists[action === 'create' && plan.current.has(path) ? 'update' : action].push(path);
    if (!isWithin(path, root)) ancestors.push(target);
    else if (makesPublic(target, plan)) lists.madePublic.push(path);
    if ((current ?? target).lifetime !== undefined) lists.expiring.push(path);
    // Only a source that has counters has kinds.
    if (current && counter !== undefined && !hidesKinds && !isSameKind(current, target))
      lists.otherKinds.push(path);
    if (!current && !hasExactWrites && stat && stat.ctime !== NOW) lists.lostTimes.push(path);
  });
  const { create: created, update: updated, skip: skipped, madePublic, expiring } = lists;
  const counters = plan.counters.map(({ path, next, isRaised }) => ({ path, next, isRaised }));
  const recreated = new Set(plan.replaced.length === 0 ? [] : updated);
  const surplus = await mapPaced(plan.surplus.concat(plan.replaced).reverse(), ({ path }) =>
    recreated.has(path) ? null : path,
  );
  const paths = { skipped, surplus, skippedEphemerals, counters, madePublic, expiring };
  return {
    report: { created, updated, unchanged: lists.unchanged.length, ...paths },
    ancestorNotes: ancestorTexts(ancestors),
    losses: lossTexts(plan, lists),
  };
}

function makesPublic({ path, action, acl, wasPublic }: WriteTarget, plan: CopyPlan): boolean {
  if (action !== 'create' && action !== 'update') return false;
  const before = plan.current.get(path)?.acl;
  if (!isPublic(acl ?? (action === 'update' ? before : null) ?? OPEN_ACL)) return false;
  return before ? wasPublic === false || !isPublic(before) : wasPublic !== true;
}

function ancestorTexts(ancestors: readonly WriteTarget[]): string[] {
  const byAcl = new Map<string, string[]>();
  for (const { path, acl } of ancestors) {
    const text = (acl ?? OPEN_ACL).map(withoutHash).map(entryText).join();
    byAcl.set(text, [...(byAcl.get(text) ?? []), path]);
  }
  return [...byAcl].map(
    ([acl, paths]) => `missing ancestors will be created with the ACL ${acl}: ${paths.join(', ')}`,
  );
}

function lossTexts(plan: CopyPlan, lists: Lists): string[] {
  const { counters, hasExactWrites, announcement } = plan;
  const noVersions = hasExactWrites
    ? 'raising versions needs the admin permission'
    : `${WITHOUT_EXACT_WRITES} versions`;
  const rows: [paths: readonly string[], text: string][] = [
    [plan.lowVersions, `${noVersions}, so they stay lower in #`],
    [plan.unwrappedVersions, 'a data or ACL version has wrapped, and cannot be set in #'],
    [lists.lostTimes, `${WITHOUT_EXACT_WRITES} times, so # will have the present time`],
    [
      [...plan.lostTtls.keys()],
      'TTLs need extendedTypesEnabled=true on the destination, so # will become persistent',
    ],
    [
      lists.otherKinds,
      `the kind of an existing znode cannot be changed, so # ${announcement ? 'will' : 'may'} differ from the source in being a container or having a TTL`,
    ],
    [
      counters.filter(({ isRaised }) => !isRaised).map(({ path }) => path),
      'the sequence counter of # cannot be raised far enough, so new sequential children will sort before the copied ones, or repeat earlier numbers',
    ],
    [plan.skippedEphemerals, '# will not be copied, for being ephemeral'],
    [lists.expiring, '# can expire in the destination, as a container or by a TTL'],
    [lists.madePublic, '# will become readable by everyone'],
  ];
  const texts = rows.flatMap(([paths, text]) => {
    const amount = `${paths.length} ${paths.length === 1 ? 'znode' : 'znodes'}`;
    return paths.length === 0 ? [] : `${text.replace('#', amount)}: ${somePaths(paths)}`;
  });
  const writes = extraWritesOf(counters);
  if (writes > EXTRA_WRITES_MAX) texts.push(costText(writes));
  return plan.hidesKinds ? [HIDDEN_KINDS, ...texts] : texts;
}

function costText(writes: number): string {
  return `raising the sequence counters takes ${writes} extra writes, which create and delete children`;
}

/** Throws for the losses that need the user's consent. */
export function refuseLosses({ counters, lostTtls }: CopyPlan, choices: CopyChoices): void {
  const { force, plain, choiceText = (name) => `--${name}` } = choices;
  if (force || plain) return;
  const { acceptsLostKinds, keepsTimes } = rulesOfCommand(choices);
  const low = counters.filter(({ isRaised }) => !isRaised).map(({ path }) => path);
  const writes = extraWritesOf(counters);
  const problems: string[] = [];
  if (low.length > 0) problems.push(`sequence numbers would be issued again in ${somePaths(low)}`);
  if (writes > EXTRA_WRITES_MAX) problems.push(costText(writes));
  const code = problems.length > 0 ? 'lowCounter' : 'lostKind';
  if (!acceptsLostKinds && lostTtls.size > 0)
    problems.push(`${somePaths([...lostTtls.keys()])} would never expire`);
  if (problems.length === 0) return;
  const orPlain = keepsTimes ? '' : `, or ${choiceText('plain')} to copy only data and ACLs`;
  const advice = `use ${choiceText('force')} to accept that${orPlain}`;
  throw new SubtreeError(code, `${problems.join(', and ')}; nothing was written; ${advice}`);
}
