/** A participant's export and its installation, by the code of the two commands. */
import { bytesText } from '../../../common/base/format.ts';
import type { Disk } from '../../../common/io/disk.ts';
import type { State } from '../../../core/state/state.ts';
import { positionText } from '../../cluster/lineage/position.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import type { Directories, OfflineIo } from '../../datadir/offline.ts';
import type { OnProgress } from '../../datadir/progress.ts';
import { zooKeeperDirectories } from '../../datadir/zookeeper/directory.ts';
import { exportZooKeeper } from '../../datadir/zookeeper/export.ts';
import { hasZooKeeperWritten, readRecord } from '../../datadir/zookeeper/export-record.ts';
import { zxidText } from '../../datadir/zookeeper/format.ts';
import { findZooKeeperData } from '../../storage/directory/inventory.ts';
import { listIfThere, pathsOf } from '../../storage/files.ts';
import { installExport } from '../seed/install-export.ts';
import type { MachineCheck, Run } from './messages.ts';

export type Place = Pick<ServerConfig, 'dataDir' | 'dataLogDir'>;

/** It stays after a hand-back, for the members that were down. */
export function exportPathOf(dataDir: string): string {
  return `${pathsOf(dataDir).own}/hand-back`;
}

/**
 * Whether both directories are ZooKeeper's, and fenced. After `move-from-debian`, a fence may be
 * left in `dataLogDir` while ZooKeeper's snapshots are elsewhere.
 */
async function hasOwnFence(disk: Disk, place: Place): Promise<boolean> {
  const { fence } = await findZooKeeperData(disk, place);
  if (fence === null) return false;
  return (await disk.idOf(zooKeeperDirectories(place.dataDir).snapshots)) !== null;
}

/** What would keep this machine from exporting and installing a tree of about `treeBytes`. */
export async function checkFiles(
  disk: Disk,
  place: Place,
  treeBytes: number,
): Promise<Pick<MachineCheck, 'installs' | 'obstacles'>> {
  const installs = await hasOwnFence(disk, place);
  const { dataDir, dataLogDir } = place;
  const { snapshots, logs } = zooKeeperDirectories(dataDir, dataLogDir);
  const { own } = pathsOf(dataDir);
  const target = zooKeeperDirectories(exportPathOf(dataDir)).snapshots;
  const obstacles: string[] = [];
  for (const directory of new Set([own, target, ...(installs ? [snapshots, logs] : [])])) {
    if (!(await disk.isWritable(directory)))
      obstacles.push(`the server's user cannot write to ${directory}`);
  }
  const { freeBytes } = await disk.space(own);
  const neededBytes = treeBytes * (installs ? 2 : 1);
  if (freeBytes < neededBytes) {
    const needed = bytesText(neededBytes);
    obstacles.push(`${dataDir} has ${bytesText(freeBytes)} free, and needs about ${needed}`);
  }
  return { installs, obstacles };
}

/** Exports the whole log. Returns what must be equal on all participants. */
export async function exportOwn(
  io: OfflineIo,
  from: Place,
  { configurationId, dropPolicy }: Run,
  onProgress: OnProgress,
): Promise<string> {
  let digest = '';
  const check = ({ membership, digestHigh, digestLow }: State): void => {
    // ZooKeeper servers with equal zxids assume equal trees, so a divergence would stay for ever.
    digest = [digestHigh, digestLow].map((half) => (half >>> 0).toString(16)).join('-');
    // Even an undecided reconfig may have been acknowledged, and then other voters may be serving.
    if ((membership?.number ?? configurationId) !== configurationId)
      throw new Error('the membership has changed');
  };
  await removeExport(io.disk, from.dataDir);
  const into = exportPathOf(from.dataDir);
  const options = { from, into, fence: false, dropPolicy, check, onProgress };
  const exported = await exportZooKeeper({ ...io, ...options });
  if (exported.configurationId !== configurationId) throw new Error('the membership has changed');
  const { ensemble, zxid } = exported;
  return `ensemble ${ensemble}, ${positionText(exported)}, zxid ${zxidText(zxid)}, digest ${digest}`;
}

export async function removeExport(disk: Disk, dataDir: string): Promise<void> {
  const { snapshots } = zooKeeperDirectories(exportPathOf(dataDir));
  for (const name of await listIfThere(disk, snapshots)) await disk.remove(`${snapshots}/${name}`);
}

/** False if this server has no fence of its own. Safe to repeat, also while ZooKeeper runs. */
export async function installOwn(
  io: OfflineIo,
  place: Place,
  absolute: Directories,
): Promise<boolean> {
  if (!(await hasOwnFence(io.disk, place))) return isInstalled(io.disk, place.dataDir);
  const places = { from: exportPathOf(place.dataDir), quoll: place, zooKeeper: absolute };
  // The export is this machine's own data, so a comparison would only load the tree again.
  await installExport({ ...io, ...places, force: true, isMarked: true, beforeWrite: () => {} });
  return true;
}

export async function requiredFlagsOf(disk: Disk, dataDir: string): Promise<readonly string[]> {
  return (await recordIn(disk, exportPathOf(dataDir)))?.requiredFlags ?? [];
}

/** Whether ZooKeeper has continued from this server's export. */
export async function hasZooKeeperServed(disk: Disk, place: Place): Promise<boolean> {
  const record = await recordIn(disk, place.dataDir);
  if (record === null || !(await isInstalled(disk, place.dataDir))) return false;
  const directories = zooKeeperDirectories(place.dataDir, place.dataLogDir);
  return hasZooKeeperWritten(disk, directories, record.zxid);
}

async function isInstalled(disk: Disk, dataDir: string): Promise<boolean> {
  const own = await recordIn(disk, exportPathOf(dataDir));
  const installed = await recordIn(disk, dataDir);
  return own !== null && own.ensemble === installed?.ensemble && own.crc32 === installed.crc32;
}

function recordIn(disk: Disk, directory: string): ReturnType<typeof readRecord> {
  return readRecord(disk, zooKeeperDirectories(directory).snapshots);
}
