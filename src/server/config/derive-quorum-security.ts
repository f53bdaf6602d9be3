import { isWildcardHost } from '../../common/protocol/server-line.ts';
import type { JaasFile } from '../security/jaas.ts';
import { digestLogin } from '../security/jaas-logins.ts';
import type { QuorumAuthConfig, QuorumTlsConfig } from '../security/peers/config.ts';
import { type Derivation, report } from './derivation.ts';
import {
  deriveKerberosLogin,
  deriveUsers,
  JAAS_FILE,
  quorumSections,
  withRealm,
} from './derive-sasl.ts';
import { deriveTls } from './derive-tls.ts';
import type { EnsembleConfig } from './server-config.ts';

const ENABLE = 'quorum.auth.enableSasl';
const LEARNER = 'quorum.auth.learnerRequireSasl';
const SERVER = 'quorum.auth.serverRequireSasl';
const VERIFICATION = 'ssl.quorum.hostnameVerification';

/** Whether peers need a cluster key, a certificate or SASL credentials. */
export function authenticatesPeers(d: Derivation): boolean {
  return d.settings.text('gossip.keyFile') !== undefined || requiresCertificateOrLogin(d);
}

/** A key file does not count, because its line `plain` can admit peers without a key. */
export function trustsAllPeers(d: Derivation): boolean {
  return d.settings.boolean('gossip.insecure') || requiresCertificateOrLogin(d);
}

function requiresCertificateOrLogin({ settings }: Derivation): boolean {
  const requiresTls = settings.boolean('sslQuorum') && !settings.boolean('portUnification');
  const requiresCertificate = requiresTls && settings.text('ssl.quorum.clientAuth') === 'need';
  return requiresCertificate || settings.boolean(SERVER);
}

export function deriveQuorumTls(
  d: Derivation,
  ensemble: EnsembleConfig | null,
): QuorumTlsConfig | null {
  const { settings } = d;
  const isDialled = settings.boolean('sslQuorum');
  const isUnified = settings.boolean('portUnification');
  if (!isDialled && !isUnified) return null;
  const key = isDialled ? 'sslQuorum' : 'portUnification';
  const stores = ['ssl.quorum.keyStore.location', 'ssl.quorum.trustStore.location'] as const;
  const missing = stores.filter((store) => settings.text(store) === undefined);
  if (missing.length > 0) {
    const message = `requires ${missing.join(' and ')}; quoll certs creates certificates`;
    report(d, isDialled ? 'error' : 'warning', key, message);
    return null;
  }
  const tls = deriveTls(d, 'ssl.quorum', key);
  const own = ensemble?.servers.find(({ id }) => id === ensemble.serverId);
  const ownHosts = own?.addresses.map(({ host }) => host).filter((host) => !isWildcardHost(host));
  const isExplicit =
    settings.has(VERIFICATION) ||
    settings.get('ssl.quorum.clientHostnameVerification')?.value === true ||
    !settings.boolean('fips-mode');
  const verifiesHosts = isExplicit ? settings.boolean(VERIFICATION) : 'auto';
  if (tls === null) return null;
  return { ...tls, isDialled, isRequired: !isUnified, verifiesHosts, ownHosts: ownHosts ?? null };
}

export function deriveQuorumAuth(d: Derivation, jaas: JaasFile | null): QuorumAuthConfig | null {
  const { settings } = d;
  const isDialled = settings.boolean(LEARNER);
  const isRequired = settings.boolean(SERVER);
  if (isRequired && !isDialled) report(d, 'error', SERVER, `requires ${LEARNER}=true`);
  if (!settings.boolean(ENABLE)) {
    if (isDialled) report(d, 'error', LEARNER, `requires ${ENABLE}=true`);
    return null;
  }
  const [learnerName, serverName] = quorumSections(d);
  const learnerSection = jaas?.get(learnerName) ?? [];
  const serverSection = jaas?.get(serverName) ?? [];
  const learner = deriveKerberosLogin(d, learnerSection);
  const server = deriveKerberosLogin(d, serverSection);
  if (learner !== null && server !== null) {
    const servicePrincipal = withRealm(
      d,
      settings.text('quorum.auth.kerberos.servicePrincipal') ?? '',
    );
    return { isDialled, isRequired, credentials: { learner, server, servicePrincipal } };
  }
  const login = digestLogin(learnerSection);
  const users = deriveUsers(d, serverName, serverSection);
  if (login !== null && users.size > 0) {
    return { isDialled, isRequired, credentials: { learner: login, users } };
  }
  const message = `requires a JAAS file (${JAAS_FILE}) with username and password in ${learnerName} and user_NAME in ${serverName}, or Krb5LoginModule in both`;
  report(d, 'error', ENABLE, message);
  return null;
}
