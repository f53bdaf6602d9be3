import { commandText } from '../../../common/base/command-text.ts';
import type { Disk } from '../../../common/io/disk.ts';
import { StorageError } from '../errors.ts';
import { listIfThere, pathsOf, removeIfThere } from '../files.ts';
import { SNAPSHOT_EXTENSION } from '../snapshots/snapshot-file.ts';
import { readMarker, writeMarker } from './marker.ts';

const NAME = 'unfinished';

/** Marks a directory that `command` is filling, so that it is not mistaken for an empty one. */
export async function markUnfinished(disk: Disk, dataDir: string, command: string): Promise<void> {
  const { own } = pathsOf(dataDir);
  await disk.makeDirectory(own);
  await writeMarker(disk, own, NAME, command);
}

export async function markFinished(disk: Disk, dataDir: string): Promise<void> {
  const { own } = pathsOf(dataDir);
  await removeIfThere(disk, `${own}/${NAME}`);
  await disk.syncDirectory(own);
}

/** The command that has not finished writing the directory, if any. */
export async function unfinishedCommand(disk: Disk, dataDir: string): Promise<string | null> {
  const { own, snapshots } = pathsOf(dataDir);
  // The marker's temporary file counts too.
  if (!(await listIfThere(disk, own)).some((name) => name.startsWith(NAME))) return null;
  const command = await readMarker(disk, own, NAME);
  if (command !== null && command !== '') return command;
  // Stored by 0.1.0: an empty marker. Its first build served the directory as soon as that had a
  // snapshot.
  const names = await listIfThere(disk, snapshots);
  if (names.some((name) => name.endsWith(SNAPSHOT_EXTENSION))) return null;
  return command === null ? 'import|restore|rescue' : 'rescue';
}

/** Refuses a partly written directory, in which a server would start with an empty tree. */
export async function refuseUnfinished(disk: Disk, dataDir: string): Promise<void> {
  const command = await unfinishedCommand(disk, dataDir);
  if (command !== null) throw unfinishedError(dataDir, command);
}

export function unfinishedError(dataDir: string, command: string): StorageError {
  // The marker of `quoll recover` has the word `rescue`.
  const names = command.replace('rescue', 'recover').split('|');
  const what = `${names.map((name) => `"${commandText`quoll ${name}`}"`).join(' or ')} did not finish writing this directory`;
  const advice = `Run it again, into this directory or another one. ${startEmptyAdvice(dataDir)}`;
  return new StorageError('foreign', dataDir, -1, -1, what, advice);
}

/** Deleting only the marker could expose a partial result, and the folder may hold older data. */
export function startEmptyAdvice(dataDir: string): string {
  return `To start empty instead, move ${pathsOf(dataDir).own} out of the data directory`;
}
