import { vi } from 'vitest';
import { clientTree } from '../../src/cli/znodes/client-tree.ts';
import type { Client } from '../../src/client/client.ts';
import { RawSession } from '../../src/client/raw.ts';
import { EXACT_PATH } from '../../src/common/protocol/exact.ts';
import { readSubtree } from '../../src/common/subtree/read.ts';
import type { PlannedChange, TreeClient } from '../../src/common/subtree/tree.ts';

export function treeOf(zk: Client, requestBytesMax = 1_048_575): TreeClient {
  return clientTree(zk, requestBytesMax);
}

/** Calls `before` ahead of each write, so that a test can race with it or fail it. */
export function intercepted(
  tree: TreeClient,
  before: (changes: readonly PlannedChange[]) => unknown,
): TreeClient {
  return {
    ...tree,
    async guard(...args) {
      await before([]);
      await tree.guard(...args);
    },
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

/** The same session as if its server were ZooKeeper. */
export function plain(tree: TreeClient): TreeClient {
  return { ...tree, announcement: async () => null };
}

export function raise(zk: Client, path: string, counter: number): Promise<void> {
  return treeOf(zk).commit([{ kind: 'raise', path, exact: { counter } }]);
}

/** All that an exact copy keeps, by relative path. TTL znodes and replaced values get a new mtime. */
export async function exactly(
  zk: Client,
  root: string,
  withMtime = true,
): Promise<Record<string, unknown>> {
  const { znodes } = await readSubtree(treeOf(zk), root);
  return Object.fromEntries(
    znodes.flatMap(({ path, data, acl, lifetime, counter, stat, isEphemeral }) => {
      const { version, aversion, ctime } = stat;
      const mtime = !withMtime || (lifetime !== undefined && 'ttlMs' in lifetime) ? 0 : stat.mtime;
      const kept = {
        data: data && Buffer.from(data).toString(),
        acl,
        lifetime,
        counter,
        version,
        aversion,
        ctime,
        mtime,
      };
      return isEphemeral ? [] : [[path.slice(root.length), kept]];
    }),
  );
}

/** Until the result is called, the commands of this process find no exact writes, as on ZooKeeper. */
export function withholdExactWrites(): () => void {
  const { newCall } = RawSession.prototype;
  const spy = vi.spyOn(RawSession.prototype, 'newCall').mockImplementation(function (type, body) {
    const sent = body?.path === EXACT_PATH ? { ...body, path: '/zookeeper/missing' } : body;
    return newCall.call(this, type, sent);
  });
  return () => spy.mockRestore();
}
