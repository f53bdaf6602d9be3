import { type EnsemblePoll, lacksReport, type PolledMember } from '../../admin/health/facts.ts';
import { addressText } from '../../base/format.ts';
import type { Peer } from '../../io/network.ts';
import { parseServer } from '../connection/server-address.ts';
import type { AsOperator } from './as-operator.ts';
import { pollEnsemble } from './poll.ts';
import type { StatusHost } from './probe.ts';

/** Like `pollEnsemble`, but gets the reports that a whitelist hides through the operator's channel. */
export async function pollAsOperator(
  host: StatusHost,
  servers: readonly Peer[],
  asOperator: AsOperator,
): Promise<EnsemblePoll> {
  const first = await pollEnsemble(host, servers);
  if (!first.members.some(lacksReport)) return first;
  const told = await asOperator(async (operator) => ({
    address: addressText(parseServer(operator.server)),
    ...(await operator.send({ command: 'health' })),
  }));
  if (told === null) return first;
  // The server's own report may be the first to give the membership, so the poll is repeated.
  const ask: StatusHost['ask'] = async (peer, word) => {
    if (addressText(peer) === told.address && word === 'hlth') return JSON.stringify(told.hlth);
    if (addressText(peer) === told.address && word === 'mbrs') return told.mbrs;
    return host.ask(peer, word);
  };
  const { members, quorum } = await pollEnsemble({ ...host, ask }, servers);
  const completed = (member: PolledMember): PolledMember => {
    if (member.id === undefined || !lacksReport(member)) return member;
    const reported = told.members.find(({ id }) => id === member.id);
    return reported?.health
      ? { ...member, ...reported, usedBytes: reported.health.usedBytes }
      : member;
  };
  return { members: members.map(completed), quorum };
}
