import * as z from 'zod';
import { Perm } from '../../../../common/protocol/constants.ts';
import { lettersOfPerms } from '../../../../common/protocol/policy.ts';

import type { Acl } from '../../../../core/state/acl.ts';
import { visibleEntries, withoutHashes } from '../../../../core/state/acl-rules.ts';
import { type RecentChange, recentChanges } from '../../../changes/recent.ts';
import type { Connection } from '../../../port/connection.ts';
import { zxidHex } from '../../four-letter/format.ts';
import type { AclItem, NodeHistory, PastChange } from '../api-types.ts';
import { HttpError } from '../errors.ts';
import { AuthorizedTreeView } from '../tree-view.ts';
import { aclItems } from './acl-schema.ts';
import { subscriptionsOf } from './change-events.ts';
import { type Route, route } from './route.ts';
import { limitSchema, nodeStatOf, pathSchema, statSchema } from './schemas.ts';

const DATA_BYTES_MAX = 4 * 2 ** 20;
const NEEDS_SUPER_USER =
  'recent changes need the super user, because the HTTP port does not listen on loopback alone';

const change = z.object({
  type: z.enum(['created', 'dataChanged', 'aclChanged', 'deleted']),
  zxid: z.string(),
  time: z.int(),
  stat: statSchema,
  data: z.base64().nullable(),
  isPublic: z.boolean(),
  acl: aclItems.nullable(),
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
    if (found === null) throw new HttpError(403, 'noAuth', NEEDS_SUPER_USER);
    return {
      items: found.changes.map((one) => ({
        ...itemOf(one),
        acl: one.lastAcl && visibleAcl(connection, path, one.lastAcl),
      })),
      truncated: found.isTruncated,
      oldestZxid: zxidHex(found.oldestZxid),
    };
  },
);

function itemOf({
  type,
  zxid,
  timeMs,
  stat,
  data,
  isPublic,
}: RecentChange): Omit<PastChange, 'acl'> {
  return {
    type: type as PastChange['type'],
    zxid: zxidHex(zxid),
    time: timeMs,
    stat: nodeStatOf(stat),
    data: data && Buffer.from(data).toString('base64'),
    isPublic,
  };
}

/** As getACL would have returned it: password hashes need the admin permission. */
function visibleAcl({ tenant, identities, flags }: Connection, path: string, acl: Acl): AclItem[] {
  const mayAdminister = tenant?.policy.trie.of(path).allows(tenant, Perm.admin) ?? true;
  const entries = mayAdminister ? visibleEntries(acl, identities, flags) : withoutHashes(acl);
  return entries.map(({ scheme, id, perms }) => ({ scheme, id, perms: lettersOfPerms(perms) }));
}
