import { errorOf } from '../../common/base/error-of.ts';
import { type JaasEntry, JaasError, type JaasFile, parseJaas } from '../security/jaas.ts';
import { digestUsers, kerberosLogin, pathOfUrl } from '../security/jaas-logins.ts';
import type { JaasSource } from '../security/jaas-passwords.ts';
import type { QuorumAuthConfig } from '../security/peers/config.ts';
import { type PrincipalRule, parsePrincipalRules } from '../security/principal.ts';
import type { SaslConfig } from '../security/sasl/service.ts';
import { type Derivation, report } from './derivation.ts';

export const JAAS_FILE = 'java.security.auth.login.config';
const KRB5_FILE = 'java.security.krb5.conf';
const REALM = 'java.security.krb5.realm';
const SECTION = 'sasl.serverconfig';
const SUPER_PASSWORD = 'SASLAuthenticationProvider.superPassword';
const WITH_KERBEROS = 'quoll.sasl.passwordsWithKerberos';
const RULES = 'security.auth_to_local';

export function quorumSections({ settings }: Derivation): [learner: string, server: string] {
  return [
    settings.word('quorum.auth.learner.saslLoginContext'),
    settings.word('quorum.auth.server.saslLoginContext'),
  ];
}

/** The library knows only the default realm of krb5.conf. */
export function withRealm({ settings }: Derivation, principal: string): string {
  const realm = settings.text(REALM);
  return realm === undefined || principal.includes('@') ? principal : `${principal}@${realm}`;
}

export function deriveKerberosLogin(
  d: Derivation,
  entries: readonly JaasEntry[],
): KerberosLogin | null {
  const login = kerberosLogin(entries);
  return login && { ...login, principal: login.principal && withRealm(d, login.principal) };
}

type KerberosLogin = NonNullable<SaslConfig['kerberos']>;

/** The passwords that a server section accepts. Warns of those that it ignores. */
export function deriveUsers(
  d: Derivation,
  section: string,
  entries: readonly JaasEntry[],
): Map<string, string> {
  const users = digestUsers(entries, d.settings.boolean(WITH_KERBEROS));
  if (users.size < digestUsers(entries, true).size) {
    const message = `as in ZooKeeper, the user_NAME options of section ${section} are ignored, because it configures Kerberos; remove them, or set ${WITH_KERBEROS}=true`;
    report(d, 'warning', JAAS_FILE, message);
  }
  return users;
}

function jaasPath({ settings }: Derivation): string | null {
  const location = settings.text(JAAS_FILE);
  // In Java, `-Dname==path` means that no other file is consulted.
  return location === undefined ? null : pathOfUrl(location.replace(/^=/, ''));
}

/** Null if neither clients nor peers authenticate with passwords. */
export function deriveJaasSource(
  d: Derivation,
  sasl: SaslConfig | null,
  quorumAuth: QuorumAuthConfig | null,
): JaasSource | null {
  const path = jaasPath(d);
  const hasClients = sasl !== null && sasl.users.size > 0;
  const hasPeers = quorumAuth !== null && 'users' in quorumAuth.credentials;
  if (path === null || !(hasClients || hasPeers)) return null;
  return {
    path,
    properties: d.properties,
    clientSection: hasClients ? d.settings.word(SECTION) : null,
    peerSections: hasPeers ? quorumSections(d) : null,
    superPassword: d.settings.text(SUPER_PASSWORD) ?? null,
    passwordsWithKerberos: d.settings.boolean(WITH_KERBEROS),
  };
}

/** Null if no JAAS file is configured, or if it has an error, which is reported. */
export function deriveJaas(d: Derivation): JaasFile | null {
  const path = jaasPath(d);
  if (path === null) return null;
  try {
    return parseJaas(d.readFile(path), d.properties, [
      d.settings.word(SECTION),
      ...quorumSections(d),
    ]);
  } catch (error) {
    const { message } = errorOf(error);
    if (error instanceof JaasError) {
      const source = { kind: 'file', path, line: error.line } as const;
      d.problems.push({ severity: 'error', source, key: null, message });
    } else report(d, 'error', JAAS_FILE, `cannot read the JAAS file ${path}: ${message}`);
    return null;
  }
}

/** The library would silently use its defaults in place of a missing file. */
export function deriveKrb5Config(d: Derivation, jaas: JaasFile | null): string | null {
  const path = d.settings.text(KRB5_FILE);
  if (path === undefined || kerberosLogin([...(jaas?.values() ?? [])].flat()) === null) return null;
  try {
    d.readFile(path);
  } catch (error) {
    report(d, 'error', KRB5_FILE, `cannot read ${path}: ${errorOf(error).message}`);
  }
  return path;
}

/** Null if the JAAS file has no server section. */
export function deriveSasl(d: Derivation, jaas: JaasFile | null): SaslConfig | null {
  const { settings } = d;
  const section = settings.word(SECTION);
  const entries = jaas?.get(section);
  if (entries === undefined) {
    const message = `SASL is disabled for clients: the JAAS file has no section ${section}`;
    if (jaas === null) return null;
    if (section === 'Server') report(d, 'warning', JAAS_FILE, message);
    else report(d, 'error', SECTION, `${message}; add it, or correct the name`);
    return null;
  }
  const users = deriveUsers(d, section, entries);
  const kerberos = deriveKerberosLogin(d, entries);
  const superPassword = settings.text(SUPER_PASSWORD);
  if (superPassword !== undefined) {
    if (users.has('super')) users.set('super', superPassword);
    else report(d, 'warning', SUPER_PASSWORD, 'has no effect without user_super in the JAAS file');
  }
  if (users.size === 0 && kerberos === null) {
    const message = `no client can authenticate; add user_NAME="password" or a Krb5LoginModule to section ${section}`;
    report(d, 'warning', JAAS_FILE, message);
  }
  return {
    users,
    kerberos,
    mapping: {
      rules: principalRules(d),
      defaultRealm: settings.text(REALM),
      removeHost: settings.boolean('kerberos.removeHostFromPrincipal'),
      removeRealm: settings.boolean('kerberos.removeRealmFromPrincipal'),
    },
    superUsers: [...settings.all()]
      .filter(({ name }) => /^superUser($|\.)/.test(name))
      .flatMap(({ text }) => text || []),
    anyUserId: settings.text('letAnySaslUserDoX') ?? null,
    allowsFailure: settings.boolean('allowSaslFailedClients'),
  };
}

function principalRules(d: Derivation): PrincipalRule[] {
  try {
    return parsePrincipalRules(d.settings.text(RULES) ?? '');
  } catch (error) {
    report(d, 'error', RULES, errorOf(error).message);
    return [];
  }
}
