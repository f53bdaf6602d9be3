import type { NamedServer } from '../../../common/protocol/ensemble-text.ts';
import { quorumAddresses } from '../../cluster/admission/addresses.ts';
import type { PeerIo } from '../../cluster/transport/listener.ts';
import { codesWhere, REASONS, type ReasonCode } from '../../health/reasons.ts';
import type { Condition } from '../../health/service-state.ts';

const CODES = codesWhere((row) => row.rejected) as readonly ReasonCode[];

/** Names the listed servers that are running, but do not share this server's credentials. */
export function rejectedCredentials(
  { authFailures }: PeerIo,
  servers: readonly NamedServer[],
): Condition[] {
  if (authFailures === undefined || authFailures.isEmpty) return [];
  return CODES.flatMap((code) => {
    const credential = REASONS[code].rejected;
    const ids = servers
      .filter((one) => quorumAddresses(one).some((at) => authFailures.lastingAt(at) === credential))
      .map(({ id }) => id);
    return ids.length > 0 ? [{ code, servers: ids }] : [];
  });
}
