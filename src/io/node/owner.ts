import { fs } from './file-calls.ts';

/**
 * Gives a new file to the owner of its directory. Only root has to: it may repair the data of a
 * service, whose own user could not open what was made there. Where root may not give either, as
 * with some network file systems, the file stays as it is.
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
