import { type QuorumSpec, Quorums } from '../../paxos/quorum.ts';
import { answering, latest, type PollResult, serverIdsOf } from '../peer-poll.ts';
import type { ProbeReply } from '../reconciler/probe.ts';
import { sameId } from '../transport/hello.ts';

export interface ConversionFacts {
  readonly serverId: number;
  readonly clusterId: Uint8Array;
  readonly listed: QuorumSpec;
  /** All voters must be empty now, because one with a lower id would not wait for this one. */
  readonly needsAllVoters?: boolean;
  /** `cluster/lineage` decides between this data and that of a relative. */
  readonly isRelative: (clusterId: Uint8Array) => boolean;
}

/** Whether standalone or rescued data may start an ensemble of the listed servers. Pure. */
export function planConversion(
  { serverId, clusterId: own, listed, needsAllVoters, isRelative }: ConversionFacts,
  probes: readonly PollResult<ProbeReply>[],
): { readonly kind: 'convert' | 'wait' | 'refuse'; readonly missing: readonly number[] } {
  const replies = needsAllVoters ? answering(probes) : latest(probes);
  const heard = replies.filter(({ reply }) => !isRelative(reply.clusterId ?? own));
  const empty = new Set([serverId, ...serverIdsOf(heard)]);
  const missing = serverIdsOf(probes).filter((id) => !empty.has(id));
  if (heard.some(({ reply }) => !sameId(reply.clusterId ?? own, own)))
    return { kind: 'refuse', missing };
  if (needsAllVoters) {
    // A peer with this cluster id has started from a copy of this data.
    if (heard.some(({ reply }) => reply.clusterId !== null)) return { kind: 'refuse', missing };
    return { kind: listed.voters.every(({ id }) => empty.has(id)) ? 'convert' : 'wait', missing };
  }
  const rules = new Quorums(listed);
  const isQuorum = rules.isElectionQuorum(empty) && rules.isWriteQuorum(empty);
  return { kind: isQuorum ? 'convert' : 'wait', missing };
}
