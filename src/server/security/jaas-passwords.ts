import { parseJaas } from './jaas.ts';
import { digestLogin, digestUsers } from './jaas-logins.ts';
import type { PasswordCredentials } from './peers/config.ts';

/** Where a running server finds its SASL passwords again. */
export interface JaasSource {
  readonly path: string;
  /** Java system properties, which the file may refer to. */
  readonly properties: ReadonlyMap<string, string>;
  /** Null unless clients authenticate with passwords. */
  readonly clientSection: string | null;
  /** Null unless peers authenticate with passwords. */
  readonly peerSections: readonly [learner: string, server: string] | null;
  /** Replaces the password of `user_super`. */
  readonly superPassword: string | null;
  /** Passwords count in a section for Kerberos too. */
  readonly passwordsWithKerberos: boolean;
}

export interface JaasPasswords {
  readonly clients: ReadonlyMap<string, string> | null;
  readonly peers: PasswordCredentials | null;
}

/** Throws if a section that is in use has no passwords, as in a file that is half written. */
export function parsePasswords(text: string, source: JaasSource): JaasPasswords {
  const { clientSection, peerSections, superPassword } = source;
  const sections = [clientSection ?? [], peerSections ?? []].flat();
  const file = parseJaas(text, source.properties, sections);
  const usersIn = (section: string): Map<string, string> => {
    const users = digestUsers(file.get(section) ?? [], source.passwordsWithKerberos);
    if (users.size > 0) return users;
    throw new Error(
      `section ${section} has no user_NAME in effect; turning passwords off needs a restart`,
    );
  };
  const clients = clientSection === null ? null : usersIn(clientSection);
  if (superPassword !== null && clients?.has('super')) clients.set('super', superPassword);
  if (peerSections === null) return { clients, peers: null };
  const [learnerSection, serverSection] = peerSections;
  const learner = digestLogin(file.get(learnerSection) ?? []);
  if (learner === null) throw new Error(`section ${learnerSection} has no username and password`);
  return { clients, peers: { learner, users: usersIn(serverSection) } };
}
