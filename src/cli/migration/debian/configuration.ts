/** Converts the configuration directory of Debian's ZooKeeper into Quoll's. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname, isAbsolute, join } from 'node:path';
import { errorOf } from '../../../common/base/error-of.ts';
import { isWithin } from '../../../common/base/path.ts';
import { parseProperties, propertyLine } from '../../../common/base/properties.ts';
import { decodeConfiguration, linesOf } from '../../../common/base/text-file.ts';
import { followLinks } from '../../../common/io/node/files/mounts.ts';
import { replaceFile, syncDirectory } from '../../../common/io/node/files/replace-file.ts';
import { readFile } from '../../../common/io/node/process/machine.ts';
import type { LoadedConfig } from '../../../server/config/load.ts';
import type { ServerConfig } from '../../../server/config/server-config.ts';
import { readShellVariables } from '../../../server/config/shell-variables.ts';
import { loadProcessConfig, loadUnitConfig } from '../../configuration/load-config.ts';
import { invalidFile } from '../../defaults/options.ts';
import { InvocationError } from '../../exit-code.ts';
import { asUser, isPurged, type Machine, mayAccess } from './machine.ts';

const KEPT_SUFFIX = '.before-move';
const NO_ARGUMENTS = { definitions: [], flags: [] };
/** The unit has ProtectHome and ProtectSystem=full. */
const HIDDEN_BY_UNIT = ['/home', '/root', '/run/user'];
const READ_ONLY_IN_UNIT = ['/usr', '/boot', '/efi', '/etc'];
const KEYTAB = /^[^#\n]*?\bkeyTab\s*=\s*"(\/[^"]+)"/gm;

/** Without bytes, it is a directory. */
export interface NewFile {
  readonly path: string;
  readonly mode: number;
  readonly bytes?: Buffer;
}

export interface NewConfiguration {
  /** A directory comes before its files. */
  readonly files: readonly NewFile[];
  /** What ZooKeeper's user cannot read, and so the server cannot have used. */
  readonly skipped: readonly string[];
}

export async function loadOldConfig({ zookeeper }: Machine): Promise<ServerConfig> {
  const file = `${zookeeper.conf}/zoo.cfg`;
  const loaded = await asUser(zookeeper.user, () => loadProcessConfig(file, NO_ARGUMENTS));
  const config = validConfig(file, loaded);
  const relative = [config.dataDir, config.dataLogDir].find((path) => !isAbsolute(path));
  if (relative === undefined) return config;
  throw new InvocationError(`${file} names the relative directory ${relative}; make it absolute`);
}

/** Writes nothing. Refuses a configuration with which the server could not start after the move. */
export async function convertConfiguration(
  machine: Machine,
  old: ServerConfig,
  dataLogDir: string,
): Promise<NewConfiguration> {
  const { zookeeper, quoll } = machine;
  const files: NewFile[] = [];
  const skipped: string[] = [];
  const convert = (name: string): void => {
    const from = join(zookeeper.conf, name);
    const path = join(quoll.conf, name);
    try {
      const stats = statSync(from);
      const mode = stats.mode & 0o777;
      if (stats.isDirectory()) {
        const names = readdirSync(from).sort();
        files.push({ path, mode: mode | 0o700 });
        for (const one of names) convert(join(name, one));
      } else if (stats.isFile()) {
        const bytes = convertFile(machine, name, readFileSync(from), dataLogDir);
        if (bytes !== null) files.push({ path, mode: mode | 0o400, bytes });
      }
    } catch (error) {
      skipped.push(errorOf(error).message);
    }
  };
  await asUser(zookeeper.user, () => {
    for (const name of readdirSync(zookeeper.conf).sort()) convert(name);
  });
  if (old.ensemble !== null) {
    const bytes = Buffer.from(`${old.ensemble.serverId}\n`);
    files.push({ path: `${quoll.data}/myid`, mode: 0o644, bytes });
  }
  await checkNewConfig(machine, files);
  return { files, skipped };
}

/** Null leaves the file out. */
function convertFile(
  machine: Machine,
  name: string,
  bytes: Buffer,
  dataLogDir: string,
): Buffer | null {
  // Debian links dataDir's myid to this file, and nothing would read a copy.
  if (name === 'myid') return null;
  if (name !== 'zoo.cfg' && bytes.includes(0)) return bytes;
  // Latin-1 keeps every byte, whatever the encoding is.
  const original = bytes.toString('latin1');
  // zkServer.sh refuses to source it as root, so it is worth keeping only for its JVM options.
  if (name === 'environment' && !maySetOptions(original)) return null;
  const text = withNewPaths(machine, original);
  if (name !== 'zoo.cfg') return Buffer.from(text, 'latin1');
  return Buffer.from(withValues(text, { dataDir: machine.quoll.data, dataLogDir }), 'latin1');
}

function maySetOptions(script: string): boolean {
  const { skipped } = readShellVariables(script, { values: new Map(), doubtful: new Set() });
  return /^[^#\n]*-/m.test(script) || skipped.some(({ kind }) => kind === 'source');
}

/** `text` has one character for each byte. */
function withNewPaths({ zookeeper, quoll }: Machine, text: string): string {
  const spelt = (path: string): string => Buffer.from(path).toString('latin1');
  const moves = [
    [zookeeper.conf, quoll.conf],
    [followLinks(zookeeper.conf), quoll.conf],
    [zookeeper.data, quoll.data],
    [zookeeper.logs, quoll.logs],
  ] as const;
  return moves.reduce((result, [from, to]) => {
    const literal = spelt(from).replace(/[^\w/]/g, '\\$&');
    // Only whole paths: /mnt/var/lib/zookeeper and /var/lib/zookeeper-log do not move.
    return result.replace(new RegExp(`(?<![\\w.])${literal}(?![\\w.-])`, 'g'), () => spelt(to));
  }, text);
}

/** Replaces the lines that set these keys, and keeps all others as they are. */
function withValues(file: string, values: Readonly<Record<string, string>>): string {
  // The bytes of a byte order mark would be part of a key, in any of several concatenated files.
  const text = file.replace(/^\xef\xbb\xbf/gm, '');
  const lines = linesOf(text);
  for (const { line, key } of parseProperties(text).lines.toReversed()) {
    const value = Object.hasOwn(values, key) ? values[key] : undefined;
    if (value === undefined) continue;
    // An odd number of backslashes continues a line.
    const rest = lines.slice(line - 1).findIndex((one) => !/(?<!\\)\\(\\\\)*$/.test(one));
    lines.splice(line - 1, rest < 0 ? lines.length : rest + 1, propertyLine(key, value));
  }
  return lines.join('\n');
}

async function checkNewConfig(machine: Machine, files: readonly NewFile[]): Promise<void> {
  const { quoll } = machine;
  const contents = new Map(files.map(({ path, bytes }) => [path, bytes]));
  const file = `${quoll.conf}/zoo.cfg`;
  const read = (path: string): string => {
    const bytes = contents.get(join(path));
    return bytes === undefined ? readFile(path) : decodeConfiguration(bytes);
  };
  const loaded = await asUser(quoll.user, () => loadUnitConfig(file, read));
  const paths = [...loaded.settings.all()]
    .filter(({ name }) => name !== 'dataDir' && name !== 'dataLogDir')
    .map(({ text }) => text.replace(/^=|^file:(\/\/)?/, ''))
    .filter((text) => isAbsolute(text));
  for (const bytes of contents.values()) {
    if (bytes === undefined || bytes.includes(0)) continue;
    for (const [, path = ''] of decodeConfiguration(bytes).matchAll(KEYTAB)) paths.push(path);
  }
  for (const path of paths) if (!contents.has(join(path))) await checkUsable(machine, path);
  validConfig(`the converted ${file}`, loaded);
}

/** For a file or directory that the configuration names, and that the move does not bring along. */
async function checkUsable(machine: Machine, path: string): Promise<void> {
  const { zookeeper, quoll } = machine;
  const refusal = (why: string, fix: string): Error =>
    new InvocationError(`after the move, the server would use ${path}, ${why}; ${fix}`);
  const relocate = `copy it to ${zookeeper.conf} or another directory, and change the setting`;
  if (isPurged(machine, path) || isPurged(machine, followLinks(path)))
    throw refusal("which a purge of ZooKeeper's package deletes", relocate);
  if (isWithin(path, quoll.data) && !existsSync(path)) {
    const old = zookeeper.data + path.slice(quoll.data.length);
    if (existsSync(old)) throw refusal(`but ${old} does not move with the data`, relocate);
  }
  // The value may be no file at all, or one that the server creates.
  if (!existsSync(path)) return;
  if (isHidden(machine, path)) throw refusal('which quoll.service hides', relocate);
  for (const test of ['-r', '-w'] as const) {
    // Of the files, the server writes only logs and its dynamic configuration.
    if (test === '-w' && statSync(path).isFile() && !/\.log$|\.dynamic/.test(path)) continue;
    if (!(await mayAccess(zookeeper.user, path, test))) continue;
    if (test === '-w' && isReadOnly(machine, path))
      throw refusal('which quoll.service makes read-only', relocate);
    if (await mayAccess(quoll.user, path, test)) continue;
    const verb = test === '-r' ? 'read' : 'write';
    throw refusal(`which the user quoll cannot ${verb}`, 'give both users that permission');
  }
}

/** The log directory of a server that leaves its log where it is. */
export async function checkReachable(machine: Machine, dataLogDir: string): Promise<void> {
  const { zookeeper, quoll } = machine;
  const advice = 'move the log, and change dataLogDir';
  if (isHidden(machine, dataLogDir))
    throw new InvocationError(`quoll.service hides ${dataLogDir}; ${advice}`);
  if (isReadOnly(machine, dataLogDir))
    throw new InvocationError(`quoll.service makes ${dataLogDir} read-only; ${advice}`);
  for (const parent of new Set([dirname(dataLogDir), dirname(followLinks(dataLogDir))])) {
    if (await mayAccess(quoll.user, parent, '-x')) continue;
    throw new InvocationError(`the user quoll cannot enter ${parent}; give it that permission`);
  }
  for (const path of [dataLogDir, `${dataLogDir}/version-2`]) {
    // The move gives the user quoll only what belongs to the user zookeeper.
    const owner = statSync(path, { throwIfNoEntry: false })?.uid;
    if (owner === undefined || owner === zookeeper.user.uid || owner === quoll.user.uid) continue;
    for (const test of ['-r', '-w', '-x'] as const) {
      if (await mayAccess(quoll.user, path, test)) continue;
      if (!(await mayAccess(zookeeper.user, path, test))) continue;
      throw new InvocationError(`the user quoll cannot use ${path}; give it to the user zookeeper`);
    }
  }
}

function isHidden({ root }: Machine, path: string): boolean {
  const real = followLinks(path);
  return HIDDEN_BY_UNIT.some((one) => isWithin(path, root + one) || isWithin(real, root + one));
}

function isReadOnly({ root, quoll }: Machine, path: string): boolean {
  const real = followLinks(path);
  return !isWithin(real, quoll.conf) && READ_ONLY_IN_UNIT.some((one) => isWithin(real, root + one));
}

function validConfig(file: string, loaded: LoadedConfig): ServerConfig {
  if (loaded.config === null) throw invalidFile(file, loaded);
  return loaded.config;
}

/** A file that was there before is kept under another name. Safe to repeat. */
export function writeConfiguration({ quoll }: Machine, files: readonly NewFile[]): Promise<void> {
  const write = (path: string, bytes: Buffer, mode: number): Promise<void> =>
    replaceFile(path, (file) => file.chmod(mode).then(() => file.writeFile(bytes)), {
      mode: 0o600,
      isLocked: true,
    });
  return asUser(quoll.user, async () => {
    for (const { path, mode, bytes } of files) {
      const old = statSync(path, { throwIfNoEntry: false });
      if (bytes === undefined) await mkdir(path, { mode, recursive: true });
      else if (old === undefined || !bytes.equals(readFileSync(path))) {
        if (old !== undefined && !existsSync(path + KEPT_SUFFIX))
          await write(path + KEPT_SUFFIX, readFileSync(path), old.mode & 0o777);
        await write(path, bytes, mode);
        continue;
      }
      // An earlier run may have ended before this.
      await syncDirectory(dirname(path));
    }
  });
}
