import { describe, expect, it } from 'vitest';
import { Err } from '../../common/protocol/constants.ts';
import { LEVEL_SUPPORTED } from '../../core/state/ensemble.ts';
import { MachinePool } from './machine-pool.test-helper.ts';

const ONE = [1];
const THREE = [1, 2, 3];
const FIVE = [1, 2, 3, 4, 5];
const RECONFIG = ['reconfigEnabled=true', 'standaloneEnabled=false'];
const ALWAYS = 'quoll.applyServerLines=always';
const ADMITTING = 'admitting a voter with a new data directory';

const line = (id: number, host = `s${id}`, port = 2888) => `server.${id}=${host}:${port}:3888;2181`;
const files = (ids: number[], ...more: string[]) => [
  'gossip.enabled=false',
  ...ids.map((id) => line(id)),
  ...more,
];
const count = (scene: MachinePool, text: string) =>
  scene.said.filter((one) => one.includes(text)).length;

async function ensemble(ids: number[], more: string[] = []) {
  const scene = new MachinePool();
  for (const id of ids) scene.start(id, files(ids, ...more));
  await scene.follow(...ids);
  if (ids.length === 1) {
    // Without a session, a standalone server would count as empty.
    scene.connect(ids[0]);
    await scene.world.run(500_000);
  }
  return scene;
}

async function roll(scene: MachinePool, ids: number[], lines: string[]) {
  for (const id of ids) {
    scene.start(id, lines);
    await scene.world.run(1_500_000);
  }
}

async function converges(scene: MachinePool, ids: number[]) {
  await scene.until(() => ids.every((id) => scene.ensemble(id)?.voters() === ids.length));
  await scene.world.run(100_000);
  await scene.follow(...ids);
  expect(ids.filter((id) => scene.ensemble(id)?.hasMembershipMismatch())).toEqual([]);
}

/** Restarts only these servers, and checks that they are a quorum. */
async function elects(scene: MachinePool, ids: number[], lines: string[]) {
  for (const id of FIVE) scene.kill(id);
  for (const id of ids) scene.start(id, lines);
  expect(await scene.electedMeanwhile()).not.toEqual([]);
}

describe('a voter with an empty data directory', () => {
  it('is replaced and votes again, even right after bootstrap', async () => {
    const scene = await ensemble(THREE);
    scene.wipe(3);
    scene.start(3, files(THREE));
    await scene.follow(...THREE);
    expect(await scene.reconfig(1, 'replace.3', null)).toBe(Err.ok);
    await elects(scene, [2, 3], files(THREE));
  });

  it('is replaced along with a second one, in separate steps', async () => {
    const scene = await ensemble(FIVE);
    for (const id of [1, 2]) scene.wipe(id);
    for (const id of [1, 2]) scene.start(id, files(FIVE));
    await scene.follow(...FIVE);
    expect(count(scene, ADMITTING)).toBe(2);
    await elects(scene, THREE, files(FIVE));
  });

  it('does not help to form a quorum', async () => {
    const scene = await ensemble(THREE);
    scene.kill(2);
    scene.wipe(3);
    const elections = scene.leaders.length;
    scene.start(3, files(THREE));
    await scene.until(() => count(scene, 'for the next step') > 0);
    expect(scene.leaders).toHaveLength(elections);
    scene.start(2, files(THREE));
    await scene.follow(...THREE);
  });

  it('exits with quoll.autoReplace=false', async () => {
    const scene = await ensemble(THREE, ['quoll.autoReplace=false']);
    scene.wipe(3);
    scene.start(3, files(THREE, 'quoll.autoReplace=false'));
    expect(await scene.endOf(3)).toContain('quoll replace 3');
  });

  it('does not evict a running or stopped member through a wrong myid', async () => {
    const scene = await ensemble(THREE);
    scene.start(3, files([1, 2], line(3, 's4')), 4);
    await scene.electedMeanwhile();
    scene.kill(3);
    await scene.world.run(8_000_000);
    expect(count(scene, ADMITTING)).toBe(0);
    await elects(scene, [2, 3], files(THREE));
  });
});

