import type { Disk } from '../../io/disk.ts';
import { FENCE_NAME, findZooKeeperFile } from '../../storage/zookeeper-fence.ts';
import { copyMyid, type Directories, type OfflineIo } from '../offline.ts';
import { seedDirectory } from '../seed.ts';
import { unusable } from '../unusable.ts';
import {
  listFiles,
  locateDirectories,
  VERSION_DIRECTORY,
  type ZooKeeperDirectories,
} from './directory.ts';
import { ZXIDS_PER_EPOCH } from './format.ts';
import { findMisplacedData } from './misplaced.ts';
import { type ZooKeeperData, ZooKeeperReader, type ZooKeeperReaderOptions } from './reader.ts';

export interface ImportOptions extends OfflineIo, Omit<ZooKeeperReaderOptions, 'directories'> {
  readonly from: Directories;
  /** Null for a dry run. */
  readonly into: string | null;
}

/** Converts the directory of a stopped ZooKeeper into a new Quoll data directory. */
export async function importZooKeeper(options: ImportOptions): Promise<ZooKeeperData> {
  const { disk, into, onProgress } = options;
  if (into === null) return await read(options);
  if (
    (await findZooKeeperFile(disk, into)) !== null ||
    (await hasFiles(disk, { snapshots: into, logs: into }))
  ) {
    throw unusable(
      into,
      "target directory contains ZooKeeper's files",
      'Specify a new directory, or convert in place with "quoll serve --take-over"',
    );
  }
  return await seedDirectory(options, { dataDir: into }, 'import', async () => {
    const data = await read(options);
    await copyMyid(disk, options.from.dataDir, into);
    const { state, zxid, currentEpoch, acceptedEpoch } = data;
    // Clients refuse a server with a lower zxid than they have seen, and an election raises theirs.
    state.zxid = (acceptedEpoch + 1) * ZXIDS_PER_EPOCH;
    onProgress?.({ step: `writing ${into}`, done: 0, total: 0 });
    return { ...data, seed: { kind: 'import' as const, epoch: currentEpoch, acceptedEpoch, zxid } };
  });
}

async function read(options: ImportOptions): Promise<ZooKeeperData> {
  const { disk, from } = options;
  const directories = await locateDirectories(disk, from.dataDir, from.dataLogDir);
  if (!(await hasFiles(disk, directories))) {
    const { inside } = await findMisplacedData(disk, [from.dataDir]);
    throw unusable(
      from.dataDir,
      'directory contains no ZooKeeper snapshot or log',
      inside.length === 0
        ? "Specify ZooKeeper's dataDir or its zoo.cfg"
        : `Specify ${inside.join(' or ')}, which has such files`,
    );
  }
  const hasLogs = (await listFiles(disk, directories.logs, 'log')).length > 0;
  // Nothing in a snapshot shows that later transactions exist in another directory.
  if (!hasLogs && from.dataLogDir === undefined) {
    throw unusable(
      from.dataDir,
      'directory contains no transaction log',
      'Specify --data-log-dir. To import only the snapshot, set it to this directory',
    );
  }
  // ZooKeeper creates version-2 at startup, so it has never used this directory.
  if (
    !hasLogs &&
    directories.logs !== directories.snapshots &&
    !directories.logs.endsWith(VERSION_DIRECTORY)
  ) {
    throw unusable(
      directories.logs,
      'directory contains no transaction log',
      'Check dataLogDir, and that its volume is mounted',
    );
  }
  const data = await new ZooKeeperReader({ ...options, directories }).finish();
  const warnings = [...data.warnings];
  if (!hasLogs)
    warnings.push(
      `${directories.logs} contains no log: writes after the snapshot are not included`,
    );
  if ((await disk.list(directories.logs)).includes(FENCE_NAME)) {
    warnings.push('Quoll has taken over this directory: writes since then are not included');
  }
  return { ...data, warnings };
}

async function hasFiles(disk: Disk, { snapshots, logs }: ZooKeeperDirectories): Promise<boolean> {
  return (
    (await listFiles(disk, snapshots, 'snapshot')).length +
      (await listFiles(disk, logs, 'log')).length >
    0
  );
}
