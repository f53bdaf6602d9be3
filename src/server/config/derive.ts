import type { Derivation, DerivedText } from './derivation.ts';
import { deriveArchive } from './derive-archive.ts';
import { deriveEnsemble, deriveEnsembleSettings } from './derive-ensemble.ts';
import { deriveGossip, deriveJoin, deriveKeyFile, derivePeersOnLoopback } from './derive-gossip.ts';
import { deriveHttp } from './derive-http.ts';
import { deriveClientPort, deriveLimits, deriveSessions } from './derive-network.ts';
import { authenticatesPeers, deriveQuorumTls, trustsAllPeers } from './derive-quorum-security.ts';
import { deriveSecurity } from './derive-security.ts';
import { deriveStorage } from './derive-storage.ts';
import { deriveClientTls, keepsSecurePortClosed } from './derive-tls.ts';
import { checkClientAddress } from './ensemble-checks.ts';
import type { HttpConfig } from './http-config.ts';
import type { ConfigProblem } from './problem.ts';
import { ignoredSecurityKeys } from './security-keys.ts';
import type { ServerConfig } from './server-config.ts';
import type { Settings } from './settings.ts';

export interface Derived {
  readonly config: ServerConfig;
  readonly derived: ReadonlyMap<string, DerivedText>;
}

/** Turns settings into a `ServerConfig`, and reports contradictions. */
export function deriveConfig(
  settings: Settings,
  machine: Pick<Derivation, 'memoryBytes' | 'isInProcess' | 'readFile' | 'properties'> &
    Pick<HttpConfig, 'jmxExporter'> &
    Pick<ServerConfig, 'zkEnvAccessKeys' | 'unreadZkEnv'>,
  problems: ConfigProblem[],
): Derived {
  const d: Derivation = { ...machine, settings, problems, derived: new Map() };
  const shared = deriveEnsembleSettings(d);
  const { ensemble, own, standaloneLine } = deriveEnsemble(d, shared);
  const clientTls = deriveClientTls(d, own);
  const config: ServerConfig = {
    ensemble,
    ...(standaloneLine === undefined ? {} : { standaloneLine }),
    gossip: deriveGossip(d, ensemble),
    keyFile: deriveKeyFile(d),
    quorumTls: deriveQuorumTls(d, ensemble),
    authenticatesPeers: authenticatesPeers(d),
    trustsAllPeers: trustsAllPeers(d),
    peersOnLoopback: derivePeersOnLoopback(d, ensemble),
    join: deriveJoin(d, shared),
    ...deriveClientPort(d, own),
    clientTls,
    isSecurePortClosed: keepsSecurePortClosed(d, own),
    http: deriveHttp(d, machine.jmxExporter),
    ...deriveSessions(d, ensemble?.heartbeatIntervalMs ?? 0),
    timeouts: shared.timeouts,
    ...deriveLimits(d),
    ...deriveStorage(d),
    archive: deriveArchive(d),
    ...deriveSecurity(d, clientTls !== null),
    ignoredSecurityKeys: ignoredSecurityKeys(problems),
    zkEnvAccessKeys: machine.zkEnvAccessKeys,
    unreadZkEnv: machine.unreadZkEnv,
    reconfigEnabled: settings.boolean('reconfigEnabled'),
    logLevel: settings.word('quoll.logLevel'),
    logFormat: settings.word('quoll.logFormat'),
  };
  checkClientAddress(d, config);
  return { config: deepFreeze(config), derived: d.derived };
}

function deepFreeze<T extends object>(value: T): T {
  for (const part of Object.values(value)) {
    if (typeof part === 'object' && part !== null) deepFreeze(part);
  }
  return Object.freeze(value);
}
