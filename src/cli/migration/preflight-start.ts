import { accessSync, constants, existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { errorOf } from '../../common/base/error-of.ts';
import type { Finding } from '../../common/base/finding.ts';
import { printable } from '../../common/base/printable.ts';
import type { LogFields, Logger } from '../../common/io/logger.ts';
import { NodeCiphers } from '../../common/io/node/crypto/ciphers.ts';
import { NodeGssapi } from '../../common/io/node/crypto/gssapi.ts';
import { NodeSecrets } from '../../common/io/node/crypto/secrets.ts';
import { NodeNetwork } from '../../common/io/node/network.ts';
import { S3Store } from '../../common/io/node/s3/s3-store.ts';
import { parseRules, readRulesFile } from '../../server/admin/http/jmx/rules.ts';
import { ROOT } from '../../server/archive/names.ts';
import { type OpenArchiveIo, openArchive } from '../../server/archive/open.ts';
import type { HttpConfig } from '../../server/config/http-config.ts';
import type { ServerConfig } from '../../server/config/server-config.ts';
import { rehearseHandshakes, rehearseQuorumPort } from '../../server/runtime/seed/rehearsal.ts';
import { SaslService } from '../../server/security/sasl/service.ts';
import { rehearseClient } from '../../server/security/tls/client-rehearsal.ts';
import type { StoreConfig } from '../../server/security/tls/config.ts';
import { TlsContext } from '../../server/security/tls/tls-context.ts';
import { openTransportSecurity } from '../../server/security/transport-security.ts';
import { offlineIo } from '../data-files/offline.ts';
import { InvocationError } from '../exit-code.ts';
import { printWarning, type Terminal } from '../terminal.ts';

const NO_JVM_SERIES =
  "the JMX exporter's port will have no series of the JVM or of single connections";

/** Throws as a start would, or returns what the start would not notice by itself. */
export type Check = () => Promise<readonly Finding[] | undefined>;

/** Loads each credential and tries each address as a start does, without writing a file. */
export function startChecks(
  config: ServerConfig,
  clients: readonly StoreConfig[],
  terminal: Terminal,
): Check[] {
  const { sasl, audit, http, clientTls } = config;
  const gssapi = new NodeGssapi(config.krb5Config);
  const io = {
    ...offlineIo(),
    ciphers: new NodeCiphers(),
    logger: warningLogger(terminal),
    gssapi,
  };
  const network = new NodeNetwork();
  const checks: Check[] = [
    async () => {
      const security = await openTransportSecurity(config, io);
      return rehearseHandshakes(config, security, true);
    },
    ...clients.map((keyStore) => async () => {
      if (clientTls === null) throw new InvocationError('--client-cert needs a TLS client port');
      const server = await TlsContext.open(clientTls, io);
      return rehearseClient(server, keyStore, io);
    }),
  ];
  const steps = [
    async () => {
      if (sasl !== null) await SaslService.open(sasl, new NodeSecrets(), gssapi);
    },
    async () => {
      if (audit?.file != null) checkAuditFile(audit.file);
    },
    () => checkArchive(config, io, terminal),
    () => tryListening(network, config.clientPortAddress),
    async () => {
      if (clientTls?.securePort != null) await tryListening(network, clientTls.securePort.host);
    },
    () => checkOptionalPorts(config, network, terminal),
    () => rehearseQuorumPort(config, network, true),
    () => checkJmxExporter(http, terminal),
    // A server continues without its HTTP port.
    ...[http.admin, http.secureMetrics].map((port) => async () => {
      if (port?.tls == null) return;
      const opened = await TlsContext.open(port.tls, io).catch(errorOf);
      if (opened instanceof Error) printWarning(terminal, `no HTTP port: ${opened.message}`);
    }),
  ];
  return [...checks, ...steps.map((step) => () => step().then(() => undefined))];
}

/** By default on any free port, because ZooKeeper has the configured one. */
async function tryListening(
  network: NodeNetwork,
  host: string | undefined,
  port = 0,
): Promise<void> {
  await (await network.listen({ host, port, backlog: undefined }, () => null)).close();
}

/** A server continues without these. A member gossips at the address of its quorum port. */
async function checkOptionalPorts(
  { http, gossip, ensemble }: ServerConfig,
  network: NodeNetwork,
  terminal: Terminal,
): Promise<void> {
  const check = (name: string, host: string | undefined, port = 0): Promise<void> =>
    tryListening(network, host, port).catch((error: unknown) =>
      printWarning(terminal, `the ${name} port will stay closed: ${errorOf(error).message}`),
    );
  const { admin, metrics, secureMetrics, jmxExporter } = http;
  const ports = {
    HTTP: admin,
    metrics,
    'secure metrics': secureMetrics,
    'JMX exporter': jmxExporter,
  };
  for (const [name, port] of Object.entries(ports)) if (port !== null) await check(name, port.host);
  if (ensemble === null && gossip?.address != null && gossip.port > 0)
    await check('gossip', gossip.listensEverywhere ? undefined : gossip.address, gossip.port);
}

/** A server continues without its archive, which then stays empty. */
async function checkArchive(
  config: ServerConfig,
  io: OpenArchiveIo,
  terminal: Terminal,
): Promise<void> {
  const { archive } = config;
  if (archive == null) return;
  const { location } = archive;
  const { store } = openArchive(archive, config, {
    ...io,
    openS3: (at) => new S3Store(at),
  });
  try {
    await store.list(ROOT)[Symbol.asyncIterator]().next();
    if (location.kind !== 's3') accessSync(location.path, constants.W_OK);
  } catch (error) {
    printWarning(
      terminal,
      `nothing will be archived: ${errorOf(error).message}; check quoll.archive.url`,
    );
  } finally {
    store.close();
  }
}

async function checkJmxExporter({ jmxExporter }: HttpConfig, terminal: Terminal): Promise<void> {
  if (jmxExporter === null) return;
  const { file, port } = jmxExporter;
  const rules = await readRulesFile(file).then(parseRules).catch(errorOf);
  const warnings =
    rules instanceof Error
      ? [`the JMX exporter's port ${port} will stay closed: ${rules.message}`]
      : [...rules.warnings, NO_JVM_SERIES];
  for (const warning of warnings) printWarning(terminal, printable(`${file}: ${warning}`));
}

function checkAuditFile(path: string): void {
  try {
    accessSync(existsSync(path) ? path : dirname(path), constants.W_OK);
  } catch (error) {
    throw new InvocationError(
      `cannot write the audit log: ${errorOf(error).message}; create its directory, or correct quoll.auditLogFile`,
    );
  }
}

/** Prints once what a server would log as a warning or an error. */
function warningLogger(terminal: Terminal): Logger {
  const printed = new Set<string>();
  const warn = (fields: LogFields, message: string): void => {
    const text = `${message} ${JSON.stringify(fields)}`;
    if (!printed.has(text)) printWarning(terminal, text);
    printed.add(text);
  };
  return { debug: () => {}, info: () => {}, warn, error: warn };
}
