export function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/')) || '/';
}

export function childOf(parent: string, name: string): string {
  return parent === '/' ? `/${name}` : `${parent}/${name}`;
}

export function nameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

/** The name of the child of `parent` that is or contains `path`; null if there is none. */
export function childTowards(parent: string, path: string): string | null {
  const prefix = childOf(parent, '');
  return (path.startsWith(prefix) && path.slice(prefix.length).split('/')[0]) || null;
}
