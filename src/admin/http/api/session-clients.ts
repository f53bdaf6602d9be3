import { longText } from '../../../base/format.ts';
import type { SessionId } from '../../../replica/sessions/session-ids.ts';
import type { EnsembleActivity } from '../../activity/activity.ts';
import { identityOf } from '../../activity/local.ts';
import type { SessionSummary } from '../api-types.ts';
import type { HttpCall } from '../call.ts';
import { HttpError } from '../errors.ts';
import type { HttpHost } from '../host.ts';
import { operate } from '../operate.ts';

type Client = NonNullable<SessionSummary['client']>;

export function activityOf({ status }: HttpHost): EnsembleActivity {
  const activity = status.clients?.activity;
  if (activity === undefined) throw new HttpError(503, 'notServing', 'the server is not serving');
  return activity;
}

/** Returns a function that hides the identities which the caller may not see. */
export function identityFilter({
  session: { connection },
}: HttpCall): (identity: string) => string {
  const { tenant, identities } = connection;
  // Any client may call the API, as `default` or without a policy, and user names are not public.
  const seesNames = tenant?.isDefault === false || identities.isSuper || identities.isLocal;
  const own = identityOf(connection);
  return (identity) => (seesNames || identity === own ? identity : '(hidden)');
}

/** The clients of all servers that match, by session id. */
export async function clientsOf(call: HttpCall, match: string): Promise<Map<string, Client>> {
  const visible = identityFilter(call);
  const clients = new Map<string, Client>();
  for (const { id, client } of (await activityOf(call.port).sessions(match)).sessions) {
    if (client === null) continue;
    const { tenant, address } = client;
    const identity = visible(client.identity);
    // A match on a hidden identity would reveal it.
    if ([id, tenant, identity, address].some((text) => text?.includes(match)))
      clients.set(id, { tenant, identity });
  }
  return clients;
}

export async function endSession(call: HttpCall, id: SessionId): Promise<undefined> {
  const request = { command: 'end-session', id: longText(id.high, id.low) };
  const notMember = 'a dynamic observer cannot end a session; use a member';
  await operate(call, request, {
    rejections: {
      notServing: new HttpError(503, 'notServing', 'the server is not serving'),
      noSession: new HttpError(404, 'noSession', 'the session does not exist'),
      notMember: new HttpError(409, 'notMember', notMember),
    },
    refusalCode: 'notEnded',
  });
}
