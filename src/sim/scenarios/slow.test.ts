import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { SEED } from '../../../test/lib/seed.mjs';
import type { Client } from '../../client/client.ts';
import { fuzzCount } from '../../common/base/runs.test-helper.ts';
import { Paxos } from '../../core/paxos/paxos.ts';
import type { SimServer } from '../server.ts';
import { reasonsOf } from './disks.test-helper.ts';
import { runOutage } from './outage.test-helper.ts';
import { runAllSick, runSickLeader } from './sick-leader.test-helper.ts';
import { MIXES, runSlow, SlowEnsemble } from './slow.test-helper.ts';

const VALUE = new Uint8Array(900_000);

const seeds = (count: number): number[] =>
  Array.from({ length: fuzzCount(count) }, (_, i) => SEED + i);

it.each(seeds(2 * MIXES.length))('slow but working: seed %i', runSlow);
it.each(seeds(12))('short outages between the servers: seed %i', runOutage);
it.each(seeds(6))('a leader that falls ill gradually: seed %i', runSickLeader);
it.each(seeds(6))('all servers fall ill: seed %i', runAllSick);

async function formed(lines: readonly string[] = [], servers = 3, silentTerms = 0) {
  const ensemble = new SlowEnsemble(1, lines, 0, servers);
  await ensemble.pass(3_000);
  for (let term = 0; term < silentTerms; term++) {
    ensemble.network.links.split(ensemble.names, ensemble.names);
    await ensemble.pass(3_500);
    ensemble.network.links.heal();
    await ensemble.pass(2_000);
  }
  const leader = ensemble.cluster.leader as SimServer;
  const follower = ensemble.cluster.servers.find((one) => one !== leader) as SimServer;
  const [atLeader, atFollower] = [leader, follower].map((one) => ensemble.clientAt(one, 120_000));
  await ensemble.until(Promise.all([atLeader.create('/a'), atFollower.create('/b')]));
  ensemble.elections = 0;
  const msUntil = async (isDone: () => boolean): Promise<number> => {
    const fromMs = ensemble.nowMs;
    await ensemble.world.run(120_000_000, isDone);
    return ensemble.nowMs - fromMs;
  };
  /** A quarter of its session timeout is about as long as an election. */
  const impatientAt = async (server: SimServer): Promise<Client> => {
    const client = ensemble.clientAt(server, 6_000);
    await ensemble.until(client.sync('/'));
    return client;
  };
  return { ensemble, leader, follower, atLeader, atFollower, msUntil, impatientAt };
}

describe('a slow link', () => {
  it('keeps its leader while large values travel in either direction, and is named', async () => {
    const { ensemble, atLeader, atFollower } = await formed();
    ensemble.narrow(4);
    const writes = [atLeader, atLeader, atLeader, atFollower].map((zk) => zk.setData('/a', VALUE));
    await ensemble.until(Promise.all(writes));
    expect(ensemble.elections).toBe(0);
    expect(new Set(ensemble.reasons)).toContain('slow-link');
  });

  it.each([
    [[], 10_000],
    [['syncLimit=2'], 4_000],
    [['syncLimit=10'], 20_000],
    [['syncLimit=1', 'quoll.electionTimeoutMs=6000'], 6_000],
  ])('costs the leader its place with %j after %i ms', async (lines, limitMs) => {
    const { ensemble, leader, atLeader, atFollower, msUntil } = await formed(lines);
    ensemble.narrow(0.5, [leader.name]);
    void atLeader.setData('/a', VALUE).catch(() => {});
    const tookMs = await msUntil(() => ensemble.cluster.leader !== leader);
    expect(tookMs).toBeGreaterThan(0.9 * limitMs);
    expect(tookMs).toBeLessThan(1.1 * limitMs + 1_000);
    await ensemble.until(atFollower.create('/c'));
  });

  it('gets more than syncLimit if replacing the leader does not help', async () => {
    const { ensemble, atFollower } = await formed();
    ensemble.narrow(1);
    await ensemble.until(atFollower.setData('/a', VALUE), 240_000);
    expect(ensemble.elections).toBeGreaterThan(0);
    expect(ensemble.lostSessions).toBe(0);
  });

  it('makes no server unready during a write of 16 s that syncLimit allows', async () => {
    const { ensemble, atFollower } = await formed(['syncLimit=7']);
    ensemble.narrow(1.35);
    const fromMs = ensemble.nowMs;
    let isDone = false;
    void atFollower.setData('/a', VALUE).then(() => {
      isDone = true;
    });
    while (!isDone && ensemble.nowMs < fromMs + 30_000) {
      await ensemble.pass(250);
      const { servers } = ensemble.cluster;
      expect(servers.map(({ status }) => status?.service().acceptsSessions)).not.toContain(false);
    }
    expect(isDone).toBe(true);
    expect(ensemble.nowMs - fromMs).toBeGreaterThan(15_000);
  });

  it('answers no sync from bytes alone', async () => {
    const { ensemble, leader, atLeader, msUntil } = await formed();
    const reader = ensemble.clientAt(leader, 120_000);
    await ensemble.until(reader.sync('/'));
    ensemble.narrow(2, [leader.name]);
    void atLeader.setData('/a', VALUE);
    await ensemble.pass(200);
    let isAnswered = false;
    void reader.sync('/').then(() => {
      isAnswered = true;
    });
    // The heartbeat waits behind two copies of the value, which take 7.2 s.
    expect(await msUntil(() => isAnswered)).toBeGreaterThan(6_000);
    expect(ensemble.elections).toBe(0);
  });
});

