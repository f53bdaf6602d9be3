import type { Client } from '../../client/client.ts';
import type { CallOptions } from '../../client/engine.ts';
import type { Multi } from '../../client/multi.ts';

/**
 * Reads a znode, and adds a write to `multi` that increments its version and keeps its data, which
 * may belong to the user or to another recipe. The transaction fails with BadVersion if the znode
 * is written in between. Throws NoNodeError.
 */
export async function addVersionBump(
  zk: Client,
  multi: Multi<readonly unknown[]>,
  path: string,
  limits: CallOptions,
): Promise<void> {
  const { data, stat } = await zk.getData(path, { ...limits, as: 'nullable' });
  multi.setData(path, data, { version: stat.version });
}
