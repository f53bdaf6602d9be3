import { describe, expect, it } from 'vitest';
import { Prng } from '../../common/base/prng.ts';
import { GossipCluster, type GossipClusterOptions } from './cluster.test-helper.ts';
import { measureFalseAlarms } from './false-alarms.test-helper.ts';
import { measure } from './measure.test-helper.ts';
import { LAN } from './network.test-helper.ts';

function clusterOf(
  observers: number,
  options: Partial<GossipClusterOptions> = {},
  seed = 7,
): GossipCluster {
  return new GossipCluster(new Prng(seed).fork(), {
    voters: 3,
    observers,
    faults: LAN,
    codecEvery: 1,
    tellsStalls: false,
    ...options,
  });
}

describe('a cluster', () => {
  it('forms from one seed address', () => {
    const cluster = clusterOf(30);
    cluster.startJoining();
    expect(cluster.runUntil(() => cluster.isConverged(), 30_000)).toBeLessThan(10_000);
  });

  it('forms over streams when UDP is blocked', () => {
    const cluster = clusterOf(7, { faults: { ...LAN, loss: 0 } });
    cluster.network.packet = () => {};
    cluster.startJoining();
    cluster.runUntil(() => cluster.isConverged(), 60_000);
    for (let i = 0; i < 20; i++) cluster.commit(100);
    cluster.runUntil(() => cluster.isLevel(), 10_000);
    const [victim] = cluster.observers;
    victim?.crash();
    cluster.runUntil(() => cluster.isConverged(), 30_000);
  });

  it('does not keep waiting for a long entry if far observers feed each other in a ring', () => {
    let rings = 0;
    for (let seed = 1; seed <= 30; seed++) {
      const faults = { ...LAN, delayMsMin: 25, delayMsMax: 30 };
      const cluster = clusterOf(8, { faults, codecEvery: Infinity }, seed);
      cluster.startKnown();
      cluster.run(5_000);
      const feeders = new Map(cluster.observers.map(({ id, gossip }) => [id, gossip?.feeder]));
      const feederOf = (id: string): string => feeders.get(id) ?? '';
      if ([...feeders.keys()].some((id) => feederOf(feederOf(feederOf(id))) === id)) rings++;
      for (const { gossip } of cluster.observers) gossip?.noteReceiving();
      cluster.run(2_000);
      cluster.commit(100);
      expect(cluster.runUntil(() => cluster.isLevel(), 10_000)).toBeLessThan(1_000);
    }
    expect(rings).toBeGreaterThan(0);
  });

  /** During a long partition, each half fills all its links from its own members. */
  it('shares one log again after a long partition heals', () => {
    const cluster = clusterOf(29, { tuning: { exchangeTicks: 100 } });
    cluster.startKnown();
    cluster.run(10_000);
    cluster.network.partition(cluster.nodes.map(({ index }) => (index < 16 ? 0 : 1)));
    cluster.runUntil(() => cluster.running.every(({ gossip }) => gossip?.size === 16), 90_000);
    for (let i = 0; i < 20; i++) cluster.commit(100);
    cluster.network.partition(null);
    cluster.runUntil(() => cluster.isConverged(), 60_000);
    cluster.runUntil(() => cluster.isLevel(), 30_000);
  });

  it('distinguishes a member that left from one that died', () => {
    const cluster = clusterOf(9);
    cluster.startKnown();
    cluster.run(5000);
    const kinds = new Set<string>();
    cluster.onChange = (_, { kind }) => kinds.add(kind);
    cluster.observers[3]?.leave();
    cluster.run(30_000);
    expect([...kinds]).toEqual(['left']);
    expect(cluster.isConverged()).toBe(true);
  });

  it('sends a snapshot to a newcomer whose next entry no member retains', () => {
    const cluster = clusterOf(9);
    cluster.startKnown();
    for (let i = 0; i < 40; i++) cluster.commit(1_000_000);
    cluster.runUntil(() => cluster.isLevel(), 30_000);
    const newcomer = cluster.add('observer');
    cluster.joinSoon(newcomer, cluster.leader);
    cluster.run(1000);
    cluster.runUntil(() => cluster.isLevel(), 30_000);
    expect(newcomer.fetches).toBe(1);
  });

  it("spreads a member's metadata", () => {
    const cluster = clusterOf(20);
    cluster.startKnown();
    const [, , , node] = cluster.nodes;
    node?.step((gossip) => gossip.setMeta({ ...gossip.meta, leader: 2, leaderRound: 5 }));
    node?.step((gossip) => gossip.setMeta({ ...gossip.meta, load: 77 }));
    const id = node?.id ?? '';
    const known = (of: 'leader' | 'load', value: number) => () =>
      cluster.running.every((each) => each === node || each.gossip?.find(id)?.meta[of] === value);
    expect(cluster.runUntil(known('leader', 2), 10_000)).toBeLessThan(3000);
    cluster.runUntil(known('load', 77), 30_000);
  });
});

/** The figures of docs/internals/gossip.md at a size that a test can afford. */
describe('measured', () => {
  it('a cluster uses little traffic, detects failures, and delivers the log', () => {
    const figures = measure({ members: 30, voters: 3, loss: 0.05, seed: 3 }, 4);
    expect(figures.messages).toBeLessThan(15);
    expect(figures.probePeriods).toBeLessThan(1.7 * 1.5);
    expect(figures.everyoneMs).toBeLessThan(15_000);
    expect(figures.lastP99).toBeLessThan(1000);
    expect(figures.copies).toBeLessThan(1.2);
    expect(figures.leaderCopies).toBeLessThan(5);
    expect(figures.crashRepairMs).toBeLessThan(3000);
  });

  it('Lifeguard keeps slow members from suspecting healthy ones', () => {
    const slowness = { members: 20, slowShare: 0.2, stallsMs: [500, 16_000], seed: 1 } as const;
    const [off, on] = [false, true].map((lifeguard) =>
      measureFalseAlarms({ ...slowness, seconds: 120 }, { lifeguard, tellsStalls: false }),
    );
    expect(off?.deaths).toBeGreaterThan(0);
    expect(on?.deaths).toBeLessThan((off?.deaths ?? 0) / 50);
    expect(on?.suspicions).toBeLessThan((off?.suspicions ?? 0) / 50);
  });
});