it('with a round trip of 600 ms, a first session and its writes take one each', async () => {
  const ensemble = new SlowEnsemble(1);
  const { cluster, names } = ensemble;
  await ensemble.pass(3_000);
  ensemble.network.links.change(names, names, { latencyUs: 300_000 });
  await ensemble.pass(2_000);
  const follower = cluster.servers.find((one) => one !== cluster.leader) as SimServer;
  const zk = ensemble.clientAt(follower, 6_000);
  const roundTripsOf = async (request: () => Promise<unknown>): Promise<number> => {
    const fromMs = ensemble.nowMs;
    await ensemble.until(request());
    const tookMs = ensemble.nowMs - fromMs;
    await ensemble.pass(500);
    return Math.round(tookMs / 60) / 10;
  };
  expect(await roundTripsOf(() => zk.exists('/'))).toBe(1);
  // The first grant is renewed only after the first report's two round trips.
  await ensemble.until(zk.sync('/'));
  for (let i = 0; i < 8; i++) expect(await roundTripsOf(() => zk.setData('/', 'x'))).toBe(1);
});

it('a dynamic observer names its slow link and its starved CPU, until they end', async () => {
  const ensemble = new SlowEnsemble(1, [], 1);
  await ensemble.pass(5_000);
  const { servers, everyone } = ensemble.cluster;
  const observer = everyone.at(-1) as SimServer;
  const zk = ensemble.clientAt(observer, 120_000);
  const uplink = { bytesPerMs: 500, busyUntilUs: 0 };
  for (const { name } of servers)
    ensemble.network.links.change([name], [observer.name], { uplink });
  await ensemble.until(zk.setData('/', VALUE));
  expect(reasonsOf(observer)).toEqual(['slow-link', 'large-request']);
  for (let i = 0; i < 20; i++) {
    observer.pause();
    await ensemble.pass(900);
    observer.resume();
    await ensemble.pass(100);
  }
  expect(reasonsOf(observer)).toContain('starved-cpu');
  await ensemble.pass(25_000);
  expect(reasonsOf(observer)).toEqual(['large-request']);
});

