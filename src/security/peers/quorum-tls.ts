import type { X509Certificate } from 'node:crypto';
import type { Logger } from '../../io/logger.ts';
import type { QuorumTls } from '../../io/transport-security.ts';
import { CredentialsError } from '../tls/credentials-error.ts';
import { namesAddress } from '../tls/host-check.ts';
import { hasAlternativeHosts, matchesHost } from '../tls/names.ts';
import type { TlsService } from '../tls/tls-service.ts';
import type { QuorumTlsConfig } from './config.ts';

const SERVER_AUTH = '1.3.6.1.5.5.7.3.1';
const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2';
const UNVERIFIED =
  "quorum TLS: host names are not verified, because this server's certificate does not name its host; any trusted certificate can act as a voter";

/** Decides which trusted certificates belong to peers. */
export function quorumTls(
  config: QuorumTlsConfig,
  service: TlsService,
  logger: Logger,
  memberHosts: () => readonly string[],
): QuorumTls {
  const own = service.context.material.certificate;
  const { origin, path } = config.keyStore;
  if (!allows(own, SERVER_AUTH) || (config.clientAuth !== 'none' && !allows(own, CLIENT_AUTH))) {
    throw new CredentialsError(
      `${origin}: ${path}: issue a certificate with the extended key usages serverAuth and clientAuth`,
    );
  }
  const verifiesHosts = verifiesPeerHosts(config, own);
  if (config.verifiesHosts === 'auto' && !verifiesHosts) logger.warn({ path }, UNVERIFIED);
  const verifiesCallers = verifiesHosts && config.verifiesCallerHost;
  const network = service.network({
    acceptsPlaintext: !config.isRequired,
    verifiesServerHost: verifiesHosts,
    verifyCaller: async (certificate, address) => {
      // Every peer also listens. This keeps out clients whose certificates come from the same CA.
      if (!allows(certificate, SERVER_AUTH)) throw new Error('not a server certificate');
      if (!verifiesCallers) return true;
      const namesMember = memberHosts().some((host) => matchesHost(certificate, host));
      return namesMember || namesAddress(certificate, address);
    },
  });
  return { network, verifiesCallers };
}

/** ZooKeeper 3.9 checks no names between servers by default, so certificates may lack them. */
export function verifiesPeerHosts(config: QuorumTlsConfig, own: X509Certificate): boolean {
  return config.verifiesHosts === 'auto' ? namesOwnHost(own, config) : config.verifiesHosts;
}

function namesOwnHost(certificate: X509Certificate, { ownHosts }: QuorumTlsConfig): boolean {
  if (ownHosts === null) return true;
  if (ownHosts.length === 0) return hasAlternativeHosts(certificate);
  return ownHosts.some((host) => matchesHost(certificate, host));
}

/** Node's `keyUsage` lists the extended key usages. Without the extension, all are allowed. */
function allows(certificate: X509Certificate, usage: string): boolean {
  return certificate.keyUsage?.includes(usage) ?? true;
}
