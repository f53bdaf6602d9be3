import { closeSync, existsSync, openSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

// Files of the installation that a server reads long after its start. An upgrade replaces them and
// a removal deletes them, but an open descriptor keeps the old contents, and takes no memory.

/** A global, because the launcher, the program and the HTTP bundle each contain this module. */
const HELD = Symbol.for('quoll.heldFiles');
const shared = globalThis as { [HELD]?: Map<string, string> };

/** Keeps a file open until the process exits. It has no effect without Linux's /proc. */
export function holdFile(path: string): void {
  const fd = openSync(path, 'r');
  const alias = `/proc/self/fd/${fd}`;
  shared[HELD] ??= new Map();
  if (existsSync(alias)) shared[HELD].set(path, alias);
  else closeSync(fd);
}

/** The path that opens `file` as it was when it was held, or its own path if it is not held. */
export function heldPathOf(file: string | URL): string {
  const path = typeof file === 'string' ? file : fileURLToPath(file);
  return shared[HELD]?.get(path) ?? path;
}
