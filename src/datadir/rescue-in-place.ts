import type { Disk } from '../io/disk.ts';
import { listIfThere, pathsOf } from '../storage/files.ts';
import { readMarker, writeMarker } from '../storage/marker.ts';
import type { Directories, OfflineIo } from './offline.ts';
import { loadSuccessor } from './rescue.ts';
import { holdsData, type SeedContent, seedDirectory } from './seed.ts';
import { finishSettingAside, listSetAside, nextSetAsideNumber, setAside } from './set-aside.ts';

/** `NUMBER SERVER_ID`: which directory receives the old data, and whose it is. */
const RESCUING = 'rescuing';
/** The id of the server that was compared with its peers, and may be the first voter. */
const RESCUED_BY = 'rescued-by';

/** Turns a stopped member's data into that of a new ensemble, and keeps the old data aside. */
export async function rescueInPlace(
  io: OfflineIo,
  directories: Directories,
  serverId: number,
): Promise<void> {
  const { disk } = io;
  // First, so that data that cannot be loaded stays where it is.
  const content = await loadSuccessor(io, directories);
  const number = await nextSetAsideNumber(disk, directories);
  await writeMarker(disk, pathsOf(directories.dataDir).own, RESCUING, `${number} ${serverId}\n`);
  await setAside(io, directories, { reason: 'recover', detail: 'the data before quoll recover' });
  await finishRescueInPlace(io, directories, content);
}

/** Finishes an interrupted `rescueInPlace`, or cancels one that had not moved anything yet. */
export async function finishRescueInPlace(
  io: OfflineIo,
  directories: Directories,
  loaded?: SeedContent,
): Promise<void> {
  const { disk } = io;
  const { own } = pathsOf(directories.dataDir);
  const text = await readMarker(disk, own, RESCUING);
  if (text === null) return;
  const [number, serverId] = text.split(' ').map(Number);
  await finishSettingAside(disk, directories);
  const source = (await listSetAside(disk, directories)).find((one) => one.number === number);
  if (source !== undefined) {
    if (!(await holdsData(io, directories)))
      await seedDirectory(
        io,
        directories,
        'rescue',
        async () => loaded ?? loadSuccessor(io, source),
      );
    await writeMarker(disk, own, RESCUED_BY, `${serverId}\n`);
  }
  await disk.remove(`${own}/${RESCUING}`);
  await disk.syncDirectory(own);
}

export async function readRescueMarkers(
  disk: Disk,
  dataDir: string,
): Promise<{ isRescuing: boolean; rescuedBy: number | null }> {
  const { own } = pathsOf(dataDir);
  const names = await listIfThere(disk, own);
  // It matters only for the first start, so a bad sector there must not prevent later ones.
  const id = names.includes(RESCUED_BY)
    ? await readMarker(disk, own, RESCUED_BY).catch(() => null)
    : null;
  return { isRescuing: names.includes(RESCUING), rescuedBy: id === null ? null : Number(id) };
}
