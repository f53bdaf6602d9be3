import type { SessionId } from '../../../replica/sessions/session-ids.ts';
import type { Activity } from '../../activity/activity.ts';
import { identityOf } from '../../activity/local.ts';
import { sessionHex } from '../../four-letter/format.ts';
import type { SessionSummary } from '../api-types.ts';
import type { Call } from '../call.ts';
import { HttpError } from '../errors.ts';
import type { HttpHost } from '../host.ts';

type Client = NonNullable<SessionSummary['client']>;

export function activityOf({ status }: HttpHost): Activity {
  const activity = status.clients?.activity;
  if (activity === undefined) throw new HttpError(503, 'notServing', 'the server is not serving');
  return activity;
}

/** Returns a function that hides the identities which the caller may not see. */
export function identityFilter({ session: { connection } }: Call): (identity: string) => string {
  const { tenant, identities } = connection;
  // Any client may call the API, as `default` or without a policy, and user names are not public.
  const seesNames = tenant?.isDefault === false || identities.isSuper || identities.isLocal;
  const own = identityOf(connection);
  return (identity) => (seesNames || identity === own ? identity : '(hidden)');
}

/** The clients of all servers that match, by session id. */
export async function clientsOf(call: Call, match: string): Promise<Map<string, Client>> {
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

export async function endSession(call: Call, id: SessionId): Promise<undefined> {
  const { connection } = call.session;
  const { state, audit } = connection.context;
  const activity = activityOf(call.port);
  if (state.sessions.get(id.high, id.low) === undefined)
    throw new HttpError(404, 'noSession', 'the session does not exist');
  if (activity.isDynamicObserver)
    throw new HttpError(409, 'notMember', 'a dynamic observer cannot end a session; use a member');
  const refusal = await activity.end(id);
  const details = { endedSession: sessionHex(id.high, id.low) };
  audit?.operated(connection, 'endSession', refusal === null, details);
  if (refusal !== null) throw new HttpError(503, 'notEnded', refusal);
}
