/**
 * Puts an export in place of ZooKeeper's files. The caller keeps ZooKeeper fenced meanwhile. After
 * an interruption at any write, a second call finishes the work and overwrites no old file.
 */
import type { Disk } from '../../../common/io/disk.ts';
import { writeMarker } from '../../storage/directory/marker.ts';
import { FENCE_NAME } from '../../storage/directory/zookeeper-fence.ts';
import { copyFile, listIfThere, withFile } from '../../storage/files.ts';
import type { OfflineIo } from '../offline.ts';
import { unusable } from '../unusable.ts';
import { listFiles, VERSION_DIRECTORY, type ZooKeeperDirectories } from './directory.ts';
import {
  EPOCH_FILES,
  type ExportRecord,
  hasIntactSnapshot,
  RECORD_NAME,
  readRecord,
  snapshotNameOf,
  writeEpochs,
  writeRecord,
} from './export-record.ts';
import { UNFINISHED } from './export-target.ts';
import { LogCursor } from './log-cursor.ts';

/** Inside `version-2`, which may be a mount point, or the only writable place in its volume. */
const OLD_FOLDER = 'replaced-';
/** Written last, so that only an interrupted move continues in the same folder. */
const SEAL = 'README';
const SEAL_TEXT = 'ZooKeeper\'s files from before "quoll install-export". Nothing reads them.\n';
const DATA_FILE = /^(log\.|snapshot\.|(accepted|current|updating)Epoch)/;

export interface VerifiedExport {
  /** The directory with the files, normally named `version-2`. */
  readonly directory: string;
  readonly record: ExportRecord;
}

/** Accepts the target of an export, or its `version-2`. Throws unless the export is whole. */
export async function verifyExport(io: OfflineIo, path: string): Promise<VerifiedExport> {
  const { disk } = io;
  const isParent = (await disk.list(path)).includes(VERSION_DIRECTORY);
  const directory = isParent ? `${path}/${VERSION_DIRECTORY}` : path;
  if ((await disk.list(directory)).includes(UNFINISHED))
    throw unusable(path, '"quoll export" did not finish writing this export', 'Run it again');
  const record = await readRecord(disk, directory);
  if (record === null) {
    throw unusable(
      path,
      `not a complete export: there is no valid file ${RECORD_NAME}`,
      'Copy the export again. If version 0.10.0 or earlier wrote it, run "quoll export" again',
    );
  }
  if (await hasIntactSnapshot(io, directory, record)) return { directory, record };
  const what = `${snapshotNameOf(record.zxid)} is missing, incomplete or changed`;
  throw unusable(directory, what, 'Copy the export again');
}

/** The last zxid in ZooKeeper's files, or 0. It reads only the end of the log, not the tree. */
export async function lastZxidIn(
  disk: Disk,
  { snapshots, logs }: ZooKeeperDirectories,
): Promise<number> {
  let last = 0;
  const onTransaction = ({ zxid }: { readonly zxid: number }): void => {
    last = zxid;
  };
  for (const { path } of (await listFiles(disk, logs, 'log')).reverse()) {
    if (last > 0 || path.endsWith(UNFINISHED)) continue;
    await withFile(disk, path, (file) => new LogCursor().read(file, { onTransaction }));
  }
  return Math.max(last, (await listFiles(disk, snapshots, 'snapshot')).at(-1)?.zxid ?? 0);
}

/** Returns the folders that have ZooKeeper's old files now. */
export async function keepOldFiles(
  disk: Disk,
  { snapshots, logs }: ZooKeeperDirectories,
): Promise<string[]> {
  const folders: string[] = [];
  for (const directory of new Set([snapshots, logs])) {
    const names = await listIfThere(disk, directory);
    const folder = await firstUnsealed(disk, directory);
    // The record first: with it, a part of the old files could pass for an unused export.
    const old = [...names.filter((name) => name === RECORD_NAME), ...names.filter(isDataFile)];
    if (old.length === 0 && (await disk.idOf(folder)) === null) continue;
    await disk.makeDirectory(folder);
    for (const name of old) {
      await disk.rename(`${directory}/${name}`, `${folder}/${name}`);
      if (name !== RECORD_NAME && name !== old.at(-1)) continue;
      await disk.syncDirectory(folder);
      await disk.syncDirectory(directory);
    }
    await writeMarker(disk, folder, SEAL, SEAL_TEXT);
    folders.push(folder);
  }
  return folders;
}

/** Removes an export that ZooKeeper has not used. Its record stays until it is replaced. */
export async function removeUnusedExport(disk: Disk, directory: string): Promise<void> {
  for (const name of (await disk.list(directory)).filter(isDataFile))
    await disk.remove(`${directory}/${name}`);
  await disk.syncDirectory(directory);
}

/** The record comes first, so that a second call knows the other files for those of an export. */
export async function copyExport(
  disk: Disk,
  { directory, record }: VerifiedExport,
  into: string,
): Promise<void> {
  await writeRecord(disk, into, record);
  await copyFile(disk, directory, into, snapshotNameOf(record.zxid));
  await writeEpochs(disk, into, record.zxid);
  for (const name of [RECORD_NAME, snapshotNameOf(record.zxid), ...EPOCH_FILES])
    await disk.inheritAccess?.(`${into}/${name}`);
}

function isDataFile(name: string): boolean {
  return DATA_FILE.test(name) && name !== FENCE_NAME;
}

async function firstUnsealed(disk: Disk, directory: string): Promise<string> {
  for (let number = 1; ; number++) {
    const folder = `${directory}/${OLD_FOLDER}${number}`;
    if (!(await listIfThere(disk, folder)).includes(SEAL)) return folder;
  }
}
