import { sep } from 'node:path';
import type { TestContext } from 'vitest';

/** A path as a value in zoo.cfg or a JAAS file, where a backslash begins an escape sequence. */
export function escapePath(path: string): string {
  return path.replaceAll('\\', '\\\\');
}

/** A native path with `/` as its separator, for comparisons and glob patterns. */
export function withSlashes(path: string): string {
  return path.replaceAll(sep, '/');
}

/** Skips the rest of a test on Windows. `feature` is what the test needs and Windows lacks. */
export function skipOnWindows(context: TestContext, feature: string): void {
  context.skip(process.platform === 'win32', `Windows lacks ${feature}`);
}

/** Skips the rest of a test on other systems. `feature` is what the test needs of Linux. */
export function skipUnlessLinux(context: TestContext, feature: string): void {
  context.skip(process.platform !== 'linux', `only Linux has ${feature}`);
}