it.each(seeds(3))(
  'sessions of 6 s on dynamic observers notice no failover: seed %i',
  async (seed) => {
    const ensemble = new SlowEnsemble(seed, [], 4);
    await ensemble.pass(5_000);
    const { servers, everyone } = ensemble.cluster;
    const writers = everyone.slice(servers.length).map((one) => ensemble.clientAt(one, 6_000));
    const sync = () => ensemble.until(Promise.all(writers.map((client) => client.sync('/'))));
    await sync();
    ensemble.keepBusy(writers, (client) => client.setData('/', 'x'));
    await ensemble.pass(1_000);
    ensemble.elections = 0;
    ensemble.cluster.leader?.kill();
    // An observer also leaves the new leader, after five seconds.
    await ensemble.pass(8_000);
    await sync();
    expect(ensemble.elections).toBeGreaterThan(0);
    expect(ensemble.disconnections).toBe(0);
  },
);

it('with an election timeout of 15 s, a pause of 5 s keeps the leader', async () => {
  const { ensemble, leader, atFollower } = await formed(['quoll.electionTimeoutMs=15000']);
  leader.pause();
  await ensemble.pass(5_000);
  leader.resume();
  await ensemble.until(atFollower.create('/c'));
  await ensemble.pass(5_000);
  expect(ensemble.elections).toBe(0);
});

it('elects a leader although a round trip takes longer than the election timeout', async () => {
  const { ensemble, leader, atFollower } = await formed();
  ensemble.network.links.change(ensemble.names, ensemble.names, { latencyUs: 600_000 });
  leader.kill();
  await ensemble.pass(30_000);
  const { elections } = ensemble;
  await ensemble.until(atFollower.create('/c'));
  await ensemble.pass(60_000);
  expect(ensemble.elections).toBe(elections);
});

it('replaces each hung leader in the normal time on a healthy network', async () => {
  const { ensemble, msUntil } = await formed();
  for (let round = 0; round < 6; round++) {
    const leader = ensemble.cluster.leader as SimServer;
    leader.pause();
    expect(await msUntil(() => ensemble.cluster.leader !== leader)).toBeLessThan(1_300);
    leader.resume();
    await ensemble.pass(2_000);
  }
});

it('the leader settles if every server freezes for 1.5 s again and again', async () => {
  const { ensemble } = await formed();
  const freeze = async (rounds: number): Promise<number> => {
    const { elections } = ensemble;
    for (let i = 0; i < 3 * rounds; i++) {
      const server = ensemble.cluster.servers[i % 3];
      server.pause();
      await ensemble.pass(1_500);
      server.resume();
      await ensemble.pass(200);
    }
    return ensemble.elections - elections;
  };
  expect(await freeze(12)).toBeGreaterThan(0);
  expect(await freeze(8)).toBe(0);
});

it('two terms that end by a pause raise the timeout on their leaders too', async () => {
  const { ensemble } = await formed();
  const { cluster } = ensemble;
  for (let term = 0; term < 2; term++) {
    const leader = cluster.leader as SimServer;
    for (const pauseMs of [600, 2_000]) {
      leader.pause();
      await ensemble.pass(pauseMs);
      leader.resume();
      await ensemble.pass(2_000);
    }
  }
  expect(ensemble.elections).toBe(2);
  expect(cluster.servers.map(({ status }) => status?.isBackedOff())).toEqual([true, true, true]);
});

it.each(['leader', 'follower'] as const)(
  'a %s with raised timeouts disconnects its clients within 3 s of a silent partition',
  async (role) => {
    const { ensemble, leader, follower, msUntil, impatientAt } = await formed([], 3, 2);
    const server = role === 'leader' ? leader : follower;
    const others = ensemble.names.filter((name) => name !== server.name);
    // Delays below the election timeout raise it, and a longer one then raises it further.
    for (const pauseMs of [600, 600, 600, 1_200]) {
      const paused =
        role === 'leader' ? ensemble.cluster.servers.filter((one) => one !== leader) : [leader];
      for (const one of paused) one.pause();
      await ensemble.pass(pauseMs);
      for (const one of paused) one.resume();
      await ensemble.pass(500);
    }
    const client = await impatientAt(server);
    expect([ensemble.elections, client.state]).toEqual([0, 'connected']);
    expect(ensemble.reasons).toContain('slow-peers');
    ensemble.network.links.split([server.name], others);
    expect(await msUntil(() => client.state !== 'connected')).toBeLessThan(3_000);
  },
);

