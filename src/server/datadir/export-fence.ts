import type { Disk } from '../../common/io/disk.ts';
import { readMarker, writeMarker } from '../storage/directory/marker.ts';
import { listIfThere, pathsOf, removeIfThere } from '../storage/files.ts';
import type { Directories } from './offline.ts';
import { unusable } from './unusable.ts';

export const EXPORTED_NAME = 'exported';
const TEXT = 'This data was exported to ZooKeeper. This file keeps Quoll from starting on it.\n';
/**
 * ZooKeeper's `dataDir` and `dataLogDir`, each on a line. One that Quoll shares has no path, so that
 * a server on a copy of the volume leaves the original alone.
 */
const INSTALLATION = 'export-installed';

/** Keeps a restarted Quoll from serving a second history next to ZooKeeper's. */
export function markExported(disk: Disk, dataDir: string): Promise<void> {
  return writeMarker(disk, pathsOf(dataDir).own, EXPORTED_NAME, TEXT);
}

export async function isExported(disk: Disk, dataDir: string): Promise<boolean> {
  return (await listIfThere(disk, pathsOf(dataDir).own)).includes(EXPORTED_NAME);
}

export function installationPath(dataDir: string): string {
  return `${pathsOf(dataDir).own}/${INSTALLATION}`;
}

/** Records where a fence is lifted, for a start after the way back has been given up. */
export async function recordInstallation(
  disk: Disk,
  { dataDir, dataLogDir = dataDir }: Directories,
  zooKeeper: Required<Directories>,
): Promise<void> {
  const unlessOwn = async (path: string, own: string): Promise<string> =>
    (await disk.idOf(path)) === (await disk.idOf(own)) ? '' : path;
  const text =
    `dataDir=${await unlessOwn(zooKeeper.dataDir, dataDir)}\n` +
    `dataLogDir=${await unlessOwn(zooKeeper.dataLogDir, dataLogDir)}\n`;
  await writeMarker(disk, pathsOf(dataDir).own, INSTALLATION, text);
}

export async function readInstallation(
  disk: Disk,
  own: Required<Directories>,
): Promise<Required<Directories> | null> {
  const text = await readMarker(disk, pathsOf(own.dataDir).own, INSTALLATION);
  const fields = /^dataDir=(.+)?\ndataLogDir=(.+)?\n/.exec(text ?? '');
  if (fields === null) return null;
  const [, dataDir = own.dataDir, dataLogDir = own.dataLogDir] = fields;
  return { dataDir, dataLogDir };
}

export async function forgetInstallation(disk: Disk, dataDir: string): Promise<void> {
  await removeIfThere(disk, installationPath(dataDir));
  await disk.syncDirectory(pathsOf(dataDir).own);
}

export function exportedError(dataDir: string): Error {
  const { own } = pathsOf(dataDir);
  return unusable(
    dataDir,
    'the data was exported to ZooKeeper, which may have newer writes',
    `List them with "quoll log" on ZooKeeper's dataDir. To serve it anyway, stop ZooKeeper and remove ${own}/${EXPORTED_NAME}. To take over again, move the "quoll" directories away`,
  );
}
