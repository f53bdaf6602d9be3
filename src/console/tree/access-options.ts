import type { AclItem } from '../../server/admin/http/api-types.ts';

interface AccessOption {
  name: 'last' | 'parent' | 'auth' | 'world';
  acl: AclItem[];
}

/** An `ip` entry with the prefix length 0 matches every address. */
export function isPublic(acl: readonly AclItem[]): boolean {
  return acl.some(
    ({ scheme, id, perms }) =>
      perms.includes('r') && (scheme === 'world' || (scheme === 'ip' && /\/0+$/.test(id))),
  );
}

/** Without the admin permission, the server shows each password hash as `x`. */
function isWhole(acl: AclItem[] | null): acl is AclItem[] {
  return acl?.every(({ scheme, id }) => scheme !== 'digest' || !id.endsWith(':x')) === true;
}

/**
 * The ACLs that a new znode can get. An ACL is null if it is not known. Only the one that the znode
 * `inherits` is ever preferred, because any other may grant more than that.
 */
export function accessOptions(
  parent: AclItem[] | null,
  last: AclItem[] | null,
  inherits: 'last' | 'parent',
): { options: AccessOption[]; preferred: AccessOption['name'] | null } {
  const options: AccessOption[] = [];
  if (isWhole(last)) options.push({ name: 'last', acl: last });
  if (isWhole(parent)) options.push({ name: 'parent', acl: parent });
  options.push(
    { name: 'auth', acl: [{ scheme: 'auth', id: '', perms: 'cdrwa' }] },
    { name: 'world', acl: [{ scheme: 'world', id: 'anyone', perms: 'cdrwa' }] },
  );
  return { options, preferred: options.some(({ name }) => name === inherits) ? inherits : null };
}