describe('edited server lines', () => {
  it('take a standalone server to 3, 5, 3, 1 and 3 voters', async () => {
    const scene = await ensemble(ONE);
    for (const ids of [THREE, FIVE, THREE, ONE, THREE]) {
      await roll(scene, ids.toReversed(), ids === ONE ? files(ONE, ALWAYS) : files(ids));
      await converges(scene, ids);
      for (const id of FIVE.slice(ids.length)) scene.kill(id);
    }
    expect(count(scene, 'applying the edited server lines')).toBe(5);
    await elects(scene, [2, 3], files(THREE));
  });

  it('grow a standalone server with any myid, once a quorum of its peers is empty', async () => {
    const ids = [100, 101, 102];
    const scene = await ensemble([100]);
    scene.start(100, files(ids));
    expect(await scene.electedMeanwhile()).toEqual([]);
    await roll(scene, [101, 102], files(ids));
    await converges(scene, ids);
  });

  it('stop a voter from starting if they are missing', async () => {
    const scene = await ensemble(THREE);
    await scene.electedMeanwhile();
    scene.start(1, files([]));
    expect(await scene.endOf(1)).toContain('belongs to an ensemble with voters 1, 2, 3');
    await roll(scene, ONE, files(THREE));
    await converges(scene, THREE);
  });

  it('do not shrink the ensemble if two servers list only themselves', async () => {
    const scene = await ensemble(THREE);
    await scene.electedMeanwhile();
    for (const id of [3, 1]) {
      scene.start(id, files([id]));
      await scene.world.run(15_000_000);
      expect(THREE.map((one) => scene.ensemble(one)?.voters())).toEqual([3, 3, 3]);
    }
  });

  it('shrink to the server that they name, and a removed one never runs standalone', async () => {
    const scene = await ensemble(THREE);
    await scene.electedMeanwhile();
    await roll(scene, [3, 2, 1], files(ONE));
    await converges(scene, ONE);
    await scene.electedMeanwhile();
    for (const id of THREE) scene.kill(id);
    scene.start(1, files(ONE));
    await scene.until(() => scene.ensemble(1) === null && scene.isServing(1));
    scene.start(3, files(ONE));
    expect(await scene.endOf(3)).toContain('belongs to a removed server');
  });

  it.each([[THREE], [[1, 2]]])(
    'of one server leave it alone among %j only if forced',
    async (ids) => {
      const scene = await ensemble(ids);
      await scene.electedMeanwhile();
      await roll(scene, ONE, files(ONE));
      for (const id of ids.slice(2)) scene.kill(id);
      await scene.world.run(65_000_000);
      expect(scene.ensemble(1)?.voters()).toBe(ids.length);
      expect(count(scene, 'too many voters are disconnected')).toBeGreaterThan(0);
      await roll(scene, ONE, files(ONE, ALWAYS));
      await converges(scene, ONE);
    },
  );

  it('shrink an ensemble right after its bootstrap', async () => {
    const scene = await ensemble(THREE);
    scene.start(1, files(ONE, ALWAYS));
    await converges(scene, ONE);
  });

  it('take six voters to three', async () => {
    const scene = await ensemble([...FIVE, 6]);
    await roll(scene, [4, 5, 6], files([4, 5, 6]));
    await converges(scene, [4, 5, 6]);
  });

  it('remove voters that were stopped first', async () => {
    const scene = await ensemble(FIVE);
    for (const id of [4, 5]) scene.kill(id);
    await roll(scene, THREE, files(THREE));
    await converges(scene, THREE);
    await elects(scene, [1, 2], files(THREE));
  });

  it.each([1, 2, 3])('report no clone after all servers have moved at once (%i)', async (seed) => {
    const scene = new MachinePool(seed);
    const moved = files([], ...THREE.map((id) => line(id, undefined, 2999)));
    for (const lines of [files(THREE), moved]) {
      for (const id of THREE) scene.start(id, lines);
      await scene.world.run(15_000_000);
    }
    await converges(scene, THREE);
    expect(count(scene, 'the data of a clone')).toBe(0);
  });

  it('change addresses, and never log a wildcard host', async () => {
    const scene = await ensemble(THREE);
    const fileOf = (id: number) =>
      files([], ...THREE.map((other) => line(other, other === id ? '0.0.0.0' : undefined, 2999)));
    for (const id of THREE) scene.files.set(id, fileOf(id));
    for (const id of THREE) {
      await roll(scene, [id], fileOf(id));
      await scene.follow(...THREE);
      await scene.until(() => THREE.every((one) => scene.isServing(one)));
    }
    await converges(scene, THREE);
    expect(
      scene
        .ensemble(1)
        ?.membershipText()
        .match(/=s\d:2999/g),
    ).toHaveLength(3);
  });

  it('cause a warning and a metric while the files disagree', async () => {
    const scene = await ensemble(THREE);
    await roll(scene, [4, 1, 2], files([1, 2, 3, 4]));
    await scene.world.run(61_000_000);
    expect(count(scene, 'those of server 3 still match')).toBeGreaterThan(0);
    expect(scene.ensemble(1)?.hasMembershipMismatch()).toBe(true);
    expect(scene.ensemble(1)?.voters()).toBe(3);
  });

  it.each([
    ['an edit', [1, 2, 3, 4], []],
    ['quoll.applyServerLines=always', THREE, ['quoll.applyServerLines=always']],
  ])('from before an upgrade have no effect until %s', async (_, ids, more) => {
    const scene = await ensemble(FIVE);
    // Version 0.1.0 ignored edited lines, and kept no record of them.
    for (const id of THREE) {
      scene.machine(id).kill();
      scene.machine(id).disk.loseEntry('/data/quoll/inherited-lines');
      await roll(scene, [id], files(THREE));
    }
    await roll(scene, [4, 5], files(FIVE));
    await roll(scene, [...THREE, ...THREE], files(THREE));
    expect(scene.ensemble(1)?.voters()).toBe(5);
    await roll(scene, ids, files(ids, ...more));
    await converges(scene, ids);
  });
});

