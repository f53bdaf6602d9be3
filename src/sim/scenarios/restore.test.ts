import { beforeAll, describe, expect, it } from 'vitest';
import type { Client } from '../../client/client.ts';
import type { LogPosition } from '../../server/datadir/log/record.ts';
import { restore } from '../../server/datadir/restore.ts';
import {
  TransactionLogBuilder,
  writeFiles,
} from '../../server/datadir/zookeeper/history.test-helper.ts';
import type { SimServer } from '../server.ts';
import { crashPoints, Migration } from './migration.test-helper.ts';

const EPOCH = 2 ** 32;
const source = new Migration({ voters: 1, lines: [] });
const [origin] = source.servers;
let first: Uint8Array;
let second: Uint8Array;
const created = { zxidOfC: 0, timeOfD: 0 };

/** A graceful shutdown writes a snapshot, which has the format of a backup. */
async function runSource(work: (client: Client) => Promise<unknown>) {
  source.start();
  await source.settle(work(source.client(1)));
  await source.world.run(100_000);
  origin.shutDown();
  await source.errorOf(1);
  return origin.disk.contentOf(
    origin.disk.paths().findLast((path) => path.endsWith('.qsnap')) ?? '',
  );
}

beforeAll(async () => {
  first = await runSource(async (client) => {
    await client.create('/app');
    await client.create('/app/a');
    await client.create('/app/lock', '', { mode: 'ephemeral' });
  });
  second = await runSource(async (client) => {
    await Promise.all(['b', 'c', 'd'].map((name) => client.create(`/app/${name}`)));
    created.zxidOfC = Number((await client.exists('/app/c'))?.czxid);
    created.timeOfD = Number((await client.exists('/app/d'))?.ctime);
  });
  await runSource((client) => client.deleteRecursive('/app'));
});

const restoreOn = (migration: Migration, server: SimServer) =>
  restore({ ...migration.io(server), from: { file: '/backups/file' }, into: '/data' });

async function restored(files: (Uint8Array | null)[], options = {}) {
  const migration = new Migration({ voters: files.length, lines: [], ...options });
  for (const [i, server] of migration.servers.entries()) {
    const file = files[i];
    if (!file) continue;
    await writeFiles(server.disk, '/backups', { file });
    await restoreOn(migration, server);
  }
  return migration;
}

async function expectServed(migration: Migration) {
  migration.start();
  expect(await migration.children('/app')).toEqual(migration.servers.map(() => ['a']));
  expect([...migration.errors]).toEqual([]);
}

describe('a restored backup', () => {
  it('forms an ensemble that survives the loss of its creator', async () => {
    const migration = await restored(Array(4).fill(first), {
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
    await expectServed(await restored([null, null, first]));
    const migration = await restored([first, null, null]);
    for (const server of migration.servers) server.disk = migration.servers[0].disk.copy();
    await expectServed(migration);
  });

  it.each([
    [[0], 1_000],
    [[24], 1_140],
    [[0, 24, -24], 1_140],
  ])('serves after restores %j hours later, above epoch %i', async (hours, epoch) => {
    const migration = new Migration({ voters: hours.length, lines: [] });
    for (const [i, server] of migration.servers.entries()) {
      await writeFiles(server.disk, '/backups', { file: first });
      const io = migration.io(server);
      io.clock.wallMs = () => created.timeOfD + (hours[i] as number) * 3_600_000;
      await restore({ ...io, from: { file: '/backups/file' }, into: '/data' });
    }
    await expectServed(migration);
    const client = migration.client(1);
    const { mzxid } = await migration.settle(client.setData('/app', 'token'));
    expect(Number(mzxid) / EPOCH).toBeGreaterThan(epoch);
    expect(Number(mzxid) / EPOCH).toBeLessThan(epoch + 10);
  });

  it('expires the clients of the lost history and of an earlier restore', async () => {
    const migration = await restored([first]);
    await expectServed(migration);
    for (const epoch of [5, 1_500])
      expect(await migration.resume(1, { high: 0x0100_0000, low: 1 }, epoch * EPOCH)).toBe(
        'expired',
      );
  });

  it('replaces the data of a take-over that left its fence in dataLogDir', async () => {
    const lines = ['quoll.takeOver=true', 'dataLogDir=/log'];
    const migration = new Migration({ voters: 1, lines });
    const [server] = migration.servers;
    const history = new TransactionLogBuilder();
    history.create('/app');
    await migration.install({ 'snapshot.100000001': history.snapshot() });
    await writeFiles(server.disk, '/log/version-2', { 'log.100000001': history.log() });
    await writeFiles(server.disk, '/backups', { file: first });
    migration.start();
    expect(await migration.children('/app')).toEqual([[]]);
    server.kill();
    const remove = (part: string) => {
      for (const path of server.disk.paths()) if (path.includes(part)) server.disk.loseEntry(path);
    };
    remove('/quoll/');
    await expect(restoreOn(migration, server)).rejects.toThrow('move /data/version-2 away');
    remove('/data/version-2/');
    await restoreOn(migration, server);
    const next = new Migration({ voters: 1, lines });
    next.servers[0].disk = server.disk;
    await expectServed(next);
  });

  it('is not mixed with another backup', async () => {
    const migration = await restored([first, first, second]);
    migration.start();
    await migration.logged('data from different sources');
    expect(migration.servers.some((server) => server.isServing)).toBe(false);
  });

  it('is neither served nor discarded beside a running ensemble', async () => {
    const migration = await restored([first, null, null]);
    await expectServed(migration);
    const [server] = migration.servers;
    server.kill();
    await expect(restoreOn(migration, server)).rejects.toThrow('already contains data');
    server.disk = (await restored([second])).servers[0].disk;
    migration.start();
    expect(await migration.errorOf(1)).toContain('already belongs to an ensemble');
    expect(server.disk.paths()).toContain('/data/quoll/snapshots/0000000000000001.qsnap');
  });

  it('is rejected if corrupt, and leaves nothing to start on', async () => {
    const migration = await restored([null]);
    const [server] = migration.servers;
    const good = first;
    for (let at = 0; at < good.length; at += Math.ceil(good.length / 50)) {
      for (const file of [good.slice(0, at), good.with(at, (good[at] ?? 0) ^ 1)]) {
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
      await writeFiles(disk, '/backups', { file: first });
      disk.crashAt = disk.operations + operation;
      await Promise.race([
        new Promise<void>((resolve) => {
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
        const migration = await restored(Array(3).fill(first), { seed: operation });
        const hasCrashed = await migration.crashAt(
          migration.servers[index] as SimServer,
          operation,
        );
        await expectServed(migration);
        if (!hasCrashed) break;
      }
    },
  );
});

describe('a restore from a data directory', () => {
  async function childrenAt(until: LogPosition | undefined) {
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
    expect(await childrenAt({ zxid: created.zxidOfC })).toBe('abc');
    expect(await childrenAt({ timeMs: created.timeOfD })).toBe('abcd');
    expect(await childrenAt(undefined)).toBe('');
  });

  it('refuses a position outside the log', async () => {
    await expect(childrenAt({ zxid: 0 })).rejects.toThrow('no transaction to restore');
    await expect(childrenAt({ timeMs: 1 })).rejects.toThrow('the retained log starts later');
    await expect(childrenAt({ zxid: 9 * EPOCH })).rejects.toThrow(
      'the log has no zxid 0x900000000',
    );
  });
});
