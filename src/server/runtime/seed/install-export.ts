/**
 * The way back to ZooKeeper after Quoll has served. No machine knows which export is the newest, so
 * each refuses one that lacks what it has itself. Once all have accepted, no write is lost.
 */
import { hexOf } from '../../../common/base/bytes.ts';
import { DiskError } from '../../../common/io/disk.ts';
import {
  comparePositions,
  positionText,
  type ReplicaPosition,
} from '../../cluster/lineage/position.ts';
import { markExported, recordInstallation } from '../../datadir/export-fence.ts';
import { copyMyid, type Directories, type OfflineIo } from '../../datadir/offline.ts';
import { loadStopped } from '../../datadir/rescue.ts';
import { unusable } from '../../datadir/unusable.ts';
import { zooKeeperDirectories } from '../../datadir/zookeeper/directory.ts';
import {
  type ExportRecord,
  hasZooKeeperWritten,
  readRecord,
} from '../../datadir/zookeeper/export-record.ts';
import { zxidText } from '../../datadir/zookeeper/format.ts';
import {
  copyExport,
  keepOldFiles,
  lastZxidIn,
  removeUnusedExport,
  type VerifiedExport,
  verifyExport,
} from '../../datadir/zookeeper/install.ts';
import { findQuollData } from '../../storage/directory/inventory.ts';
import {
  makeVersionDirectory,
  readFence,
  removeFence,
  writeFence,
} from '../../storage/directory/zookeeper-fence.ts';
import { StorageError } from '../../storage/errors.ts';
import { pathsOf } from '../../storage/files.ts';
import { withQuollStopped } from './cancel.ts';

const FORCE_IF_LATE =
  "If ZooKeeper already serves on other machines, pass --force with the export that they have; this machine's data is kept";

export interface InstallOptions extends OfflineIo {
  /** The target of `quoll export`, or a copy of it. */
  readonly from: string;
  readonly quoll: Directories;
  readonly zooKeeper: Directories;
  /** Installs whatever this machine has. */
  readonly force: boolean;
  /** `quoll/exported` exists, and has a hand-back's record, which must stay. */
  readonly isMarked?: boolean;
  readonly beforeWrite: () => void;
}

export interface Installed {
  readonly record: ExportRecord;
  /** The folders with ZooKeeper's old files. */
  readonly kept: readonly string[];
}

interface Origin extends ReplicaPosition {
  readonly ensemble: string;
  readonly zxid: number;
}

/** An export that was installed here earlier. */
interface Earlier extends ExportRecord {
  readonly isUsed: boolean;
}

/** Safe to repeat. Quoll's data stays, but Quoll no longer starts on it. */
export async function installExport(options: InstallOptions): Promise<Installed> {
  const { snapshots } = zooKeeperDirectories(options.zooKeeper.dataDir);
  const source = await verifyExport(options, options.from);
  if ((await options.disk.idOf(source.directory)) === (await options.disk.idOf(snapshots))) {
    const advice = 'Start ZooKeeper on it, or name the directory that "quoll export" has written';
    throw unusable(options.from, "the export is ZooKeeper's own directory", advice);
  }
  return withQuollStopped(options.disk, options.quoll.dataDir, async (disk, window) => {
    const locked = { ...options, disk };
    const earlier = await findEarlier(locked);
    if (!options.force) await refuseLoss(locked, source.record, earlier);
    options.beforeWrite();
    // Otherwise "quoll cancel-take-over" could lift the fence from half-replaced files.
    await window.close();
    await makeVersionDirectory(disk, options.zooKeeper.dataDir);
    const lock = await disk.lock(snapshots);
    const kept = await replaceFiles(locked, source, earlier).finally(() => lock.release());
    return { record: source.record, kept };
  });
}

