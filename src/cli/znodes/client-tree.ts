import type { Client } from '../../client/client.ts';
import { ZooKeeperError } from '../../client/errors.ts';
import { requestError } from '../../subtree/errors.ts';
import type { Change, Tree } from '../../subtree/tree.ts';

/** Gives the subtree operations a client's session. */
export function clientTree(zk: Client, requestBytesMax: number): Tree {
  const named = <T>(verb: string, path: string, request: Promise<T>): Promise<T> =>
    request.catch((error: unknown) => {
      throw error instanceof ZooKeeperError ? requestError(error.code, verb, path) : error;
    });
  return {
    chroot: zk.chroot,
    requestBytesMax,
    sync: () => named('sync', '/', zk.sync()),
    getData: (path) => named('read', path, zk.getData(path, { as: 'nullable' })),
    getChildren: (path) => named('read', path, zk.getChildrenWithStat(path)),
    getAcl: (path) => named('read', path, zk.getACL(path)),
    async setAcl(path, acl, version) {
      await named('set the ACL of', path, zk.setACL(path, acl, { version }));
    },
    commit: (changes) => commit(zk, changes),
    ownAddress: async () => (await zk.whoAmI()).find(({ scheme }) => scheme === 'ip')?.id,
  };
}

async function commit(zk: Client, changes: readonly Change[]): Promise<void> {
  const multi = zk.multi();
  for (const change of changes) {
    const { path } = change;
    if (change.kind === 'delete') multi.delete(path, { version: change.version });
    else if (change.kind === 'set') multi.setData(path, change.data, { version: change.version });
    else {
      const kind = change.lifetime ?? { ephemeral: !!change.isEphemeral };
      multi.create(path, change.data, { acl: change.acl, ...kind });
    }
  }
  try {
    await multi.commit();
  } catch (error) {
    const failed = error instanceof ZooKeeperError && changes[error.failedPart?.index ?? 0];
    throw failed ? requestError(error.code, failed.kind, failed.path) : error;
  }
}