it.each([0, 3])('quoll.maxFeatureLevel=%i warns, and stops no server', async (level) => {
  const scene = await ensemble(THREE, [`quoll.maxFeatureLevel=${level}`]);
  await scene.until(() => THREE.every((id) => scene.isServing(id)));
  await scene.until(() => THREE.every((id) => scene.featureLevel(id) === LEVEL_SUPPORTED));
  expect(count(scene, 'already above quoll.maxFeatureLevel')).toBe(3);
});

it('a restart loop delays no replacement', async () => {
  const scene = await ensemble(FIVE);
  scene.wipe(1);
  await roll(scene, [1, 5, 5, 5, 5, 5, 5], files(FIVE));
  expect(count(scene, ADMITTING)).toBe(1);
});

describe('reconfig', () => {
  it('adds a voter that has not started, and binds it when it does', async () => {
    const more = [...RECONFIG, 'quoll.autoReplace=false'];
    const scene = await ensemble(THREE, more);
    expect(await scene.reconfig(1, line(4), null)).toBe(Err.ok);
    expect(await scene.reconfig(2, line(5), null)).toBe(Err.ok);
    expect(await scene.reconfig(3, line(6), null)).toBe(Err.newConfigNoQuorum);
    for (const id of [4, 5]) scene.start(id, files(FIVE, ...more));
    await converges(scene, FIVE);
    await elects(scene, [3, 4, 5], files(FIVE, ...more));
  });

  it('checks arguments before authorization, as ZooKeeper does', async () => {
    const scene = await ensemble(THREE, RECONFIG);
    await scene.electedMeanwhile();
    expect(await scene.reconfig(1, 'malformed', null, null)).toBe(Err.badArguments);
    expect(await scene.reconfig(1, line(4), null, null)).toBe(Err.noAuth);
    expect(await scene.reconfig(1, 'malformed', null)).toBe(Err.badArguments);
  });
});
