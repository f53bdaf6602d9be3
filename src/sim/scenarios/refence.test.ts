import { basename, dirname } from 'node:path/posix';
import { describe, expect, it } from 'vitest';
import { installationPath } from '../../server/datadir/export-fence.ts';
import { exportZooKeeper } from '../../server/datadir/zookeeper/export.ts';
import { writeRecord } from '../../server/datadir/zookeeper/export-record.ts';
import {
  TransactionLogBuilder,
  writeFiles,
} from '../../server/datadir/zookeeper/history.test-helper.ts';
import { installExport } from '../../server/runtime/seed/install-export.ts';
import { fencePath } from '../../server/storage/directory/zookeeper-fence.ts';
import { readWhole } from '../../server/storage/files.ts';
import { CLIENT_PORT } from '../config.ts';
import type { SimServer } from '../server.ts';
import { crashPoints, Migration } from './migration.test-helper.ts';

const history = new TransactionLogBuilder();
history.create('/app');
history.create('/app/old');
const files = history.files();

const isFenced = ({ disk }: SimServer, directory = '/data') =>
  disk.paths().includes(fencePath(directory));

const WITH_LOG_DIRECTORY = ['quoll.takeOver=true', 'dataLogDir=/log'];

async function installApart(migration: Migration, server: SimServer) {
  for (const [name, bytes] of Object.entries(files)) {
    const folder = name.startsWith('log.') ? '/log/version-2' : '/data/version-2';
    await migration.settle(writeFiles(migration.io(server).disk, folder, { [name]: bytes }));
  }
}

it('the export of a rehearsal stops no later ensemble whose old logs were deleted', async () => {
  const migration = new Migration({ voters: 1, lines: WITH_LOG_DIRECTORY });
  const [server] = migration.servers;
  await installApart(migration, server);
  const position = { configurationId: 0, ballot: { round: 1, replica: 1 }, slot: 1 };
  const record = { ...position, ensemble: 'ab'.repeat(16), zxid: 1, crc32: 0, requiredFlags: [] };
  await migration.settle(writeRecord(migration.io(server).disk, '/data/version-2', record));
  migration.start();
  await migration.children('/app');
  server.kill();
  for (const path of server.disk.paths())
    if (path.startsWith('/log/version-2/')) server.disk.loseEntry(path);
  migration.start();
  await migration.until(() => server.isServing || migration.errors.size > 0);
  expect(migration.errors.get(1)).toBeUndefined();
});

describe('a server without data of ZooKeeper', () => {
  it('is fenced once it has joined, and not before', async () => {
    const migration = await new Migration().install(files, files, null);
    const empty = migration.servers[2];
    empty?.start();
    await migration.logged('no ZooKeeper data found');
    await migration.world.run(2_000_000);
    expect(migration.servers.some((one) => isFenced(one))).toBe(false);
    migration.start();
    await migration.children('/app');
    expect(migration.servers.map((one) => isFenced(one))).toEqual([true, true, true]);
  });

  it('marks dataDir as that of ZooKeeper too, if the fence is in dataLogDir', async () => {
    const migration = new Migration({ lines: WITH_LOG_DIRECTORY });
    for (const server of migration.servers.slice(0, 2)) await installApart(migration, server);
    migration.start();
    await migration.children('/app');
    const empty = migration.servers[2] as SimServer;
    expect(isFenced(empty, '/log')).toBe(true);
    expect(await migration.settle(empty.disk.list('/data'))).toContain('version-2');
  });

  it.each([[[]], [['quoll.takeOver=true', 'quoll.firstInstall=true']]])(
    'is not fenced with %o',
    async (lines) => {
      const migration = new Migration({ voters: 1, lines });
      migration.start();
      await migration.children('/');
      expect(isFenced(migration.servers[0])).toBe(false);
    },
  );

  it('serves if it cannot write the fence', async () => {
    const migration = await new Migration().install(files, files, null);
    const { disk } = migration.servers[2] as SimServer;
    disk.fault = (_, path) => (path.includes('quoll-fence') ? 'ENOSPC' : null);
    migration.start();
    expect(await migration.children('/app')).toEqual([['old'], ['old'], ['old']]);
    expect(migration.count('cannot fence ZooKeeper')).toBe(1);
  });
});

