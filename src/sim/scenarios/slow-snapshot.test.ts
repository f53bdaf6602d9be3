import { describe, expect, it } from 'vitest';
import type { SimServer } from '../server.ts';
import { CatchUpTestbed } from './catch-up.test-helper.ts';

const INSTALLS = 'restarting the replica from the received snapshot';
/** More than three snapshots, 256 KiB apart, and the segments around them. */
const USUAL_LOG_BYTES_MAX = 1_300_000;

/** A follower begins to receive 2 MB at 100 kB a second, while 60 kB a second are written. */
async function receiving(prepare: (scene: CatchUpTestbed, slow: SimServer) => unknown = () => {}) {
  const scene = await new CatchUpTestbed(['quoll.undoBytes=0']).begin(100);
  const [slow] = scene.followers;
  slow.kill();
  await scene.write(80);
  scene.narrow(slow, 100_000);
  await prepare(scene, slow);
  scene.writesPerSecond = 3;
  slow.start();
  await scene.until(() => scene.snapshotsFetchedBy(slow) > 0);
  return { scene, slow };
}

describe('a follower on a slow link needs one snapshot', () => {
  it('while its peers write several more', async () => {
    const { scene, slow } = await receiving();
    await scene.catchUp(slow);
    expect(scene.snapshotsFetchedBy(slow)).toBe(1);
    // The hold ends soon afterwards.
    await scene.wait(20);
    expect(scene.logBytesOf(scene.leader)).toBeLessThan(USUAL_LOG_BYTES_MAX);
  });

  it('if it takes minutes to load', async () => {
    const { scene, slow } = await receiving();
    await scene.until(() => scene.logged(slow, INSTALLS).length > 0);
    scene.writesPerSecond = 0.5;
    slow.disk.fault = (operation) => (operation === 'write' ? 'ENOSPC' : null);
    await scene.wait(150);
    expect(slow.status?.phase).toBe('installing-snapshot');
    slow.disk.fault = () => null;
    await scene.catchUp(slow);
    expect(scene.snapshotsFetchedBy(slow)).toBe(1);
  });

  it('if the log after it has become much larger than the next snapshot', async () => {
    const { scene, slow } = await receiving();
    await scene.write(300);
    scene.writesPerSecond = 1;
    await scene.catchUp(slow);
    expect(scene.snapshotsFetchedBy(slow)).toBe(1);
  });

  it('if its sender no longer leads', async () => {
    const { scene, slow } = await receiving();
    const { leader } = scene;
    leader.status?.clients?.context.replica.handOver();
    await scene.until(() => scene.leader !== leader);
    await scene.catchUp(slow);
    expect(scene.snapshotsFetchedBy(slow)).toBe(1);
  });
});

describe("the sender's hold on its log ends", () => {
  it.each([
    ['kill', 10],
    ['powerOff', 130],
  ] as const)('after a %s of the receiver', async (fault, seconds) => {
    const { scene, slow } = await receiving();
    await scene.until(() => scene.logged(slow, INSTALLS).length > 0);
    expect(scene.logBytesOf(scene.leader)).toBeGreaterThan(USUAL_LOG_BYTES_MAX);
    slow[fault]();
    scene.writesPerSecond = 0;
    await scene.wait(seconds);
    await scene.write(20);
    expect(scene.logBytesOf(scene.leader)).toBeLessThan(USUAL_LOG_BYTES_MAX);
  });

  it('when space is short, before a write is refused', async () => {
    const { scene, slow } = await receiving(({ leader }) => {
      leader.disk.capacityBytes = 20_000_000;
    });
    await scene.write(900);
    expect(scene.logged(scene.leader, 'disk full')).toEqual([]);
    expect(scene.logged(scene.leader, 'low disk space')).toEqual([]);
    scene.writesPerSecond = 0;
    await scene.catchUp(slow);
    expect(scene.said).not.toContain('a write failed');
  });
});

it('the hold advances with a receiver that keeps having to fetch', async () => {
  // The leader's window closes, so each burst leaves the follower behind its memory.
  const setup = { messageSizes: { retainBytes: 100_000, chunkBytes: 4_096 } };
  const scene = await new CatchUpTestbed(['quoll.undoBytes=0'], { setup }).begin(2);
  const [slow] = scene.followers;
  slow.kill();
  await scene.write(80);
  scene.narrow(slow, 200_000);
  await scene.catchUp(slow);
  for (let burst = 0; burst < 6; burst++) {
    await scene.write(15);
    await scene.wait(4);
  }
  expect(scene.snapshotsFetchedBy(slow)).toBe(1);
  expect(scene.logBytesOf(scene.leader)).toBeLessThan(USUAL_LOG_BYTES_MAX);
});

it('a follower that falls further behind after its snapshot gets another, not an endless log', async () => {
  const { scene, slow } = await receiving();
  await scene.until(() => scene.logged(slow, INSTALLS).length > 0);
  await scene.write(400);
  scene.writesPerSecond = 15;
  await scene.until(() => scene.snapshotsFetchedBy(slow) > 1, 120);
  scene.writesPerSecond = 0;
  await scene.catchUp(slow);
  expect(scene.snapshotsFetchedBy(slow)).toBe(2);
});
