/** Decides whether an export may write into a directory, and what it replaces there. */
import { StorageError } from '../../storage/errors.ts';
import { listIfThere } from '../../storage/files.ts';
import type { OfflineIo } from '../offline.ts';
import { unusable } from '../unusable.ts';
import { listFiles, VERSION_DIRECTORY, zooKeeperDirectories } from './directory.ts';
import { hasZooKeeperWritten, isUntouched, readRecord } from './export-record.ts';
import { ZooKeeperReader } from './reader.ts';

/** ZooKeeper takes this file for a corrupt log and exits, instead of starting empty. */
export const UNFINISHED = 'log.7ffffffffffffffe';
export const EXPORT_MARKER: string = `${VERSION_DIRECTORY}/${UNFINISHED}`;
const EXPORTED_FILE = /^(snapshot\.|(accepted|current)Epoch|quoll-export)/;

/** The files of an earlier or interrupted export. Throws if the target has other data. */
export async function findReplaceable(io: OfflineIo, into: string): Promise<string[]> {
  const names = await listIfThere(io.disk, `${into}/${VERSION_DIRECTORY}`);
  const files = names.filter((name) => !name.startsWith(UNFINISHED) && !name.startsWith('lock-'));
  const isReplaceable =
    !(await listIfThere(io.disk, into)).includes('quoll') &&
    files.every((name) => EXPORTED_FILE.test(name)) &&
    (files.length === 0 || names.includes(UNFINISHED) || (await isUnusedExport(io, into)));
  if (isReplaceable) return files;
  throw unusable(
    into,
    "target directory already contains data: Quoll's, or files that ZooKeeper has written",
    'Specify a directory that is empty, does not exist, or has only an earlier export',
  );
}

async function isUnusedExport(io: OfflineIo, into: string): Promise<boolean> {
  const directories = zooKeeperDirectories(into);
  const record = await readRecord(io.disk, directories.snapshots);
  return record === null ? isUnrecordedExport(io, into) : isUntouched(io, directories, record);
}

/**
 * Stored by 0.10.0: an export without a record. Of ZooKeeper's servers, only the members of an
 * ensemble have epoch files, and their snapshots have server lines, or in 3.4 no digest.
 */
async function isUnrecordedExport(io: OfflineIo, into: string): Promise<boolean> {
  const { disk } = io;
  const directories = zooKeeperDirectories(into);
  const [snapshot, ...later] = await listFiles(disk, directories.snapshots, 'snapshot');
  if (snapshot === undefined || later.length > 0) return false;
  if (!(await disk.list(directories.snapshots)).includes('currentEpoch')) return false;
  if (await hasZooKeeperWritten(disk, directories, snapshot.zxid)) return false;
  const options = { ...io, directories, gunzip: null, maxTreeBytes: Number.MAX_SAFE_INTEGER };
  try {
    const { config, verifiedZxid } = await new ZooKeeperReader(options).readToEnd();
    return config === '' && (verifiedZxid !== null || snapshot.zxid === 0);
  } catch (error) {
    if (error instanceof StorageError) return false;
    throw error;
  }
}
