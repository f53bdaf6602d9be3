import { assert } from '../../../common/base/assert.ts';
import type { Finding } from '../../../common/base/finding.ts';
import type { Disk } from '../../../common/io/disk.ts';
import { isVoter } from '../../../common/protocol/ensemble-text.ts';
import { SPENT } from '../../cluster/bootstrap/seeds.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import type { OnProgress } from '../../datadir/progress.ts';
import { writeSeed } from '../../datadir/seed.ts';
import { unusable } from '../../datadir/unusable.ts';
import { orphansOf } from '../../datadir/zookeeper/conversion.ts';
import { countTree } from '../../datadir/zookeeper/count-trail.ts';
import { zooKeeperDirectories } from '../../datadir/zookeeper/directory.ts';
import { zxidText } from '../../datadir/zookeeper/format.ts';
import { LogAppendDetector } from '../../datadir/zookeeper/log-append-detector.ts';
import type { ZooKeeperReader, ZooKeeperStatus } from '../../datadir/zookeeper/reader.ts';
import { CredentialsError } from '../../security/tls/credentials-error.ts';
import { removeIdentity } from '../../storage/directory/identity.ts';
import {
  fencePath,
  readFence,
  removeFence,
  writeFence,
} from '../../storage/directory/zookeeper-fence.ts';
import type { StorageError } from '../../storage/errors.ts';
import { pathsOf } from '../../storage/files.ts';
import type { ClientListener } from '../client-listener.ts';
import type { Platform, StartupResults } from '../io.ts';
import { checkAdminPort } from './admin-port.ts';
import type { Offer } from './bootstrap.ts';
import { syncClosedWindow, type TakeOverCancelWindow } from './cancel.ts';
import { type FencedEnd, readFencedEnd, writeFencedEnd } from './late-writes.ts';
import { BACKUP_ADVICE, inspect, openReader, unwritableError } from './preflight.ts';
import { preload } from './preload.ts';
import { rehearseHandshakes, rehearseQuorumPort } from './rehearsal.ts';
import { bindClientPorts, RunningZooKeeperDetector } from './running-zookeeper-detector.ts';
import { removeStaleStage, TakeOverSnapshotStager } from './stage.ts';

type TakeOverIo = Platform & Pick<StartupResults, 'security'>;

const PROGRESS_EVERY_MS = 5_000;
const OUTDATED_BACKUPS = "backups of ZooKeeper's files will contain no writes after the take-over";
const GROWING = 'the transaction log is still growing';

interface Ports {
  readonly listener: ClientListener;
  /** Lets liveness probes succeed during the load. These ports are ZooKeeper's until it stops. */
  openHttp(): Promise<void>;
}

/** Fences and reads ZooKeeper's files, once ZooKeeper has released the client port. */
export async function takeOver(
  config: ServerConfig,
  io: TakeOverIo,
  ports: Ports,
  window: TakeOverCancelWindow,
  preloads: boolean,
): Promise<Offer> {
  await refuseUnwritableFence(config, io.disk);
  const stage = preloads ? new TakeOverSnapshotStager(io, config.dataDir) : null;
  try {
    return await loadAndFence(config, io, ports, window, stage);
  } catch (error) {
    await stage?.discard();
    throw error;
  }
}

/** Records outside Quoll's directory that ZooKeeper's files are outdated from now on. */
export async function completeTakeOver(
  { dataDir, dataLogDir }: ServerConfig,
  { disk, logger }: TakeOverIo,
): Promise<void> {
  await removeStaleStage(disk, dataDir);
  await disk.syncDirectory(pathsOf(dataDir).own);
  await writeFence(disk, dataLogDir, 'complete');
  logger.info({}, 'take-over complete');
  logger.warn({ advice: BACKUP_ADVICE }, OUTDATED_BACKUPS);
}

