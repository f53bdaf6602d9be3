import { describe, expect, it } from 'vitest';
import {
  TransactionLogBuilder,
  writeFiles,
} from '../../server/datadir/zookeeper/history.test-helper.ts';
import { importZooKeeper } from '../../server/datadir/zookeeper/import.ts';
import type { Files } from '../../server/datadir/zookeeper/reader.test-helper.ts';
import { cancelTakeOver } from '../../server/runtime/seed/cancel.ts';
import type { SimServer } from '../server.ts';
import { Migration } from './migration.test-helper.ts';

const DIFFERENCE = 'using the tree that most of them have';
const BLOCKED = 'cannot choose the initial data';

/** ZooKeeper's files, which all end at the same zxid. */
function filesAfter(last: (history: TransactionLogBuilder) => void): Files {
  const history = new TransactionLogBuilder();
  history.openSession(40_000);
  history.create('/app');
  history.create('/app/a', 'one');
  last(history);
  return history.files();
}

const whole = filesAfter((history) => history.create('/app/b', 'two'));
const lacksZnode = filesAfter((history) => history.setData('/app/a', 'onetwo'));
const lacksData = filesAfter((history) => history.create('/app/b'));
const lagging = filesAfter(() => {});
const reelected = (files: Files) => ({
  ...files,
  currentEpoch: Buffer.from('2'),
  acceptedEpoch: Buffer.from('2'),
});

async function startOn(kind: string, trees: Files[]): Promise<Migration> {
  const lines = { import: [], preload: ['quoll.takeOver=preload'] }[kind];
  const migration = new Migration({ voters: trees.length, ...(lines && { lines }) });
  if (kind !== 'import') await migration.install(...trees);
  for (const [i, files] of kind === 'import' ? trees.entries() : []) {
    const io = migration.io(migration.servers[i] as SimServer);
    await migration.settle(writeFiles(io.disk, '/zk/version-2', files));
    await migration.settle(importZooKeeper({ ...io, from: { dataDir: '/zk' }, into: '/data' }));
  }
  if (kind === 'preload') await migration.cutOver();
  else migration.start();
  return migration;
}

async function expectWhole(migration: Migration) {
  expect(await migration.children('/app')).toEqual(migration.servers.map(() => ['a', 'b']));
  const { data } = await migration.settle(migration.client(1).getData('/app/b'));
  expect(Buffer.from(data ?? []).toString()).toBe('two');
}

describe.each(['take-over', 'preload', 'import'])('voters at one zxid, after a %s', (kind) => {
  it.each([
    ['a znode', [lacksZnode, whole, whole], 'server 1: 2 znodes, 6 data bytes'],
    ['data', [lacksData, whole, whole], 'server 1: 3 znodes, 3 data bytes'],
    ['a znode in a later epoch', [reelected(lacksZnode), reelected(whole), whole], 'server 1: 2'],
  ])('use the most common tree if one lacks %s', async (_, trees, counts) => {
    const migration = await startOn(kind, trees);
    await expectWhole(migration);
    expect(migration.said.find((line) => line.includes(DIFFERENCE))).toContain(counts);
  });

  it.each([
    ['form an ensemble', [whole, whole, lagging], 'leader elected'],
    ['wait on a tie', [lacksZnode, whole], BLOCKED],
  ])('do not report each other as foreign while they %s', async (_, trees, outcome) => {
    const migration = await startOn(kind, trees);
    await migration.logged(outcome);
    await migration.world.run(4_000_000);
    expect(migration.said.filter((line) => line.includes('the data of a clone'))).toEqual([]);
  });

  it.each([
    ['two voters', [lacksZnode, whole]],
    ['three trees', [lacksZnode, whole, lacksData]],
    ['two trees and a lagging voter', [lacksZnode, whole, lagging]],
  ])('wait on a tie of %s, and continue after the printed steps', async (_, trees) => {
    const migration = await startOn(kind, trees);
    await migration.logged(BLOCKED);
    await migration.world.run(4_000_000);
    expect(migration.servers.some((server) => server.isServing)).toBe(false);
    const moved = kind === 'import' ? 'quoll' : 'version-2';
    expect(migration.said.find((line) => line.includes(BLOCKED))).toMatch(
      new RegExp(`server 1: 2 znodes.*server 2: 3 znodes, 6 data bytes.*move the ${moved} dir`),
    );
    const kept = (migration.servers[1] as SimServer).disk;
    const copied = kept.paths().filter((path) => path.startsWith('/data/version-2/'));
    const copy = Object.fromEntries(copied.map((path) => [path.slice(16), kept.contentOf(path)]));
    for (const server of migration.servers.filter(({ id }) => id !== 2)) {
      server.kill();
      for (const path of server.disk.paths())
        if (path.startsWith(`/data/${moved}/`)) server.disk.loseEntry(path);
    }
    if (kind !== 'import') await migration.install(...trees.map((_, i) => (i === 1 ? null : copy)));
    migration.start();
    await expectWhole(migration);
  });

  it('do not compare an ephemeral that has outlived its session', async () => {
    const closed = (hasOrphan: boolean) =>
      filesAfter((history) => {
        history.create('/app/b', 'two');
        const owner = history.openSession();
        if (hasOrphan) history.closeSession(owner);
        history.create('/app/lock', 'held', { owner });
        if (!hasOrphan) history.closeSession(owner);
      });
    await expectWhole(await startOn(kind, [closed(true), closed(false), lagging]));
  });

  it('do not compare /zookeeper, or the trees of lagging voters', async () => {
    const withLines = (text: string) =>
      filesAfter((history) => {
        history.create('/app/b', 'two');
        history.create('/zookeeper/own', text);
      });
    const migration = await startOn(kind, [withLines('a'), withLines('abc'), lagging]);
    await expectWhole(migration);
    expect(migration.count(DIFFERENCE)).toBe(0);
  });
});

describe.each(['take-over', 'preload'])('a voter that is ahead, after a %s', (kind) => {
  const ahead = (isDamaged: boolean, writes: number) =>
    filesAfter((history) => {
      if (isDamaged) history.setData('/app/a', 'onetwo');
      else history.create('/app/b', 'two');
      for (let i = 0; i < writes; i++) history.setData('/app', `${i}`);
    });

  it.each([
    [1, 0],
    [1_100, 100],
  ])('is refused with damage, at write %i beside %i, and can cancel', async (own, others) => {
    const intact = ahead(false, others);
    const migration = await startOn(kind, [intact, ahead(true, own), intact]);
    await migration.logged('server 2 has the latest transactions, but different data');
    await migration.world.run(4_000_000);
    expect(migration.servers.some((server) => server.isServing)).toBe(false);
    for (const server of migration.servers) server.kill();
    const directories = { dataDir: '/data', dataLogDir: '/data' };
    for (const server of migration.servers) {
      const cancelled = cancelTakeOver(migration.io(server).disk, directories);
      expect(await migration.settle(cancelled)).toBe(true);
    }
  });

  it('is chosen if only a lagging voter is damaged', async () => {
    await expectWhole(await startOn(kind, [ahead(true, 1), ahead(false, 2), whole]));
  });

  it('is chosen although it has an ephemeral that has outlived its session', async () => {
    const closed = (hasOrphan: boolean) =>
      filesAfter((history) => {
        history.create('/app/b', 'two');
        const owner = history.openSession();
        if (hasOrphan) history.closeSession(owner);
        history.create('/app/lock', 'held', { owner });
        if (hasOrphan) history.setData('/app', 'last');
        else history.closeSession(owner);
      });
    await expectWhole(await startOn(kind, [closed(true), closed(false), closed(false)]));
  });
});
