import type { ClientAddress } from '../../common/protocol/server-line.ts';
import type { ClientTlsConfig, StoreConfig, TlsConfig } from '../security/tls/config.ts';
import { type Derivation, noteDerived, report } from './derivation.ts';
import { withoutBrackets } from './derive-network.ts';
import type { OwnServer } from './own-server.ts';
import { type ConfigProblem, formatSource } from './problem.ts';
import type { TextKey } from './settings.ts';

const PORT = 'secureClientPort';
const ADDRESS = 'secureClientPortAddress';
const UNIFICATION = 'client.portUnification';
const KEY_STORE = 'ssl.keyStore.location';
/** Each shows that the operator expects TLS on the client port. */
const CLIENT_STORES = [
  KEY_STORE,
  'ssl.trustStore.location',
  'ssl.server.trustStore.location',
  'ssl.client.keyStore.location',
  'ssl.context.supplier.class',
];
type Prefix = 'ssl' | 'ssl.quorum';
type StoreOf<K> = K extends `${infer Store}.location` ? Store : never;

const PROTOCOLS = ['TLSv1.2', 'TLSv1.3'] as const;
export const HANDSHAKES_DEFAULT = 4_096;

export function deriveClientTls(d: Derivation, own: OwnServer | null): ClientTlsConfig | null {
  const { settings } = d;
  const hasKey = settings.has(PORT);
  const hasPort = hasKey || own?.secureClient !== undefined;
  const isUnified = settings.boolean(UNIFICATION);
  if (keepsSecurePortClosed(d, own)) {
    const message = `the TLS port stays closed without ${KEY_STORE}`;
    report(d, 'warning', hasKey || own === null ? PORT : own.name, message);
    return null;
  }
  if (!hasPort && settings.text(ADDRESS) !== undefined) {
    report(d, 'error', ADDRESS, `requires ${PORT}`);
  }
  if (!hasPort && !isUnified) {
    if (settings.text(KEY_STORE) !== undefined) {
      report(d, 'warning', KEY_STORE, `has no effect without ${PORT}`);
    }
    return null;
  }
  const tls = deriveTls(d, 'ssl', hasKey ? PORT : hasPort && own ? own.name : UNIFICATION);
  if (tls === null) return null;
  if ((settings.get('ssl.authProvider')?.text || 'x509') !== 'x509') {
    report(d, 'error', 'ssl.authProvider', 'only x509 is supported; remove the key');
  }
  const isClosed = hasPort && !settings.has('clientPort') && own?.client == null;
  if (isClosed) noteDerived(d, 'clientPort', '(none)');
  const limit = settings.number('netty.server.outstandingHandshake.limit');
  return {
    ...tls,
    securePort: hasPort ? securePortOf(d, own) : null,
    hasPortKey: { plaintext: settings.has('clientPort'), secure: hasKey },
    clientPortMode: isClosed ? 'closed' : isUnified ? 'unified' : 'plaintext',
    handshakesMax: limit > 0 ? limit : HANDSHAKES_DEFAULT,
    superUser: settings.text('X509AuthenticationProvider.superUser') ?? null,
  };
}

/**
 * Whether the server starts without the TLS port that it names. ZooKeeper serves its plaintext port
 * when it has no key store. That port must be named too, so that plaintext is never a fallback.
 */
export function keepsSecurePortClosed({ settings }: Derivation, own: OwnServer | null): boolean {
  const isSet = (key: string): boolean => Boolean(settings.get(key)?.text);
  if (settings.boolean(UNIFICATION)) return false;
  const secure = settings.numberIfSet(PORT);
  if (secure !== null) {
    const plaintext = [settings.numberIfSet('clientPort') ?? undefined, own?.client?.port];
    // Otherwise the port that is meant for TLS would serve plaintext.
    const isDistinct = secure === 0 || !plaintext.includes(secure);
    return plaintext.some((port) => port !== undefined) && isDistinct && !CLIENT_STORES.some(isSet);
  }
  // A reconfig may write a TLS port into the file of any server, which must still start.
  return own?.secureClient !== undefined && own.client !== null && !isSet(KEY_STORE);
}

/** As for the client port, a flag beats the server line, and two lines of a file must agree. */
function securePortOf(d: Derivation, own: OwnServer | null): ClientAddress {
  const { settings } = d;
  const line = own?.secureClient;
  if (own === null || line === undefined)
    return { host: secureHost(d), port: settings.number(PORT) };
  const overrides = (key: string): boolean =>
    !['default', 'file'].includes(settings.sourceOf(key).kind);
  const port = overrides(PORT) ? settings.number(PORT) : line.port;
  if ((settings.numberIfSet(PORT) ?? port) !== port) {
    const severity = settings.boolean('reconfigEnabled') ? 'warning' : 'error';
    report(d, severity, PORT, `contradicts the TLS port ${port} of ${own.name}: remove one`);
  }
  if (!overrides(PORT)) noteDerived(d, PORT, String(port), own.source);
  return { host: overrides(ADDRESS) ? secureHost(d) : (line.host ?? secureHost(d)), port };
}

