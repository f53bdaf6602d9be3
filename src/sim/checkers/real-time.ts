import { Err, Op } from '../../common/protocol/constants.ts';
import { describe, type Evidence } from '../evidence.ts';
import type { Call } from '../history.ts';
import { isWrite } from './session-order.ts';

/**
 * A write that is rejected for lack of disk space is not in the log.
 * Its reply carries the last zxid that the server knows, which may be stale.
 */
function tookPlace(call: Call): boolean {
  const isRejected = call.err === Err.systemError || call.err === Err.unimplemented;
  return isWrite(call) && call.zxid > 0 && !isRejected;
}

/**
 * The order of zxids agrees with real time: a write that was answered before another was called has
 * the lower zxid. With the replies checked in zxid order, writes are linearizable.
 *
 * Source: Herlihy and Wing 1990, section 2.3, "real-time order". Linear time: walking by zxid, no
 * write may have ended before one with a lower zxid began.
 */
export function checkRealTime({ history }: Evidence): string[] {
  const writes = history.answered.filter(tookPlace);
  writes.sort((a, b) => a.zxid - b.zxid);
  const breaches: string[] = [];
  let latest: Call | null = null;
  for (const call of writes) {
    if (latest !== null && call.endedUs < latest.invokedUs) {
      breaches.push(`${describe(call)} ended before ${describe(latest)} was called`);
    }
    if (latest === null || call.invokedUs > latest.invokedUs) latest = call;
  }
  return breaches;
}

/**
 * After a sync, a client sees every write that was answered before the sync was called.
 *
 * Source: Hunt et al., ATC 2010, section 2.3.
 */
export function checkSync({ history }: Evidence): string[] {
  const calls = history.answered;
  const writes = calls.filter(tookPlace);
  writes.sort((a, b) => a.endedUs - b.endedUs);
  const syncs = calls.filter((call) => call.opcode === Op.sync);
  syncs.sort((a, b) => a.invokedUs - b.invokedUs);
  const breaches: string[] = [];
  let at = 0;
  let highest = 0;
  for (const sync of syncs) {
    for (; (writes[at]?.endedUs ?? Number.POSITIVE_INFINITY) < sync.invokedUs; at++) {
      highest = Math.max(highest, (writes[at] as Call).zxid);
    }
    if (sync.zxid < highest) {
      breaches.push(`${describe(sync)} was a sync, and zxid ${highest} had been answered`);
    }
  }
  return breaches;
}
