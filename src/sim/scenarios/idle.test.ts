import { afterEach, describe, expect, it, vi } from 'vitest';
import { SimDisk } from '../../common/io/memory/disk.ts';
import { ProcessClock } from '../../common/io/memory/process-clock.ts';
import { SCHEDULE } from '../../common/io/schedule.ts';
import { PeriodicTask } from '../../common/io/scheduler.ts';
import { SimulatedEnsemble } from '../real-clients.test-helper.ts';

async function start(seed: number, said = {}) {
  const quiet = { servers: 3, faults: [], deploys: false, accidents: false, archive: false };
  const lines = ['tickTime=2000', 'quoll.heartbeatIntervalMs=100', 'quoll.electionTimeoutMs=800'];
  const site = new SimulatedEnsemble(seed, { ...quiet, gossip: true, joined: 0, lines, ...said });
  await site.pass(15_000);
  return site;
}

/** For each second and server. */
async function wakeUps(site: SimulatedEnsemble) {
  const { everyone } = site.cluster;
  const total = () => everyone.reduce((sum, { process }) => sum + process.wakeUps, 0);
  const before = total();
  await site.pass(30_000);
  return (total() - before) / 30 / everyone.length;
}

describe('the wake-ups of idle servers', () => {
  it.each([
    ['one server', { servers: 1 }, 15],
    ['three voters', {}, 35],
    ['five voters', { servers: 5 }, 45],
    ['dynamic observers', { joined: 2 }, 35],
  ])('are few with %s, also after writes, watches and a restart', async (_, said, limit) => {
    const site = await start(1, said);
    const first = await wakeUps(site);
    const client = site.client('idle');
    for (let i = 0; i < 100; i++) {
      await site.until(client.create(`/${i}`));
      await site.until(client.exists(`/${i}`, { watch: () => {} }));
    }
    const leader = site.cluster.leader ?? site.cluster.servers[0];
    leader.kill();
    await site.pass(2_000);
    leader.start();
    await site.pass(30_000);
    expect(first).toBeLessThan(limit);
    expect(await wakeUps(site)).toBeLessThan(1.1 * first + 2);
  });
});

describe('three idle servers', () => {
  afterEach(() => vi.restoreAllMocks());

  it('set timers only for the heartbeat, and leave their other work undone', async () => {
    const site = await start(1);
    await site.pass(15_000);
    const instants = new Set();
    const { after } = ProcessClock.prototype;
    vi.spyOn(ProcessClock.prototype, 'after').mockImplementation(function (delayMs, task) {
      return after.call(this, delayMs, () => {
        instants.add(`${this.process.name} ${site.world.nowUs}`);
        task();
      });
    });
    const runs = vi.spyOn(PeriodicTask.prototype, 'run');
    const listings = vi.spyOn(SimDisk.prototype, 'list');
    await site.pass(60_000);
    const runsOf = (name) => runs.mock.contexts.filter(({ entry }) => entry === SCHEDULE[name]);
    // The leader's 600 heartbeats, and gossip's exchanges of state.
    expect.soft(instants.size).toBeLessThan(630);
    expect.soft(runsOf('availability').length).toBeLessThanOrEqual(3 * 120);
    expect.soft(runsOf('lineage').length).toBeLessThanOrEqual(3 * 12);
    // One inspection of the data files lists two directories.
    expect.soft(listings.mock.calls.length).toBeLessThanOrEqual(3 * 2);
  });
});

describe.each([1, 2, 3, 4, 5, 6])('an idle ensemble, seed %i,', (seed) => {
  it('replaces a hung leader within the election timeout and its jitter', async () => {
    const site = await start(seed);
    await site.pass(site.world.prng.below(100));
    const { leader, servers } = site.cluster;
    const others = servers.filter((one) => one !== leader);
    leader.pause();
    // The last heartbeat may be 100 ms old.
    await site.pass(660);
    expect(others.map(({ status }) => status.service().acceptsSessions)).toEqual([true, true]);
    await site.pass(640);
    expect(others.map(({ status }) => status.mode()).sort()).toEqual(['follower', 'leader']);
  });

  it('keeps its leader through a pause of all servers', async () => {
    const site = await start(seed);
    let elections = 0;
    site.cluster.whenLeaderExists(() => elections++);
    for (const { process } of site.cluster.servers) process.pause();
    await site.pass(60_000);
    for (const { process } of site.cluster.servers) process.resume();
    await site.pass(5_000);
    expect(elections).toBe(0);
  });
});
