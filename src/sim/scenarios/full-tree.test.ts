import { describe, expect, it } from 'vitest';
import { SEED } from '../../../test/lib/seed.mjs';
import { Prng } from '../../common/base/prng.ts';
import { fuzzCount } from '../../common/base/runs.test-helper.ts';
import { stall } from '../disk-timing.ts';
import type { SimServer } from '../server.ts';
import { ledBy2 } from './catch-up.test-helper.ts';
import { FullTreeTestbed, PEAK_MIB_MAX, VALUES } from './full-tree.test-helper.ts';

/** A snapshot then takes about a minute. */
const SLOW = 200_000;
const HUNG = 0.001;
const KEEPS_ALL = ['quoll.purge=false'];

async function filled(options) {
  return (await ledBy2((seed) => new FullTreeTestbed(options, seed))).fill();
}

describe('a catch-up that replaces every value of a nearly full tree', () => {
  it.each([
    ['slow', SLOW, 'follower'],
    ['hung', HUNG, 'follower'],
    ['slow', SLOW, 'dynamic observer'],
  ])('does not wait for a %s snapshot (%d B/s) of a %s', async (_, rate, role) => {
    const joined = role === 'follower' ? 0 : 1;
    const scene = await new FullTreeTestbed({ joined, gossip: joined > 0 }).fill();
    const away = scene.cluster.joined[0] ?? scene.followers[0];
    await scene.leave(away, 3 * VALUES, rate);
    scene.narrow(away, 10_000_000);
    const stopWrites = scene.writeSteadily();
    away.start();
    const { lastSlot } = scene.cluster.decided;
    await scene.until(() => scene.cluster.decided.reachedBy(away.id) >= lastSlot, 8);
    stopWrites();
    expect(scene.snapshotsFetchedBy(away)).toBe(0);
    expect(scene.peakMib).toBeGreaterThan(14);
    expect(scene.peakMib).toBeLessThan(PEAK_MIB_MAX);
  });

  it('is followed by the snapshot that it has abandoned, although nothing is written', async () => {
    const scene = await new FullTreeTestbed().fill();
    const [away] = scene.followers;
    await scene.leave(away, 3 * VALUES, 2_000_000);
    scene.narrow(away, 10_000_000);
    const written = scene.writtenBy(away);
    await scene.catchUp(away);
    await scene.until(() => scene.writtenBy(away) > written, 15);
    expect(scene.abandonedBy(away)).toBe(1);
  });
});

it.each([
  ['idle', 140, 1_400, 45],
  ['needed', 120, 600, 25],
  ['needed', 80, 600, 45],
])('a catch-up (%s) does not fill a volume of %i MB', async (mode, megabytes, writes, seconds) => {
  const ownLines = [['snapSizeLimitInKb=4194304'], KEEPS_ALL, KEEPS_ALL];
  if (mode === 'idle') ownLines[0] = [];
  const scene = await filled({ ownLines });
  const [away, other] = scene.followers;
  await scene.leave(away, writes, 3_000_000);
  away.disk.capacityBytes = megabytes * 1_000_000;
  scene.narrow(away, 5_000_000);
  if (mode === 'needed') other.kill();
  expect(await scene.catchUp(away)).toBeLessThan(seconds);
  expect([scene.logged(away, 'disk full'), scene.snapshotsFetchedBy(away)]).toEqual([[], 0]);
});

it("a server abandons its own snapshot to install a peer's", async () => {
  const lines = ['quoll.undoBytes=0'];
  const scene = await filled({ ownLines: [lines, lines, lines] });
  const [away] = scene.followers;
  await scene.leave(away, 3 * VALUES, 1_000_000);
  away.start();
  await scene.until(() => scene.snapshotsFetchedBy(away) > 0);
  // Each of the two snapshots takes about 11 s.
  await scene.wait(6);
  away.status?.clients?.controls.requestSnapshot();
  await scene.catchUp(away);
  expect([scene.snapshotsFetchedBy(away), scene.abandonedBy(away)]).toEqual([1, 1]);
});

