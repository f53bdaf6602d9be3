import { addressText } from '../../common/base/format.ts';
import type { Peer } from '../../common/io/network.ts';
import { stopVerdictOf } from '../../server/health/ensemble/assess.ts';
import {
  NOT_A_VOTER,
  STANDALONE,
  type StopVerdict,
  unknownVerdict,
  withRestartWarning,
} from '../../server/health/ensemble/safe-to-stop.ts';
import { pollEnsemble } from './poll.ts';
import type { StatusHost } from './probe.ts';

/** Whether it is safe to stop the server at `peer`, or its fellow member `id`. */
export async function stopVerdict(host: StatusHost, peer: Peer, id?: number): Promise<StopVerdict> {
  const { members, quorum } = await pollEnsemble(host, [peer]);
  const asked = members.find((member) => member.peer === peer);
  const address = addressText(peer);
  if (asked?.error !== undefined) return unknownVerdict(`${address}: ${asked.error}`);
  if (asked?.mode === 'standalone' && quorum === null)
    return withRestartWarning(STANDALONE, asked.service);
  if (id === undefined && asked?.mode === 'observer')
    return withRestartWarning(NOT_A_VOTER, asked.service);
  if (quorum === null) {
    return unknownVerdict(
      `${address} does not report the membership: it is starting, or hlth (ZooKeeper: conf) is not in 4lw.commands.whitelist`,
    );
  }
  const serverId = id ?? asked?.id;
  if (serverId === undefined) return unknownVerdict(`${address} does not report its id; pass --id`);
  // A mistyped id must not pass as a server that does not vote.
  if (!members.some((member) => member.id === serverId)) {
    return unknownVerdict(`the ensemble has no server ${serverId}`);
  }
  return stopVerdictOf({ members, quorum }, serverId);
}
