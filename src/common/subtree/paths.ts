import { childPath, isWithin, parentPath } from '../base/path.ts';
import { isValidPath } from '../protocol/paths.ts';
import { SubtreeError } from './errors.ts';
import type { TreeClient } from './tree.ts';

/** The path that `path`, which is within `from`, has when `from` becomes `to`. */
export function rebase(path: string, from: string, to: string): string {
  // A new string would double the memory of the path.
  if (from === to) return path;
  return path === from ? to : childPath(to, path.slice(from === '/' ? 1 : from.length + 1));
}

export function isPath(path: string): boolean {
  const bytes = Buffer.from(path);
  return isValidPath(bytes, 0, bytes.length);
}

export function checkPath(path: string): void {
  if (!isPath(path)) throw new SubtreeError('badArguments', `"${path}" is not a valid znode path`);
}

/** Whether the znode belongs to the servers' own subtree, with the quotas and the configuration. */
export function isReserved({ chroot }: TreeClient, path: string): boolean {
  return isWithin(chroot + path, '/zookeeper');
}

export function checkWritable(tree: TreeClient, path: string): void {
  if (!isReserved(tree, path)) return;
  throw new SubtreeError('badArguments', `${path} is reserved for the servers`);
}

/** The path that a client without a chroot sees. */
export function absolutePath({ chroot }: { readonly chroot: string }, path: string): string {
  return rebase(path, '/', chroot || '/');
}

/** Adds the paths and their ancestors to a set that has `/`. */
export function withAncestors(
  paths: Iterable<string>,
  all: Set<string> = new Set(['/']),
): Set<string> {
  for (const path of paths) for (let at = path; !all.has(at); at = parentPath(at)) all.add(at);
  return all;
}

/** Names a few of the paths in a message. */
export function somePaths(paths: readonly string[]): string {
  const shown = paths.slice(0, 3).join(', ');
  return paths.length > 3 ? `${shown} and ${paths.length - 3} more` : shown;
}
