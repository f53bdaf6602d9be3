import { clientTree } from '../cli/znodes/client-tree.ts';
import type { Client } from '../client/client.ts';
import type { Change, Tree } from './tree.ts';

export function treeOf(zk: Client, requestBytesMax = 1_048_575): Tree {
  return clientTree(zk, requestBytesMax);
}

/** Calls `before` ahead of each write, so that a test can race with it or fail it. */
export function intercepted(tree: Tree, before: (changes: readonly Change[]) => unknown): Tree {
  return {
    ...tree,
    async commit(changes) {
      await before(changes);
      await tree.commit(changes);
    },
  };
}

/** The data of a subtree by relative path. Empty if it does not exist. */
export async function contents(zk: Client, root: string): Promise<Record<string, string>> {
  const found = await zk.readTree(root, { as: 'string' });
  return Object.fromEntries([...found].map(([path, { data }]) => [path.slice(root.length), data]));
}

export async function build(zk: Client, root: string, data: Record<string, string>): Promise<void> {
  for (const [path, text] of Object.entries(data)) await zk.createRecursive(root + path, text);
}