describe.each([
  ["Quoll's directory", { dataDir: '/data', dataLogDir: '/data' }],
  ['other directories', { dataDir: '/zk', dataLogDir: '/zk-log' }],
])('an abandoned export in %s', (_, zooKeeper) => {
  const snapshots = `${zooKeeper.dataDir}/version-2`;

  async function goBack(migration: Migration) {
    const [server] = migration.servers;
    server.kill();
    const io = migration.io(server);
    const quoll = { dataDir: '/data' };
    const options = { from: '/export', quoll, zooKeeper, force: false, beforeWrite() {} };
    const record = await migration.settle(exportZooKeeper({ ...io, from: quoll, into: '/export' }));
    await migration.settle(installExport({ ...io, ...options }));
    expect(isFenced(server, zooKeeper.dataLogDir)).toBe(false);
    server.disk.loseEntry('/data/quoll/exported');
    return record;
  }

  async function abandoned() {
    const migration = await new Migration({ voters: 1 }).install(files);
    migration.start();
    await migration.children('/app');
    return { migration, server: migration.servers[0], record: await goBack(migration) };
  }

  it('is fenced before Quoll serves, and replaced by the next way back', async () => {
    const { migration, server, record } = await abandoned();
    migration.start();
    await migration.settle(migration.client(1).create('/app/new'));
    expect(isFenced(server, zooKeeper.dataLogDir)).toBe(true);
    expect((await goBack(migration)).znodes).toBe(record.znodes + 1);
  });

  it('is fenced after a power failure at any step', async () => {
    for (const operation of crashPoints(5)) {
      const { migration, server } = await abandoned();
      const isDone = () => migration.count('fenced again') > 0;
      const hasCrashed = await migration.crashAt(server, operation, isDone);
      await migration.children('/app');
      expect(isFenced(server, zooKeeper.dataLogDir)).toBe(true);
      if (!hasCrashed) break;
    }
  });

  it.each([
    ['a log', `${zooKeeper.dataLogDir}/version-2`, 'log.200000009'],
    ['an epoch', snapshots, 'acceptedEpoch'],
    ['the snapshot', snapshots, null],
  ])('keeps Quoll down once ZooKeeper has written %s', async (_, folder, name) => {
    const { migration, server, record } = await abandoned();
    const written = { [name ?? `snapshot.${record.zxid.toString(16)}`]: Buffer.from('99') };
    await migration.settle(writeFiles(migration.io(server).disk, folder, written));
    migration.start();
    expect(await migration.errorOf(1)).toContain('ZooKeeper has run on the installed export');
    expect(isFenced(server, zooKeeper.dataLogDir)).toBe(false);
    for (const path of server.disk.paths())
      if (path.startsWith(snapshots) || path.startsWith(folder)) server.disk.loseEntry(path);
    migration.start();
    expect(await migration.children('/app')).toEqual([['old']]);
  });

  it('keeps Quoll down while ZooKeeper has the client port', async () => {
    const { migration, server } = await abandoned();
    const { network } = migration.machine(server.host);
    await migration.settle(network.listen({ port: CLIENT_PORT }, () => null));
    migration.start();
    expect(await migration.errorOf(1)).toContain('ZooKeeper seems to be running');
    expect(isFenced(server, zooKeeper.dataLogDir)).toBe(false);
  });

  if (zooKeeper.dataDir === '/data') {
    it("is fenced in a copy of the directory, and the original stays ZooKeeper's", async () => {
      const { server: original } = await abandoned();
      const migration = new Migration({
        voters: 1,
        lines: ['quoll.takeOver=true', 'dataDir=/copy'],
      });
      const [server] = migration.servers;
      for (const path of original.disk.paths().filter((one) => one.startsWith('/data/'))) {
        const bytes = await readWhole(original.disk, path, 1 << 24);
        for (const to of [path, path.replace('/data', '/copy')])
          await writeFiles(migration.io(server).disk, dirname(to), { [basename(to)]: bytes });
      }
      migration.start();
      await migration.children('/app');
      expect([isFenced(server, '/data'), isFenced(server, '/copy')]).toEqual([false, true]);
    });

    it('is fenced if version 0.11.0 has installed it', async () => {
      const { migration, server } = await abandoned();
      server.disk.loseEntry(installationPath('/data'));
      migration.start();
      await migration.children('/app');
      expect(isFenced(server)).toBe(true);
    });
  } else {
    it('keeps Quoll down if it may not fence there, until root has', async () => {
      const { migration, server } = await abandoned();
      server.disk.fault = (_, path) => (path.startsWith('/zk') ? 'OTHER' : null);
      migration.start();
      expect(await migration.errorOf(1)).toContain(`as root with "cp ${installationPath('/data')}`);
      server.disk.loseEntry(installationPath('/data'));
      migration.start();
      expect(await migration.children('/app')).toEqual([['old']]);
    });
  }
});
