import { sameBytes } from '../../../common/base/bytes.ts';
import type { QuorumSpec } from '../../../core/paxos/quorum.ts';
import { canServe } from '../../../core/paxos/quorum.ts';
import type { ProbeReply } from '../admission/probe.ts';
import { answering, latest, type PollResult, serverIdsOf } from '../peer-poll.ts';
import type { BootstrapSummary } from './summary.ts';

/** The voters that must be empty before a conversion. */
export type ConversionNeeds =
  | 'quorum'
  /**
   * A quorum without the peers that have run standalone, or else all voters. Where several servers
   * have run standalone, this one may have had only a test, and an absent one the real data.
   */
  | 'quorum-of-new-voters'
  /** All at this moment, because one with a lower id would not wait for this one. */
  | 'all-voters';

export interface ConversionFacts {
  readonly serverId: number;
  readonly clusterId: Uint8Array;
  readonly listed: QuorumSpec;
  readonly needs: ConversionNeeds;
  /** `server/cluster/lineage` decides between this data and that of a relative. */
  readonly isRelative: (clusterId: Uint8Array) => boolean;
}

/** Whether standalone or rescued data may start an ensemble of the listed servers. Pure. */
export function planConversion(
  { serverId, clusterId: own, listed, needs, isRelative }: ConversionFacts,
  probes: readonly PollResult<ProbeReply>[],
  summaries: readonly PollResult<BootstrapSummary>[],
): { readonly kind: 'convert' | 'wait' | 'refuse'; readonly missing: readonly number[] } {
  const replies = needs === 'all-voters' ? answering(probes) : latest(probes);
  const heard = replies.filter(({ reply }) => !isRelative(reply.clusterId ?? own));
  const empty = new Set([serverId, ...serverIdsOf(heard)]);
  const missing = serverIdsOf(probes).filter((id) => !empty.has(id));
  if (heard.some(({ reply }) => !sameBytes(reply.clusterId ?? own, own)))
    return { kind: 'refuse', missing };
  const areAllEmpty = listed.voters.every(({ id }) => empty.has(id));
  if (needs === 'all-voters') {
    // A peer with this cluster id has started from a copy of this data.
    if (heard.some(({ reply }) => reply.clusterId !== null)) return { kind: 'refuse', missing };
    return { kind: areAllEmpty ? 'convert' : 'wait', missing };
  }
  const isNew = (id: number): boolean =>
    latest(summaries).some((one) => one.serverId === id && !one.reply.ranStandalone);
  const counting = heard.filter(
    (one) => needs === 'quorum' || one.reply.clusterId !== null || isNew(one.serverId),
  );
  const isQuorum = canServe(listed, [serverId, ...serverIdsOf(counting)]);
  return { kind: isQuorum || areAllEmpty ? 'convert' : 'wait', missing };
}