/** The first followers stay 12 MB behind, because their links are only as fast as the writes. */
async function lagging({ size = 3, count = 1, burst = 1 } = {}) {
  const ownLines = Array.from({ length: size }, (_, i) =>
    i === 0 ? ['quoll.undoBytes=0'] : KEEPS_ALL,
  );
  const scene = await filled({ size, ownLines });
  // A transfer that resumes would otherwise get 4 MiB in one read, before it can pause.
  scene.network.readBytesMax = 65_536;
  const followers: SimServer[] = scene.followers;
  const behind = followers.slice(0, count);
  const [away] = scene.followers;
  expect(away.id).toBe(1);
  // A server trims its log only once it has three snapshots.
  for (let i = 0; i < 45; i++) await scene.settle(scene.overwrite());
  for (const server of behind.slice(1)) await scene.leave(server, 0, SLOW);
  await scene.leave(away, 120, SLOW);
  scene.writeSteadily(burst);
  for (const server of behind) {
    scene.narrow(server, 505_000);
    server.start();
  }
  await scene.until(() => behind.every((server) => scene.abandonedBy(server) === 1), 60);
  return { scene, away, behind, others: followers.slice(count) };
}

/** Has the server repeat its snapshot, which hangs, and runs until the catch-up waits for it. */
async function untilWaiting(scene: FullTreeTestbed, server: SimServer): Promise<void> {
  server.speed.snapshotBytesPerSecond = HUNG;
  server.status?.clients?.controls.requestSnapshot();
  await scene.wait(20);
  const slot = scene.cluster.decided.reachedBy(server.id);
  await scene.wait(2);
  expect(scene.cluster.decided.reachedBy(server.id)).toBe(slot);
}

describe('a follower with a nearly full tree that keeps lagging', () => {
  it('still writes snapshots, and trims its log', async () => {
    const { scene, away } = await lagging();
    const { firstSlot } = scene.storageOf(away).log;
    const written = scene.writtenBy(away);
    await scene.until(() => scene.writtenBy(away) > written, 200);
    await scene.wait(1);
    expect(scene.storageOf(away).log.firstSlot).toBeGreaterThan(firstSlot);
    expect([scene.abandonedBy(away), scene.snapshotsFetchedBy(away)]).toEqual([1, 0]);
    expect(scene.peakMib).toBeLessThan(PEAK_MIB_MAX);
  });

  it.each([1, 25])('answers a backup in the time of one snapshot: bursts of %i', async (burst) => {
    const { scene, away } = await lagging({ burst });
    const slot = scene.cluster.decided.reachedBy(away.id);
    expect(await scene.backUp(away, 70)).toBeGreaterThanOrEqual(slot);
    expect(scene.peakMib).toBeLessThan(PEAK_MIB_MAX);
  });

  const kill = (server: SimServer) => server.kill();
  const hang = (server: SimServer) => stall(server.speed);

  it.each([
    ['the other follower is killed', 3, 1, [kill], 2],
    ['the other follower has a hung disk', 3, 1, [hang], 6],
    ['one of five is killed and one has a hung disk', 5, 1, [kill, hang], 6],
    ['one of five is killed and another one waits too', 5, 2, [kill], 6],
  ])('stops waiting for its snapshot if %s', async (_, size, count, faults, seconds) => {
    const { scene, behind, others } = await lagging({ size, count });
    for (const server of behind) await untilWaiting(scene, server);
    for (const server of behind) scene.narrow(server, 50_000_000);
    for (const [i, fault] of faults.entries()) fault(others[i] as SimServer);
    await scene.settle(scene.overwrite(), seconds);
    expect(scene.peakMib).toBeLessThan(PEAK_MIB_MAX);
  });
});

const seeds = Array.from({ length: fuzzCount(6) }, (_, i) => SEED + i);

it.each(seeds)('a full tree catches up through faults: seed %i', async (seed) => {
  const prng = new Prng(seed);
  const scene = await new FullTreeTestbed({}, seed).fill();
  const [away, other] = scene.followers;
  await scene.leave(away, 3 * VALUES, prng.magnitude(SLOW, 5_000_000));
  scene.narrow(away, prng.magnitude(2_000_000, 10_000_000));
  const stopWrites = scene.writeSteadily();
  const restart = (server: SimServer): void => {
    if (server.process !== null) server.powerOff();
    else server.start();
  };
  const request = () => away.status?.clients?.controls.requestSnapshot();
  away.start();
  for (let step = 0; step < 8; step++) {
    await scene.wait(3 * prng.fraction());
    prng.pick([request, request, () => restart(away), () => restart(other)])();
  }
  stopWrites();
  if (other.process === null) other.start();
  for (const server of [away, other]) await scene.catchUp(server);
  expect(await scene.backUp(away)).toBe(scene.cluster.decided.lastSlot);
  away.powerOff();
  // The decided log compares the digest of the tree that this snapshot gives.
  await scene.catchUp(away);
});
