import { isLoopbackHost } from '../../common/protocol/server-line.ts';
import { type Derivation, noteDerived, report } from './derivation.ts';
import { withoutBrackets } from './derive-network.ts';
import { deriveMetricsTls, deriveTls } from './derive-tls.ts';
import type { AdminConfig, HttpConfig, HttpsConfig, JmxExporterConfig } from './http-config.ts';
import { DEFAULT_METRICS, PROMETHEUS_METRICS } from './keys/http.ts';
import type { ConfigProblem } from './problem.ts';

const ENABLE = 'admin.enableServer';
const ADDRESS = 'admin.serverAddress';
const PORT = 'admin.serverPort';
const DEFAULT_PORT = 2180;
const ZOOKEEPER_PORT = 8080;

export function deriveHttp(d: Derivation, jmxExporter: JmxExporterConfig | null): HttpConfig {
  return {
    admin: d.settings.boolean(ENABLE) ? deriveAdmin(d) : null,
    isAdminConfigured: isAdminConfigured(d),
    ...deriveMetrics(d),
    jmxExporter: d.settings.boolean('quoll.metrics.jmxExporter') ? jmxExporter : null,
    revealsNames: d.settings.boolean('quoll.metrics.revealNames'),
    idleTimeoutMs: d.settings.number('admin.idleTimeout'),
  };
}

function isAdminConfigured({ settings }: Derivation): boolean {
  return settings.has(ENABLE) || settings.has(ADDRESS) || settings.has(PORT);
}

function deriveAdmin(d: Derivation): AdminConfig | null {
  const { settings } = d;
  const isExplicit = isAdminConfigured(d);
  const host = withoutBrackets(settings.text(ADDRESS)) ?? (isExplicit ? '0.0.0.0' : '127.0.0.1');
  // A server on a random client port is usually one of many on its host.
  const implicitPort = settings.numberIfSet('clientPort') === 0 ? 0 : DEFAULT_PORT;
  const port = settings.numberIfSet(PORT) ?? (isExplicit ? ZOOKEEPER_PORT : implicitPort);
  if (!settings.has(ADDRESS)) noteDerived(d, ADDRESS, host);
  if (!settings.has(PORT)) noteDerived(d, PORT, `${port}`);
  const tlsKey = (['admin.forceHttps', 'admin.portUnification'] as const).find((key) =>
    settings.boolean(key),
  );
  const tls = tlsKey === undefined ? null : deriveHttps(d, tlsKey);
  if (typeof tls === 'string') {
    report(d, 'warning', tlsKey ?? ENABLE, `the HTTP port stays closed: ${tls}`);
    return null;
  }
  if (settings.boolean('admin.needClientAuth') && tlsKey !== 'admin.forceHttps') {
    const message = 'plain HTTP requests need no certificate; set admin.forceHttps=true';
    report(d, 'warning', 'admin.needClientAuth', message);
  }
  if (!isExplicit && usesDefaultPort(d)) return null;
  const hosts = settings.words('quoll.http.allowedHosts');
  const commandPath = (settings.text('admin.commandURL') ?? '').split('/').filter(Boolean);
  return {
    host,
    port,
    isExplicit,
    tls,
    hasApi: settings.has('quoll.http.api')
      ? settings.boolean('quoll.http.api')
      : isLoopbackHost(host),
    allowedHosts: hosts.map((name) => name.toLowerCase().replace(/:\d+$/, '')),
    commandPath: commandPath.map((part) => `/${part}`).join(''),
    snapshotEnabled: settings.boolean('admin.snapshot.enabled'),
    snapshotIntervalMs: settings.number('admin.rateLimiterIntervalInMS'),
    configText: [...settings.all()]
      .filter(({ key, source }) => key.status === 'honoured' && source.kind === 'file')
      .map(({ key, name, text }) => `${name}=${key.type.kind === 'secret' ? '(hidden)' : text}\n`)
      .join(''),
  };
}

/** Peer ports are bound later than the HTTP port, which must not take one of them. */
function usesDefaultPort({ settings }: Derivation): boolean {
  const mention = new RegExp(`(^|[:;])${DEFAULT_PORT}\\b`);
  return [...settings.all()].some(
    ({ name, text }) => /^(server|gossip)\.|port$/i.test(name) && mention.test(text),
  );
}

/** ZooKeeper's AdminServer uses the quorum's stores. A string says why HTTPS is unavailable. */
function deriveHttps(d: Derivation, enabledBy: string): HttpsConfig | string {
  const { settings } = d;
  const prefix = settings.text('ssl.quorum.keyStore.location') === undefined ? 'ssl' : 'ssl.quorum';
  const problems: ConfigProblem[] = [];
  const derived = deriveTls({ ...d, problems }, prefix, enabledBy);
  if (derived === null) return 'set ssl.quorum.keyStore.location or ssl.keyStore.location';
  // Like ZooKeeper's, it ignores the trust store that is meant for peers alone.
  const trustStore = derived.outgoing?.trustStore ?? derived.trustStore;
  const tls = { ...derived, trustStore, outgoing: undefined };
  const error = problems.find(({ severity, key }) => severity === 'error' && key !== enabledBy);
  if (error !== undefined) return `${error.key}: ${error.message}`;
  const needsCertificate = settings.boolean('admin.needClientAuth');
  if (needsCertificate && tls.trustStore === null) return `set ${prefix}.trustStore.location`;
  const clientsTrust =
    settings.text('ssl.server.trustStore.location') ?? settings.text('ssl.trustStore.location');
  const identifiesClients =
    tls.trustStore !== null &&
    tls.trustStore.path === clientsTrust &&
    settings.text('ssl.clientAuth') !== 'none';
  return {
    ...tls,
    clientAuth: needsCertificate ? 'need' : identifiesClients ? 'want' : 'none',
    acceptsPlaintext: !settings.boolean('admin.forceHttps'),
    identifiesClients,
  };
}

function deriveMetrics(d: Derivation): Pick<HttpConfig, 'metrics' | 'secureMetrics'> {
  const { settings } = d;
  const provider = settings.word('metricsProvider.className');
  if (provider !== DEFAULT_METRICS && provider !== PROMETHEUS_METRICS) {
    const message = 'has no effect: Quoll cannot load Java classes; scrape /metrics instead';
    report(d, 'warning', 'metricsProvider.className', message);
  }
  const host = withoutBrackets(settings.text('metricsProvider.httpHost')) ?? '0.0.0.0';
  const securePort = settings.number('metricsProvider.httpsPort');
  const hasPlaintext =
    settings.has('metricsProvider.httpPort') || (provider === PROMETHEUS_METRICS && securePort < 0);
  const port = hasPlaintext ? settings.number('metricsProvider.httpPort') : -1;
  if (!hasPlaintext && securePort >= 0) noteDerived(d, 'metricsProvider.httpPort', '(none)');
  const metrics = port < 0 ? null : { host, port };
  if (securePort < 0) return { metrics, secureMetrics: null };
  const tls = deriveMetricsTls(d);
  if (typeof tls === 'string') {
    report(d, 'warning', 'metricsProvider.httpsPort', `the port stays closed: ${tls}`);
    return { metrics, secureMetrics: null };
  }
  const acceptsPlaintext = port === securePort && port > 0;
  return {
    metrics: acceptsPlaintext ? null : metrics,
    secureMetrics: {
      host,
      port: securePort,
      tls: { ...tls, acceptsPlaintext, identifiesClients: false },
    },
  };
}
