/** Turns the targets of a plan into requests, as exactly as the destination allows. */

import { isWithin, parentPath } from '../base/path.ts';
import { latestVersion, versionAfter } from '../base/znode-version.ts';
import { OPEN_ACL } from '../protocol/acl.ts';
import { Perm } from '../protocol/constants.ts';
import { NOW } from '../protocol/exact.ts';
import { isSameAcl } from './acl.ts';
import { fitsOneRequest } from './batches.ts';
import { type LowCounter, numberAfter, type PlannedCounter, planSteps } from './counters.ts';
import { eachPaced } from './pace.ts';
import { isSameData } from './read.ts';
import { type CopyChoices, rulesOfCommand } from './rules.ts';
import type {
  ExactFields,
  LiveZnode,
  PlannedAcl,
  PlannedChange,
  TreeClient,
  Znode,
} from './tree.ts';
import {
  type AclVersionSteps,
  aclVersionSteps,
  needsWrap,
  wrappingWrites,
} from './version-wrap.ts';

/** What happens to one znode of the destination. A null ACL leaves an existing one as it is. */
export interface WriteTarget extends Znode {
  action: 'create' | 'update' | 'unchanged' | 'skip';
  current: LiveZnode | null;
  lifetime?: Znode['lifetime'];
  /** Whether everyone may read the source. Null if a dump does not say. */
  readonly wasPublic: boolean | null;
  /** An interrupted run has created it, and this client cannot read it. */
  isRecreated?: boolean;
}

/** What the planner has found out about the destination. */
export interface Destination {
  readonly tree: TreeClient;
  readonly root: string;
  /** The znodes that were read. */
  readonly current: ReadonlyMap<string, LiveZnode>;
  readonly hasExactWrites: boolean;
  readonly acceptsTtls: boolean;
}

export interface ZnodeWrites {
  /** Parents are created before their children. */
  readonly changes: readonly PlannedChange[];
  /** The counters of sequential children, and those that are raised step by step afterwards. */
  readonly counters: readonly PlannedCounter[];
  /** They are set last, because they may deny the other writes. */
  readonly acls: readonly PlannedAcl[];
  /** Znodes whose versions stay too low, because only ordinary writes are possible. */
  readonly lowVersions: readonly string[];
  /** Znodes whose versions stay too low, because they cannot be made to wrap. */
  readonly unwrappedVersions: readonly string[];
}

type Writes = { -readonly [K in keyof ZnodeWrites]: ZnodeWrites[K][number][] };
type ExactTarget = ExactFields & { readonly advancesParent: boolean };

interface Family {
  least: number;
  created: number;
  /** Whether a new child advances the counter. */
  advances: boolean;
}

export function needsSetAcl({ action, acl, current }: WriteTarget): boolean {
  return action === 'update' && acl !== null && !isSameAcl(acl, current?.acl ?? acl);
}

function setsData({ action, data, current }: WriteTarget): boolean {
  return action === 'update' && !isSameData(data, current?.data ?? null);
}

export async function writesOf(
  targets: readonly WriteTarget[],
  { tree, root, hasExactWrites }: Destination,
  choices: CopyChoices,
): Promise<ZnodeWrites> {
  const { makesEqual, restores } = rulesOfCommand(choices);
  const families = await familiesOf(targets, (parent) => !restores && !isWithin(parent, root));
  const all: Writes = {
    changes: [],
    counters: [],
    acls: [],
    lowVersions: [],
    unwrappedVersions: [],
  };
  const lowCounters: LowCounter[] = [];
  let exact: ExactTarget = { counter: 0, stat: undefined, advancesParent: true };
  await eachPaced(targets, (target) => {
    const { path, current, stat, counter } = target;
    const family = families.get(path);
    const { least = 0, created = 0 } = family ?? {};
    const wanted = counter ?? least;
    const before = current?.counter ?? 0;
    const isLow = wanted > before + created;
    const mayRaise = current === null || ((current.perms ?? 0) & Perm.admin) !== 0;
    const advancesParent = families.get(parentPath(path))?.advances ?? true;
    const canBeExact = hasExactWrites && (counter !== undefined || isLow || !advancesParent);
    // Neighbours without a stat mostly share one object.
    if (wanted !== exact.counter || stat !== exact.stat || advancesParent !== exact.advancesParent)
      exact = { counter: wanted, stat, advancesParent };
    const own = canBeExact && mayRaise ? exact : undefined;
    if (current === null) addCreation(all, tree, target, own);
    else addUpdate(all, tree, target, current, own);
    const isSet = canBeExact && (mayRaise || before >= wanted);
    if (family !== undefined) family.advances = !isSet || (before > wanted && !makesEqual);
    if (isSet && least > before + created && wanted >= least)
      all.counters.push({ path, next: wanted, steps: 0, isRaised: true });
    if (!isSet && isLow)
      lowCounters.push({ path, value: before + created, least: Math.min(least, wanted), wanted });
  });
  return { ...all, counters: all.counters.concat(planSteps(lowCounters)) };
}

