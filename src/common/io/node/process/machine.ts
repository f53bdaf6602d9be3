import { readFileSync, type Stats, statSync } from 'node:fs';
import { readFile as readBytes, stat } from 'node:fs/promises';
import { totalmem } from 'node:os';
import { posix, resolve } from 'node:path';
import { attempt } from '../../../base/attempt.ts';
import { CONFIG_FILE_BYTES_MAX } from '../../../base/limits.ts';
import { decodeConfiguration } from '../../../base/text-file.ts';

/** The text of a configuration file. */
export function readFile(path: string): string {
  checkSize(statSync(path));
  return decodeConfiguration(readFileSync(path));
}

/** The same for a running server, whose event loop must not wait for the disk. */
export async function readFileAsync(path: string): Promise<string> {
  checkSize(await stat(path));
  return decodeConfiguration(await readBytes(path));
}

function checkSize(stats: Stats): void {
  if (!stats.isFile()) throw new Error('not a file');
  if (stats.size > CONFIG_FILE_BYTES_MAX)
    throw new Error(`longer than ${CONFIG_FILE_BYTES_MAX} bytes`);
}

/** Names the same file later, too, when the process may be in another directory. */
export function absolutePath(path: string): string {
  return resolve(path);
}

/** What a cgroup allows, where there is one that limits; the machine's otherwise. */
export function memoryBytes(): number {
  return Math.min(runtimeMemoryBytes(), cgroupMemoryBytes());
}

/** The memory from which Node.js derives the size of its heap. */
export function runtimeMemoryBytes(): number {
  const total = totalmem();
  // Without a limit it reports 0, or a number beyond any machine.
  const constrained = process.constrainedMemory();
  return constrained > 0 && constrained < total ? constrained : total;
}

/**
 * The lowest memory limit of this process's cgroup and of those above it, or else Infinity.
 * Node.js reads only the process's own cgroup, but a pod or a systemd slice may have the limit.
 */
export function cgroupMemoryBytes(read: (path: string) => string = readIfThere): number {
  const groups = read('/proc/self/cgroup');
  const v1 = /^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(\/.*)$/m.exec(groups)?.[1];
  const own = v1 ?? /^0::(\/.*)$/m.exec(groups)?.[1];
  // A path above the root of the cgroup namespace names a group that is not mounted here.
  if (own === undefined || own.startsWith('/..')) return Number.POSITIVE_INFINITY;
  const root = v1 === undefined ? '/sys/fs/cgroup' : '/sys/fs/cgroup/memory';
  const names = v1 === undefined ? ['memory.max', 'memory.high'] : ['memory.limit_in_bytes'];
  const limits: number[] = [];
  for (let group = own; ; group = posix.dirname(group)) {
    limits.push(...names.map((name) => Number(read(posix.join(root, group, name)))));
    // A missing file gives 0, and "max" gives NaN.
    if (group === '/') return Math.min(...limits.filter((bytes) => bytes > 0));
  }
}

function readIfThere(path: string): string {
  // Other systems have no cgroups, and a container sees only a part of the hierarchy.
  return attempt(() => readFileSync(path, 'utf8')) ?? '';
}
