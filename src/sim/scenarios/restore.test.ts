import { beforeAll, describe, expect, it } from 'vitest';
import { restore } from '../../datadir/restore.ts';
import { writeFiles } from '../../datadir/zookeeper/testing/history.ts';
import { crashPoints, Migration } from './migration.test-helper.ts';

const EPOCH = 2 ** 32;
const source = new Migration({ voters: 1, lines: [] });
const [origin] = source.servers;
const backups = [];
const stats = {};

/** A graceful shutdown writes a snapshot, which has the format of a backup. */
async function runSource(work) {
  source.start();
  await source.settle(work(source.client(1)));
  await source.world.run(100_000);
  origin.shutDown();
  await source.errorOf(1);
  backups.push(
    origin.disk.contentOf(origin.disk.paths().findLast((path) => path.endsWith('.qsnap'))),
  );
}

beforeAll(async () => {
  await runSource(async (client) => {
    await client.create('/app');
    await client.create('/app/a');
    await client.create('/app/lock', '', { mode: 'ephemeral' });
  });
  await runSource(async (client) => {
    await Promise.all(['b', 'c', 'd'].map((name) => client.create(`/app/${name}`)));
    stats.c = await client.exists('/app/c');
    stats.d = await client.exists('/app/d');
  });
  await runSource((client) => client.deleteRecursive('/app'));
});

const restoreOn = (migration, server) =>
  restore({ ...migration.io(server), from: { file: '/backups/file' }, into: '/data' });

async function restored(files, options = {}) {
  const migration = new Migration({ voters: files.length, lines: [], ...options });
  for (const [i, server] of migration.servers.entries()) {
    if (files[i] === null) continue;
    await writeFiles(server.disk, '/backups', { file: files[i] });
    await restoreOn(migration, server);
  }
  return migration;
}

async function expectServed(migration) {
  migration.start();
  expect(await migration.children('/app')).toEqual(migration.servers.map(() => ['a']));
  expect([...migration.errors]).toEqual([]);
}

describe('a restored backup', () => {
  it('forms an ensemble that survives the loss of its creator', async () => {
    const migration = await restored(Array(4).fill(backups[0]), {
      voters: 3,
      observers: 1,
      lines: ['dataLogDir=/log', 'reconfigEnabled=true'],
    });
    await expectServed(migration);
    for (const server of migration.servers) server.powerOff();
    migration.servers.shift();
    await expectServed(migration);
  });

  it('may be on one voter only, or in copies of one directory', async () => {
    await expectServed(await restored([null, null, backups[0]]));
    const migration = await restored([backups[0], null, null]);
    for (const server of migration.servers) server.disk = migration.servers[0].disk.copy();
    await expectServed(migration);
  });

  it('expires the clients of the lost history and of an earlier restore', async () => {
    const migration = await restored([backups[0]]);
    await expectServed(migration);
    for (const epoch of [5, 1_500])
      expect(await migration.resume(1, { high: 0x0100_0000, low: 1 }, epoch * EPOCH)).toBe(
        'expired',
      );
  });

  it('is not mixed with another backup', async () => {
    const migration = await restored([backups[0], backups[0], backups[1]]);
    migration.start();
    await migration.logged('data from different sources');
    expect(migration.servers.some((server) => server.isServing)).toBe(false);
  });

  it('is neither served nor discarded beside a running ensemble', async () => {
    const migration = await restored([backups[0], null, null]);
    await expectServed(migration);
    const [server] = migration.servers;
    server.kill();
    await expect(restoreOn(migration, server)).rejects.toThrow('already contains data');
    server.disk = (await restored([backups[1]])).servers[0].disk;
    migration.start();
    expect(await migration.errorOf(1)).toContain('already belongs to an ensemble');
    expect(server.disk.paths()).toContain('/data/quoll/snapshots/0000000000000001.qsnap');
  });

  it('is rejected if corrupt, and leaves nothing to start on', async () => {
    const migration = await restored([null]);
    const [server] = migration.servers;
    const good = backups[0];
    for (let at = 0; at < good.length; at += Math.ceil(good.length / 50)) {
      for (const file of [good.slice(0, at), good.with(at, good[at] ^ 1)]) {
        await writeFiles(server.disk, '/backups', { file });
        await expect(restoreOn(migration, server)).rejects.toThrow(/^\/backups\/file, byte \d+/);
      }
    }
    migration.start();
    expect(await migration.errorOf(1)).toContain('"quoll restore" did not finish');
  });

  it('is completed by a second run after a power failure at any disk operation', async () => {
    for (const operation of crashPoints()) {
      const migration = await restored([null], { seed: operation });
      const [server] = migration.servers;
      const { disk } = server;
      await writeFiles(disk, '/backups', { file: backups[0] });
      disk.crashAt = disk.operations + operation;
      await Promise.race([
        new Promise((resolve) => {
          disk.onCrash = resolve;
        }),
        restoreOn(migration, server),
      ]);
      server.powerOff();
      await restoreOn(migration, server).catch((error) =>
        expect(error.message).toContain('already contains data'),
      );
      await expectServed(migration);
      if (!disk.crashed) break;
    }
  });

  it.each([0, 1])(
    'survives a power failure at any disk operation of the first start of voter %i',
    async (index) => {
      for (const operation of crashPoints()) {
        const migration = await restored(Array(3).fill(backups[0]), { seed: operation });
        const hasCrashed = await migration.crashAt(migration.servers[index], operation);
        await expectServed(migration);
        if (!hasCrashed) break;
      }
    },
  );
});

describe('a restore from a data directory', () => {
  async function childrenAt(until) {
    const { state } = await restore({
      ...source.io(origin),
      from: { dataDir: '/data', until },
      into: null,
    });
    return [...'abcd']
      .filter((name) => state.find(Buffer.from(`/app/${name}`), 0, 6) !== 0)
      .join('');
  }

  it('stops at a zxid or a time, before later snapshots', async () => {
    expect(await childrenAt({ zxid: Number(stats.c.czxid) })).toBe('abc');
    expect(await childrenAt({ timeMs: Number(stats.d.ctime) })).toBe('abcd');
    expect(await childrenAt(undefined)).toBe('');
  });

  it('refuses a position outside the log', async () => {
    await expect(childrenAt({ timeMs: 1 })).rejects.toThrow('the retained log starts later');
    await expect(childrenAt({ zxid: 9 * EPOCH })).rejects.toThrow(
      'the log has no zxid 0x900000000',
    );
  });
});
