/**
 * A parent's ACL may deny the creation of its children, such as `world:anyone:r`. The parent then
 * has one more entry, for the writing client alone, until its descendants exist.
 */

import { parentPath } from '../base/path.ts';
import type { AclEntry } from '../protocol/acl.ts';
import { Perm } from '../protocol/constants.ts';
import { type AclList, isSameAcl } from './acl.ts';
import { hasCode, SubtreeError, unless } from './errors.ts';
import { eachPaced, mapPaced } from './pace.ts';
import type { PlannedChange, TreeClient } from './tree.ts';

type Create = Extract<PlannedChange, { kind: 'create' }>;

const TEMPORARY_PERMS = Perm.all & ~Perm.write;

function letsAnyoneCreate(acl: AclList): boolean {
  return acl.some(({ scheme, perms }) => scheme === 'world' && perms & Perm.create);
}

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
    if (!letsAnyoneCreate(change.acl)) closed.set(change.path, change);
  });
  return parents;
}

/** The temporary entries of one write. */
export class TemporaryAcls {
  /** The parents that have one, with the ACL version that they were created with. */
  readonly aversions: Map<string, number> = new Map();
  private readonly tree: TreeClient;

  constructor(tree: TreeClient) {
    this.tree = tree;
  }

  /** The same changes, with the entry in each new parent that needs it. */
  async open(changes: readonly PlannedChange[]): Promise<PlannedChange[]> {
    const parents = await closedParents(changes);
    const first = changes.find(({ kind }) => kind === 'create');
    if (first === undefined || parents.size === 0) return changes.slice();
    const entry = await this.ownEntry(first.path);
    return mapPaced(changes, (change) =>
      change.kind === 'create' && parents.has(change) ? this.withEntry(change, entry) : change,
    );
  }

  private withEntry(create: Create, entry: AclEntry): Create {
    let { exact } = create;
    // Removing the entry adds one.
    if (exact?.stat)
      exact = { ...exact, stat: { ...exact.stat, aversion: (exact.stat.aversion - 1) | 0 } };
    this.aversions.set(create.path, exact?.stat?.aversion ?? 0);
    return { ...create, acl: [...create.acl, entry], exact };
  }

  /** Servers reject `auth` from a client that has not authenticated. */
  private async ownEntry(path: string): Promise<AclEntry> {
    const entry = { scheme: 'auth', id: '', perms: TEMPORARY_PERMS };
    const create: PlannedChange = { kind: 'create', path, data: null, acl: [entry] };
    try {
      // The second create cannot succeed.
      await unless(
        this.tree.commit([create, create]),
        'nodeExists',
        'noNode',
        'noAuth',
        'quotaExceeded',
      );
      return entry;
    } catch (error) {
      if (!hasCode(error, 'invalidACL')) throw error;
    }
    const address = await this.tree.ownAddress();
    if (address !== undefined) return { ...entry, scheme: 'ip', id: address };
    throw new SubtreeError(
      'invalidACL',
      `cannot create ${path}: the ACL of a new parent may deny the creation of its children, and a temporary entry needs an authenticated client or ZooKeeper 3.7. Authenticate, or copy without the ACLs`,
    );
  }
}
