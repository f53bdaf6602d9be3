import type { MemberRow } from '../../core/gossip/output.ts';
import type { GossipAgent } from '../cluster/gossip/agent.ts';

export interface GossipMemberStatus extends MemberRow {
  /** How many slots this member lags the furthest one, by their gossiped positions. */
  readonly lagSlots: number;
  readonly isSelf: boolean;
  readonly isLeader: boolean;
}

/**
 * The view from gossip. It is informational, and no decision depends on it.
 * Empty if the server does not gossip, and until gossip has begun.
 */
export function gossipMembers(agent: GossipAgent | null): GossipMemberStatus[] {
  if (agent === null) return [];
  const [own, ...others] = agent.driver?.gossip.rows ?? [];
  if (own === undefined) return [];
  const self = { ...own, meta: agent.currentMeta };
  const rows = [self, ...others];
  const living = rows.filter(({ status }) => status === 'alive' || status === 'suspect');
  const newest = Math.max(...living.map(({ meta }) => meta?.appliedSlot ?? 0));
  const leader = leaderOf(living);
  return rows.map((row) => ({
    ...row,
    lagSlots: Math.max(0, newest - (row.meta?.appliedSlot ?? newest)),
    isSelf: row === self,
    isLeader: leader > 0 && row.meta?.serverId === leader && living.includes(row),
  }));
}

/** The leader by the newest hint; 0 if no member has reported one. */
function leaderOf(rows: readonly MemberRow[]): number {
  let leader = 0;
  let round = -1;
  for (const { meta } of rows) {
    if (meta === null || meta.leaderRound < round) continue;
    if (meta.leader === 0 && meta.leaderRound === round) continue;
    leader = meta.leader;
    round = meta.leaderRound;
  }
  return leader;
}
