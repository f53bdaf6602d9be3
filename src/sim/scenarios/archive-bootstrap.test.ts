import { describe, expect, it } from 'vitest';
import { SimClock } from '../../common/io/memory/clock.ts';
import type { ArchivedHistory } from '../../server/archive/history.ts';
import { type IndexObject, indexObject } from '../../server/archive/names.ts';
import { removeHistory } from '../../server/archive/remove.ts';
import { type LogSource, restore } from '../../server/datadir/restore.ts';
import { ARCHIVE_URL, ArchiveTestbed, Ensemble } from '../archive/archive-testbed.test-helper.ts';
import { Bucket } from '../archive/bucket.ts';
import type { SimServer } from '../server.ts';
import { crashPoints } from './migration.test-helper.ts';

const RESTORE = 'quoll.archive.restoreAtBootstrap=true';
const OTHER_ARCHIVE = 'whose archive is unread or has other data';
const epochOf = (zxid: number) => Math.floor(zxid / 2 ** 32);
const count = (site: ArchiveTestbed, text: string) =>
  site.said.filter((line) => line.includes(text)).length;
const launch = ({ servers }: Ensemble, ids = servers.map(({ id }) => id)) => {
  for (const server of servers) if (ids.includes(server.id)) server.start();
};
const serving = ({ servers, statuses }: Ensemble) =>
  servers.filter((server) => server.process !== null && statuses.get(server)?.serving()).length;
const stateOf = ({ servers, statuses }: Ensemble, index = 0) => {
  const state = statuses.get(servers[index] as SimServer)?.clients?.context.state;
  if (state === undefined) throw new Error('not serving');
  return state;
};

/** The versions of the znodes that the client writes. */
function versionsIn(ensemble: Ensemble, index = 0) {
  const state = stateOf(ensemble, index);
  const rows = [0, 1, 2, 3, 4].map((i) => state.find(Buffer.from(`/n${i}`), 0, 3));
  return rows.map((row) => (row === 0 ? null : state.tree.version(row)));
}

async function write(site: ArchiveTestbed, ensemble: Ensemble) {
  ensemble.write();
  await site.wait(5);
  ensemble.stopWriting();
  await site.wait(5);
  return { versions: versionsIn(ensemble), zxid: stateOf(ensemble).zxid };
}

/** An archive whose ensemble has lost every disk. */
async function lost(size = 3) {
  const site = new ArchiveTestbed();
  const old = await new Ensemble(site, 's', size).start();
  const written = await write(site, old);
  expect(written.versions).not.toContain(null);
  old.kill();
  return { site, old, ...written };
}

/** Runs `quoll restore` on the first server. */
async function restoreInto(site: ArchiveTestbed, { servers }: Ensemble, from: LogSource) {
  const { disk } = servers[0] as SimServer;
  const { io } = (await site.read()).objects;
  disk.schedule = queueMicrotask;
  await restore({ ...io, disk, clock: new SimClock(), from, into: '/data' });
}

/** Leaves the archive as if only that cluster had ever uploaded. */
function dropUploads({ bucket: { objects } }: ArchiveTestbed, except: string) {
  for (const key of objects.keys())
    if (!key.startsWith(`v1/${except}/`) && !key.endsWith('.claim')) objects.delete(key);
}

/** Runs `quoll archive remove` for the oldest (0) or the newest (-1) history. */
async function removeAt(site: ArchiveTestbed, index: number) {
  const archive = await site.read();
  const history = archive.histories.at(index) as ArchivedHistory;
  await removeHistory(archive, history, Number.POSITIVE_INFINITY, () => {});
}

