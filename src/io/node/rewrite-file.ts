import { randomUUID } from 'node:crypto';
import { constants } from 'node:fs';
import { access, open, readFile, realpath, rename, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { NodeDisk } from './disk.ts';

/** Atomically edits a user's file, keeping its mode, owner and any symbolic link to it. */
export async function rewriteFile(
  path: string,
  edit: (bytes: Uint8Array) => Uint8Array,
): Promise<void> {
  const target = await realpath(path);
  // A rename would also replace a file that is read-only on purpose.
  await access(target, constants.W_OK);
  const bytes = edit(await readFile(target));
  const { mode, uid, gid } = await stat(target);
  const temporary = `${target}.${randomUUID()}.tmp`;
  const file = await open(temporary, 'wx', 0o600);
  try {
    // Only root can give a file to another user.
    await file.chown(uid, gid).catch(() => file.chown(-1, gid));
    await file.chmod(mode);
    await file.writeFile(bytes);
    await file.sync();
    await file.close();
    await rename(temporary, target);
  } catch (error) {
    await file.close();
    await rm(temporary, { force: true });
    throw error;
  }
  await new NodeDisk().syncDirectory(dirname(target));
}
