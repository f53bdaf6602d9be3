import { createHash, type Hash } from 'node:crypto';
import { INVISIBLE_MARK } from '../base/text-file.ts';
import { type AclEntry, lacksHash } from '../protocol/acl.ts';
import type { AclList } from './acl.ts';
import { SubtreeError } from './errors.ts';

/** For a message that quotes what a user typed: hides the rest of a digest id after the user. */
export function withoutPasswords(text: string): string {
  return text.replace(/(\bdigest:(?:[^:\s]*:)?)\S*[^\s'"]/g, '$1***');
}

/** Servers replace the hash with `x` for a reader without the admin permission. */
export function isRedacted({ scheme, id }: AclEntry): boolean {
  return scheme === 'digest' && /^[^:]*:x$/.test(id);
}

export function withoutHash(entry: AclEntry): AclEntry {
  return entry.scheme === 'digest' ? { ...entry, id: `${userOf(entry.id)}:x` } : entry;
}

export function userOf(id: string): string {
  return id.split(':', 1)[0] ?? '';
}

function newHash(algorithm: string): Hash {
  return createHash(algorithm.replace(/^sha-/i, 'sha').replace('/', '-'));
}

/** An id that is revoked may have any password, because ZooKeeper and version 0.11.0 allow any. */
export type DigestUse = 'grant' | 'revoke';

/** What an argument, a line of `--auth-file` or a terminal would change, drop or refuse. */
const UNPORTABLE: readonly (readonly [RegExp, string])[] = [
  [/[\r\n]/, 'has a line break; remove it'],
  [/[\cZ\uFEFF]/, INVISIBLE_MARK],
  [/\0/, 'has a zero byte; remove it'],
  [/[\uFFFD\p{Cs}]/u, 'is not UTF-8, or has the replacement character U+FFFD; give it in UTF-8'],
  [/\s$/, 'has a blank at its end, which a file of credentials would drop; remove it'],
];

/** `user:hash`, as ACLs store it. Refuses a password that some way to log in cannot deliver. */
export function digestId(
  user: string,
  password: string,
  algorithm: string,
  use: DigestUse = 'grant',
): string {
  const [, problem] = UNPORTABLE.find(([pattern]) => pattern.test(password)) ?? [];
  if (problem !== undefined && use === 'grant')
    throw new SubtreeError('invalidACL', `the password ${problem}`);
  return `${user}:${newHash(algorithm).update(`${user}:${password}`).digest('base64')}`;
}

/** Returns a test for digest entries whose hash has the length of this algorithm's. */
export function hashTest(algorithm: string): (entry: AclEntry) => boolean {
  const pattern = new RegExp(`^[^:]*:.{${newHash(algorithm).digest('base64').length}}$`);
  return (entry) => entry.scheme === 'digest' && pattern.test(entry.id) && !lacksHash(entry);
}

/** A generated password is often base64, and then looks like the hash of another algorithm. */
export function isAmbiguous(entry: AclEntry, algorithm = 'SHA1'): boolean {
  return entry.scheme === 'digest' && !lacksHash(entry) && !hashTest(algorithm)(entry);
}

/**
 * Replaces each digest id `user:password` with `user:hash`, and keeps ids that are hashed already.
 * `algorithm` is the servers' `DigestAuthenticationProvider.digestAlg`.
 */
export function hashPasswords(
  acl: AclList,
  algorithm = 'SHA1',
  use: DigestUse = 'grant',
): AclEntry[] {
  const hasOwnHash = hashTest(algorithm);
  return acl.map((entry) => {
    if (entry.scheme !== 'digest') return entry;
    const [, user, secret = ''] = /^([^:]*):(.+)$/s.exec(entry.id) ?? [];
    if (user === undefined || isRedacted(entry)) {
      const problem = user === undefined ? 'has no password' : 'has a hidden hash';
      const message = `a digest id ${problem}; give user:password or user:hash`;
      throw new SubtreeError('invalidACL', message);
    }
    return hasOwnHash(entry) ? entry : { ...entry, id: digestId(user, secret, algorithm, use) };
  });
}
