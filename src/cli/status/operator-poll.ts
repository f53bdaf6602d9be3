import { addressText } from '../../common/base/format.ts';
import type { Peer } from '../../common/io/network.ts';
import {
  type EnsemblePoll,
  lacksReport,
  type PolledMember,
} from '../../server/health/ensemble/facts.ts';
import type { OperatorHealth } from '../../server/runtime/operator/messages.ts';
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
  let asked: Promise<(OperatorHealth & { readonly address: string }) | null> | undefined;
  const askAsOperator = async (peer: Peer): Promise<OperatorHealth | null> => {
    asked ??= asOperator(async (operator) => ({
      address: addressText(parseServer(operator.server)),
      ...(await operator.send({ command: 'health' })),
    }));
    const told = await asked;
    return told?.address === addressText(peer) ? told : null;
  };
  const { members, quorum } = await pollEnsemble({ ...host, askAsOperator }, servers);
  const told = await asked;
  const completed = (member: PolledMember): PolledMember => {
    if (member.id === undefined || !lacksReport(member)) return member;
    const reported = told?.members.find(({ id }) => id === member.id);
    return reported?.health
      ? { ...member, ...reported, usedBytes: reported.health.usedBytes }
      : member;
  };
  return { members: members.map(completed), quorum };
}
