/**
 * Where unfinished undos keep their sources. An undo's own writes cause snapshots, after which the
 * server purges the log that a second run would need.
 */

import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { lstat, mkdir, readdir, realpath, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve, sep } from 'node:path';
import { errorOf } from '../../common/base/error-of.ts';
import { removeUnfinishedFiles, syncDirectory } from '../../common/io/node/files/replace-file.ts';
import type { GuardInfo } from '../../common/protocol/exact.ts';
import { absolutePath } from '../../common/subtree/paths.ts';
import { zxidText } from '../../server/datadir/zookeeper/format.ts';
import { withCleanup } from '../signals.ts';
import { readUndoHeader, type UndoContent, type UndoHeader, writeUndoFile } from './undo-file.ts';

export interface SavedUndo extends UndoHeader {
  readonly file: string;
}

/** What a command knows of its ensemble. The client protocol has no id for one. */
export interface UndoTarget extends Pick<UndoHeader, 'chroot' | 'root' | 'servers'> {
  readonly dataDir: string | undefined;
  readonly guards: readonly GuardInfo[];
}

/** `/var/tmp` survives a reboot, and is writable in the chart's pods, unlike `/tmp`. */
function parentDirectories(): string[] {
  const lasting = process.platform === 'win32' ? '' : '/var/tmp';
  const paths = [process.env.TMPDIR ?? '', lasting, tmpdir()].filter(Boolean);
  return [...new Set(paths.map((path) => resolve(path)))];
}

/** Another user could create the directory first, to read a source or to supply one. */
async function privateDirectory(parent: string, creates: boolean): Promise<string> {
  const uid = process.geteuid?.();
  const directory = join(parent, `quoll-undo-${uid ?? 'files'}`);
  if (creates && (await mkdir(directory, { recursive: true, mode: 0o700 })))
    await syncDirectory(parent);
  const stats = await lstat(directory);
  const isPrivate = uid === undefined || (stats.uid === uid && (stats.mode & 0o002) === 0);
  if (stats.isDirectory() && isPrivate) return directory;
  throw new Error(`${directory} is not a directory of this user alone`);
}

export function absoluteRoot({ chroot, root }: Pick<UndoHeader, 'chroot' | 'root'>): string {
  return absolutePath({ chroot }, root);
}

/** Takes the first directory that works. The error has the reason for each. */
export async function saveUndo(
  facts: Omit<UndoHeader, 'finishing'>,
  content: UndoContent,
  finishingFrom: (file: string) => string,
): Promise<SavedUndo> {
  const { dataDir, servers, chroot, root, zxid, timeMs } = facts;
  const key = createHash('sha256').update(JSON.stringify([dataDir, servers, chroot, root, timeMs]));
  const name = `${key.digest('hex').slice(0, 12)}-${zxidText(zxid)}.undo`;
  const reasons: string[] = [];
  for (const parent of parentDirectories()) {
    try {
      const real = join(await realpath(parent), sep);
      if (dataDir !== undefined && real.startsWith(join(dataDir, sep)))
        throw new Error(`${parent} is in the data directory`);
      const file = join(await privateDirectory(parent, true), name);
      const header = { ...facts, finishing: finishingFrom(file) };
      const isNew = !existsSync(file);
      const write = (): Promise<void> => writeUndoFile(file, header, content);
      await withCleanup(removeUnfinishedFiles, write).catch(async (error: unknown) => {
        // The file may be there without being durable.
        if (isNew) await rm(file, { force: true });
        throw error;
      });
      return { ...header, file };
    } catch (error) {
      reasons.push(errorOf(error).message);
    }
  }
  throw new Error(reasons.join('; '));
}

export function isGuardOf({ session }: UndoHeader, guard: GuardInfo): boolean {
  return session === `${BigInt.asUintN(64, BigInt(guard.session))}`;
}

/** Whether the undo is of the same subtree, and nothing shows that it is of another ensemble. */
export function mayBeUndoOf(target: UndoTarget, undo: UndoHeader): boolean {
  if (absoluteRoot(undo) !== absoluteRoot(target)) return false;
  if (target.guards.some((guard) => isGuardOf(undo, guard))) return true;
  const { servers, dataDir = target.dataDir } = undo;
  return servers === target.servers && (target.dataDir ?? dataDir) === dataDir;
}

/** This user's unfinished undos, of any ensemble. */
export async function listSavedUndos(): Promise<SavedUndo[]> {
  const found: SavedUndo[] = [];
  for (const parent of parentDirectories()) {
    const directory = await privateDirectory(parent, false).catch(() => null);
    if (directory === null) continue;
    for (const name of (await readdir(directory)).filter((one) => one.endsWith('.undo'))) {
      const file = join(directory, name);
      const header = await readUndoHeader(file).catch(() => null);
      if (header !== null) found.push({ ...header, file });
    }
  }
  return found;
}
