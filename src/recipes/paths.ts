import { errorOf } from '../client/errors.ts';
import { Err } from '../protocol/constants.ts';

/** The path of a child whose name others chose: with a slash in it, it would be another's child. */
export function entryPath(parent: string, id: string): string {
  if (typeof id !== 'string') throw new TypeError(`\`id\` must be a string, got ${typeof id}`);
  if (!id.includes('/')) return childPath(parent, id);
  const note = 'an id is a znode name and must not contain a slash';
  throw errorOf({ code: Err.badArguments, operation: 'create', path: `${parent}/${id}`, note });
}

/** The path of a child. */
export function childPath(parent: string, name: string): string {
  return parent === '/' ? `/${name}` : `${parent}/${name}`;
}

/** That of `/a` is `/`, and so is its own. */
export function parentPath(path: string): string {
  return path.slice(0, Math.max(path.lastIndexOf('/'), 1));
}

/** The last part. */
export function nameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}
