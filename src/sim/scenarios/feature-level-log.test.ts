import { describe, expect, it } from 'vitest';
import { restore } from '../../datadir/restore.ts';
import { TransactionLogBuilder, writeFiles } from '../../datadir/zookeeper/testing/history.ts';
import { LEVEL_SUPPORTED } from '../../state/ensemble.ts';
import type { Testbed } from '../testbed.ts';
import { MachinePool } from './machine-pool.test-helper.ts';
import { Migration } from './migration.test-helper.ts';

const THREE = [1, 2, 3];
const VOTERS = ['gossip.enabled=false', ...THREE.map((id) => `server.${id}=s${id}:2888:3888;2181`)];
const OBSERVER = ['gossip.enabled=false', 'gossip.join=s1:2888', 'gossip.insecure=true'];
const HELD = 'quoll.maxFeatureLevel=3';

/** The names of the servers that have logged a rise. */
const loggers = ({ said }: Testbed) =>
  said
    .filter((line) => line.includes('feature level raised'))
    .map((line) => /\bs\d\b/.exec(line)?.[0])
    .sort();

async function start(scene: MachinePool, ids: number[], lines: string[], level = scene.level) {
  for (const id of ids) scene.start(id, lines);
  await scene.follow(...ids);
  await scene.until(() => ids.every((id) => scene.isServing(id)));
  await scene.until(() => ids.every((id) => scene.featureLevel(id) === level));
}

function pool(level = LEVEL_SUPPORTED) {
  return Object.assign(new MachinePool(), { level });
}

describe.each([
  ['a standalone server', [1], []],
  ['an ensemble', THREE, VOTERS],
])('%s', (_, ids, lines) => {
  it('logs no rise when it is new, or when it replays its log', async () => {
    const scene = pool();
    await start(scene, ids, lines);
    await scene.electedMeanwhile();
    await start(scene, ids, lines);
    expect(loggers(scene)).toEqual([]);
  });

  it.each([1, 2, LEVEL_SUPPORTED - 1])('logs an upgrade from level %i', async (level) => {
    const scene = pool(level);
    await start(scene, ids, lines);
    await scene.electedMeanwhile();
    scene.level = LEVEL_SUPPORTED;
    await start(scene, ids, lines);
    expect(loggers(scene)).toEqual(ids.map((id) => `s${id}`));
  });
});

it('a new ensemble with a TLS port in a server line logs no rise', async () => {
  const scene = pool();
  await start(scene, THREE, [...VOTERS, 'server.4=s4:2888:3888:observer;2181;2281']);
  expect(loggers(scene)).toEqual([]);
});

it('new servers log a rise that they witness, and not one that they replay', async () => {
  const scene = pool();
  scene.start(1, [...VOTERS, HELD]);
  await start(scene, [2, 3], VOTERS, 3);
  await start(scene, [1], VOTERS);
  await scene.follow(...THREE);
  expect(loggers(scene)).toEqual(['s1', 's2', 's3']);
  scene.wipe(3);
  await start(scene, [3], VOTERS);
  await start(scene, [4], OBSERVER);
  expect(loggers(scene)).toEqual(['s1', 's2', 's3']);
});

describe.each([1, 3])('%i servers that start from a snapshot', (voters) => {
  async function serveAt(level: number, migration: Migration) {
    for (const server of migration.servers) server.level = level;
    migration.start();
    await migration.children('/');
    await migration.world.run(12_000_000);
    for (const { status } of migration.servers)
      expect(status?.clients?.context.replica.state.level).toBe(level);
  }

  it('log no rise after a take-over', async () => {
    const history = new TransactionLogBuilder();
    history.openSession(40_000);
    history.create('/app');
    const migration = await new Migration({ voters }).install(
      ...Array(voters).fill(history.files()),
    );
    await serveAt(LEVEL_SUPPORTED, migration);
    expect(loggers(migration)).toEqual([]);
  });

  it.each([
    [LEVEL_SUPPORTED, 0],
    [LEVEL_SUPPORTED - 1, voters],
  ])('log the restore of a backup of level %i %i times', async (level, count) => {
    const source = new Migration({ voters: 1, lines: [] });
    const [origin] = source.servers;
    await serveAt(level, source);
    origin.shutDown();
    await source.errorOf(1);
    const file = origin.disk.contentOf(
      origin.disk.paths().findLast((path) => path.endsWith('.qsnap')) ?? '',
    );
    const migration = new Migration({ voters, lines: [] });
    const [first] = migration.servers;
    await writeFiles(first.disk, '/backups', { file });
    await restore({ ...migration.io(first), from: { file: '/backups/file' }, into: '/data' });
    await serveAt(LEVEL_SUPPORTED, migration);
    expect(loggers(migration)).toHaveLength(count);
  });
});
