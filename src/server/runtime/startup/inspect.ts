import { hexOf } from '../../../common/base/bytes.ts';
import { propertyLine } from '../../../common/base/properties.ts';
import { type Disk, unlessDiskError } from '../../../common/io/disk.ts';
import { readPeerNotes } from '../../cluster/admission/peer-notes.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { isExported, readInstallation } from '../../datadir/export-fence.ts';
import type { Directories } from '../../datadir/offline.ts';
import { readRescueMarkers } from '../../datadir/rescue-in-place.ts';
import { readSeedMarker, type SeedMarker } from '../../datadir/seed.ts';
import { isSettingAside } from '../../datadir/set-aside.ts';
import { unusable } from '../../datadir/unusable.ts';
import { zooKeeperDirectories } from '../../datadir/zookeeper/directory.ts';
import { readRecord } from '../../datadir/zookeeper/export-record.ts';
import { findMisplacedData, type MisplacedData } from '../../datadir/zookeeper/misplaced.ts';
import { hasRunAsMember, readInheritedLines } from '../../storage/directory/inherited-lines.ts';
import {
  type DataFile,
  findQuollData,
  findZooKeeperData,
  type InventoryIo,
} from '../../storage/directory/inventory.ts';
import { readJoined } from '../../storage/directory/joined.ts';
import { readPublishedLine } from '../../storage/directory/published-line.ts';
import { unfinishedCommand } from '../../storage/directory/unfinished.ts';
import { misplacedZooKeeperError, zooKeeperFileIn } from '../../storage/directory/unloaded-data.ts';
import type { Fence } from '../../storage/directory/zookeeper-fence.ts';
import type { StorageError } from '../../storage/errors.ts';
import { pathsOf } from '../../storage/files.ts';
import { isFormatted, readSuperblocks } from '../../storage/superblock/superblock.ts';
import type { Platform } from '../io.ts';
import { isCancellable } from '../seed/cancel.ts';
import { type FencedEnd, readFencedEnd } from '../seed/late-writes.ts';
import { misplacedLinkError, temporaryTakeOverError } from './volumes.ts';

/** What a start finds in the data directory. ../README.md describes each file. */
export interface DirectoryContents {
  /** `dataDir` or `dataLogDir`, if it does not exist and must not be created. */
  readonly missingDirectory: string | null;
  /** A crash has interrupted the move of the data to `set-aside/`. */
  readonly isSettingAside: boolean;
  /** A crash has interrupted `quoll recover`. */
  readonly isRescuing: boolean;
  /** The server for which `quoll recover` has made this data. */
  readonly rescuedBy: number | null;
  readonly isExported: boolean;
  /** ZooKeeper's directories, if an export was installed there and may be unfenced. */
  readonly installedExport: Required<Directories> | null;
  /** The command that has not finished writing the directory. */
  readonly unfinishedCommand: string | null;
  /** There is a superblock. */
  readonly isFormatted: boolean;
  /** Quoll's data in either directory, if there is no superblock. */
  readonly orphans: readonly DataFile[];
  readonly seed: SeedMarker | null;
  /** The join addresses of a dynamic observer; null for any other server's directory. */
  readonly joined: readonly string[] | null;
  readonly hasRunAsMember: boolean;
  readonly inheritedLines: string | null;
  readonly peerNotes: Uint8Array | null;
  readonly publishedLine: string;
  /** Where ZooKeeper's log ended when it was taken over. */
  readonly zooKeeperEnd: FencedEnd | null;
  readonly zooKeeper: ZooKeeperFiles;
  /** Why a new tree would miss some of the data that ZooKeeper has with this configuration. */
  readonly unloadedZooKeeperData: StorageError | null;
  /** Why the result of a take-over would be lost with the container. */
  readonly temporaryTakeOver: StorageError | null;
  /** Why a new tree would hide data behind a link. Searched for only if there is no data. */
  readonly misplacedLink: Error | null;
  /** Searched for only if a take-over finds no data. */
  readonly misplaced: MisplacedData;
  /** `quoll cancel-take-over` may undo the take-over. */
  readonly isCancellable: boolean;
}

export interface ZooKeeperFiles {
  readonly fence: Fence | null;
  /** A snapshot or log in `dataDir` or `dataLogDir`. */
  readonly file: string | null;
  readonly isInLogDirectory: boolean;
}

export const NOTHING_FOUND: DirectoryContents = {
  missingDirectory: null,
  isSettingAside: false,
  isRescuing: false,
  rescuedBy: null,
  isExported: false,
  installedExport: null,
  unfinishedCommand: null,
  isFormatted: false,
  orphans: [],
  seed: null,
  joined: null,
  hasRunAsMember: false,
  inheritedLines: null,
  peerNotes: null,
  publishedLine: '',
  zooKeeperEnd: null,
  zooKeeper: { fence: null, file: null, isInLogDirectory: false },
  unloadedZooKeeperData: null,
  temporaryTakeOver: null,
  misplacedLink: null,
  misplaced: { inside: [], elsewhere: [] },
  isCancellable: false,
};

/**
 * Reads the marker files that decide how the server starts. Writes and locks nothing. `isRunning`:
 * the server has installed a snapshot, and no change to ZooKeeper's directories may stop it.
 */
