import { statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { sep } from 'node:path';
import { expect, type TestContext } from 'vitest';

/** A path as a value in zoo.cfg or a JAAS file, where a backslash begins an escape sequence. */
export function escapePath(path: string): string {
  return path.replaceAll('\\', '\\\\');
}

/** A native path with `/` as its separator, for comparisons and glob patterns. */
export function withSlashes(path: string): string {
  return path.replaceAll(sep, '/');
}

/** Splits a command line at its spaces, except those in the path of the temporary directory. */
export function splitWords(line: string): string[] {
  const words = line.replaceAll(tmpdir(), '\0').split(' ');
  return words.map((word) => word.split('\0').join(tmpdir()));
}

/** Checks a file's permission bits, except on Windows, which has none. */
export function expectMode(path: string, mode: number): void {
  const stats = statSync(path);
  if (process.platform !== 'win32') expect(stats.mode & 0o777, path).toBe(mode);
}

/** Skips the rest of a test on Windows. `feature` is what the test needs and Windows lacks. */
export function skipOnWindows(context: TestContext, feature: string): void {
  context.skip(process.platform === 'win32', `Windows lacks ${feature}`);
}

/** Skips the rest of a test on macOS. `feature` is what the test needs and macOS lacks. */
export function skipOnMacOs(context: TestContext, feature: string): void {
  context.skip(process.platform === 'darwin', `macOS lacks ${feature}`);
}

/** Skips the rest of a test on other systems. `feature` is what the test needs of Linux. */
export function skipUnlessLinux(context: TestContext, feature: string): void {
  context.skip(process.platform !== 'linux', `only Linux has ${feature}`);
}
