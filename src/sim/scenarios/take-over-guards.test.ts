import { describe, expect, it } from 'vitest';
import {
  TransactionLogBuilder,
  writeFiles,
} from '../../server/datadir/zookeeper/history.test-helper.ts';
import { cancelTakeOver } from '../../server/runtime/seed/cancel.ts';
import { fencePath } from '../../server/storage/directory/zookeeper-fence.ts';
import type { SimServer } from '../server.ts';
import { crashPoints, Migration } from './migration.test-helper.ts';

const history = new TransactionLogBuilder();
history.create('/app');
history.create('/app/early');
const lagging = history.files();
history.newEpoch();
history.create('/app/late');
const files = history.files();

const isServing = ({ servers }: Migration) => servers.some((server) => server.isServing);
const isFenced = ({ disk }: SimServer) => disk.paths().includes(fencePath('/data'));

function cancel(migration: Migration, server: SimServer) {
  const directories = { dataDir: '/data', dataLogDir: '/data' };
  return migration.settle(cancelTakeOver(migration.io(server).disk, directories).catch(String));
}

async function expectTakenOver(migration: Migration) {
  migration.start();
  const expected = migration.servers.map(() => ['early', 'late']);
  expect(await migration.children('/app')).toEqual(expected);
}

it.each([
  ['tickTime=2000', 3],
  ['admin.enableServer=true', 0],
])('with %s, %i servers warn that port 8080 closes, at the take-over only', async (line, count) => {
  const migration = await new Migration({ lines: ['quoll.takeOver=true', line] }).install(
    files,
    files,
    files,
  );
  await expectTakenOver(migration);
  for (const server of migration.servers) server.kill();
  await expectTakenOver(migration);
  expect(migration.count('port 8080')).toBe(count);
});

