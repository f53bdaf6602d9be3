import type { PeerIo } from '../../cluster/transport/listener.ts';
import type { RecentRefusals } from '../../cluster/transport/refusals.ts';
import { type Condition, conditionIf } from '../../health/service-state.ts';
import type { Replica } from '../../replica/replica.ts';

/** Why the peers give this server no data. One leader that accepts it is enough. */
export function refusedByPeers({ refusedBy }: PeerIo, replica: Replica): Condition[] {
  if (refusedBy === undefined || replica.hasLeader) return [];
  return [
    ...naming('not-listed', refusedBy.servers('unlisted')),
    ...naming('observer-refused', refusedBy.servers('observer')),
  ];
}

/** To whom this server gives no data. The id of a dynamic observer means nothing to an operator. */
export function refusedPeers(refused: RecentRefusals): Condition[] {
  return [
    ...naming('refuses-unlisted', refused.servers('unlisted')),
    ...conditionIf(refused.servers('observer').length > 0, 'refuses-observers'),
  ];
}

function naming(code: Condition['code'], servers: readonly number[]): Condition[] {
  return servers.length > 0 ? [{ code, servers }] : [];
}
