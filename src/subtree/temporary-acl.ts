/**
 * A parent's ACL may deny the creation of its children, such as `world:anyone:r`. The parent then
 * has one more entry, for the writing client alone, until its descendants exist.
 */
import { Perm } from '../protocol/constants.ts';
import { type Acl, isSameAcl } from './acl.ts';
import { hasCode } from './errors.ts';
import type { Change, Tree } from './tree.ts';

const TEMPORARY_PERMS = Perm.all & ~Perm.write;

export function letsAnyoneCreate(acl: Acl): boolean {
  return acl.some(({ scheme, perms }) => scheme === 'world' && perms & Perm.create);
}

/** Whether `current` is `wanted` with the entry that an interrupted write has left. */
export function hasTemporaryEntry(current: Acl, wanted: Acl): boolean {
  const added = current.slice(wanted.length);
  return (
    isSameAcl(current.slice(0, wanted.length), wanted) &&
    added.every(({ scheme, perms }) => scheme !== 'world' && perms === TEMPORARY_PERMS)
  );
}

export async function createWithTemporaryEntry(
  tree: Tree,
  create: Extract<Change, { kind: 'create' }>,
): Promise<void> {
  const attempt = (scheme: string, id: string): Promise<void> =>
    tree.commit([{ ...create, acl: [...create.acl, { scheme, id, perms: TEMPORARY_PERMS }] }]);
  try {
    await attempt('auth', '');
  } catch (error) {
    // Servers reject `auth` from a client that has not authenticated.
    const address = hasCode(error, 'invalidACL') ? await tree.ownAddress() : undefined;
    if (address === undefined) throw error;
    await attempt('ip', address);
  }
}
