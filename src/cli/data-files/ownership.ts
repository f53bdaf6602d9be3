/** Keeps a command that runs as root from leaving files that the server's user cannot open. */

import {
  closeSync,
  constants,
  existsSync,
  fchownSync,
  fstatSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  type Stats,
  statSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { Command } from 'commander';
import { attempt } from '../../common/base/attempt.ts';
import { commandText } from '../../common/base/command-text.ts';
import { errorOf } from '../../common/base/error-of.ts';
import { NodeDisk } from '../../common/io/node/disk.ts';
import { loadProcessConfig } from '../configuration/load-config.ts';
import { printWarning, type Terminal } from '../terminal.ts';
import { missingDirectories, QUOLL_MARKER, removeIfEmpty } from './unfinished-target.ts';

const WRITING: readonly string[] = ['restore', 'import', 'export', 'recover', 'check'];
/** What these commands create in a data directory. */
const ENTRIES: readonly string[] = ['quoll', 'version-2', 'myid'];
/** Files and directories that usually belong to the server's user. */
const OWNED_KEYS = ['dataDir', 'dataLogDir', 'gossip.keyFile', 'quoll.archive.keyFile'] as const;

type Owner = Pick<Stats, 'uid' | 'gid'>;

/**
 * Call it before the command's action, and its result afterwards, also after a failure. A directory
 * keeps its owner. A new one gets the owner of the server's other files, or that of its parent.
 */
export async function keepOwnership(command: Command, terminal: Terminal): Promise<() => void> {
  const { into, dataLogDir, config, dryRun } = command.opts();
  if (process.getuid?.() !== 0 || !WRITING.includes(command.name()) || dryRun) return () => {};
  // These two only read their source. The others open its log, which may create files.
  const opensSource = !['restore', 'import'].includes(command.name());
  const sources: string[] = opensSource ? [command.processedArgs[0], dataLogDir] : [];
  const owned = sources.filter(Boolean).map((path) => join(path, 'quoll'));
  const { settings } = config ? loadProcessConfig(config, { definitions: [], flags: [] }) : {};
  const hints = OWNED_KEYS.map((key) => settings?.text(key));
  const isNew = Boolean(into) && statOf(into) === undefined;
  const others = isNew ? [...hints, dirname(resolve(into))] : hints;
  const owner = into ? firstOwner([into, ...others]) : undefined;
  // What a directory of root already has may be anything, such as the program in /opt/quoll.
  const isRoots = (path: string): boolean => statOf(path)?.uid === 0;
  const entries = into ? (isNew ? ['.'] : ENTRIES).map((entry) => join(into, entry)) : [];
  const isRerun = Boolean(into) && existsSync(join(into, QUOLL_MARKER));
  const targets = entries.filter(
    (path) => (isRerun && path === join(into, 'quoll')) || !(isRoots(into) && isRoots(path)),
  );
  const warn = (path: string, what: string): void => {
    const fix = `if the server runs as another user, run "${commandText`chown -R USER ${path}`}"`;
    printWarning(terminal, `${what}; ${fix}`);
  };
  // A failure here must not replace the command's own result.
  const tryHandOver = (path: string, to: Owner | undefined): void => {
    try {
      if (to !== undefined) handOver(path, to);
    } catch (error) {
      warn(path, `cannot change the owner of the files in ${path}: ${errorOf(error).message}`);
    }
  };
  const created = isNew && owner !== undefined ? await createFor(owner, resolve(into)) : [];
  return () => {
    for (const directory of created) removeIfEmpty(directory);
    for (const path of owned) tryHandOver(path, firstOwner([path]));
    if (!into || statOf(into) === undefined) return;
    for (const path of targets) tryHandOver(path, owner);
    const own = join(into, 'quoll');
    if (owner === undefined) {
      if (config || process.env.SUDO_UID) warn(into, `${into} belongs to root`);
    } else if (isRoots(own)) warn(own, `${own} belongs to root`);
  };
}

/**
 * Creates a directory before the command does, so that a kill leaves no files of root in it.
 * Returns the directories that were missing, the deepest first.
 */
async function createFor(owner: Owner, directory: string): Promise<string[]> {
  const missing = missingDirectories(directory);
  try {
    for (const path of missing.toReversed()) {
      mkdirSync(path, 0o700);
      handOver(path, owner);
      await new NodeDisk().syncDirectory(dirname(path));
    }
  } catch {
    // The command then creates them itself, and reports what fails.
    for (const path of missing) removeIfEmpty(path);
  }
  return missing;
}

/** The first owner other than root. */
function firstOwner(paths: readonly (string | undefined)[]): Owner | undefined {
  return paths.map((path) => (path ? statOf(path) : undefined)).find((stats) => stats?.uid);
}

/** The command itself reports a path that it cannot use. */
function statOf(path: string): Stats | undefined {
  return attempt(() => statSync(path)) ?? undefined;
}

/**
 * Gives `owner` what belongs to `fromUid` at and below `path`.
 * Leaves links alone, because they may lead to files of root outside the directory. The owner could
 * replace a name with a link at any time, so it checks and changes the file that it has opened.
 */
export function handOver(path: string, owner: Owner, fromUid = 0): void {
  const named = lstatSync(path, { throwIfNoEntry: false });
  if (!(named?.isDirectory() || (named?.isFile() && named.uid === fromUid))) return;
  const fd = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    const stats = fstatSync(fd);
    if (stats.isDirectory()) {
      // Node.js has no openat. On Linux, this name stays with the directory that was opened.
      const opened = `/proc/self/fd/${fd}`;
      const directory = existsSync(opened) ? opened : path;
      for (const name of readdirSync(directory))
        if (name !== 'lost+found') handOver(join(directory, name), owner, fromUid);
    } else if (!stats.isFile() || (fromUid === 0 && stats.nlink !== 1)) return;
    if (stats.uid === fromUid) fchownSync(fd, owner.uid, owner.gid);
  } finally {
    closeSync(fd);
  }
}
