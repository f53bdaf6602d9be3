/**
 * Keeps ZooKeeper fenced where no take-over does: beside an export that was installed and then
 * given up, and on a server that has joined empty or been restored. Otherwise a ZooKeeper that
 * starts by accident would serve an outdated or empty tree.
 */
import { commandText } from '../../../common/base/command-text.ts';
import { DiskError } from '../../../common/io/disk.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { forgetInstallation, installationPath } from '../../datadir/export-fence.ts';
import type { Directories } from '../../datadir/offline.ts';
import { unusable } from '../../datadir/unusable.ts';
import { zooKeeperDirectories } from '../../datadir/zookeeper/directory.ts';
import { isUntouched, readRecord } from '../../datadir/zookeeper/export-record.ts';
import { zxidText } from '../../datadir/zookeeper/format.ts';
import { findZooKeeperData } from '../../storage/directory/inventory.ts';
import {
  fencePath,
  makeVersionDirectory,
  readFence,
  writeFence,
} from '../../storage/directory/zookeeper-fence.ts';
import type { ClientListener } from '../client-listener.ts';
import type { Platform } from '../io.ts';
import { withQuollStopped } from './cancel.ts';
import { writeFencedEnd } from './late-writes.ts';
import { takesOver } from './preflight.ts';
import { bindClientPorts } from './running-zookeeper-detector.ts';

type FenceIo = Pick<Platform, 'disk' | 'checksums' | 'logger'>;

/** The operator has removed `quoll/exported`. Throws if ZooKeeper may have served, or still could. */
export async function fenceInstalledExport(
  config: ServerConfig,
  io: FenceIo,
  listener: ClientListener,
  zooKeeper: Required<Directories>,
): Promise<void> {
  const { dataDir } = config;
  await withQuollStopped(io.disk, dataDir, async (disk) => {
    // A ZooKeeper without a quorum has written nothing, but it has the port.
    if (!(await bindClientPorts(listener))) {
      const what =
        'an export is installed, and ZooKeeper seems to be running: the client port is in use';
      throw unusable(zooKeeper.dataDir, what, 'Stop and disable ZooKeeper on every machine');
    }
    await fenceIfUntouched(config, { ...io, disk }, zooKeeper).catch((error: unknown) => {
      const isElsewhere = zooKeeper.dataDir !== dataDir;
      if (!isElsewhere || !(error instanceof DiskError) || error.path.startsWith(`${dataDir}/`))
        throw error;
      const fence = commandText`cp ${installationPath(dataDir)} ${fencePath(zooKeeper.dataLogDir)}`;
      throw unusable(
        zooKeeper.dataDir,
        `an export is installed here, and this user cannot fence it again (${error.message})`,
        `Stop ZooKeeper, and check with "quoll log" that it has no writes. Then fence it as root with "${fence}", and remove ${installationPath(dataDir)}`,
      );
    });
    await forgetInstallation(disk, dataDir);
  });
}

async function fenceIfUntouched(
  config: ServerConfig,
  io: FenceIo,
  { dataDir, dataLogDir }: Required<Directories>,
): Promise<void> {
  const { disk, logger } = io;
  if ((await readFence(disk, dataLogDir)) !== null) return;
  const directories = zooKeeperDirectories(dataDir, dataLogDir);
  const record = await readRecord(disk, directories.snapshots);
  // The operator has moved the export away.
  if (record === null) return;
  if (!(await isUntouched(io, directories, record))) {
    const list = commandText`quoll log ${directories.logs} --since ${zxidText(record.zxid + 1)} --data`;
    const folders = [...new Set([directories.snapshots, directories.logs])].join(' and ');
    throw unusable(
      dataDir,
      'ZooKeeper has run on the installed export, and may have newer writes',
      `List them with "${list}" on every machine. To keep them, move the "quoll" directories away, and take over again. To serve without them, stop ZooKeeper and move ${folders} away`,
    );
  }
  // A ZooKeeper in another network namespace shows only once it logs a write.
  if (dataLogDir === config.dataLogDir)
    await writeFencedEnd(disk, config.dataDir, { zxid: record.zxid, log: 0, offset: 0 });
  await writeFence(disk, dataLogDir, 'complete');
  logger.info({ fence: fencePath(dataLogDir) }, 'the installed export is unused, and fenced again');
}

/**
 * For a server that takes ZooKeeper's place and has its data from elsewhere. Call once that data is
 * on disk: a complete fence says that the directory has had some.
 */
export async function fenceReplacedZooKeeper(
  config: ServerConfig,
  { disk, logger }: FenceIo,
): Promise<void> {
  if (!takesOver(config) || config.isFirstInstall) return;
  try {
    const { files, fence } = await findZooKeeperData(disk, config);
    // A fence would hide stray files from the warning that asks the operator to look at them.
    if (fence !== null || files.some(({ placement }) => placement !== 'top-level')) return;
    // The way back installs an export only where both directories are ZooKeeper's.
    await makeVersionDirectory(disk, config.dataDir);
    await writeFence(disk, config.dataLogDir, 'complete');
  } catch (error) {
    // There is no data to protect, so a full disk must not keep the server down.
    if (!(error instanceof DiskError)) throw error;
    const advice = 'Keep ZooKeeper disabled. The next start tries again';
    logger.warn({ what: `cannot fence ZooKeeper: ${error.message}`, advice }, 'take-over warning');
  }
}