async function familiesOf(
  targets: readonly WriteTarget[],
  advances: (parent: string) => boolean,
): Promise<Map<string, Family>> {
  const families = new Map<string, Family>();
  await eachPaced(targets, ({ path, action, isRecreated }) => {
    if (path === '/') return;
    const parent = parentPath(path);
    const family = families.get(parent) ?? { least: 0, created: 0, advances: advances(parent) };
    families.set(parent, family);
    family.least = Math.max(family.least, numberAfter(path));
    if (action === 'create' && !isRecreated) family.created++;
  });
  return families;
}

function addCreation(
  all: Writes,
  tree: TreeClient,
  { path, data, acl, lifetime, stat, isRecreated }: WriteTarget,
  exact: ExactTarget | undefined,
): void {
  const { version = 0, aversion = 0 } = stat ?? {};
  const create = { kind: 'create', path, data, acl: acl ?? OPEN_ACL, lifetime, exact } as const;
  if (exact === undefined && (version !== 0 || aversion !== 0)) all.lowVersions.push(path);
  if (isRecreated) {
    // The parent has counted this child already.
    const counted = { counter: 0, ...exact, advancesParent: false };
    all.changes.push({ ...create, replaces: true, exact: counted });
  } else if (exact === undefined || fitsOneRequest(tree, [create])) all.changes.push(create);
  else {
    // An exact create is a little longer, so data at the limit needs the ordinary one.
    all.changes.push({ ...create, exact: undefined });
    if (exact.counter > 0 || stat !== undefined) all.changes.push({ kind: 'raise', path, exact });
    if (version < 0 || aversion < 0) all.unwrappedVersions.push(path);
  }
}

/** The versions that exact writes give an existing znode. Neither is ever lowered. */
export function versionsAfter(
  target: WriteTarget,
  { stat: own }: LiveZnode,
): { readonly version: number; readonly acl: AclVersionSteps } {
  const wanted = (target.action !== 'skip' && target.stat) || own;
  const written = setsData(target) ? versionAfter(own.version) : own.version;
  const acl = target.acl === null ? 'unknown' : needsSetAcl(target) ? 'differs' : 'same';
  return {
    version: latestVersion(written, wanted.version),
    acl: aclVersionSteps(own.aversion, wanted.aversion, acl),
  };
}

/** Every write to an existing znode has the time of the write. */
function addUpdate(
  all: Writes,
  tree: TreeClient,
  target: WriteTarget,
  current: LiveZnode,
  wanted: ExactFields | undefined,
): void {
  const { path, data, action } = target;
  const acl = target.acl ?? OPEN_ACL;
  const { version, aversion } = current.stat;
  const after = versionsAfter(target, current);
  const isSet = setsData(target);
  const isLow =
    after.version !== (isSet ? versionAfter(version) : version) ||
    after.acl.result !== (needsSetAcl(target) ? versionAfter(aversion) : aversion);
  if (wanted === undefined || !(isLow || wanted.counter > current.counter)) {
    if (isSet) all.changes.push({ kind: 'set', path, data, version });
    if (needsSetAcl(target)) all.acls.push({ path, acl, aversion });
    if (isLow) all.lowVersions.push(path);
    return;
  }
  const stat = { version: after.version, aversion: after.acl.raised, ctime: NOW, mtime: NOW };
  const exact = { counter: wanted.counter, stat: isLow ? stat : undefined };
  const wrap = needsWrap(version, after.version) ? wrappingWrites(path, data, version, exact) : [];
  const mayWrap =
    (current.perms ?? 0) & Perm.write && wrap.every((one) => fitsOneRequest(tree, [one]));
  if (wrap.length > 0 && mayWrap) all.changes.push(...wrap);
  else if (isSet) all.changes.push({ kind: 'set', path, data, version, exact });
  else all.changes.push({ kind: 'raise', path, exact });
  if (after.acl.setsAcl) {
    const wrapped = { ...exact, stat: { ...stat, aversion: after.acl.result } };
    const raise = after.acl.raisesAgain ? wrapped : undefined;
    all.acls.push({ path, acl, aversion: after.acl.raised, raise });
  }
  const staysPositive =
    action !== 'skip' && needsWrap(after.acl.result, target.stat?.aversion ?? 0);
  if ((wrap.length > 0 && !mayWrap) || staysPositive) all.unwrappedVersions.push(path);
}
