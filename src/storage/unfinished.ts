import type { Disk } from '../io/disk.ts';
import { StorageError } from './errors.ts';
import { createWhole, listIfThere, pathsOf, removeIfThere } from './files.ts';
import { SNAPSHOT_EXTENSION } from './snapshot-file.ts';

const NAME = 'unfinished';

/** Says of a directory that is still to get its data that it is not merely empty. */
export async function markUnfinished(disk: Disk, dataDir: string): Promise<void> {
  const { own } = pathsOf(dataDir);
  await disk.makeDirectory(own);
  await createWhole(disk, own, NAME, async () => {});
}

export async function markFinished(disk: Disk, dataDir: string): Promise<void> {
  const { own } = pathsOf(dataDir);
  await removeIfThere(disk, `${own}/${NAME}`);
  await disk.syncDirectory(own);
}

/** A server would begin there with nothing. Once the snapshot is there, so is everything. */
export async function refuseUnfinished(disk: Disk, dataDir: string): Promise<void> {
  const { own, snapshots } = pathsOf(dataDir);
  // The marker's temporary file counts too.
  if (!(await listIfThere(disk, own)).some((name) => name.startsWith(NAME))) return;
  const names = await listIfThere(disk, snapshots);
  if (names.some((name) => name.endsWith(SNAPSHOT_EXTENSION))) return;
  const what = '"quoll rescue" did not finish writing this directory';
  const advice = 'Run it again, into this directory or another one';
  throw new StorageError('foreign', dataDir, -1, -1, what, advice);
}
