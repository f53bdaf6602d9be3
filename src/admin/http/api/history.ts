import * as z from 'zod';
import { type RecentChange, recentChanges } from '../../../changes/recent.ts';
import { zxidHex } from '../../four-letter/format.ts';
import type { NodeHistory, PastChange } from '../api-types.ts';
import { AuthorizedTreeView } from '../tree-view.ts';
import { subscriptionsOf } from './change-events.ts';
import { type Route, route } from './route.ts';
import { limitSchema, nodeStatOf, pathSchema, statSchema } from './schemas.ts';

const DATA_BYTES_MAX = 4 * 2 ** 20;

const change = z.object({
  type: z.enum(['created', 'dataChanged', 'aclChanged', 'deleted']),
  zxid: z.string(),
  time: z.int(),
  stat: statSchema,
  data: z.base64().nullable(),
});

export const HISTORY_ROUTE: Route = route(
  {
    method: 'GET',
    path: '/history',
    summary: 'List the recent changes of a znode with their values, newest first',
    query: z.strictObject({ path: pathSchema, limit: limitSchema }),
    response: z.object({ items: z.array(change), truncated: z.boolean(), oldestZxid: z.string() }),
  },
  async (call, { path, limit }): Promise<NodeHistory> => {
    const { connection } = call.session;
    const view = new AuthorizedTreeView(call);
    const found = await recentChanges(subscriptionsOf(call.session), path, connection, {
      limit,
      // The largest value always fits.
      bytesMax: Math.max(DATA_BYTES_MAX, call.port.config.juteMaxbuffer),
      pause: () => view.pause(),
    });
    return {
      items: found.changes.map(itemOf),
      truncated: found.isTruncated,
      oldestZxid: zxidHex(found.oldestZxid),
    };
  },
);

function itemOf({ type, zxid, timeMs, stat, data }: RecentChange): PastChange {
  return {
    type: type as PastChange['type'],
    zxid: zxidHex(zxid),
    time: timeMs,
    stat: nodeStatOf(stat),
    data: data && Buffer.from(data).toString('base64'),
  };
}
