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
