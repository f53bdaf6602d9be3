/** Keeps a command that runs as root from leaving files that the server's user cannot open. */
import { lchownSync, lstatSync, readdirSync, type Stats, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { Command } from 'commander';
import { shellWord } from '../../base/shell-word.ts';
import { loadProcessConfig } from '../configuration/load-config.ts';
import { printWarning, type Terminal } from '../terminal.ts';

const WRITING: readonly string[] = ['restore', 'import', 'export', 'recover', 'rescue', 'check'];
/** What these commands create in a data directory. */
const ENTRIES: readonly string[] = ['quoll', 'version-2', 'myid'];
/** Files and directories that usually belong to the server's user. */
const OWNED_KEYS = ['dataDir', 'dataLogDir', 'gossip.keyFile', 'quoll.archive.keyFile'];

type Owner = Pick<Stats, 'uid' | 'gid'>;

/**
 * Call it before the command's action, and its result afterwards, also after a failure. A directory
 * keeps its owner. A new one gets the owner of the server's other files, or that of its parent.
 */
export function keepOwnership(command: Command, terminal: Terminal): () => void {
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
  return () => {
    for (const path of owned) handOver(path, firstOwner([path]));
    if (!into || statOf(into) === undefined) return;
    for (const entry of isNew ? ['.'] : ENTRIES) handOver(join(into, entry), owner);
    if (owner === undefined && (config || process.env.SUDO_UID)) {
      const fix = `if the server runs as another user, run "chown -R USER ${shellWord(into)}"`;
      printWarning(terminal, `${into} belongs to root; ${fix}`);
    }
  };
}

/** The first owner other than root. */
function firstOwner(paths: readonly (string | undefined)[]): Owner | undefined {
  return paths.map((path) => (path ? statOf(path) : undefined)).find((stats) => stats?.uid);
}

/** The command itself reports a path that it cannot use. */
function statOf(path: string): Stats | undefined {
  try {
    return statSync(path);
  } catch {
    return undefined;
  }
}

/** Leaves links alone, because they may lead to files of root outside the directory. */
function handOver(path: string, owner: Owner | undefined): void {
  const stats = owner && lstatSync(path, { throwIfNoEntry: false });
  if (owner === undefined || stats === undefined) return;
  if (stats.isDirectory()) {
    for (const name of readdirSync(path)) handOver(join(path, name), owner);
  } else if (!stats.isFile() || stats.nlink > 1) return;
  if (stats.uid === 0) lchownSync(path, owner.uid, owner.gid);
}
