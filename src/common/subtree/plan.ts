/** The planner: every copy, move, load and undo turns its source into writes here. */

import { isWithin, parentPath } from '../base/path.ts';
import { lacksHash, OPEN_ACL } from '../protocol/acl.ts';
import { Perm } from '../protocol/constants.ts';
import type { ExactAnnouncement, GuardInfo } from '../protocol/exact.ts';
import { type Ancestor, planAncestors } from './ancestors.ts';
import type { Destination, WriteTarget } from './changes.ts';
import { type Comparison, compare, targetOf } from './compare.ts';
import { withDeniedSteps } from './counters.ts';
import { isRedacted, userOf } from './digest.ts';
import { hasCode, SubtreeError } from './errors.ts';
import { guardedError, guardsOf } from './guard.ts';
import { eachPaced, mapPaced } from './pace.ts';
import { checkPath, checkWritable, rebase } from './paths.ts';
import { PhaseRunner } from './phase-runner.ts';
import { probe } from './probe.ts';
import { findZnode, isSameData, type Subtree } from './read.ts';
import { COMMANDS, type CopyChoices, type CopyCommand, rulesOfCommand } from './rules.ts';
import {
  isRecreation,
  type LiveZnode,
  requestBytes,
  type SubtreeLocation,
  type TreeClient,
  type Znode,
} from './tree.ts';
import { checkRecreatable, unreadableError } from './unreadable.ts';

/** What the caller knows already. */
export interface Known {
  /** All znodes of the destination, parents first. A command that deletes needs them. */
  readonly current?: ReadonlyMap<string, LiveZnode>;
  /** Those that `current` lacks, because this client cannot read them. */
  readonly unreadable?: ReadonlySet<string>;
  /** How to create the ancestors of the destination, if they are missing. */
  readonly ancestors?: readonly Ancestor[];
}

/** Its targets start with the missing ancestors of the destination. */
export interface CopyPlan extends Comparison, Destination {
  readonly command: CopyCommand;
  /** The paths of the source's ephemeral znodes that are left out. */
  readonly skippedEphemerals: readonly string[];
  /** The source does not say which znodes are containers or have a TTL. */
  readonly hidesKinds: boolean;
  readonly announcement: ExactAnnouncement | null;
  /** The guards of an interrupted run, which this one takes over. */
  readonly inherited: readonly string[];
  /** One guard of this path covers all changes. Without it, only new subtrees are guarded. */
  readonly whole?: string;
  /** What the user should know, besides the losses. */
  readonly notes: readonly string[];
}

/** Compares a subtree with its destination. It changes nothing, and throws for a conflict. */
export async function planCopy(
  source: Subtree,
  { tree, path: root }: SubtreeLocation,
  choices: CopyChoices,
  known: Known = {},
): Promise<CopyPlan> {
  const { command = 'cp' } = choices;
  const { replaces } = rulesOfCommand(choices);
  checkPath(root);
  const skippedEphemerals: string[] = [];
  const wanted = await mapPaced(source.znodes, (znode) => {
    if (!znode.isEphemeral || choices.ephemerals === 'persist')
      return checked(tree, targetOf(znode, rebase(znode.path, source.root, root), choices));
    skippedEphemerals.push(znode.path);
    return null;
  });
  await tree.sync();
  const announcement = await tree.announcement();
  const guards = inheritedGuards(tree, announcement, root, wanted, command);
  const own = guards.filter(({ label }) => label === command);
  const unreadable = new Set(known.unreadable);
  const current =
    known.current ?? (await readExisting(tree, wanted, choices, announcement !== null, unreadable));
  await checkRecreatable(unreadable, wanted, own);
  const above =
    wanted[0] &&
    (await planAncestors(tree, wanted[0], known.ancestors ?? [], current.get(root), own[0]));
  const { missing = [], unclosed = [] } = above ?? {};
  const targets = missing.map((znode) => targetOf(znode, znode.path, choices)).concat(wanted);
  let createsTtl = false;
  await eachPaced(targets, (target) => {
    const { path, lifetime = {} } = target;
    createsTtl ||= 'ttlMs' in lifetime && (replaces || !current.has(path));
    if (unreadable.has(path)) target.isRecreated = true;
  });
  const hasExactWrites = announcement?.writes === true;
  const acceptsTtls = !createsTtl || (await hasTtlsEnabled(tree));
  const to = { tree, root, current, hasExactWrites, acceptsTtls };
  const comparison = await compare(targets, to, choices);
  for (const change of comparison.changes.filter(isRecreation))
    if (requestBytes(tree, [change]) > tree.requestBytesMax)
      throw unreadableError(change.path, wanted);
  return {
    ...to,
    ...comparison,
    counters: await withDeniedSteps(to, comparison),
    acls: unclosed.concat(comparison.acls),
    command,
    skippedEphemerals,
    hidesKinds: source.hidesKinds === true && !choices.plain,
    announcement,
    inherited: guards.map(({ path }) => path),
    notes: [],
  };
}

