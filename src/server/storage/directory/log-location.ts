import { commandText } from '../../../common/base/command-text.ts';
import { utf8Decode } from '../../../common/base/utf8.ts';
import { type Disk, isDiskError, unlessDiskError } from '../../../common/io/disk.ts';
import type { Logger } from '../../../common/io/logger.ts';
import {
  copyFile,
  createAtomically,
  listIfThere,
  pathsOf,
  readWhole,
  removeIfThere,
  type StoragePaths,
} from '../files.ts';
import { isSegmentName } from '../log/segment-file.ts';
import { writeMarker } from './marker.ts';

/**
 * In dataDir: the path of the dataLogDir last used. While it exists, a log in dataDir is an old
 * copy, which must not stand in for a log disk that is not mounted.
 */
const LOCATION = 'log-location';
/** In dataLogDir, from before the first file is copied until the last original is removed. */
const MOVING = 'moving';
const SNAPSHOT_LOSS =
  'That discards all writes since the snapshot; a clean stop writes one if the tree is below 32 MiB.';

/** True if a dataLogDir was added to the configuration, and the log is still in dataDir. */
export async function isMovePending(disk: Disk, paths: StoragePaths): Promise<boolean> {
  if (paths.logParent === paths.own || (await exists(disk, paths.own, LOCATION))) return false;
  if (!(await hasSegments(disk, pathsOf(paths.dataDir).log))) return false;
  return !(await hasSegments(disk, paths.log)) || exists(disk, paths.logParent, MOVING);
}

/**
 * Moves the log into a new dataLogDir. Writing `LOCATION` commits; every step can be repeated.
 * `dropUndoHistory` shortens a log that does not fit there, and returns false if it cannot.
 */
export async function moveLogIfNeeded(
  disk: Disk,
  paths: StoragePaths,
  logger: Logger,
  dropUndoHistory: (directory: string) => Promise<boolean>,
): Promise<void> {
  if (paths.logParent === paths.own) return;
  const from = pathsOf(paths.dataDir).log;
  if (await isMovePending(disk, paths)) {
    logger.info({ from, to: paths.log }, 'moving the transaction log to dataLogDir');
    await createAtomically(disk, paths.logParent, MOVING, async () => {});
    await disk.syncDirectory(paths.dataLogDir);
    await copyLog(disk, from, paths.log).catch(async (error: unknown) => {
      if (!isDiskError(error, 'ENOSPC') || !(await dropUndoHistory(from))) throw error;
      await copyLog(disk, from, paths.log);
    });
    await writeMarker(disk, paths.own, LOCATION, paths.dataLogDir);
  }
  if (!(await exists(disk, paths.logParent, MOVING))) return;
  if ((await readLocation(disk, paths)) !== paths.dataLogDir) return;
  await removeLog(disk, from);
  await disk.remove(`${paths.logParent}/${MOVING}`);
  await disk.syncDirectory(paths.logParent);
}

/** Records where the log is in use. A full disk leaves that to the next start. */
export async function recordLocation(disk: Disk, paths: StoragePaths): Promise<void> {
  const current = paths.logParent === paths.own ? null : paths.dataLogDir;
  if ((await readLocation(disk, paths)) === current) return;
  try {
    if (current !== null) return await writeMarker(disk, paths.own, LOCATION, paths.dataLogDir);
    await removeIfThere(disk, `${paths.own}/${LOCATION}`);
    await disk.syncDirectory(paths.own);
  } catch (error) {
    if (!isDiskError(error, 'ENOSPC')) throw error;
  }
}

/** What to do about a log directory without segments. The log is usually intact elsewhere. */
export async function missingLogAdvice(disk: Disk, paths: StoragePaths): Promise<string> {
  const last = await readLocation(disk, paths);
  if (last !== null && last !== '' && last !== paths.dataLogDir) {
    return (
      `The log was last in ${pathsOf(paths.dataDir, last).log}. Set dataLogDir (--data-log-dir) ` +
      `to ${last}, or move those files to ${paths.log}. Do not overwrite any file there.`
    );
  }
  return (
    `${findLogAdvice(paths)} If the log is permanently lost, see "Missing log" in ` +
    'docs/reference/disk-faults.md. Unless a backup is newer, a standalone server can start from ' +
    `its newest snapshot after "${acceptLossCommand(paths)}". ${SNAPSHOT_LOSS}`
  );
}

/** The same for a member, which starts without its log and waits for a leader. */
export function missingMemberLogAdvice(paths: StoragePaths): string {
  return (
    `${findLogAdvice(paths)} Only if a majority of the voters has permanently lost its logs, ` +
    `start all servers, and run "${commandText`quoll recover --data-dir ${paths.dataDir}`}" on one. ` +
    `Without any log, it uses the newest snapshot. ${SNAPSHOT_LOSS}`
  );
}

function findLogAdvice({ dataDir, dataLogDir }: StoragePaths): string {
  const mount = 'Mount the disk of the log, or correct dataLogDir (--data-log-dir).';
  if (dataLogDir === dataDir) return mount;
  return (
    `${mount} A container needs a named volume or a host directory at ${dataLogDir}, also for the ` +
    'next steps; its old log may be in a volume that "docker volume ls -f dangling=true" lists.'
  );
}

/** The command that truncates this log at its corruption. */
export function acceptLossCommand({ dataDir, dataLogDir }: StoragePaths): string {
  const flag = dataLogDir === dataDir ? [] : ['--data-log-dir', dataLogDir];
  return commandText`quoll check --accept-loss ${dataDir} ${flag}`;
}

/** Empty if the file is unreadable: a bad sector there must not prevent a start. */
async function readLocation(disk: Disk, paths: StoragePaths): Promise<string | null> {
  if (!(await exists(disk, paths.own, LOCATION))) return null;
  const bytes = await unlessDiskError(readWhole(disk, `${paths.own}/${LOCATION}`), 'EIO');
  return bytes === null ? '' : utf8Decode(bytes, 0, bytes.length);
}

async function exists(disk: Disk, directory: string, name: string): Promise<boolean> {
  return (await listIfThere(disk, directory)).includes(name);
}

async function hasSegments(disk: Disk, directory: string): Promise<boolean> {
  return (await listIfThere(disk, directory)).some(isSegmentName);
}

/** Segments and staged adoptions, oldest first. */
async function logFiles(disk: Disk, directory: string): Promise<string[]> {
  return (await listIfThere(disk, directory)).filter((name) => /\.(qlog|adopt)$/.test(name));
}

async function copyLog(disk: Disk, from: string, to: string): Promise<void> {
  await removeLog(disk, to);
  for (const name of await logFiles(disk, from)) await copyFile(disk, from, to, name);
}

async function removeLog(disk: Disk, directory: string): Promise<void> {
  for (const name of await logFiles(disk, directory)) {
    await disk.remove(`${directory}/${name}`);
    await disk.syncDirectory(directory);
  }
}
