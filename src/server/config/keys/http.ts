import {
  accepted,
  boolean,
  type ConfigKey,
  honoured,
  int,
  type KeySection,
  list,
  long,
  port,
  secret,
  text,
  type ValueType,
} from '../key.ts';

export const DEFAULT_METRICS = 'org.apache.zookeeper.metrics.impl.DefaultMetricsProvider';
export const PROMETHEUS_METRICS =
  'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider';
const NO_WORKERS = 'metrics are collected when they are scraped';

const optionalPort: ValueType = { kind: 'integer', min: -1, max: 65_535, unit: null };

function metricsKey(name: string, type: ValueType, value: string | null, help: string): ConfigKey {
  return honoured(`metricsProvider.ssl.${name}`, type, value, `Metrics port: ${help}`);
}

const metricsTls: readonly ConfigKey[] = [
  ...['key', 'trust'].flatMap((kind) => [
    metricsKey(`${kind}Store.location`, text, null, `The ${kind} store file.`),
    metricsKey(`${kind}Store.password`, secret, null, `Password of the ${kind} store.`),
    accepted(
      `metricsProvider.ssl.${kind}Store.type`,
      text,
      'PKCS12',
      `Metrics port: Format of the ${kind} store.`,
      'the format is detected by content',
    ),
  ]),
  metricsKey('need.client.auth', boolean, 'true', 'Requires a client certificate.'),
  metricsKey('want.client.auth', boolean, 'true', 'Asks for a client certificate.'),
  metricsKey('enabledProtocols', list(null), null, 'TLS versions allowed.'),
  metricsKey('ciphersuites', list(null), null, 'Cipher suites allowed, by IANA name.'),
];

export const admin: KeySection = {
  title: 'AdminServer and metrics',
  keys: [
    honoured(
      'admin.enableServer',
      boolean,
      'true',
      'Enables the HTTP port. Setting this key, the address or the port selects the defaults of ZooKeeper, 0.0.0.0:8080.',
    ),
    honoured('admin.serverAddress', text, null, 'HTTP listen address.', {
      defaultNote: '127.0.0.1, or 0.0.0.0 if the AdminServer is configured',
    }),
    honoured('admin.serverPort', port, null, 'HTTP port.', {
      defaultNote: '2180, or 8080 if the AdminServer is configured',
    }),
    honoured('quoll.http.api', boolean, null, 'Serves the JSON API and the console.', {
      defaultNote: 'true on a loopback address',
    }),
    honoured(
      'quoll.http.allowedHosts',
      list(null),
      null,
      'Additional host names under which the JSON API and the console answer. `*.example.com` matches subdomains.',
    ),
    honoured(
      'admin.idleTimeout',
      int(0, 'ms'),
      '30000',
      'Closes an HTTP connection whose caller is idle or stalled for this long.',
    ),
    honoured('admin.commandURL', text, '/commands', 'Base path of AdminServer commands.'),
    accepted(
      'admin.httpVersion',
      int(0),
      '11',
      'AdminServer HTTP version.',
      'Quoll serves HTTP/1.0 and HTTP/1.1',
    ),
    honoured(
      'admin.rateLimiterIntervalInMS',
      long(0, 'ms'),
      '300000',
      'Minimum interval between snapshot commands.',
    ),
    honoured('admin.snapshot.enabled', boolean, 'true', 'Enables the snapshot command.'),
    accepted(
      'admin.restore.enabled',
      boolean,
      'true',
      'Enables the restore command.',
      'a running server cannot be restored; use quoll restore',
    ),
    honoured(
      'admin.portUnification',
      boolean,
      'false',
      'Accepts HTTP and HTTPS on the AdminServer port.',
    ),
    honoured('admin.forceHttps', boolean, 'false', 'Requires HTTPS on the AdminServer port.'),
    honoured(
      'admin.needClientAuth',
      boolean,
      'false',
      'Requires a client certificate on HTTPS connections.',
    ),
    honoured(
      'metricsProvider.className',
      text,
      DEFAULT_METRICS,
      `\`${PROMETHEUS_METRICS}\` opens the metrics port.`,
    ),
    honoured('metricsProvider.httpHost', text, '0.0.0.0', 'Address of the metrics port.'),
    honoured(
      'metricsProvider.httpPort',
      optionalPort,
      '7000',
      'A port that serves only /metrics. Setting the key opens it; -1 closes it.',
    ),
    honoured(
      'metricsProvider.httpsPort',
      optionalPort,
      '-1',
      'The same with TLS. httpPort then opens only if it is set; if both are equal, one port accepts both.',
    ),
    ...metricsTls,
    honoured(
      'quoll.metrics.jmxExporter',
      boolean,
      'true',
      "Opens the port that a -javaagent option for Prometheus's JMX exporter names, and serves the series of its rules file.",
    ),
    honoured(
      'quoll.metrics.revealNames',
      boolean,
      'false',
      "Lets /metrics name the tenants and paths that the tenant policy hides from the scraper's address.",
    ),
    accepted(
      'metricsProvider.exportJvmInfo',
      boolean,
      'true',
      'Exports JVM metrics.',
      'Quoll does not run on a JVM',
    ),
    accepted(
      'metricsProvider.numWorkerThreads',
      int(0),
      '1',
      'Metrics worker threads.',
      NO_WORKERS,
    ),
    accepted(
      'metricsProvider.maxQueueSize',
      int(0),
      '1000000',
      'Queue size of the metrics workers.',
      NO_WORKERS,
    ),
    accepted(
      'metricsProvider.workerShutdownTimeoutMs',
      long(0, 'ms'),
      '1000',
      'Shutdown timeout of the worker threads.',
      NO_WORKERS,
    ),
    accepted(
      'metricsProvider.<x>',
      list(null),
      null,
      'Settings of other metrics providers.',
      'Quoll exports only the Prometheus format',
    ),
  ],
};
