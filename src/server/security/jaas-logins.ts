import type { KerberosLogin } from '../../common/io/gssapi.ts';
import type { JaasEntry } from './jaas.ts';

export interface DigestLogin {
  readonly username: string;
  readonly password: string;
}

/**
 * The `user_NAME="password"` options of a server section, under any login module. ZooKeeper ignores
 * them in a section for Kerberos, so those may be long forgotten, and count only on request.
 */
export function digestUsers(
  entries: readonly JaasEntry[],
  passwordsWithKerberos: boolean,
): Map<string, string> {
  const users = new Map<string, string>();
  if (!passwordsWithKerberos && kerberosLogin(entries) !== null) return users;
  for (const [key, password] of entries.flatMap(({ options }) => [...options])) {
    if (/^user_./.test(key)) users.set(key.slice('user_'.length), password);
  }
  return users;
}

/** The credentials of a section that connects with a password. */
export function digestLogin(entries: readonly JaasEntry[]): DigestLogin | null {
  for (const { options } of entries) {
    const username = options.get('username');
    const password = options.get('password');
    if (username !== undefined && password !== undefined) return { username, password };
  }
  return null;
}

export function kerberosLogin(entries: readonly JaasEntry[]): KerberosLogin | null {
  const options = entries.find(({ module }) => module.endsWith('Krb5LoginModule'))?.options;
  if (options === undefined) return null;
  const principal = options.get('principal') ?? '*';
  // IBM's login module has the path in `useKeytab`.
  const keyTab = options.get('keyTab') ?? options.get('useKeytab');
  const usesKeyTab = keyTab !== undefined && options.get('useKeyTab')?.toLowerCase() !== 'false';
  return {
    principal: principal === '*' ? null : principal,
    keyTab: usesKeyTab ? pathOfUrl(keyTab) : null,
    ticketCache: options.get('ticketCache') ?? null,
  };
}

/** Java accepts a `file:` URL in place of a path. */
export function pathOfUrl(location: string): string {
  return location.replace(/^file:(\/\/)?/i, '');
}