function checked(tree: TreeClient, znode: WriteTarget): WriteTarget {
  const { path, data, acl } = znode;
  checkWritable(tree, path);
  const entry = acl?.find(lacksHash);
  if (entry !== undefined) {
    // An id without a user may be a password.
    const user = entry.id.includes(':') ? `the digest user ${userOf(entry.id)}` : 'a digest user';
    const message = `the ACL for ${path} has no password hash for ${user}, who would be locked out; correct it, or leave ACLs out`;
    throw new SubtreeError('invalidACL', message);
  }
  const bytes = requestBytes(tree, [{ kind: 'create', path, data, acl: acl ?? OPEN_ACL }]);
  if (bytes > tree.requestBytesMax) {
    const message = `${path} needs a request of ${bytes} bytes, and the limit is ${tree.requestBytesMax}`;
    throw new SubtreeError('tooLarge', message);
  }
  return znode;
}

/** A run takes over only the guards of subtrees that it completes. */
function inheritedGuards(
  tree: TreeClient,
  announcement: ExactAnnouncement | null,
  root: string,
  wanted: readonly Znode[],
  label: CopyCommand,
): GuardInfo[] {
  return guardsOf(tree, announcement).flatMap((guard) => {
    const { path } = guard;
    if (path !== root && isWithin(root, path)) throw guardedError(guard);
    if (!isWithin(path, root)) return [];
    if (!COMMANDS[label].restores && !wanted.some((znode) => znode.path === path)) return [];
    if (guard.label !== label && (guard.isSessionOpen || guard.blocksReads))
      throw guardedError(guard);
    return guard;
  });
}

/** Adds the znodes that it cannot compare to `unreadable`. */
async function readExisting(
  tree: TreeClient,
  wanted: readonly Znode[],
  choices: CopyChoices,
  isExact: boolean,
  unreadable: Set<string>,
): Promise<Map<string, LiveZnode>> {
  const { existing = 'refuse' } = choices;
  const current = new Map<string, LiveZnode>();
  const children = new Map<string, Znode[]>();
  const runner = new PhaseRunner(choices, 'compare', wanted.length);
  for (let level = wanted.slice(0, 1); level.length > 0; ) {
    await runner.each(level, async ({ path, data, acl, isEphemeral }) => {
      const znode = await findZnode(tree, path, true, isExact).catch((error: unknown) => {
        if (!hasCode(error, 'noAuth')) throw error;
        unreadable.add(path);
        return null;
      });
      if (znode === null) return;
      if (existing === 'refuse') throw new SubtreeError('nodeExists', `${path} already exists`);
      // It would take the copy with it when its session ends.
      if (znode.isEphemeral && !isEphemeral && existing !== 'skip') {
        throw new SubtreeError('conflict', `${path} is ephemeral; nothing was written`);
      }
      const mayBeSame = acl && znode.acl?.some(isRedacted) && isSameData(data, znode.data);
      // An admin sees `user:x` only if that is the stored id, which `overwrite` can correct.
      const mayCorrect = existing === 'overwrite' && (znode.perms ?? Perm.admin) & Perm.admin;
      if (mayBeSame && existing !== 'skip' && !mayCorrect) unreadable.add(path);
      else current.set(path, znode);
    });
    if (current.size > 0 && children.size === 0) {
      await eachPaced(wanted.slice(1), (znode) => {
        const parent = parentPath(znode.path);
        if (children.get(parent)?.push(znode) === undefined) children.set(parent, [znode]);
      });
    }
    level = level.flatMap(({ path }) => (current.has(path) && children.get(path)) || []);
  }
  return current;
}

/** A server checks the kind of a znode before its path and ACL, but after a guard. */
export async function hasTtlsEnabled(tree: TreeClient): Promise<boolean> {
  const timed = { path: '/.quoll-ttl', data: null, acl: OPEN_ACL, lifetime: { ttlMs: 1 } };
  return (await probe(tree, [{ kind: 'create', ...timed }], 'unimplemented')) === null;
}