/** In a zoo.cfg, `clientPortAddress` often confines only the plaintext port to loopback. */
function secureHost({ settings }: Derivation): string | undefined {
  const { kind } = settings.sourceOf('clientPortAddress');
  const isShared = kind === 'default' || kind === 'flag';
  const fallback = isShared ? settings.text('clientPortAddress') : undefined;
  return withoutBrackets(settings.text(ADDRESS) ?? fallback);
}

/** Reads one set of TLS keys for the key `enabledBy`. Null: an error was reported. */
export function deriveTls(d: Derivation, prefix: Prefix, enabledBy: string): TlsConfig | null {
  const { settings } = d;
  const keyStore = storeOf(d, `${prefix}.keyStore`);
  const commonTrust = storeOf(d, `${prefix}.trustStore`);
  const trustStore = storeOf(d, `${prefix}.server.trustStore`) ?? commonTrust;
  const clientAuth = settings.word(`${prefix}.clientAuth`);
  if (keyStore === null) {
    const message = `requires ${prefix}.keyStore.location; quoll certs creates certificates`;
    report(d, 'error', enabledBy, message);
    return null;
  }
  if (trustStore === null && clientAuth === 'need') {
    const message = `requires ${prefix}.trustStore.location, because ${prefix}.clientAuth is need`;
    report(d, 'error', enabledBy, message);
  }
  refuseUnsupported(d, prefix);
  const callerCheck = settings.get(`${prefix}.clientHostnameVerification`)?.value;
  const outgoingKey = storeOf(d, 'ssl.quorum.client.keyStore');
  const differs = prefix === 'ssl.quorum' && (outgoingKey !== null || trustStore !== commonTrust);
  return {
    prefix,
    keyStore,
    trustStore,
    outgoing: differs ? { keyStore: outgoingKey ?? keyStore, trustStore: commonTrust } : undefined,
    clientAuth,
    protocols: protocolsOf(d, prefix),
    cipherSuites: d.settings.words(`${prefix}.ciphersuites`),
    verifiesCallerHost:
      settings.boolean(`${prefix}.hostnameVerification`) &&
      (callerCheck ?? prefix === 'ssl.quorum') === true,
  };
}

/** The `metricsProvider.ssl.*` keys. A string says why they are incomplete. */
export function deriveMetricsTls(d: Derivation): TlsConfig | string {
  const prefix = 'metricsProvider.ssl';
  const keyStore = storeOf(d, `${prefix}.keyStore`);
  const trustStore = storeOf(d, `${prefix}.trustStore`);
  const needs = d.settings.boolean(`${prefix}.need.client.auth`);
  const wants = d.settings.boolean(`${prefix}.want.client.auth`) && trustStore !== null;
  if (keyStore === null) return `set ${prefix}.keyStore.location`;
  if (needs && trustStore === null) {
    return `set ${prefix}.trustStore.location, or ${prefix}.need.client.auth=false`;
  }
  const problems: ConfigProblem[] = [];
  const protocols = protocolsOf({ ...d, problems }, prefix);
  if (protocols.length === 0) return `${prefix}.enabledProtocols lists no supported version`;
  d.problems.push(...problems);
  return {
    prefix,
    keyStore,
    trustStore,
    clientAuth: needs ? 'need' : wants ? 'want' : 'none',
    protocols,
    cipherSuites: d.settings.words(`${prefix}.ciphersuites`),
    verifiesCallerHost: false,
  };
}

function storeOf({ settings }: Derivation, name: StoreOf<TextKey>): StoreConfig | null {
  const key = `${name}.location` as const;
  const path = settings.text(key);
  if (path === undefined) return null;
  return {
    path,
    password: settings.text(`${name}.password`) ?? '',
    passwordPath: settings.get(`${name}.passwordPath`)?.text || null,
    origin: `${formatSource(settings.sourceOf(key))}: ${key}`,
  };
}

/** Ignoring these would accept certificates that the operator wants rejected. */
function refuseUnsupported(d: Derivation, prefix: string): void {
  for (const key of [`${prefix}.crl`, `${prefix}.ocsp`]) {
    const message =
      'revocation checks are not supported; remove the key and use short-lived certificates';
    if (d.settings.get(key)?.value === true) report(d, 'error', key, message);
  }
  const supplier = `${prefix}.context.supplier.class`;
  if (!d.settings.get(supplier)?.text) return;
  report(d, 'error', supplier, 'Quoll cannot load Java classes; use key store files');
}

function protocolsOf(
  d: Derivation,
  prefix: Prefix | 'metricsProvider.ssl',
): TlsConfig['protocols'] {
  const key = `${prefix}.enabledProtocols` as const;
  const listed = d.settings.words(key);
  if (listed.length === 0) {
    return d.settings.get(`${prefix}.protocol`)?.value === 'TLSv1.3' ? ['TLSv1.3'] : PROTOCOLS;
  }
  const protocols = PROTOCOLS.filter((protocol) => listed.includes(protocol));
  if (protocols.length < new Set(listed).size) {
    const severity = protocols.length === 0 ? 'error' : 'warning';
    report(d, severity, key, 'only TLSv1.2 and TLSv1.3 are supported');
  }
  return protocols;
}
