/** A source that ends before `--until` lacks good writes, which an undo would revert. */
import type { Client } from '../../client/client.ts';
import { PositionError, UnimplementedError } from '../../client/errors.ts';
import type { LogPosition } from '../../datadir/log/record.ts';
import { isReserved } from '../../subtree/paths.ts';
import type { LiveZnode, TreeClient } from '../../subtree/tree.ts';
import type { Earlier } from '../../subtree/undo.ts';

/** The path of a write between the source's end and the limit; null if there is none. */
export type Overshoot = { readonly path: string } | 'unknown' | null;

export async function findOvershoot(
  { zk, tree }: { readonly zk: Client; readonly tree: TreeClient },
  { root, zxid: from }: Earlier,
  live: readonly LiveZnode[],
  limit: LogPosition,
): Promise<Overshoot> {
  const isMissed = (zxid: number, timeMs: number): boolean =>
    zxid > from && ('zxid' in limit ? zxid <= limit.zxid : timeMs <= limit.timeMs);
  await tree.sync();
  const end = zk.lastZxid;
  try {
    for await (const batch of zk.changes(root, { from, data: false }).batches()) {
      for (const { path, zxid, timeMs, stat } of batch.changes) {
        if (stat?.ephemeralOwner || isReserved(tree, path)) continue;
        if (isMissed(zxid, timeMs)) return { path };
      }
      if (batch.zxid >= end) return null;
    }
  } catch (error) {
    if (!(error instanceof PositionError || error instanceof UnimplementedError)) throw error;
  }
  // Stats can prove such a write, but not rule it out: it may be overwritten or deleted since.
  const isProof = ({ stat, isEphemeral }: LiveZnode): boolean =>
    !isEphemeral && (isMissed(stat.czxid, stat.ctime) || isMissed(stat.mzxid, stat.mtime));
  return live.find(isProof) ?? 'unknown';
}
