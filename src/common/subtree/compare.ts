/** The part of the planner that sends no request: what happens to each znode of the destination. */

import { parentPath } from '../base/path.ts';
import { ANY_VERSION, compareVersions } from '../base/znode-version.ts';
import { NOW } from '../protocol/exact.ts';
import { isPublic, isSameAcl } from './acl.ts';
import { type Destination, type WriteTarget, writesOf, type ZnodeWrites } from './changes.ts';
import { SubtreeError } from './errors.ts';
import { eachPaced, mapPaced } from './pace.ts';
import { somePaths, withAncestors } from './paths.ts';
import { isSameData } from './read.ts';
import { type CopyChoices, rulesOfCommand } from './rules.ts';
import { hasTemporaryEntry } from './temporary-acl.ts';
import type { LiveZnode, PlannedChange, Stamps, Znode } from './tree.ts';
import { needsWrap } from './version-wrap.ts';

export interface Comparison extends ZnodeWrites {
  /** Parents before children. */
  readonly targets: readonly WriteTarget[];
  /** The znodes that are deleted first, and may be created again. Children come first. */
  readonly replaced: readonly LiveZnode[];
  /** The other znodes that the source lacks, which are deleted last. Children come first. */
  readonly surplus: readonly LiveZnode[];
  /** The TTLs that the destination refuses, by path. These znodes become persistent. */
  readonly lostTtls: ReadonlyMap<string, number>;
}

/** What a copy keeps of a znode, as the target for a destination that lacks it. */
export function targetOf(znode: Znode, path: string, choices: CopyChoices): WriteTarget {
  const { data, acl, isEphemeral } = znode;
  const { plain, exact } = choices;
  const stat = plain ? undefined : znode.stat;
  return {
    path,
    data,
    acl: choices.acl === false ? null : acl,
    isEphemeral,
    lifetime: plain ? undefined : znode.lifetime,
    counter: plain ? undefined : znode.counter,
    stat: exact || rulesOfCommand(choices).keepsTimes ? stat : withoutTimes(stat),
    wasPublic: acl && isPublic(acl),
    action: 'create',
    current: null,
  };
}

/** Applications use versions as counters, as Kafka does with `/brokers/seqid`. */
function withoutTimes(stat: Stamps | undefined): Stamps | undefined {
  if (stat === undefined || (stat.version === 0 && stat.aversion === 0)) return undefined;
  return { version: stat.version, aversion: stat.aversion, ctime: NOW, mtime: NOW };
}

/** Completes the targets, and chooses their requests. Both sides list parents before children. */
export async function compare(
  targets: readonly WriteTarget[],
  to: Destination,
  choices: CopyChoices,
): Promise<Comparison> {
  const { replaces } = rulesOfCommand(choices);
  const replacedPaths = new Set<string>();
  const lostTtls = new Map<string, number>();
  const conflicts: string[] = [];
  await eachPaced(targets, (target) => {
    const { path, lifetime } = target;
    const current = to.current.get(path);
    // The root may be a chroot that an administrator has made, so it is only ever raised.
    if (current && replaces && path !== to.root)
      if (replacedPaths.has(parentPath(path)) || !canBecome(current, target))
        replacedPaths.add(path);
    if (current && !replacedPaths.has(path)) {
      target.current = current;
      target.action = actionOf(target, current, choices);
      if (target.action === 'skip') conflicts.push(path);
    } else if (!to.acceptsTtls && lifetime !== undefined && 'ttlMs' in lifetime) {
      lostTtls.set(path, lifetime.ttlMs);
      target.lifetime = undefined;
    }
  });
  if (conflicts.length > 0 && choices.existing !== 'skip') {
    const message = `the destination has other data or ACLs at ${somePaths(conflicts)}; nothing was written`;
    throw new SubtreeError('conflict', message);
  }
  const { replaced, surplus } = await doomedOf(targets, to, replacedPaths, choices);
  const writes = await writesOf(targets, to, choices);
  const changes = (await deletionsOf(replaced)).concat(writes.changes, await deletionsOf(surplus));
  return { ...writes, changes, targets, replaced, surplus, lostTtls };
}

function actionOf(
  { data, acl }: Znode,
  current: LiveZnode,
  { existing }: CopyChoices,
): WriteTarget['action'] {
  if (isSameData(data, current.data)) {
    if (!acl || !current.acl || isSameAcl(acl, current.acl)) return 'unchanged';
    if (hasTemporaryEntry(current.acl, acl)) return 'update';
  }
  return existing === 'overwrite' ? 'update' : 'skip';
}

/** An ephemeral znode belongs to its session, so it stays, and so do its ancestors. */
async function doomedOf(
  targets: readonly WriteTarget[],
  { current }: Destination,
  replacedPaths: Set<string>,
  choices: CopyChoices,
): Promise<Record<'replaced' | 'surplus', LiveZnode[]>> {
  const replaced: LiveZnode[] = [];
  const surplus: LiveZnode[] = [];
  if (!rulesOfCommand(choices).makesEqual || choices.keepsNew) return { replaced, surplus };
  const kept = await mapPaced(targets, (target) => target.current);
  if (kept.length === current.size) return { replaced, surplus };
  const held = await mapPaced(current.values(), (one) => (one.isEphemeral ? one.path : null));
  const staying = withAncestors(held);
  await eachPaced(kept, ({ path }) => staying.add(path));
  await eachPaced(current.values(), (znode) => {
    if (staying.has(znode.path)) return;
    if (replacedPaths.has(parentPath(znode.path))) replacedPaths.add(znode.path);
    (replacedPaths.has(znode.path) ? replaced : surplus).push(znode);
  });
  return { replaced: replaced.reverse(), surplus: surplus.reverse() };
}

function deletionsOf(doomed: readonly LiveZnode[]): Promise<PlannedChange[]> {
  return mapPaced(doomed, ({ path, stat }) => ({ kind: 'delete', path, version: stat.version }));
}

export function isSameKind({ lifetime: a }: Znode, { lifetime: b }: Znode): boolean {
  return a === b || JSON.stringify(a) === JSON.stringify(b);
}

/** False if the source was deleted and created again, because nothing can be lowered. */
export function canBecome(copy: LiveZnode, target: Znode): boolean {
  const { stat: own } = copy;
  const { stat = own, acl, counter = 0 } = target;
  const setsAcl = acl !== null && copy.acl !== null && !isSameAcl(acl, copy.acl);
  // A setACL can neither require nor produce -1, and nothing else makes the version wrap.
  if (setsAcl && (own.aversion === ANY_VERSION || stat.aversion === ANY_VERSION)) return false;
  if (acl === null && needsWrap(own.aversion, stat.aversion)) return false;
  return (
    own.ctime === stat.ctime &&
    (copy.lifetime === undefined || isSameKind(copy, target)) &&
    compareVersions(stat.version, own.version) >= Number(!isSameData(copy.data, target.data)) &&
    compareVersions(stat.aversion, own.aversion) >= Number(setsAcl) &&
    copy.counter <= Math.max(counter, stat.numChildren ?? 0)
  );
}