describe('empty servers beside an archive', () => {
  it.each([1, 3])('restore it repeatedly, with rising zxids (%i)', async (size) => {
    let { site, versions, zxid } = await lost(size);
    for (const name of ['a', 'b', 'c']) {
      const next = await new Ensemble(site, name, size, [RESTORE]).start();
      for (let i = 0; i < size; i++) expect(versionsIn(next, i)).toEqual(versions);
      expect(epochOf(stateOf(next).zxid)).toBeGreaterThanOrEqual(epochOf(zxid) + 1_000);
      ({ versions, zxid } = await write(site, next));
      next.kill();
      await removeAt(site, 0);
    }
    expect(count(site, 'restored the data from the archive')).toBe(3);
  });

  it.each([1, 3])('wait beside a rehearsal until it is removed (%i)', async (size) => {
    const { site, versions } = await lost(1);
    const archive = await site.read();
    const rehearsal = new Ensemble(site, 'r', 1);
    await restoreInto(site, rehearsal, archive.source(archive.choose()));
    await write(site, await rehearsal.start());
    rehearsal.kill();
    expect((await site.read()).candidates).toHaveLength(1);
    const next = new Ensemble(site, 'n', size, [RESTORE]);
    launch(next);
    await site.wait(40);
    expect([serving(next), count(site, 'archive remove URL --history ID')]).toEqual([0, size]);
    await removeAt(site, -1);
    await site.until(() => serving(next) === size);
    expect(versionsIn(next)).toEqual(versions);
  });

  it('restore it with a majority, and the last voter joins', async () => {
    const { site, versions } = await lost();
    const next = new Ensemble(site, 'n', 3, [RESTORE, 'quoll.bootstrap=majority']);
    launch(next, [2, 3]);
    await site.until(() => serving(next) === 2);
    await next.start();
    expect(versionsIn(next)).toEqual(versions);
  });

  it.each([1, 3])('restore it although a take-over is still configured (%i)', async (size) => {
    const { site, versions } = await lost(size);
    const next = await new Ensemble(site, 'n', size, [RESTORE, 'quoll.takeOver=true']).start();
    expect(versionsIn(next)).toEqual(versions);
  });

  it('start no empty tree after a take-over if the archive is empty too', async () => {
    const site = new ArchiveTestbed();
    const next = new Ensemble(site, 'n', 3, [RESTORE, 'quoll.takeOver=true']);
    launch(next);
    await site.wait(30);
    expect([serving(next), count(site, 'the archive is empty, but')]).toEqual([0, 3]);
  });

  it('refuse without the option, and each lists the history', async () => {
    const { site } = await lost();
    const next = new Ensemble(site, 'n', 3);
    launch(next);
    await site.wait(40);
    const [{ id } = { id: '' }] = (await site.read()).histories;
    expect([serving(next), count(site, `(history ${id}: up to zxid`)]).toEqual([0, 3]);
  });

  it('refuse to choose between an ensemble and its clone', async () => {
    const { site, old } = await lost();
    const clone = await old.clone('c', []).start();
    await write(site, clone);
    await write(site, await old.start());
    for (const one of [old, clone]) one.kill();
    const next = new Ensemble(site, 'n', 3, [RESTORE]);
    launch(next);
    await site.wait(40);
    expect([serving(next), count(site, 'the archive has several histories')]).toEqual([0, 3]);
  });

  it('wait while an idle ensemble extends it', async () => {
    const { site, old, versions } = await lost();
    await old.start();
    const next = new Ensemble(site, 'n', 3, [RESTORE]);
    launch(next);
    await site.wait(60);
    expect(serving(next)).toBe(0);
    old.kill();
    expect(versionsIn(await next.start())).toEqual(versions);
  });

  it.each([20, 400])('do not count an outage of %i s as the silence of an ensemble', async (s) => {
    const { site, old } = await lost(1);
    await old.start();
    const next = new Ensemble(site, 'n', 1, [RESTORE]);
    launch(next);
    await site.wait(5);
    site.bucket.fault = 'down';
    await site.wait(s);
    site.bucket.fault = null;
    site.bucket.blocked.add('s1');
    await site.wait(4);
    site.bucket.blocked.clear();
    await site.wait(30);
    expect(serving(next)).toBe(0);
  });

  it('wait for an ensemble that once uploaded with a clock that was ahead', async () => {
    const { site, old } = await lost(1);
    const archive = await site.read();
    const { cluster, objects } = archive.choose();
    const mark = objects.findLast(({ kind }) => kind === 'mark') as IndexObject;
    const { key } = indexObject(cluster, { ...mark, writtenMs: mark.writtenMs + 3_600_000 });
    await archive.objects.put(key, new Uint8Array(0));
    await old.start();
    const next = new Ensemble(site, 'n', 1, [RESTORE]);
    launch(next);
    await site.wait(40);
    expect(serving(next)).toBe(0);
  });

  it('form only one ensemble if two restore at once', async () => {
    const { site } = await lost(1);
    await site.wait(400);
    const both = ['a', 'b'].map((name) => new Ensemble(site, name, 1, [RESTORE]));
    for (const one of both) launch(one);
    await site.until(() => both.some(serving), 300);
    await site.wait(30);
    expect(both.filter(serving)).toHaveLength(1);
  });

  it('repeat no zxid of a restored ensemble that has archived nothing', async () => {
    const { site } = await lost(1);
    const { cluster } = (await site.read()).choose();
    const first = await new Ensemble(site, 'a', 1, [RESTORE]).start();
    const { zxid } = await write(site, first);
    first.kill();
    dropUploads(site, cluster);
    const second = await new Ensemble(site, 'b', 1, [RESTORE]).start();
    expect(epochOf(stateOf(second).zxid)).toBeGreaterThan(epochOf(zxid));
  });

  it("do not take the restore of a clone for its source's successor", async () => {
    const { site, old } = await lost(1);
    const clone = await old.clone('c', []).start();
    await write(site, clone);
    await write(site, await old.start());
    for (const one of [old, clone]) one.kill();
    const archive = await site.read();
    const from = archive.source(
      archive.histories.find(({ head }) => clone.has(head)) as ArchivedHistory,
    );
    const staging = new Ensemble(site, 't', 1);
    await restoreInto(site, staging, from);
    await write(site, await staging.start());
    expect((await site.read()).candidates.some(({ head }) => old.has(head))).toBe(true);
  });

  it.each([1, 3])('never take an unreachable archive for empty (%i)', async (size) => {
    const { site, versions } = await lost(size);
    const next = new Ensemble(site, 'n', size, [RESTORE]);
    for (const { name } of next.servers) site.bucket.blocked.add(name);
    launch(next);
    await site.wait(120);
    expect(serving(next)).toBe(0);
    expect(count(site, 'bootstrap is waiting for the archive')).toBeGreaterThan(0);
    site.bucket.blocked.clear();
    expect(versionsIn(await next.start())).toEqual(versions);
  });

  it('restore nothing if an object is corrupt', async () => {
    const { site } = await lost();
    const { objects } = site.bucket;
    for (const bytes of objects.values()) if (bytes.length > 0) bytes.fill(7, bytes.length >> 1);
    const next = new Ensemble(site, 'n', 3, [RESTORE]);
    launch(next);
    await site.wait(40);
    expect([serving(next), count(site, 'bootstrap blocked')]).toEqual([0, 1]);
  });

  it('need no store as replacements, or with data', async () => {
    const { site, old, versions } = await lost();
    for (const { name } of old.servers) site.bucket.blocked.add(name);
    old.servers[0]?.wipe();
    expect(versionsIn(await old.start())).toEqual(versions);
  });

  it.each([1, 3])('survive a power failure at any point of the restore (%i)', async (size) => {
    const { site, versions } = await lost(size);
    const archived = new Map(site.bucket.objects);
    for (const operation of crashPoints(11)) {
      const next = new Ensemble(site, `n${operation}-`, size, [RESTORE]);
      const first = next.servers[0] as SimServer;
      first.disk.crashAt = operation;
      launch(next);
      await site.until(() => first.disk.crashed || serving(next) === size);
      if (!first.disk.crashed) return expect(operation).toBeGreaterThan(30);
      first.powerOff();
      await next.start();
      expect(versionsIn(next), `operation ${operation}`).toEqual(versions);
      next.kill();
      // An upload in flight may still arrive.
      await site.wait(1);
      site.bucket.objects.clear();
      for (const [key, bytes] of archived) site.bucket.objects.set(key, bytes);
    }
  });
});

