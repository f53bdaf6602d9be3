// Checks of speed, which only the simulated clock makes independent of the machine's load.
import { expect, it } from 'vitest';
import type { SimServer } from '../server.ts';
import { SlowEnsemble } from './slow.test-helper.ts';

const WRITES = 50;

async function formed(lines: readonly string[] = []) {
  const ensemble = new SlowEnsemble(1, lines);
  await ensemble.pass(10_000);
  const leader = ensemble.cluster.leader as SimServer;
  const followers = ensemble.cluster.servers.filter((one) => one !== leader);
  return { ensemble, leader, followers };
}

it.each([
  [20, 400, 1_100],
  [1_000, 8, 100],
])('quoll.heartbeatIntervalMs=%i gives %i to %i messages in 10 s', async (intervalMs, min, max) => {
  const lines = ['quoll.electionTimeoutMs=3000', `quoll.heartbeatIntervalMs=${intervalMs}`];
  const { ensemble, leader, followers } = await formed(lines);
  let sent = 0;
  // Each message books its time on the uplink.
  const uplink = {
    bytesPerMs: 125_000,
    get busyUntilUs() {
      return 0;
    },
    set busyUntilUs(_) {
      sent++;
    },
  };
  ensemble.network.links.change([leader.name], [followers[0].name], { uplink });
  await ensemble.pass(10_000);
  expect(sent).toBeGreaterThan(min);
  expect(sent).toBeLessThan(max);
});

it.each([500, 3_000])('quoll.electionTimeoutMs=%i delays an election by as much', async (ms) => {
  const { ensemble, leader } = await formed([`quoll.electionTimeoutMs=${ms}`]);
  const fromMs = ensemble.nowMs;
  leader.pause();
  await ensemble.world.run(60_000_000, () => ![null, leader].includes(ensemble.cluster.leader));
  expect(ensemble.nowMs - fromMs).toBeGreaterThan(0.7 * ms);
  expect(ensemble.nowMs - fromMs).toBeLessThan(2 * ms);
});

const FAULTS = {
  killed: (ensemble: SlowEnsemble, server: SimServer) => {
    const release = ensemble.cluster.keepDown(server);
    server.kill();
    return release;
  },
  paused: (_: SlowEnsemble, server: SimServer) => {
    server.pause();
    return () => server.resume();
  },
  partitioned: (ensemble: SlowEnsemble, server: SimServer) => {
    ensemble.network.links.split([server.name], ensemble.names);
    return () => ensemble.heal();
  },
};

it.each(Object.keys(FAULTS).flatMap((fault) => ['leader', 'follower'].map((who) => [who, fault])))(
  'writes keep their rate while a %s is %s, and afterwards',
  async (who, fault) => {
    const { ensemble, leader, followers } = await formed();
    const client = ensemble.clientAt(followers[0], 40_000);
    const msOfWrites = async (): Promise<number> => {
      // The first write waits for any election.
      await ensemble.until(client.setData('/', ''));
      const fromMs = ensemble.nowMs;
      for (let i = 0; i < WRITES; i++) await ensemble.until(client.setData('/', ''));
      return ensemble.nowMs - fromMs;
    };
    const beforeMs = await msOfWrites();
    const mend = FAULTS[fault](ensemble, who === 'leader' ? leader : followers[1]);
    expect(await msOfWrites()).toBeLessThan(3 * beforeMs);
    mend();
    await ensemble.pass(5_000);
    expect(await msOfWrites()).toBeLessThan(3 * beforeMs);
    expect(beforeMs).toBeLessThan(WRITES * 20);
    expect(ensemble.reasons).toEqual([]);
  },
);
