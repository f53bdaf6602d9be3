import { constants } from 'node:fs';
import { dirname } from 'node:path';
import { fs } from './file-calls.ts';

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