async function loadAndFence(
  config: ServerConfig,
  io: TakeOverIo,
  ports: Ports,
  window: TakeOverCancelWindow,
  stage: TakeOverSnapshotStager | null,
): Promise<Offer> {
  const { disk, logger } = io;
  const { dataDir, dataLogDir, ensemble } = config;
  logWarnings(io, checkAdminPort(config));
  let onProgress = progressLogger(io);
  const reader = openReader(config, io, (progress) => onProgress(progress));
  const check = async (): Promise<number> => {
    const status = await reader.status();
    onProgress = () => io.stopped?.throwIfAborted();
    const [fatal] = logWarnings(io, await inspect(config, disk, status));
    if (fatal !== undefined) throw unusable(dataDir, fatal.what, fatal.advice);
    return status.zxid;
  };
  const runningDetector = new RunningZooKeeperDetector(config, io);
  // The log first, so that no port answers while the wait for ZooKeeper goes on.
  const claimPorts = async (): Promise<boolean> =>
    !(await runningDetector.delaysCutover()) && (await bindClientPorts(ports.listener));
  if (stage !== null) {
    await rehearse(config, io, true);
    await preload({ dataDir, io, reader, stage, check, claimPorts });
  } else if (await bindClientPorts(ports.listener)) {
    await refuseOpenLog(dataDir, runningDetector);
    await removeStaleStage(disk, dataDir);
  } else throw stillRunning(dataDir, 'the client port is in use');
  await ports.openHttp();
  if ((await readFence(disk, dataLogDir)) === null) await rehearse(config, io, false);
  const own = ensemble?.servers.find(({ id }) => id === ensemble.serverId);
  if (own !== undefined && !isVoter(own)) {
    await fence(config, disk, window);
    await writeSeed(disk, dataDir, SPENT);
    return { seed: SPENT, state: null, ...(stage?.follows(reader.replay) ? { stage } : {}) };
  }
  // Before the fence, so that ZooKeeper can simply be restarted if its files are unusable.
  const zxidAtStop = stage === null ? await check() : await reader.follow();
  const status = await fenceAndRead(config, io, reader, runningDetector, window, zxidAtStop);
  const { zxid, currentEpoch: epoch, acceptedEpoch } = status;
  assert(reader.replay !== null, 'no data is loaded');
  const { builder } = reader.replay;
  const counts = countTree(builder.tree, orphansOf(builder));
  const trail = reader.replay.trail.endingWith(counts);
  const seed = { kind: 'take-over' as const, epoch, acceptedEpoch, zxid, counts, trail };
  const verify = await watchLog(config, io, { zxid, ...reader.logEnd });
  const report = ({ znodes, sessions, warnings }: ZooKeeperStatus): void => {
    const fields = {
      zxid: zxidText(zxid),
      znodes,
      sessions,
      warnings,
      fence: fencePath(dataLogDir),
    };
    logger.info(fields, "take-over: ZooKeeper's files are loaded and fenced");
  };
  if (stage?.follows(reader.replay)) {
    report(status);
    return { seed, state: null, stage, verify, window };
  }
  await stage?.discard();
  const data = await reader.finish(status);
  report(data);
  return { seed, state: data.state, verify, window };
}

/** Before this user creates Quoll's directory, which would keep ZooKeeper's user out. */
async function refuseUnwritableFence(
  { dataDir, dataLogDir }: ServerConfig,
  disk: Disk,
): Promise<void> {
  const { logs } = zooKeeperDirectories(dataDir, dataLogDir);
  if (!(await disk.isWritable(logs))) throw unwritableError(logs);
}

/** Also right before the fence: a certificate may have expired since the preflight. */
async function rehearse(
  config: ServerConfig,
  io: TakeOverIo,
  isZooKeeperRunning: boolean,
): Promise<void> {
  if (config.unreadZkEnv !== undefined) {
    throw new CredentialsError(
      `the take-over may change access control, so ZooKeeper's files are left unfenced: ${config.unreadZkEnv} exits early or is unreadable. Correct that, or copy its -D options to zoo.cfg and rename it`,
    );
  }
  if (config.zkEnvAccessKeys.length > 0) {
    throw new CredentialsError(
      `the take-over would change access control, so ZooKeeper's files are left unfenced: only zkEnv.sh sets ${config.zkEnvAccessKeys.join(', ')}. Copy these settings to zoo.cfg, or to the JVM flags that have other values for them, or remove them from zkEnv.sh`,
    );
  }
  await rehearseQuorumPort(config, io.network, isZooKeeperRunning, io);
  if (io.security === undefined) return;
  const errors = logWarnings(io, await rehearseHandshakes(config, io.security, isZooKeeperRunning));
  if (errors.length === 0) return;
  const lines = errors.map(({ what, advice }) => `${what}. ${advice}`);
  throw new CredentialsError(
    ["the take-over would fail, so ZooKeeper's files are left unfenced:", ...lines].join('\n'),
  );
}

