import { describe, expect, it } from 'vitest';
import { SlowEnsemble } from './scenarios/slow.test-helper.ts';
import type { SimServer } from './server.ts';

const ROUND_TRIP_MS = 600;
/** Much longer than a grant, and too short for a ping. */
const IDLE_MS = 8_500;
const SESSION_MS = 30_000;

async function distant(servers: number, role: 'leader' | 'follower', sessionMs = SESSION_MS) {
  const ensemble = new SlowEnsemble(1, [], 0, servers);
  await ensemble.pass(3_000);
  const { cluster, network, names } = ensemble;
  const server = cluster.servers.find((one) => (one === cluster.leader) === (role === 'leader'));
  const client = ensemble.clientAt(server as SimServer, sessionMs);
  await ensemble.until(client.create('/a'));
  network.links.change(names, names, { latencyUs: ROUND_TRIP_MS * 500 });
  const roundTripsOf = async (request: Promise<unknown>): Promise<number> => {
    const fromMs = ensemble.nowMs;
    await ensemble.until(request);
    return Math.round((ensemble.nowMs - fromMs) / ROUND_TRIP_MS);
  };
  const write = (): Promise<unknown> => client.setData('/a', 'value');
  return { ensemble, client, roundTripsOf, write };
}

describe('at a round trip of 600 ms', () => {
  // A write takes ZooKeeper one round trip on the leader, and two through a follower.
  it.each([
    ['leader', 3, 1],
    ['follower', 3, 1],
    ['leader', 5, 1],
    ['follower', 5, 2],
  ] as const)('a quiet client of a %s of %i writes in %i, reads in 0', async (role, n, count) => {
    const { ensemble, client, roundTripsOf, write } = await distant(n, role);
    await ensemble.pass(IDLE_MS);
    expect(await roundTripsOf(Promise.all([write(), write(), write()]))).toBe(count);
    expect(await roundTripsOf(write())).toBe(count);
    await ensemble.pass(IDLE_MS);
    expect(await roundTripsOf(client.exists('/a'))).toBe(0);
  });

  it('a follower of three answers the reads of a busy 6 s session at once', async () => {
    const { ensemble, client, roundTripsOf } = await distant(3, 'follower', 6_000);
    const counts: number[] = [];
    for (let i = 0; i < 20; i++) {
      counts.push(await roundTripsOf(client.exists('/a')));
      await ensemble.pass(500);
    }
    expect(new Set(counts)).toEqual(new Set([0]));
  });
});
