import type { Disk } from '../../../common/io/disk.ts';
import { listIfThere } from '../files.ts';
import { readMarker, writeMarker } from './marker.ts';

/**
 * ZooKeeper takes this file for its newest log, finds no magic number and exits. One new file is
 * atomic; after renaming `version-2`, a crash would let ZooKeeper start with an empty tree.
 */
export const FENCE_NAME = 'log.7fffffffffffffff';

/** `pending`: ZooKeeper's files are still current. `complete`: they must not be loaded again. */
export type Fence = 'pending' | 'complete';

const TEXTS: Readonly<Record<Fence, string>> = {
  pending: 'Quoll is taking over this directory. This file keeps ZooKeeper from starting.\n',
  complete:
    'Quoll has taken over this directory. This file keeps ZooKeeper from starting on outdated data.\n' +
    'To return to ZooKeeper, use "quoll export".\n',
};
const ZOOKEEPER_FILE = /^(log|snapshot)\.[0-9a-f]+/;
const READABLE_FILE = /^(?:log\.([0-9a-f]+)|snapshot\.([0-9a-f]+)(?:\.gz|\.snappy)?)$/;

export function fencePath(dataLogDir: string): string {
  return `${dataLogDir}/version-2/${FENCE_NAME}`;
}

export async function readFence(disk: Disk, dataLogDir: string): Promise<Fence | null> {
  const text = await readMarker(disk, `${dataLogDir}/version-2`, FENCE_NAME);
  if (text === null) return null;
  return text === TEXTS.pending ? 'pending' : 'complete';
}

/** Creates `version-2` for ZooKeeper, whose user may not be this one. */
export async function makeVersionDirectory(disk: Disk, parent: string): Promise<void> {
  // makeDirectory would change the permissions of an existing directory.
  if ((await listIfThere(disk, parent)).includes('version-2')) return;
  // Under its own name, an interruption would leave it private for good.
  const temporary = `${parent}/version-2.tmp`;
  await disk.makeDirectory(temporary);
  await disk.inheritAccess?.(temporary);
  await disk.rename(temporary, `${parent}/version-2`);
  await disk.syncDirectory(parent);
}

export async function writeFence(disk: Disk, dataLogDir: string, fence: Fence): Promise<void> {
  const directory = `${dataLogDir}/version-2`;
  await makeVersionDirectory(disk, dataLogDir);
  // Under a temporary name that begins with "log", ZooKeeper would read the file too.
  await writeMarker(disk, directory, 'quoll-fence', TEXTS[fence]);
  await disk.inheritAccess?.(`${directory}/quoll-fence`);
  await disk.rename(`${directory}/quoll-fence`, fencePath(dataLogDir));
  await disk.syncDirectory(directory);
}

export async function removeFence(disk: Disk, dataLogDir: string): Promise<void> {
  await disk.remove(fencePath(dataLogDir));
  await disk.syncDirectory(`${dataLogDir}/version-2`);
}

/** Also true of a file that was renamed or compressed, and that ZooKeeper would not read. */
export function isZooKeeperFile(name: string): boolean {
  return ZOOKEEPER_FILE.test(name) && name !== FENCE_NAME && !name.endsWith('.tmp');
}

/** The zxid in the name of a snapshot or log that can be read; -1 for any other name. */
export function zxidInName(name: string): number {
  const [, log, snapshot] = READABLE_FILE.exec(name) ?? [];
  const hex = log ?? snapshot;
  return hex === undefined || name === FENCE_NAME ? -1 : Number.parseInt(hex, 16);
}
