import { commandText } from '../../common/base/command-text.ts';
import type { ApiEnsemble, ApiMember, ApiStatus } from '../../server/admin/http/api-types.ts';
import type { Tone } from '../ui/parts.tsx';

export interface Health {
  tone: Tone;
  title: string;
  detail: string;
  /** What to do first, in a fault. */
  advice?: string | undefined;
}

export const MEMBER_TONES: Record<ApiMember['health'], Tone> = {
  alive: 'good',
  suspect: 'warning',
  dead: 'bad',
  left: 'neutral',
  unknown: 'neutral',
};

export function nameOf({ role, serverId, id }: ApiMember): string {
  if (role === 'standalone') return 'Server';
  return serverId === null ? `Observer ${id.slice(-4)}` : `Server ${serverId}`;
}

/** The API calls every voter but the leader a follower, even if it is down or has no leader. */
export function roleOf({ role, health }: ApiMember, hasLeader: boolean): string {
  if (role === 'follower' && !(hasLeader && health === 'alive')) return 'voter';
  return role.replace('-', ' ');
}

/** What to do when the page's own server has stopped answering. `last` is its last answer. */
export function adviceWithoutServer(last: ApiEnsemble | null): string {
  const check =
    'Check that the process of this server is running, and read its log. This page keeps trying.';
  const others = (last?.members ?? []).filter(
    ({ isSelf, serverId }) => !isSelf && serverId !== null,
  );
  if (others.length === 0) return check;
  // A wildcard in a server line does not say where that server is.
  const addresses = others.flatMap(({ clientAddress }) =>
    clientAddress === null || /^(0\.0\.0\.0|\[::\]):/.test(clientAddress) ? [] : clientAddress,
  );
  const server = addresses.join(',') || 'HOST:PORT';
  return `The other servers may still be serving: open the console of one of them, or run "${commandText`quoll status --server ${server}`}". ${check}`;
}

const STATUS_TONES = { healthy: 'good', degraded: 'warning', unavailable: 'bad' } as const;

function capitalized(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}`;
}

/** The server's assessment, with the first finding that needs an operator. */
export function healthOf({ status, summary, findings }: ApiStatus): Health {
  const first = findings.find(({ severity }) => severity !== 'note');
  const cause = first === undefined ? '' : ` ${capitalized(first.message)}.`;
  return {
    tone: STATUS_TONES[status],
    title: capitalized(status),
    detail: `${capitalized(summary)}.${cause}`,
    advice: first?.advice,
  };
}
