import { type BigIntStats, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { attempt } from '../../common/base/attempt.ts';
import { printable } from '../../common/base/printable.ts';
import type { Settings, TextKey } from '../../server/config/settings.ts';
import { InvocationError } from '../exit-code.ts';

/**
 * As in ZooKeeper, a relative path starts at the working directory. If the same path beside the
 * file is another directory, the file's server probably ran there. Returns that doubt in words.
 */
export function ambiguousPaths(
  settings: Settings,
  keys: readonly TextKey[] = ['dataDir', 'dataLogDir'],
): string[] {
  return keys.flatMap((key) => {
    const path = settings.text(key);
    const source = settings.sourceOf(key);
    if (path === undefined || source.kind !== 'file') return [];
    const beside = resolve(dirname(source.path), path);
    if (!statOf(beside)?.isDirectory() || isSameFile(beside, path)) return [];
    return printable(
      `${key}=${path} means ${resolve(path)} here, but ${beside} exists beside ${source.path}; make the path absolute, or name the directory on the command line`,
    );
  });
}

export function refuseAmbiguousPaths(settings: Settings, keys?: readonly TextKey[]): void {
  const [doubt] = ambiguousPaths(settings, keys);
  if (doubt !== undefined) throw new InvocationError(doubt);
}

/** Whether both paths lead to one file or directory, whatever the links and mounts between. */
export function isSameFile(first: string, second: string): boolean {
  const [a, b] = [first, second].map(statOf);
  return a != null && a.dev === b?.dev && a.ino === b.ino;
}

function statOf(path: string): BigIntStats | null {
  return attempt(() => statSync(path, { bigint: true }));
}