it('a client that is late with its ping keeps its session on a follower that cannot send', async () => {
  const { ensemble, follower } = await formed();
  const { network, names } = ensemble;
  const others = names.filter((name) => name !== follower.name);
  network.links.split(['late'], others);
  // Like the client of 0.4.0 while events arrive, it pings after two thirds of its timeout.
  const late = ensemble.client('late', { sessionTimeoutMs: 11_000 }, 0.5);
  await ensemble.until(late.sync('/'));
  const { sessionId } = late;
  network.links.heal();
  await ensemble.pass(7_200);
  network.links.change([follower.name], others, { isCut: true });
  await ensemble.pass(12_000);
  await ensemble.until(late.sync('/'));
  expect(late.sessionId).toBe(sessionId);
});

describe('a leader whose followers have been late', () => {
  async function raised(servers: number) {
    const scene = await formed([], servers, 2);
    const { ensemble, leader } = scene;
    // A heartbeat that arrives in two parts would restart a follower's timer.
    ensemble.network.fragmentation = 0;
    const followers = ensemble.cluster.servers.filter((one) => one !== leader);
    for (const pauseMs of [600, 600, 600, 1_200, 2_000]) {
      for (const one of followers) one.pause();
      await ensemble.pass(pauseMs);
      for (const one of followers) one.resume();
      await ensemble.pass(500);
    }
    expect(ensemble.elections).toBe(0);
    expect(ensemble.reasons).toContain('slow-peers');
    return { ...scene, others: followers.map(({ name }) => name) };
  }

  it('is replaced in the normal time if nothing reaches it', async () => {
    const { ensemble, leader, others, atFollower, msUntil } = await raised(3);
    const states: string[] = [];
    atFollower.onState(({ state }) => states.push(state));
    ensemble.network.links.change(others, [leader.name], { isCut: true });
    expect(await msUntil(() => ensemble.elections > 0)).toBeLessThan(2_300);
    await ensemble.until(atFollower.create('/c'));
    expect(states.filter((state) => state !== 'connected')).toEqual([]);
  });

  it('does not keep the clients of a follower that is cut off with it', async () => {
    const { ensemble, leader, follower, others, msUntil, impatientAt } = await raised(5);
    const atFollower = await impatientAt(follower);
    const majority = others.filter((name) => name !== follower.name);
    ensemble.network.links.split([leader.name, follower.name], majority);
    expect(await msUntil(() => atFollower.state !== 'connected')).toBeLessThan(3_500);
  });
});

describe('servers that have just been short of CPU time', () => {
  async function throttled() {
    const scene = await formed();
    const { ensemble } = scene;
    for (let stall = 0; stall < 8; stall++) {
      for (const one of ensemble.cluster.servers) one.pause();
      await ensemble.pass(300);
      for (const one of ensemble.cluster.servers) one.resume();
      await ensemble.pass(50);
    }
    return scene;
  }

  it('keep a leader that pauses for a garbage collection', async () => {
    const { ensemble, leader, atFollower } = await throttled();
    leader.pause();
    await ensemble.pass(2_500);
    leader.resume();
    await ensemble.until(atFollower.create('/c'));
    expect(ensemble.elections).toBe(0);
  });

  it('keep their connections to a follower that pauses', async () => {
    const { ensemble, follower, atFollower } = await throttled();
    const onDisconnected = vi.spyOn(Paxos.prototype, 'disconnected');
    onTestFinished(() => onDisconnected.mockRestore());
    follower.pause();
    await ensemble.pass(3_500);
    follower.resume();
    await ensemble.until(atFollower.create('/c'));
    expect(onDisconnected).not.toHaveBeenCalled();
  });

  it.each([
    [0, 5_000],
    [6_000, 1_500],
  ])('replace a leader that hangs %i ms later within %i ms', async (laterMs, limitMs) => {
    const { ensemble, leader, msUntil } = await throttled();
    await ensemble.pass(laterMs);
    leader.pause();
    expect(await msUntil(() => ensemble.elections > 0)).toBeLessThan(limitMs);
  });
});