export async function inspectDirectory(
  io: InventoryIo & Pick<Platform, 'mounts'>,
  config: ServerConfig,
  isRunning = false,
): Promise<DirectoryContents> {
  const { disk } = io;
  const { dataDir, dataLogDir } = config;
  const missingDirectory = config.dataDirAutocreate
    ? null
    : await firstMissing(disk, [dataDir, dataLogDir]);
  if (missingDirectory !== null) return { ...NOTHING_FOUND, missingDirectory };
  const { rescue, ...markers } = await allOf({
    isSettingAside: isSettingAside(disk, dataDir),
    rescue: readRescueMarkers(disk, dataDir),
    isExported: isExported(disk, dataDir),
    installedExport: readInstallation(disk, config),
    unfinishedCommand: unfinishedCommand(disk, dataDir),
    isFormatted: isFormatted(disk, pathsOf(dataDir).own),
    seed: readSeedMarker(disk, dataDir),
    joined: readJoined(disk, dataDir),
    hasRunAsMember: hasRunAsMember(disk, dataDir),
    inheritedLines: readInheritedLines(disk, dataDir),
    peerNotes: readPeerNotes(disk, dataDir),
    publishedLine: readPublishedLine(disk, dataDir),
    isCancellable: isCancellable(disk, dataDir),
  });
  const own = { ...markers, ...rescue };
  // A directory that never had to do with ZooKeeper starts even if `version-2` is unreadable.
  if (own.isFormatted && own.seed === null && config.takeOver === 'false') {
    return { ...NOTHING_FOUND, ...own };
  }
  const zooKeeperEnd = await readFencedEnd(disk, dataDir);
  if (own.isFormatted && isRunning) return { ...NOTHING_FOUND, ...own, zooKeeperEnd };
  const paths = pathsOf(dataDir, dataLogDir);
  const orphans = own.isFormatted ? [] : await findQuollData(io, paths);
  const inventory = await findZooKeeperData(disk, paths);
  const { logs } = zooKeeperDirectories(dataDir, dataLogDir);
  const zooKeeper = {
    fence: inventory.fence,
    file: zooKeeperFileIn(inventory),
    isInLogDirectory: inventory.files.some(({ folder }) => folder === logs),
  };
  const unloadedZooKeeperData =
    (own.isFormatted ? null : await latin1DataError(disk, config)) ??
    misplacedZooKeeperError(inventory.files);
  const hasNoData = !own.isFormatted && zooKeeper.file === null;
  const misplaced =
    config.takeOver !== 'false' && hasNoData
      ? await findMisplacedData(disk, [dataDir, dataLogDir])
      : NOTHING_FOUND.misplaced;
  // Stored by 0.11.0: an installed export of which Quoll's directory has no record.
  const hasUnfencedExport =
    own.isFormatted &&
    zooKeeper.file !== null &&
    zooKeeper.fence === null &&
    (await hasOwnExport(io, dataDir));
  return {
    ...own,
    installedExport: own.installedExport ?? (hasUnfencedExport ? { dataDir, dataLogDir } : null),
    missingDirectory,
    orphans,
    zooKeeper,
    unloadedZooKeeperData,
    temporaryTakeOver: temporaryTakeOverError(io.mounts, config),
    misplacedLink: hasNoData ? await misplacedLinkError(io.mounts, config) : null,
    misplaced,
    zooKeeperEnd,
  };
}

/** The record of a rehearsal's export stays among the files that the next take-over has read. */
async function hasOwnExport({ disk, checksums }: InventoryIo, dataDir: string): Promise<boolean> {
  const record = await readRecord(disk, zooKeeperDirectories(dataDir).snapshots);
  if (record === null) return false;
  const { newest } = await readSuperblocks(disk, checksums, pathsOf(dataDir).own);
  return newest !== null && hexOf(newest.clusterId) === record.ensemble;
}

async function firstMissing(disk: Disk, directories: readonly string[]): Promise<string | null> {
  for (const directory of directories) {
    if ((await unlessDiskError(disk.list(directory), 'ENOENT')) === null) return directory;
  }
  return null;
}

/** Awaits concurrent reads. The first failure in the order of the fields is thrown. */
async function allOf<T extends object>(reads: T): Promise<{ [K in keyof T]: Awaited<T[K]> }> {
  await Promise.allSettled(Object.values(reads));
  const fields: [string, unknown][] = [];
  for (const [name, read] of Object.entries(reads)) fields.push([name, await read]);
  return Object.fromEntries(fields) as { [K in keyof T]: Awaited<T[K]> };
}

/**
 * Why a new tree, empty or taken over, would miss data: ZooKeeper has read another directory's name
 * from the same configuration. Null if it would not.
 */
async function latin1DataError(
  disk: Disk,
  config: Pick<ServerConfig, 'dataDir' | 'dataLogDir' | 'latin1Directories'>,
): Promise<StorageError | null> {
  const lines = new Map<string, string>();
  for (const { key, path } of config.latin1Directories) {
    // The system may not allow such a name, or one of that length.
    const id = await unlessDiskError(disk.idOf(path), 'OTHER');
    // A link makes both names work.
    if (id === null || id === (await disk.idOf(config[key]))) continue;
    const { files, fence } = await findZooKeeperData(disk, { dataDir: path, dataLogDir: path });
    if (files.length === 0 && fence === null) continue;
    // Quoll would trim a no-break space at the end of a value.
    if (!lines.has(key)) lines.set(key, propertyLine(key, path.replace(/\s$/, '$&/')));
  }
  if (lines.size === 0) return null;
  return unusable(
    config.dataDir,
    `ZooKeeper reads zoo.cfg as Latin-1, and has its data in another directory than Quoll's ${[...lines.keys()].join(' and ')}`,
    `To use that data, write "${[...lines.values()].join('" and "')}" in zoo.cfg, which both read alike. To start without it, move that data away`,
  );
}