it.each(['true', 'preload'])(
  'takeOver=%s leaves nothing behind for the next user if it may not write the fence',
  async (how) => {
    const lines = [`quoll.takeOver=${how}`];
    const migration = await new Migration({ voters: 1, lines }).install(files);
    const [{ disk }] = migration.servers;
    const before = disk.paths();
    disk.unwritable.add('/data/version-2');
    migration.start();
    expect(await migration.errorOf(1)).toMatch(/version-2.*not writable.*ZooKeeper's user/);
    expect(disk.paths()).toEqual(before);
  },
);

describe('a take-over without ZooKeeper data', () => {
  it.each(['quoll.bootstrap=majority', 'quoll.firstInstall=true'])(
    'serves nothing, and names the data one level down, with %s',
    async (line) => {
      const migration = new Migration({ lines: ['quoll.takeOver=true', line] });
      for (const server of migration.servers)
        await writeFiles(migration.io(server).disk, '/data/data/version-2', files);
      migration.start();
      await migration.logged('no voter has it now');
      await migration.world.run(8_000_000);
      expect(isServing(migration)).toBe(false);
      expect(migration.count('files in /data/data/version-2')).toBe(3);
    },
  );

  it('starts empty as a first installation', async () => {
    const migration = new Migration({ lines: ['quoll.takeOver=true', 'quoll.firstInstall=true'] });
    migration.start();
    expect(await migration.children('/')).toEqual([['zookeeper'], ['zookeeper'], ['zookeeper']]);
  });

  it('lets a voter with an empty disk rejoin', async () => {
    const migration = await new Migration().install(files, files, files);
    await expectTakenOver(migration);
    const [server] = migration.servers;
    server.kill();
    for (const path of server.disk.paths()) server.disk.loseEntry(path);
    await expectTakenOver(migration);
  });
});

describe('a digest mismatch', () => {
  const differing = new TransactionLogBuilder();
  differing.create('/app');
  differing.create('/app/early');
  differing.pathBytes = (path) => Buffer.from(path.toUpperCase());
  differing.create('/app/late');

  it('stops a take-over before the fence, and names the way past it', async () => {
    const migration = await new Migration({ voters: 1 }).install(differing.files());
    migration.start();
    expect(await migration.errorOf(1)).toMatch(/digest mismatch.*--ignore-digest/);
    expect(isFenced(migration.servers[0])).toBe(false);
  });

  it.each(['true', 'preload'])(
    'is accepted with quoll.ignoreDigest and takeOver=%s',
    async (how) => {
      const lines = [`quoll.takeOver=${how}`, 'quoll.ignoreDigest=true'];
      const migration = await new Migration({ voters: 1, lines }).install(differing.files());
      if (how === 'preload') await migration.cutOver();
      await expectTakenOver(migration);
      expect(migration.count('digest mismatch')).toBe(1);
    },
  );
});

describe('cancelling a take-over', () => {
  it('lifts the fence of voters and observers that wait for a peer, once they stop', async () => {
    const migration = await new Migration({ observers: 1 }).install(files, files, files, files);
    const started = migration.servers.filter(({ id }) => id !== 3);
    for (const server of started) server.start();
    await migration.logged('waiting for unreachable servers');
    for (const server of started) {
      expect(await cancel(migration, server)).toContain('still running');
      server.kill();
      expect(await cancel(migration, server)).toBe(true);
      expect(isFenced(server)).toBe(false);
      expect(await cancel(migration, server)).toBe(false);
    }
    await expectTakenOver(migration);
  });

  it('succeeds everywhere if the voters cannot choose their data', async () => {
    const ahead = { ...lagging, currentEpoch: Buffer.from('3') };
    const migration = await new Migration().install(ahead, files, files);
    migration.start();
    await migration.logged('the highest epoch lacks');
    await migration.world.run(2_000_000);
    for (const server of migration.servers) server.kill();
    for (const server of migration.servers) expect(await cancel(migration, server)).toBe(true);
  });

  it('is refused after the ensemble has served, also without Quoll data', async () => {
    const migration = await new Migration({ observers: 1 }).install(files, files, files, files);
    await expectTakenOver(migration);
    for (const server of migration.servers) {
      server.kill();
      expect(await cancel(migration, server)).toContain('may have served');
      for (const path of server.disk.paths())
        if (path.includes('/quoll/')) server.disk.loseEntry(path);
      expect(await cancel(migration, server)).toContain('may have served');
      expect(isFenced(server)).toBe(true);
    }
  });

  it.each([1, 2])('succeeds on voter %i after a crash only if no server can serve', async (id) => {
    const outcomes = new Set<string>();
    for (const operation of crashPoints(7)) {
      const migration = await new Migration({ seed: operation }).install(files, lagging, files);
      const victim = migration.servers[id - 1] as SimServer;
      migration.start();
      await migration.until(() => isFenced(victim));
      victim.disk.crashAt = victim.disk.operations + operation;
      await migration.until(() => victim.disk.crashed || victim.isServing);
      const hasCrashed = victim.disk.crashed;
      victim.powerOff();
      const isRefused = typeof (await cancel(migration, victim)) === 'string';
      await migration.world.run(3_000_000);
      if (!isRefused) expect(migration.count('creating the ensemble'), `${operation}`).toBe(0);
      outcomes.add(isRefused ? 'refused' : 'cancelled');
      if (!hasCrashed) break;
    }
    expect([...outcomes]).toEqual(['cancelled', 'refused']);
  });

  it('can be repeated after a power failure at any disk operation', async () => {
    for (const operation of crashPoints(3)) {
      const migration = await new Migration({ seed: operation, voters: 1 }).install(files);
      const [server] = migration.servers;
      migration.start();
      await migration.until(() => server.disk.paths().includes('/data/quoll/superblock.0'));
      server.kill();
      let left = operation;
      server.disk.fault = () => (--left <= 0 ? 'EIO' : null);
      const isDone = (await cancel(migration, server)) === true;
      server.powerOff();
      server.disk.fault = () => null;
      expect(await cancel(migration, server)).toBeTypeOf('boolean');
      expect(isFenced(server)).toBe(false);
      await expectTakenOver(migration);
      if (isDone) break;
    }
  });
});
