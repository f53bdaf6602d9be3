import { describe, expect, it } from 'vitest';
import type { SimServer } from '../server.ts';
import { CatchUpTestbed } from './catch-up.test-helper.ts';

const MB = 1_000_000;
const KEEPS_ALL = ['quoll.purge=false'];
const TO_FOLLOWER = 'continuing catch-up from a follower';

/** Server 1 has missed that much of the log, which each peer can send at 10 MB/s. */
async function missing(megabytes: number, followerLines = KEEPS_ALL) {
  const ownLines = [KEEPS_ALL, KEEPS_ALL, followerLines];
  const scene = await new CatchUpTestbed(['snapSizeLimitInKb=4096'], { ownLines }).begin(1);
  const { leader } = scene;
  const [away, follower] = scene.followers;
  expect([away.id, follower.id]).toEqual([1, 3]);
  away.kill();
  await scene.write(2 * megabytes, MB / 2);
  scene.narrow(away, 10 * MB);
  const read = new Map([leader, follower].map((one) => [one, countReads(scene, one)]));
  const sentBy = (server: SimServer): number => (read.get(server)?.bytes ?? Number.NaN) / MB;
  return { scene, away, leader, follower, sentBy };
}

function countReads(scene: CatchUpTestbed, server: SimServer) {
  const { log } = scene.storageOf(server);
  const read = log.read.bind(log);
  const count = { bytes: 0 };
  log.read = async (...args) => {
    const entries = await read(...args);
    for (const { body } of entries ?? []) count.bytes += body.length;
    return entries;
  };
  return count;
}

describe('a long catch-up', () => {
  it.each([0, 80])('comes from a follower if both peers are %i ms away', async (ms) => {
    const { scene, away, leader, follower, sentBy } = await missing(60);
    scene.network.links.setDistance([away.name], [leader.name, follower.name], ms);
    scene.writesPerSecond = 2;
    expect(await scene.catchUp(away)).toBeLessThan(9);
    expect(sentBy(leader)).toBeLessThan(20);
    expect(scene.snapshotsFetchedBy(away)).toBe(0);
  });

  it('stays with a leader that is nearer', async () => {
    const { scene, away, follower, sentBy } = await missing(45);
    scene.network.links.setDistance([away.name], [follower.name], 40);
    await scene.catchUp(away);
    expect(sentBy(follower)).toBe(0);
  });

  it('gives up a log that is too long without trying a follower', async () => {
    const { scene, away, follower, sentBy } = await missing(60);
    scene.narrow(away, 0.7 * MB);
    await scene.catchUp(away);
    expect([sentBy(follower), scene.snapshotsFetchedBy(away)]).toEqual([0, 1]);
  });

  it.each(['is slow', 'slows down', 'hangs', 'loses power', 'lacks the log'])(
    'soon returns to the leader, and keeps the history, if the follower %s',
    async (fault) => {
      const lines = fault === 'lacks the log' ? ['quoll.undoBytes=0'] : KEEPS_ALL;
      const { scene, away, leader, follower, sentBy } = await missing(45, lines);
      const slowDown = (): void => scene.narrow(away, 0.3 * MB, [follower]);
      if (fault === 'is slow') slowDown();
      away.start();
      await scene.until(() => scene.logged(away, TO_FOLLOWER).length > 0, 5);
      if (fault === 'hangs') follower.pause();
      if (fault === 'slows down' || fault === 'loses power') {
        await scene.until(() => sentBy(follower) > 15);
        if (fault === 'slows down') slowDown();
        else follower.powerOff();
      }
      // The leader needs 2 s, which is within the limit of a quorum that has lost the follower.
      scene.narrow(away, 20 * MB, [leader]);
      expect(await scene.catchUp(away)).toBeLessThan(5);
      expect(scene.snapshotsFetchedBy(away)).toBe(0);
      expect(scene.logged(away, TO_FOLLOWER)).toHaveLength(1);
    },
  );
});

it('a short catch-up stays with the leader', async () => {
  const { scene, away, follower, sentBy } = await missing(20);
  await scene.catchUp(away);
  expect(sentBy(follower)).toBe(0);
});
