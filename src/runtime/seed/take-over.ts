import { SPENT } from '../../cluster/bootstrap/seeds.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { unusable } from '../../datadir/offline.ts';
import type { OnProgress } from '../../datadir/progress.ts';
import { writeSeed } from '../../datadir/seed.ts';
import type { ZooKeeperData, ZooKeeperReader } from '../../datadir/zookeeper/reader.ts';
import { isVoter } from '../../protocol/ensemble-text.ts';
import type { StorageError } from '../../storage/errors.ts';
import { pathsOf } from '../../storage/files.ts';
import { zooKeeperDataError } from '../../storage/format.ts';
import { removeIdentity } from '../../storage/identity.ts';
import { isFormatted } from '../../storage/superblock.ts';
import {
  type Fence,
  fencePath,
  findZooKeeperFile,
  readFence,
  removeFence,
  writeFence,
} from '../../storage/zookeeper-fence.ts';
import type { ClientListener } from '../client-listener.ts';
import type { Io } from '../io.ts';
import { type Offer, storedOffer } from './bootstrap.ts';
import { inspect, openReader, twoHistoriesError } from './preflight.ts';
import { preload } from './preload.ts';

const PROGRESS_EVERY_MS = 5_000;
const GROWING = 'the transaction log is still growing';

/**
 * The existing data with which the server starts; null if there is none. With quoll.takeOver this
 * fences and reads ZooKeeper's files, once ZooKeeper has released the client port.
 */
export async function findOffer(
  config: ServerConfig,
  io: Io,
  listener: ClientListener,
): Promise<Offer | null> {
  const { disk } = io;
  const { dataDir, dataLogDir } = config;
  const isEnabled = config.takeOver !== 'false' && config.join.addresses.length === 0;
  const stored = await storedOffer(config, io);
  const hasData = stored !== null || (await isFormatted(disk, pathsOf(dataDir).own));
  if (hasData && stored === null && !isEnabled) return null;
  const fence = await readFence(disk, dataLogDir);
  const file = await findZooKeeperFile(disk, dataDir, dataLogDir);
  if (hasData) {
    // Only this directory counts: if the log has been moved, the fence is in the previous one.
    if (fence === null && (await findZooKeeperFile(disk, dataLogDir)) !== null)
      throw twoHistoriesError(dataDir);
    return stored;
  }
  if (fence === 'complete') return { seed: SPENT, state: null };
  if (file === null) {
    if (isEnabled)
      io.logger.warn(
        { dataDir },
        'take-over: no ZooKeeper data found; starting with an empty directory',
      );
    return null;
  }
  if (!isEnabled) throw zooKeeperDataError(file, dataDir);
  return takeOver(config, io, listener, fence);
}

/** Records outside Quoll's directory that ZooKeeper's files are outdated from now on. */
export async function completeTakeOver(
  { dataLogDir }: ServerConfig,
  { disk, logger }: Io,
): Promise<void> {
  if ((await readFence(disk, dataLogDir)) !== 'pending') return;
  await writeFence(disk, dataLogDir, 'complete');
  logger.info({}, 'take-over complete');
}

async function takeOver(
  config: ServerConfig,
  io: Io,
  listener: ClientListener,
  fence: Fence | null,
): Promise<Offer> {
  const { disk, logger } = io;
  const { dataDir, dataLogDir, ensemble } = config;
  let onProgress = progressLogger(io);
  const reader = openReader(config, io, (progress) => onProgress(progress));
  const check = async (): Promise<number> => {
    const status = await reader.status();
    onProgress = () => io.stopped?.throwIfAborted();
    for (const { severity, what, advice } of await inspect(config, disk, status)) {
      if (severity === 'error') throw unusable(dataDir, what, advice);
      logger.warn({ what, advice }, 'take-over warning');
    }
    return status.zxid;
  };
  const preloads = config.takeOver === 'preload' && fence === null;
  if (preloads) await preload({ dataDir, io, reader, check, bindPorts: () => bindPorts(listener) });
  else if (!(await bindPorts(listener))) throw stillRunning(dataDir, 'the client port is in use');
  const own = ensemble?.servers.find(({ id }) => id === ensemble.serverId);
  if (own !== undefined && !isVoter(own)) {
    await writeFence(disk, dataLogDir, 'pending');
    await writeSeed(disk, dataDir, SPENT);
    return { seed: SPENT, state: null };
  }
  // Before the fence, so that ZooKeeper can simply be restarted if its files are unusable.
  const zxidAtStop = preloads ? await reader.follow() : await check();
  const {
    state,
    zxid,
    currentEpoch: epoch,
    acceptedEpoch,
    znodes,
    sessions,
    warnings,
  } = await fenceAndFinish(config, io, reader, zxidAtStop);
  const fields = {
    zxid: `0x${zxid.toString(16)}`,
    znodes,
    sessions,
    warnings,
    fence: fencePath(dataLogDir),
  };
  logger.info(fields, "take-over: ZooKeeper's files are loaded and fenced");
  const verify = async (): Promise<void> => {
    if (!(await reader.hasGrown())) return;
    // An ensemble that lists this identity has compared the outdated seed, and must not be entered.
    await removeIdentity(disk, dataDir);
    await disk.syncDirectory(pathsOf(dataDir).own);
    throw stillRunning(dataDir, GROWING);
  };
  return { seed: { kind: 'take-over', epoch, acceptedEpoch, zxid }, state, verify };
}

/** A failure lifts a new fence. An earlier one stays, because peers may rely on that attempt. */
async function fenceAndFinish(
  { dataDir, dataLogDir }: ServerConfig,
  { disk }: Io,
  reader: ZooKeeperReader,
  zxidAtStop: number,
): Promise<ZooKeeperData> {
  const isNew = (await readFence(disk, dataLogDir)) === null;
  await writeFence(disk, dataLogDir, 'pending');
  try {
    const data = await reader.finish();
    // A free port proves nothing if ZooKeeper runs in another network namespace.
    if (data.zxid !== zxidAtStop) throw stillRunning(dataDir, GROWING);
    return data;
  } catch (error) {
    if (isNew) await removeFence(disk, dataLogDir);
    throw error;
  }
}

/** False while another process listens on a client port. */
async function bindPorts(listener: ClientListener): Promise<boolean> {
  const errors = await listener.listen();
  if (errors.some((error) => 'code' in error && error.code === 'EADDRINUSE')) return false;
  await listener.ensureOpen();
  return true;
}

function stillRunning(dataDir: string, evidence: string): StorageError {
  const what = `ZooKeeper seems to be running: ${evidence}`;
  return unusable(dataDir, what, 'Stop it first, or load its data while it runs with --preload');
}

/** Also lets a signal interrupt a long load. */
function progressLogger({ clock, logger, stopped }: Io): OnProgress {
  let loggedMs = clock.monotonicMs();
  return ({ step, done, total }) => {
    stopped?.throwIfAborted();
    if (clock.monotonicMs() - loggedMs < PROGRESS_EVERY_MS) return;
    loggedMs = clock.monotonicMs();
    logger.info({ step, done, total }, 'take-over progress');
  };
}
