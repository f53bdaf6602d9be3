import { addressText, longText } from '../../../../common/base/format.ts';
import type { ConnectedSession } from '../../../cluster/session-lookup.ts';
import { parseAddress } from '../../../cluster/transport/address.ts';
import { originOf } from '../../../cluster/transport/origin.ts';
import type { SessionId } from '../../../replica/sessions/session-ids.ts';
import { parseSessionId } from '../../four-letter/format.ts';
import { gossipMembers } from '../../gossip-status.ts';
import type {
  ApiMember,
  SessionConnection,
  SessionLocation,
  SessionSummary,
} from '../api-types.ts';
import type { HttpHost } from '../host.ts';
import { ensembleOf } from './ensemble.ts';

/** An ensemble may have thousands of dynamic observers. */
const ASKED_MAX = 32;

export function connectionOf(session: ConnectedSession): SessionConnection {
  const { host, port, establishedMs, requests, watches } = session;
  return { address: addressText({ host, port }), establishedMs, requests, watches };
}

/** Adds `location` to each session. The other members are asked for those not connected here. */
export async function withLocations<T extends SessionSummary>(
  host: HttpHost,
  sessions: readonly T[],
): Promise<T[]> {
  const { members } = ensembleOf(host);
  const found = new Map<string, SessionLocation>();
  const record = (
    id: string,
    member: Pick<ApiMember, 'id' | 'serverId'>,
    connection: SessionConnection,
  ): void => {
    // A session that moves during the lookup can be reported twice.
    if (connection.establishedMs < (found.get(id)?.establishedMs ?? 0)) return;
    found.set(id, { ...connection, member: member.id, serverId: member.serverId });
  };
  // An observer without gossip is not in its own list.
  const self = members.find(({ isSelf }) => isSelf) ?? { id: '', serverId: null };
  for (const { id, connection } of sessions) if (connection !== null) record(id, self, connection);
  const ids = sessions.flatMap(({ id }) => (found.has(id) ? [] : [parseSessionId(id)]));
  const gossiped = gossipMembers(host.status.gossip);
  const ask = async (member: ApiMember): Promise<void> => {
    const row = gossiped.find(({ id }) => id === member.id);
    const observer = parseAddress(row?.meta?.bulkAddress ?? '');
    const answer = await host.status.clients?.lookup?.ask(peerId(member), ids, observer);
    for (const session of answer ?? [])
      record(longText(session.high, session.low), member, connectionOf(session));
  };
  if (ids.length > 0) await Promise.all(candidates(members, ids).map(ask));
  return sessions.map((session) => ({ ...session, location: found.get(session.id) ?? null }));
}

/** Configured servers first, then the observers that may have opened one of the sessions. */
function candidates(members: readonly ApiMember[], ids: readonly SessionId[]): ApiMember[] {
  const topBytes = new Set(ids.map(({ high }) => high >>> 24));
  const rank = (member: ApiMember): number =>
    member.serverId !== null ? 0 : topBytes.has((peerId(member) & 0xff) % 0xff) ? 1 : 2;
  return members
    .filter(({ isSelf, health }) => !isSelf && (health === 'alive' || health === 'unknown'))
    .sort((a, b) => rank(a) - rank(b))
    .slice(0, ASKED_MAX);
}

function peerId({ serverId, id }: ApiMember): number {
  return serverId ?? originOf(id);
}
