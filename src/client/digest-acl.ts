import { sha1 } from '../base/sha1.ts';
import { utf8Encode } from '../base/utf8.ts';
import { type AclEntry, lacksHash } from '../protocol/acl.ts';
import { Perm } from '../protocol/constants.ts';
import { checkOptions, checkValue, Option, satisfying, warnOnce } from './options.ts';

export interface DigestAclOptions {
  readonly user: string;
  readonly password: string;
  /** A sum of {@link Perm} bits. Default: `Perm.all`. */
  readonly perms?: number | undefined;
}

/**
 * An ACL for the clients that log in with the scheme `digest` as `user:password`. It holds the
 * SHA-1 hash, so the servers must have the default `DigestAuthenticationProvider.digestAlg`.
 */
export function digestAcl(options: DigestAclOptions): AclEntry[] {
  const perms = satisfying(
    'a sum of Perm bits, such as Perm.all',
    (value) => value === ((value as number) & Perm.all),
  );
  const checked = checkOptions('digestAcl', options, {
    user: Option.any,
    password: Option.any,
    perms,
  });
  // The error must not show a user with a colon, because a password may follow that.
  if (typeof checked.user !== 'string' || checked.user.includes(':'))
    throw new TypeError('digestAcl: user must be a string without a colon');
  const { user } = checked;
  // YAML and JSON deliver a password of digits as a number.
  const password =
    typeof checked.password === 'number' ? String(checked.password) : checked.password;
  checkValue('digestAcl', 'password', password, Option.string);
  const hash = btoa(String.fromCharCode(...sha1(utf8Encode(`${user}:${password}`))));
  return [{ scheme: 'digest', id: `${user}:${hash}`, perms: checked.perms ?? Perm.all }];
}

/**
 * A server stores `user:password` as if it were `user:hash`, and then admits no login as that user.
 * One warning for each operation is enough: a program makes the mistake for all its users.
 */
export function warnOfMissingHash(operation: string, entry: AclEntry): void {
  // An id without a colon may be a bare password, and the server refuses it.
  if (!lacksHash(entry) || !entry.id.includes(':')) return;
  warnOnce(
    'QUOLL_DIGEST_NOT_HASHED',
    `${operation}: the digest ACL of the user ${JSON.stringify(entry.id.split(':')[0])} has no password hash after the colon, so it admits no login; make the ACL with digestAcl({ user, password })`,
    `digest ${operation}`,
  );
}