it.each([1, 3])('a directory that is restored twice repeats no zxid (%i)', async (size) => {
  const { site } = await lost(size);
  const archive = await site.read();
  const from = archive.source(archive.choose());
  let zxid = 0;
  for (const name of ['a', 'b']) {
    const next = new Ensemble(site, name, size);
    await restoreInto(site, next, from);
    await next.start();
    expect(epochOf(stateOf(next).zxid)).toBeGreaterThanOrEqual(epochOf(zxid) + 1_000);
    ({ zxid } = await write(site, next));
    next.kill();
  }
});

describe('a restore by hand', () => {
  it.each([1, 3])('repeats no zxid of one that has archived nothing (%i)', async (size) => {
    const { site } = await lost(1);
    const archive = await site.read();
    const history = archive.choose();
    let zxid = 0;
    const all: Ensemble[] = [];
    for (const name of ['a', 'b', 'c']) {
      const next = new Ensemble(site, name, size);
      await restoreInto(site, next, archive.source(history));
      all.push(next);
    }
    for (const [i, next] of all.entries()) {
      // The last finds no history at all, as after two restores of a backup file.
      dropUploads(site, i < 2 ? history.cluster : '');
      await next.start();
      expect(epochOf(stateOf(next).zxid)).toBeGreaterThan(epochOf(zxid) + 900);
      ({ zxid } = await write(site, next));
      next.kill();
      await site.wait(1);
    }
  });

  it('takes other epochs than one that forms at the same time', async () => {
    const { site } = await lost(1);
    const archive = await site.read();
    const both = ['a', 'b'].map((name) => new Ensemble(site, name, 1));
    for (const one of both) await restoreInto(site, one, archive.source(archive.choose()));
    for (const one of both) launch(one);
    await site.until(() => both.every(serving));
    const [a = 0, b = 0] = both.map((one) => epochOf(stateOf(one).zxid));
    expect(Math.abs(a - b)).toBeGreaterThanOrEqual(1_000);
  });
});

