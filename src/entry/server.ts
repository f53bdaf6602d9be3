import type { Logger } from '../common/io/logger.ts';
import type { Network } from '../common/io/network.ts';
import { NodeChecksums } from '../common/io/node/checksums.ts';
import { NodeClock } from '../common/io/node/clock.ts';
import { NodeCiphers } from '../common/io/node/crypto/ciphers.ts';
import { NodeGssapi } from '../common/io/node/crypto/gssapi.ts';
import { NodeSecrets } from '../common/io/node/crypto/secrets.ts';
import { NodeDatagrams } from '../common/io/node/datagrams.ts';
import { NodeDisk } from '../common/io/node/disk.ts';
import { DnsCacheFile } from '../common/io/node/dns/dns-cache-file.ts';
import { resolver } from '../common/io/node/dns/resolver.ts';
import { AuditFile } from '../common/io/node/files/audit-file.ts';
import { probeWriters } from '../common/io/node/files/file-writers.ts';
import { nodeGunzip } from '../common/io/node/files/gunzip.ts';
import { containerMounts } from '../common/io/node/files/mounts.ts';
import { rewriteFile } from '../common/io/node/files/rewrite-file.ts';
import { NodeNetwork } from '../common/io/node/network.ts';
import { NodeLoopDelay } from '../common/io/node/process/loop-delay.ts';
import { measureLoopLoad } from '../common/io/node/process/loop-load.ts';
import { absolutePath, readFileAsync } from '../common/io/node/process/machine.ts';
import {
  DirectorySize,
  environmentEntries,
  hostName,
  maxFileDescriptors,
  openFileDescriptors,
  processMemory,
} from '../common/io/node/process/process-facts.ts';
import { releaseMemory } from '../common/io/node/process/release-memory.ts';
import { s3Opener } from '../common/io/node/s3/s3-store.ts';
import { keepWildcardsToIpv4 } from '../common/io/node/sockets/wildcard.ts';
import { IoThreads } from '../common/io/node/threads/io-threads.ts';
import { HttpPorts } from '../server/admin/http/ports.ts';
import type { ProcessProbe, ProcessStatus } from '../server/admin/process-status.ts';
import type { ServerConfig } from '../server/config/server-config.ts';
import { serverLinesIn } from '../server/config/server-lines.ts';
import type { AuditLog } from '../server/port/audit/audit-log.ts';
import { createAuditLog } from '../server/runtime/audit.ts';
import { generateToken } from '../server/runtime/local-access.ts';
import { type RunningServer, startReplica } from '../server/runtime/start.ts';
import { openTransportSecurity } from '../server/security/transport-security.ts';

export type { RunningServer };

const PROCESS: ProcessProbe = {
  measureDirectory: (directory) => new DirectorySize(directory),
  measureLoopDelay: (clock, pauses) => new NodeLoopDelay(clock, pauses),
  measureLoopLoad,
  environment: environmentEntries,
  openFileDescriptors,
  maxFileDescriptors,
};

export interface ServerDeps {
  readonly logger: Logger;
  /** Absent: that of this machine. */
  readonly network?: Network;
  /** The program of an I/O thread. Absent: the file beside this bundle. */
  readonly ioThreadModule?: URL | undefined;
  /** Called once the I/O threads run, because V8 resets heap flags when a thread starts. */
  readonly tuneV8?: () => void;
  /** Receives the live status before bootstrap and recovery, which can take long. */
  readonly onStatus?: (status: ProcessStatus) => void;
  /** Opens the HTTP port even if the configuration does not mention it. */
  readonly opensHttpByDefault?: boolean;
  /** Ends a start that still waits for other servers: `startServer` throws its reason. */
  readonly stopped?: AbortSignal;
  /** A start that needs disk space waits for it, instead of failing. */
  readonly waitsForSpace?: boolean;
}

/** Serves the data directory of the configuration by this process. */
export async function startServer(config: ServerConfig, deps: ServerDeps): Promise<RunningServer> {
  if (config.prefersIpv4Stack) keepWildcardsToIpv4();
  const threads = await startIoThreads(config, deps);
  deps.tuneV8?.();
  if (threads === null) return startWith(config, deps, null);
  const stopped = AbortSignal.any([threads.failed, ...(deps.stopped ? [deps.stopped] : [])]);
  const starting = startWith(config, { ...deps, stopped }, threads);
  const stop = (): Promise<void> => threads.stop();
  void starting.then(({ done }) => done).then(stop, stop);
  return starting;
}

async function startIoThreads(config: ServerConfig, deps: ServerDeps): Promise<IoThreads | null> {
  if (config.ioThreads === 0) return null;
  const module = deps.ioThreadModule ?? new URL('./io-thread.cjs', import.meta.url);
  return IoThreads.start(config.ioThreads, module, deps.logger);
}

async function startWith(
  config: ServerConfig,
  deps: ServerDeps,
  threads: IoThreads | null,
): Promise<RunningServer> {
  const { logger, stopped, onStatus } = deps;
  const disk = new NodeDisk();
  const secrets = new NodeSecrets();
  const token = generateToken(secrets, config.fingerprint);
  const clock = new NodeClock();
  const audit = await openAuditLog(config, clock, logger);
  const gssapi = new NodeGssapi(config.krb5Config);
  const security = await openTransportSecurity(config, {
    clock,
    logger,
    audit,
    gssapi,
    threads,
    readFile: readFileAsync,
  });
  const http = new HttpPorts(config, {
    clock,
    logger,
    audit,
    network: new NodeNetwork(),
    opensByDefault: deps.opensHttpByDefault ?? false,
    // The build leaves this import external.
    loadBundle: () => import('./http.ts'),
  });
  const dnsCache = new DnsCacheFile(`${config.dataDir}/quoll/addresses`, resolver, logger);
  await dnsCache.load();
  const starting = startReplica(config, {
    logger,
    releaseMemory,
    clock,
    security,
    http,
    audit,
    disk,
    network: deps.network ?? new NodeNetwork(),
    ...(threads && { clientNetwork: threads.network('plaintext'), failed: threads.failed }),
    datagrams: new NodeDatagrams(),
    ciphers: new NodeCiphers(),
    secrets,
    gssapi,
    checksums: new NodeChecksums(),
    gunzip: nodeGunzip,
    hostName: hostName(),
    userId: process.geteuid?.(),
    absolutePath,
    openS3: s3Opener(logger),
    probeWriters,
    mounts: containerMounts(),
    rewriteFile,
    readServerLines: async (path) => serverLinesIn(await readFileAsync(path)),
    process: PROCESS,
    memory: processMemory(),
    localToken: token,
    waitsForSpace: deps.waitsForSpace ?? false,
    ...(onStatus && { onStatus }),
    ...(stopped === undefined ? {} : { stopped }),
  });
  const release = (): void => void dnsCache.stop();
  void starting.then(({ done }) => done).then(release, release);
  const server = await starting;
  await dnsCache.startSaving();
  return server;
}

async function openAuditLog(
  config: ServerConfig,
  clock: NodeClock,
  logger: Logger,
): Promise<AuditLog | undefined> {
  const { audit } = config;
  if (audit === null) return undefined;
  const file =
    audit.file === null ? null : await AuditFile.open(audit.file, clock, logger, config.dataDir);
  return createAuditLog(file, config, { clock, logger, process: PROCESS });
}
