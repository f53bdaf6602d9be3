import type { History } from './history.ts';
import { indexObject } from './names.ts';
import type { Objects } from './objects.ts';

export interface Claim {
  readonly writer: string;
  /** The epoch of the restored state. */
  readonly epoch: number;
  readonly nowMs: number;
}

/**
 * Records a restore before its ensemble serves. Later restores then take higher epochs even if that
 * ensemble never uploads, and of two at once, at least one sees the other in its next listing.
 */
export function putClaim(objects: Objects, history: History, claim: Claim): Promise<void> {
  const { cluster, head, writtenMs } = history;
  const { writer, epoch, nowMs } = claim;
  const { key } = indexObject(cluster, {
    ...{ kind: 'mark', from: head, to: head, zxid: 0, timeMs: nowMs, epoch, writer },
    // With a later time, the history would seem to have run after its successor began.
    writtenMs,
    ...{ serverId: 0, keyId: objects.keyId, bytes: 0, partBytes: 0 },
  });
  return objects.put(key, new Uint8Array(0));
}