/** Neither system can start until the last step. */
async function replaceFiles(
  { disk, quoll, zooKeeper, isMarked }: InstallOptions,
  source: VerifiedExport,
  earlier: Earlier | null,
): Promise<string[]> {
  const { dataDir, dataLogDir = dataDir } = zooKeeper;
  const directories = zooKeeperDirectories(dataDir, dataLogDir);
  if ((await disk.idOf(pathsOf(quoll.dataDir).own)) !== null) {
    if (!isMarked) await markExported(disk, quoll.dataDir);
    await recordInstallation(disk, quoll, { dataDir, dataLogDir });
  }
  await writeFence(disk, dataLogDir, 'complete');
  const isSuperseded =
    earlier?.isUsed === false &&
    earlier.ensemble === source.record.ensemble &&
    comparePositions(earlier, source.record) <= 0;
  if (isSuperseded) await removeUnusedExport(disk, directories.snapshots);
  const kept = isSuperseded ? [] : await keepOldFiles(disk, directories);
  await copyExport(disk, source, directories.snapshots);
  await copyMyid(disk, quoll.dataDir, dataDir);
  // The fence of the take-over is in dataDir if dataLogDir was added later.
  for (const directory of [dataDir, dataLogDir]) {
    if ((await readFence(disk, directory)) !== null) await removeFence(disk, directory);
  }
  return kept;
}

async function findEarlier({ disk, zooKeeper }: InstallOptions): Promise<Earlier | null> {
  const directories = zooKeeperDirectories(zooKeeper.dataDir, zooKeeper.dataLogDir);
  const record = await readRecord(disk, directories.snapshots);
  if (record === null) return null;
  return { ...record, isUsed: await hasZooKeeperWritten(disk, directories, record.zxid) };
}

/** Throws if this machine may have writes that the export lacks. */
async function refuseLoss(
  options: InstallOptions,
  offered: ExportRecord,
  earlier: Earlier | null,
): Promise<void> {
  const { disk, from, zooKeeper } = options;
  const refuse = (what: string, own: string, advice: string): never => {
    const both = `The export has ${originText(offered)}. ${own}`;
    throw unusable(from, `${what}. ${both}`, `${advice}. ${FORCE_IF_LATE}`);
  };
  const compareWith = (own: Origin, name: string, ifBehind: string): void => {
    const text = `${name} has ${originText(own)}`;
    if (own.ensemble !== offered.ensemble) {
      const advice = 'It may be left from a rehearsal: run "quoll export" again, and copy that';
      refuse('the export is of another ensemble', text, advice);
    }
    if (comparePositions(offered, own) < 0)
      refuse('the export is behind this machine', text, ifBehind);
  };
  const directories = zooKeeperDirectories(zooKeeper.dataDir, zooKeeper.dataLogDir);
  const zxid = await lastZxidIn(disk, directories).catch(adviseForce);
  const files = `ZooKeeper's files in ${zooKeeper.dataDir} have zxid ${zxidText(zxid)}`;
  const own = await findOwn(options).catch(adviseForce);
  const isSuccessor = earlier?.ensemble === offered.ensemble;
  // After a second take-over, what matters is that the export is the rehearsal's.
  const isOutdated = own !== null && own.ensemble !== offered.ensemble;
  if (isSuccessor && earlier.isUsed && !isOutdated) {
    const advice = "Keep ZooKeeper's files, which have writes that no export has";
    refuse('ZooKeeper has written since an export was installed here', files, advice);
  }
  if (own !== null) {
    const advice = 'Run "quoll export" on this machine, and install that export on every machine';
    compareWith(own, `Quoll's data in ${options.quoll.dataDir}`, advice);
  }
  // A rehearsal's export may still be here. It counts only if no data of Quoll's is newer.
  if (earlier?.isUsed === false && (isSuccessor || own === null))
    compareWith(earlier, 'The installed export', 'Install the newer export on every machine');
  else if (offered.zxid < zxid)
    refuse("the export is behind ZooKeeper's files", files, 'Check that it is the newest export');
}

/** Null on a machine without Quoll's data. */
async function findOwn(options: InstallOptions): Promise<Origin | null> {
  const { dataDir, dataLogDir } = options.quoll;
  if ((await findQuollData(options, pathsOf(dataDir, dataLogDir))).length === 0) return null;
  const { parent, configurationId, ballot, slot, zxid } = await loadStopped(options, options.quoll);
  return { ensemble: hexOf(parent.clusterId), configurationId, ballot, slot, zxid };
}

function adviseForce(error: unknown): never {
  const advice =
    "The export cannot be compared with this machine's data. If the other machines have accepted it, pass --force";
  if (error instanceof StorageError)
    throw new StorageError(error.kind, error.file, error.offset, error.slot, error.what, advice);
  if (error instanceof DiskError && error.code === 'EIO')
    throw unusable(error.path, error.message, advice);
  throw error;
}

function originText(origin: Origin): string {
  return `ensemble ${origin.ensemble}, ${positionText(origin)}, zxid ${zxidText(origin.zxid)}`;
}
