import { describe, expect, it } from 'vitest';
import type { Meta } from '../../core/gossip/member.ts';
import type { MemberRow } from '../../core/gossip/output.ts';
import type { GossipAgent } from '../cluster/gossip/agent.ts';
import { gossipMembers } from './gossip-status.ts';

function metaOf(serverId: number, some: Partial<Meta> = {}): Meta {
  return {
    role: 'voter',
    serverId,
    address: `zk${serverId}:3888`,
    bulkAddress: '',
    clientPort: 1,
    version: '0.1.0',
    leader: 0,
    leaderRound: 0,
    load: 0,
    appliedSlot: 0,
    appliedZxid: 0,
    ...some,
  };
}

function row(serverId: number, some: Partial<Meta>, status: MemberRow['status'] = 'alive') {
  return { id: `${serverId}`, status, incarnation: 1, meta: metaOf(serverId, some) };
}

function factsOf(rows: MemberRow[], currentMeta = rows[0]?.meta) {
  const agent = { driver: { gossip: { rows } }, currentMeta };
  return gossipMembers(agent as unknown as GossipAgent);
}

describe('the gossip status', () => {
  it("measures lag against the furthest live member, with this server's current position", () => {
    const rows = [row(1, { appliedSlot: 5 }), row(2, { appliedSlot: 7 }), row(3, {}, 'suspect')];
    const gone = [row(4, { appliedSlot: 99 }, 'dead'), { ...row(5, {}, 'left'), meta: null }];
    const status = factsOf([...rows, ...gone], metaOf(1, { appliedSlot: 10 }));
    expect(status.map(({ lagSlots }) => lagSlots)).toEqual([0, 3, 10, 0, 0]);
    expect(status.map(({ isSelf }) => isSelf)).toEqual([true, false, false, false, false]);
    expect(status[0]?.meta?.appliedSlot).toBe(10);
  });

  it('names the leader by the newest hint, if it is alive', () => {
    const leadersOf = (...rows: MemberRow[]) =>
      factsOf(rows)
        .filter(({ isLeader }) => isLeader)
        .map(({ id }) => id);
    const old = { leader: 1, leaderRound: 3 };
    expect(leadersOf(row(1, old), row(2, old))).toEqual(['1']);
    expect(leadersOf(row(1, old), row(2, { leader: 2, leaderRound: 4 }))).toEqual(['2']);
    // A member that no longer knows the leader does not override those that do.
    expect(leadersOf(row(1, old), row(2, { leader: 0, leaderRound: 3 }))).toEqual(['1']);
    expect(leadersOf(row(1, old), row(2, { leader: 0, leaderRound: 4 }))).toEqual([]);
    expect(leadersOf(row(2, { leader: 1, leaderRound: 3 }), row(1, {}, 'dead'))).toEqual([]);
  });

  it('is empty before gossip has started', () => {
    const agent = { driver: null } as unknown as GossipAgent;
    expect(gossipMembers(agent)).toEqual([]);
  });
});