describe('voters that differ in their archive', () => {
  const exceptFirst = (id: number) => (id === 1 ? [] : [ARCHIVE_URL, RESTORE]);

  async function expectWaiting(site: ArchiveTestbed, next: Ensemble, ids?: number[]) {
    launch(next, ids);
    await site.wait(30);
    expect([serving(next), count(site, OTHER_ARCHIVE)]).toEqual([0, 1]);
  }

  it('start no empty tree if the creator has no URL', async () => {
    const { site } = await lost(1);
    await expectWaiting(site, new Ensemble(site, 'n', 3, exceptFirst));
  });

  it('start no empty tree with a majority either', async () => {
    const { site } = await lost(1);
    const lines = (id: number) => [...exceptFirst(id), 'quoll.bootstrap=majority'];
    await expectWaiting(site, new Ensemble(site, 'n', 3, lines), [1, 2]);
  });

  it('do not serve a restored directory below the zxids of the archive', async () => {
    const { site } = await lost(1);
    const archive = await site.read();
    const next = new Ensemble(site, 'n', 3, exceptFirst);
    await restoreInto(site, next, archive.source(archive.choose()));
    await expectWaiting(site, next);
  });

  it('start empty once every archive is known to be empty', async () => {
    const site = new ArchiveTestbed();
    const next = new Ensemble(site, 'n', 3, exceptFirst);
    site.bucket.blocked.add('n3');
    await expectWaiting(site, next);
    site.bucket.blocked.clear();
    await next.start();
  });

  it.each(['empty', 'older'])("restore only when the creator's is no longer %s", async (kind) => {
    const { site, old } = await lost(1);
    const other = new Bucket(site.world);
    const copy = () => {
      for (const [key, bytes] of site.bucket.objects) other.objects.set(key, bytes);
    };
    if (kind === 'older') copy();
    const { versions } = await write(site, await old.start());
    old.kill();
    site.otherBuckets.set('n1', other);
    const next = new Ensemble(site, 'n', 3, [RESTORE]);
    await expectWaiting(site, next);
    copy();
    expect(versionsIn(await next.start())).toEqual(versions);
  });
});

describe('a restored ensemble whose clock is ahead, in a store without dates', () => {
  async function startRestored(
    site: ArchiveTestbed,
    aheadSeconds: number,
    until?: { zxid: number },
  ) {
    site.bucket.hasClock = false;
    const archive = await site.read();
    const restored = new Ensemble(site, 'r', 1);
    await restoreInto(site, restored, archive.source(archive.choose(), until));
    (restored.servers[0] as SimServer).clock.wallAheadMs = aheadSeconds * 1_000;
    await write(site, await restored.start());
    return restored;
  }

  it.each([
    ['writes', 300],
    ['writes', 700_000],
    ['is idle', 300],
    ['is idle', 700_000],
  ])('does not replace an original that %s (%i s)', async (activity, aheadSeconds) => {
    const { site, old } = await lost(1);
    await old.start();
    await site.wait(10);
    const { lastSlot } = old;
    (await startRestored(site, aheadSeconds)).kill();
    if (activity === 'writes') await write(site, old);
    else expect(old.lastSlot).toBe(lastSlot);
    old.kill();
    await site.wait(400);
    const archive = await site.read();
    expect(() => archive.choose()).toThrow('several histories');
  });

  it.each([0, 10])('replaces a lost original, without its last %i writes', async (dropped) => {
    const { site, zxid } = await lost(1);
    const until = dropped === 0 ? undefined : { zxid: zxid - dropped };
    const restored = await startRestored(site, 700_000, until);
    expect(restored.has((await site.read()).choose().head)).toBe(true);
  });
});
