/**
 * A parent's ACL may deny the creation of its children, such as `world:anyone:r`. The parent then
 * has one more entry, for the writing client alone, until its descendants exist.
 */

import { parentPath } from '../base/path.ts';
import type { AclEntry } from '../protocol/acl.ts';
import { Perm } from '../protocol/constants.ts';
import { type AclList, isOpenFor, isSameAcl } from './acl.ts';
import { SubtreeError } from './errors.ts';
import { eachPaced, mapPaced } from './pace.ts';
import { probe } from './probe.ts';
import type { PlannedAcl, PlannedChange, TreeClient } from './tree.ts';

type Create = Extract<PlannedChange, { kind: 'create' }>;

const TEMPORARY_PERMS = Perm.all & ~Perm.write;

/** Whether `current` is `wanted` with the entry that an interrupted write has left. */
export function hasTemporaryEntry(current: AclList, wanted: AclList): boolean {
  const added = current.slice(wanted.length);
  return (
    isSameAcl(current.slice(0, wanted.length), wanted) &&
    added.every(({ scheme, perms }) => scheme !== 'world' && perms === TEMPORARY_PERMS)
  );
}

/** The new znodes that get children, and whose ACL may deny that. */
export async function closedParents(changes: readonly PlannedChange[]): Promise<Set<Create>> {
  const closed = new Map<string, Create>();
  const parents = new Set<Create>();
  await eachPaced(changes, (change) => {
    if (change.kind !== 'create') return;
    const parent = closed.size === 0 ? undefined : closed.get(parentPath(change.path));
    if (parent !== undefined) parents.add(parent);
    if (!isOpenFor(change.acl, Perm.create)) closed.set(change.path, change);
  });
  return parents;
}

/** The same changes, with the entry in each new parent that needs it, and the final ACLs. */
export async function withTemporaryEntries(
  tree: TreeClient,
  changes: readonly PlannedChange[],
): Promise<{ opened: readonly PlannedChange[]; closing: PlannedAcl[] }> {
  const parents = await closedParents(changes);
  const first = changes.find(({ kind }) => kind === 'create');
  const closing: PlannedAcl[] = [];
  if (first === undefined || parents.size === 0) return { opened: changes, closing };
  const entry = await ownEntry(tree, first.path);
  const opened = await mapPaced(changes, (change) => {
    if (change.kind !== 'create' || !parents.has(change)) return change;
    let { path, acl, exact } = change;
    // Removing the entry adds one.
    if (exact?.stat)
      exact = { ...exact, stat: { ...exact.stat, aversion: (exact.stat.aversion - 1) | 0 } };
    closing.push({ path, acl, aversion: exact?.stat?.aversion ?? 0 });
    return { ...change, acl: [...acl, entry], exact };
  });
  return { opened, closing };
}

/** Servers reject `auth` from a client that has not authenticated. */
async function ownEntry(tree: TreeClient, path: string): Promise<AclEntry> {
  const entry = { scheme: 'auth', id: '', perms: TEMPORARY_PERMS };
  const create: PlannedChange = { kind: 'create', path, data: null, acl: [entry] };
  if ((await probe(tree, [create], 'invalidACL')) === null) return entry;
  const address = await tree.ownAddress();
  if (address !== undefined) return { ...entry, scheme: 'ip', id: address };
  throw new SubtreeError(
    'invalidACL',
    `cannot create ${path}: the ACL of a new parent may deny the creation of its children, and a temporary entry needs an authenticated client or ZooKeeper 3.7. Authenticate, or copy without the ACLs`,
  );
}
