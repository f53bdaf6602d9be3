import { commandText } from '../../../common/base/command-text.ts';
import { propertyLine } from '../../../common/base/properties.ts';
import { lostSuperblockAdvice } from '../advice.ts';
import { StorageError } from '../errors.ts';
import type { StoragePaths } from '../files.ts';
import type { DataFile, Inventory, ZooKeeperDataFile, ZooKeeperInventory } from './inventory.ts';

/**
 * Why a dataDir without a superblock must not be formatted; null if there is no Quoll data. Without
 * its superblock that data cannot be loaded either, because the replica's promises are unknown.
 */
export function orphanError(paths: StoragePaths, files: readonly DataFile[]): StorageError | null {
  const [first] = files;
  if (first === undefined) return null;
  const misplaced = misplacedQuollError(paths, files);
  if (misplaced !== null) return misplaced;
  const what = `the directory contains data (${first.path}) but no superblock`;
  return new StorageError('damage', paths.own, -1, -1, what, lostSuperblockAdvice(paths));
}

/** For a dataDir without a superblock: the mistake in the configuration that the files suggest. */
export function misplacedQuollError(
  { dataDir, dataLogDir }: StoragePaths,
  files: readonly DataFile[],
): StorageError | null {
  const what = `found Quoll data that would not be loaded, and no superblock in dataDir (${dataDir})`;
  const topLevel = files.find(({ placement }) => placement === 'top-level');
  if (topLevel !== undefined) return foreign(topLevel.path, what, parentAdvice('quoll'));
  // A log alone may be from before dataLogDir was added, so it does not show a swap.
  const swapped = files.find(({ placement, kind }) => placement === 'swapped' && kind !== 'log');
  if (swapped === undefined) return null;
  const advice =
    'dataDir and dataLogDir seem to be swapped. Check both settings, and which volume is mounted ' +
    `where: this data needs ${propertyLine('dataDir', dataLogDir)}`;
  return foreign(swapped.path, what, advice);
}

/** Why loading the files that are in place may miss ZooKeeper's data; null if it cannot. */
export function misplacedZooKeeperError(files: readonly ZooKeeperDataFile[]): StorageError | null {
  const what = 'found a ZooKeeper data file that would not be loaded';
  const inPlace = files.filter(({ placement }) => placement === 'in-place');
  const swapped = files.filter(({ placement }) => placement === 'swapped');
  const [first] = swapped;
  if (first !== undefined) {
    // Before 3.4.12, ZooKeeper ran with the files that a change of one directory had left behind.
    const isLeftBehind =
      swapped.length === 1 &&
      inPlace.length === 2 &&
      inPlace.some(({ kind, zxid }) => kind === first.kind && zxid > first.zxid);
    if (isLeftBehind) return null;
    const isExchanged = inPlace.length === 0 && swapped.some(({ kind }) => kind === 'snapshot');
    return foreign(first.path, what, isExchanged ? SWAPPED_ADVICE : MIXED_ADVICE);
  }
  const [other] = files;
  if (other === undefined || inPlace.length > 0) return null;
  const advice = other.placement === 'renamed' ? RENAMED_ADVICE : parentAdvice('version-2');
  return foreign(other.path, what, advice);
}

/** Any of ZooKeeper's files that is in one of its own folders. */
export function zooKeeperFileIn({ files }: ZooKeeperInventory): string | null {
  return files.find(({ placement }) => placement !== 'top-level')?.path ?? null;
}

export function zooKeeperDataError(file: string, dataDir: string): StorageError {
  const advice =
    'Stop ZooKeeper and run "quoll serve" with --take-over (quoll.takeOver=true), or convert the data with ' +
    `"${commandText`quoll import ${dataDir} --into DIR`}"; see docs/migrating/from-zookeeper.md. ` +
    'Quoll does not start with an empty tree in a ZooKeeper data directory.';
  return foreign(file, 'found a ZooKeeper data file and no Quoll data', advice);
}

/** The data that a server ignores once it has opened its own storage. */
export function strayFiles({ quoll, zooKeeper }: Inventory): string[] {
  const unfenced = zooKeeper.fence === null ? zooKeeper.files : [];
  return [...misplacedPaths(quoll), ...unfenced.map(({ path }) => path)];
}

/** For a take-over or import that `misplacedZooKeeperError` allows. */
export function ignoredZooKeeperFiles(files: readonly ZooKeeperDataFile[]): string[] {
  return misplacedPaths(files).map(
    (path) => `ignored ${path}, because ZooKeeper does not read it with this configuration`,
  );
}

const SWAPPED_ADVICE =
  'The snapshots are in dataLogDir, so the two directories seem to be swapped; ZooKeeper 3.4.11 ' +
  'swaps them by a bug. Exchange dataDir and dataLogDir for Quoll, and copy myid to the new dataDir';
const MIXED_ADVICE =
  'Snapshots are read only from dataDir, and logs only from dataLogDir. Check both settings against ' +
  "ZooKeeper's; version 3.4.11 swaps them by a bug. If they are right, compare both directories with quoll log, and move the outdated files away";
const RENAMED_ADVICE =
  "Restore ZooKeeper's files with their original names and contents, or move this one away";

function misplacedPaths(files: readonly DataFile[]): string[] {
  return files.filter(({ placement }) => placement !== 'in-place').map(({ path }) => path);
}

function parentAdvice(folder: string): string {
  return `Set dataDir and dataLogDir to the directories that contain "${folder}", not to "${folder}" itself. If the file is only a copy, move it away`;
}

function foreign(file: string, what: string, advice: string): StorageError {
  return new StorageError('foreign', file, -1, -1, what, advice);
}
