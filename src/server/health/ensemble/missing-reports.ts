import { addressText } from '../../../common/base/format.ts';
import { type EnsemblePoll, lacksReport, type PolledMember } from './facts.ts';
import { MemberReachability } from './reachability.ts';

/**
 * Names the running servers whose own problems the poll could not see, and says how to get their
 * reports. Null if there are none. A server that is down has nothing to report.
 */
export function missingReportsText(poll: EnsemblePoll): string | null {
  const withoutWord = poll.members.filter(lacksReport);
  const unanswered = new MemberReachability(poll)
    .all('up', 'unchecked')
    .filter(({ error }) => error !== undefined);
  const parts = [
    withoutWord.length > 0 &&
      `no report from ${serversText(withoutWord)}; pass --data-dir DIR on a server, or add hlth to 4lw.commands.whitelist`,
    unanswered.length > 0 &&
      `no answer from ${serversText(unanswered)}; pass a reachable address of each in --server`,
  ];
  return parts.filter((part) => part !== false).join('; ') || null;
}

function serversText(members: readonly PolledMember[]): string {
  const names = members.map(({ id, peer }) => id ?? (peer ? addressText(peer) : '?'));
  return `${names.length === 1 ? 'server' : 'servers'} ${names.join(', ')}`;
}