/** Returns the errors. */
function logWarnings({ logger }: TakeOverIo, findings: readonly Finding[]): Finding[] {
  for (const { severity, what, advice } of findings) {
    // The preflight prints a line for zoo.cfg on a line of its own, which a log field cannot do.
    const fields = { what, advice: advice.replace(/\n */g, ' ') };
    if (severity === 'warning') logger.warn(fields, 'take-over warning');
  }
  return findings.filter(({ severity }) => severity === 'error');
}

/** Records the end of ZooKeeper's log. The result throws once the log has grown. */
async function watchLog(
  { dataDir, dataLogDir }: ServerConfig,
  { disk }: TakeOverIo,
  end: FencedEnd,
): Promise<() => Promise<void>> {
  // An ensemble that lists this identity has compared the outdated seed, and must not be entered.
  const dropIdentity = async (): Promise<void> => {
    await removeIdentity(disk, dataDir);
    await disk.syncDirectory(pathsOf(dataDir).own);
  };
  const earlier = await readFencedEnd(disk, dataDir);
  if (earlier !== null && earlier.zxid < end.zxid) await dropIdentity();
  await writeFencedEnd(disk, dataDir, end);
  const appendDetector = new LogAppendDetector(
    disk,
    zooKeeperDirectories(dataDir, dataLogDir).logs,
    end,
  );
  return async () => {
    await appendDetector.poll();
    if (!appendDetector.hasGrown) return;
    await dropIdentity();
    throw stillRunning(dataDir, GROWING);
  };
}

/** Returns true if the fence is new. Only then does this attempt know that no server has served. */
async function fence(
  { dataDir, dataLogDir }: ServerConfig,
  disk: Disk,
  window: TakeOverCancelWindow,
): Promise<boolean> {
  const isNew = (await readFence(disk, dataLogDir)) === null;
  if (isNew) await window.open();
  else await syncClosedWindow(disk, dataDir);
  await writeFence(disk, dataLogDir, 'pending');
  return isNew;
}

/** A failure lifts a new fence. An earlier one stays, because peers may rely on that attempt. */
async function fenceAndRead(
  config: ServerConfig,
  { disk }: TakeOverIo,
  reader: ZooKeeperReader,
  runningDetector: RunningZooKeeperDetector,
  window: TakeOverCancelWindow,
  zxidAtStop: number,
): Promise<ZooKeeperStatus> {
  const { dataDir, dataLogDir } = config;
  const isNew = await fence(config, disk, window);
  try {
    // ZooKeeper may have been restarted during the load.
    await refuseOpenLog(dataDir, runningDetector);
    const status = await reader.readToEnd();
    // A free port proves nothing if ZooKeeper runs in another network namespace.
    if (status.zxid !== zxidAtStop) throw stillRunning(dataDir, GROWING);
    return status;
  } catch (error) {
    if (isNew) await removeFence(disk, dataLogDir).then(() => window.close());
    throw error;
  }
}

async function refuseOpenLog(
  dataDir: string,
  runningDetector: RunningZooKeeperDetector,
): Promise<void> {
  const path = await runningDetector.findLasting();
  if (path !== null) throw stillRunning(dataDir, `another process has ${path} open for writing`);
}

function stillRunning(dataDir: string, evidence: string): StorageError {
  const what = `ZooKeeper seems to be running: ${evidence}`;
  return unusable(dataDir, what, 'Stop it first, or load its data while it runs with --preload');
}

/** Also lets a signal interrupt a long load. */
function progressLogger({ clock, logger, stopped }: TakeOverIo): OnProgress {
  let loggedMs = clock.monotonicMs();
  return ({ step, done, total }) => {
    stopped?.throwIfAborted();
    if (clock.monotonicMs() - loggedMs < PROGRESS_EVERY_MS) return;
    loggedMs = clock.monotonicMs();
    logger.info({ step, done, total }, 'take-over progress');
  };
}
