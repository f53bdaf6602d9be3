import { constants } from 'node:fs';
import { lchown, open, stat } from 'node:fs/promises';
import { dirname, resolve as resolvePath } from 'node:path';
import { fs } from './file-calls.ts';

const SET_GROUP_ID = 0o2000;
const READ_AND_WRITE = 0o666;

/**
 * Gives a new file to the owner of its directory. This matters only for root, which may repair a
 * service's data: the service's user could not open the file otherwise. If root may not chown, as
 * on some network file systems, the file stays as it is.
 */
export function giveToOwner(fd: number, directory: string): Promise<void> {
  if (process.geteuid?.() !== 0) return Promise.resolve();
  return new Promise((resolve) => {
    fs.stat(directory, (error, stats) => {
      if (error !== null || stats.uid === 0) resolve();
      else fs.fchown(fd, stats.uid, stats.gid, () => resolve());
    });
  });
}

/** The same for a new directory. Its parent's owner could have replaced it with a link. */
export function giveDirectoryToOwner(path: string): Promise<void> {
  if (process.geteuid?.() !== 0) return Promise.resolve();
  const { O_DIRECTORY, O_NOFOLLOW, O_RDONLY } = constants;
  return new Promise((resolve) => {
    fs.open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW, 0, (error, fd) => {
      if (error !== null) resolve();
      else void giveToOwner(fd, dirname(path)).then(() => fs.close(fd, () => resolve()));
    });
  });
}

/** The same for an entry that cannot be opened, such as a socket. It follows no link. */
export async function giveEntryToOwner(path: string): Promise<void> {
  if (process.geteuid?.() !== 0) return;
  const parent = await stat(dirname(path)).catch(() => null);
  if (parent?.uid) await lchown(path, parent.uid, parent.gid).catch(() => {});
}

/**
 * Gives a private file or directory the group and mode of its directory, for the group or the other
 * users if they may write there. A service may get its access that way, as on a Kubernetes volume
 * with `fsGroup`. Those who may only look into the directory gain nothing.
 */
export async function inheritAccess(path: string): Promise<void> {
  if (process.platform === 'win32') return;
  const { O_NOFOLLOW, O_NONBLOCK, O_RDONLY, S_IRWXG, S_IRWXO, S_IRWXU, S_IWGRP, S_IWOTH } =
    constants;
  const { gid, mode } = await stat(dirname(path));
  if ((mode & (S_IWGRP | S_IWOTH)) === 0) return;
  // Those users could have replaced it with a link.
  const file = await open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
  try {
    // Only root and the members of a group can give a file to it.
    await file.chown(-1, gid).catch(() => {});
    const own = await file.stat();
    if (!own.isDirectory() && own.nlink !== 1) return;
    const ofGroup = own.gid === gid ? S_IRWXG | SET_GROUP_ID : 0;
    const shared = mode & (mode & S_IWOTH ? ofGroup | S_IRWXG | S_IRWXO : ofGroup);
    const wanted = (S_IRWXU | shared) & (own.isDirectory() ? ~0 : READ_AND_WRITE);
    // Some file systems have one mode for all files, and refuse to change it.
    await file.chmod(wanted).then(
      () => file.sync(),
      () => {},
    );
  } finally {
    await file.close();
  }
}

/**
 * Whether root is about to create `path` in another user's data directory, which has a private
 * directory `quoll`. Elsewhere, as in a home directory, the owner must not read what root creates.
 */
export async function isInOthersDataDirectory(path: string): Promise<boolean> {
  const parent = dirname(resolvePath(path));
  if (process.geteuid?.() !== 0 || parent === path) return false;
  const { uid = 0 } = (await stat(parent).catch(() => null)) ?? {};
  if (uid === 0) return false;
  const own = await stat(`${parent}/quoll`).catch(() => null);
  return (own?.uid === uid && (own.mode & 0o007) === 0) || isInOthersDataDirectory(parent);
}
