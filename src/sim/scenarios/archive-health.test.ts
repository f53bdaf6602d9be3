import { describe, expect, test } from 'vitest';
import { utf8Encode } from '../../common/base/utf8.ts';
import { type IndexObject, indexObject } from '../../server/archive/names.ts';
import { removeHistory } from '../../server/archive/remove.ts';
import { ARCHIVE_TUNING } from '../../server/archive/tuning.ts';
import type { Archiver } from '../../server/archive/upload/archiver.ts';
import { ARCHIVE_URL, ArchiveTestbed, Ensemble } from '../archive/archive-testbed.test-helper.ts';
import { Bucket } from '../archive/bucket.ts';
import { drain, expectCurrent, reasons, writing } from '../archive/steps.test-helper.ts';
import { KEY_FILE, KEY_LINES } from '../config.ts';
import type { SimServer } from '../server.ts';

const SHORT = 'quoll.archive.retention=20s';
const RESTORES = 'quoll.archive.restoreAtBootstrap=true';
const MISSING = Array(3).fill('archive-missing');

test('retention that a mark holds back is reported, until it is no longer renewed', async () => {
  const { site, ensemble } = await writing(1, [SHORT]);
  const { cluster, objects } = (await site.read()).choose();
  const first = objects.find(({ kind }) => kind === 'log') as IndexObject;
  for (let second = 0; !reasons(ensemble).includes('archive-retention-overdue'); second += 3) {
    expect(second).toBeLessThan(120);
    // Its writer's clock is a day ahead.
    const writtenMs = first.writtenMs + 86_400_000 + second * 1_000;
    const fields = { from: first.to, writer: 'aaaaaaaa', writtenMs };
    const { key } = indexObject(cluster, { ...first, ...fields, kind: 'mark' });
    site.bucket.objects.set(key, new Uint8Array(0));
    await site.wait(3);
  }
  await site.until(() => reasons(ensemble).length === 0);
  await site.wait(10);
  expect((await ensemble.ranges())[0]?.from).toBeGreaterThan(first.to.slot);
});

async function restartEach(ensemble: Ensemble) {
  for (const server of ensemble.servers) {
    server.kill();
    await ensemble.start();
  }
}

describe('an archive that', () => {
  test('has been emptied is reported, and gets nothing until a new one is begun', async () => {
    const { site, ensemble } = await writing(3);
    site.bucket.objects.clear();
    await site.until(() => reasons(ensemble).join() === MISSING.join(), 15);
    const strays = [...site.bucket.objects.keys()];
    await restartEach(ensemble);
    await site.wait(20);
    expect([reasons(ensemble), [...site.bucket.objects.keys()]]).toEqual([MISSING, strays]);
    const archiver = ensemble.statuses.get(ensemble.leader as SimServer)?.archive as Archiver;
    archiver.begin();
    await drain(site, ensemble);
    expect(reasons(ensemble)).toEqual([]);
    expect((await site.read()).histories).toHaveLength(1);
  });

  test('has been emptied beside an idle server is noticed at its next mark', async () => {
    const site = new ArchiveTestbed();
    site.tuning = ARCHIVE_TUNING;
    const { ensemble } = await writing(1, [], site);
    await drain(site, ensemble);
    site.bucket.objects.clear();
    await site.until(() => reasons(ensemble).includes('archive-missing'), 31);
    expect(site.bucket.objects.size).toBe(0);
  });

  test.each(['an old copy', "another ensemble's"])(
    'is %s is left alone, and uploads resume when the right one is back',
    async (kind) => {
      const { site, ensemble } = await writing(3);
      const { objects } = site.bucket;
      const wrong = new Map(
        kind === 'an old copy' ? objects : (await writing(1)).site.bucket.objects,
      );
      await site.wait(20);
      ensemble.kill();
      await site.wait(1);
      const right = new Map(objects);
      const mount = (volume: typeof objects) => {
        objects.clear();
        for (const [key, bytes] of volume) objects.set(key, bytes);
      };
      mount(wrong);
      (await ensemble.start()).write();
      await site.wait(15);
      expect([reasons(ensemble), objects]).toEqual([MISSING, wrong]);
      mount(right);
      await drain(site, ensemble);
      expect(reasons(ensemble)).toEqual([]);
      expect(await ensemble.ranges()).toEqual([{ from: 0, to: ensemble.lastSlot }]);
    },
  );

  test('has expired all that a stopped server saw is still its archive', async () => {
    const { site, ensemble } = await writing(3, [SHORT]);
    (ensemble.uploaders[0] as SimServer).kill();
    const { lastSlot } = ensemble;
    await site.wait(60);
    expect((await ensemble.ranges())[0]?.from).toBeGreaterThan(lastSlot);
    await drain(site, await ensemble.start());
    expect(site.said.filter((line) => line.includes('archive is missing'))).toEqual([]);
  });

  test('forbids deletes for a while stays current, and expires afterwards', async () => {
    const site = new ArchiveTestbed();
    site.bucket.lockSeconds = 50;
    const { ensemble } = await writing(1, [SHORT], site);
    const status = ensemble.statuses.get(ensemble.servers[0] as SimServer)?.archive;
    await site.wait(100);
    await expectCurrent(site, ensemble, 3);
    expect([reasons(ensemble), status?.failures]).toEqual([[], 0]);
    expect(status?.undeleted).toBeGreaterThan(0);
    const ranges = await ensemble.ranges();
    expect(ranges).toHaveLength(1);
    expect(ranges[0]?.from).toBeGreaterThan(ensemble.slotBefore(75));
    expect((await site.read()).histories.map(({ losses }) => losses)).toEqual([[]]);
    site.bucket.lockSeconds = 0;
    await drain(site, ensemble);
    expect(status?.undeleted).toBe(0);
  });

  test('forbids overwriting gets its snapshots although replies are lost', async () => {
    const site = new ArchiveTestbed();
    site.bucket.lockSeconds = 1_000;
    await writing(1, [SHORT], site);
    const snapshots = () => site.said.filter((line) => line.includes('snapshot archived')).length;
    site.bucket.fault = 'flaky';
    await site.wait(200);
    site.bucket.fault = null;
    const before = snapshots();
    await site.until(() => snapshots() > before + 1);
  });

  test.each(['down', 'full', 'hung'] as const)(
    'is %s stays reported after a rolling restart of an idle ensemble',
    async (fault) => {
      const { site, ensemble } = await writing(3);
      await drain(site, ensemble);
      site.bucket.fault = fault;
      await restartEach(ensemble);
      await site.wait(7);
      for (let second = 0; second < 20; second++) {
        expect(reasons(ensemble)).toContain('archive-failing');
        await site.wait(1);
      }
      site.bucket.fault = null;
      await drain(site, ensemble);
      expect(reasons(ensemble)).toEqual([]);
    },
  );

  test('refuses only the marks of an idle ensemble stays reported', async () => {
    const { site, ensemble } = await writing(3);
    await drain(site, ensemble);
    site.bucket.fault = 'full';
    await site.wait(4);
    for (let step = 0; step < 60; step++) {
      expect(reasons(ensemble)).toContain('archive-failing');
      await site.wait(0.5);
    }
  });

  test('forbids reads gets its uploads, and warns that it cannot be restored', async () => {
    const { site, ensemble } = await writing(1, [RESTORES]);
    site.bucket.forbidsReads = true;
    await drain(site, ensemble);
    expect(reasons(ensemble)).toEqual(['archive-restore-blocked']);
    site.bucket.forbidsReads = false;
    await site.until(() => reasons(ensemble).length === 0, 4);
  });

  test('has a key that a voter lacks warns on that voter', async () => {
    const site = new ArchiveTestbed();
    const key = (id: number) => (id === 3 ? [] : [`quoll.archive.keyFile=${KEY_FILE}`]);
    const ensemble = new Ensemble(site, 's', 3, (id) => [ARCHIVE_URL, RESTORES, ...key(id)]);
    (await ensemble.start()).write();
    await site.wait(20);
    const obstacles = [...ensemble.statuses.values()].map((one) => one.archive?.restoreObstacle);
    expect(obstacles).toEqual([null, null, expect.stringContaining('keyFile lacks key')]);
  });

  test('has the history from before a restore warns until that is removed', async () => {
    const { site, ensemble: old } = await writing(1);
    await drain(site, old);
    old.kill();
    const restored = await new Ensemble(site, 'n', 3, [RESTORES]).start();
    await site.until(() => reasons(restored).includes('archive-restore-blocked'));
    const archive = await site.read();
    expect(archive.candidates).toHaveLength(1);
    await removeHistory(archive, archive.histories[0], Number.POSITIVE_INFINITY, () => {});
    await site.until(() => reasons(restored).length === 0);
  });

  test.each([true, false])('has a second history says so (restores: %s)', async (restores) => {
    const { site, ensemble } = await writing(3, restores ? [RESTORES] : []);
    const clone = await ensemble.clone('c', []).start();
    clone.write();
    await site.wait(15);
    clone.kill();
    await site.wait(10);
    expect(reasons(ensemble)).toEqual([
      restores ? 'archive-restore-blocked' : 'archive-several-histories',
    ]);
    const archive = await site.read();
    const [drill, own] = archive.histories;
    if (drill === undefined) throw new Error('no history');
    expect(drill.hosts.map(({ name }) => name[0])).toContain('c');
    expect(own?.hosts.map(({ name }) => name[0])).not.toContain('c');
    await removeHistory(archive, drill, Number.POSITIVE_INFINITY, () => {});
    await drain(site, ensemble);
    expect(reasons(ensemble)).toEqual([]);
  });
});

test('an uploader that has lost its log reports the failure once, and recovers', async () => {
  const { site, ensemble } = await writing(1);
  const { disk } = ensemble.servers[0] as SimServer;
  for (const path of disk.paths()) if (path.endsWith('.qlog')) void disk.remove(path);
  await site.until(() => reasons(ensemble).includes('archive-failing'), 6);
  // The server replaces the log, and the archive continues from a snapshot.
  await site.until(() => reasons(ensemble).length === 0);
  expect(site.said.filter((line) => line.includes('transaction log is corrupt'))).toHaveLength(1);
  await drain(site, ensemble);
});

describe('standby servers', () => {
  /** Amazon's prices for 30 days: $0.005 per 1,000 uploads or listings, $0.0004 per 1,000 reads. */
  async function monthlyDollars(site: ArchiveTestbed, seconds: number): Promise<number> {
    site.bucket.requests.length = 0;
    await site.wait(seconds);
    const prices = { put: 5e-6, list: 5e-6, get: 4e-7, remove: 0 };
    const sum = site.bucket.requests.reduce((all, { verb }) => all + prices[verb], 0);
    return (sum * 30 * 86_400) / seconds;
  }

  test('keep the bill at $7 under one write a second, and at $0.75 when idle', async () => {
    const site = new ArchiveTestbed();
    site.tuning = ARCHIVE_TUNING;
    site.bucket.pageNames = 1_000;
    const { ensemble } = await writing(3, [RESTORES], site);
    ensemble.write(1_000);
    await site.wait(320);
    expect(await monthlyDollars(site, 300)).toBeLessThanOrEqual(7);
    ensemble.stopWriting();
    await site.wait(600);
    expect(await monthlyDollars(site, 300)).toBeLessThanOrEqual(0.75);
  });

  test.each([0, 0.5, 1, 1.5])('replace a paused uploader within 5 s (%d)', async (phase) => {
    const site = new ArchiveTestbed();
    site.tuning = ARCHIVE_TUNING;
    const { ensemble } = await writing(3, [], site);
    await site.wait(10 + phase);
    (ensemble.uploaders[0] as SimServer).pause();
    await expectCurrent(site, ensemble, 8);
  });

  test('replace an uploader that writes marks but cannot read its log', async () => {
    const site = new ArchiveTestbed();
    // Marks then come sooner than a standby would take over.
    site.tuning = { ...site.tuning, markMs: 400 };
    const { ensemble } = await writing(3, [], site);
    const stuck = ensemble.uploaders[0] as SimServer;
    const archiver = ensemble.statuses.get(stuck)?.archive as Archiver;
    Object.assign(archiver, { logUpload: { uploadAfter: () => Promise.resolve('waiting') } });
    await expectCurrent(site, ensemble, 12);
  });

  test('do not rely on a peer that uploads to another bucket', async () => {
    const site = new ArchiveTestbed();
    site.tuning = ARCHIVE_TUNING;
    for (const name of ['s1', 's2']) site.otherBuckets.set(name, new Bucket(site.world));
    const { ensemble } = await writing(3, [], site);
    await expectCurrent(site, ensemble, 10);
    expect(ensemble.uploaders).toHaveLength(3);
  });
});

test('a key that the key file has lost is reported until it is back or no longer needed', async () => {
  const { site, ensemble } = await writing(1, [SHORT, `quoll.archive.keyFile=${KEY_FILE}`]);
  const [server] = ensemble.servers as [SimServer];
  const newKey = `${'B'.repeat(42)}A=\n`;
  const save = (lines: string) => {
    server.disk.machineFiles = new Map([[KEY_FILE, utf8Encode(lines)]]);
  };
  const untilReported = (code: string, seconds: number) =>
    site.until(() => reasons(ensemble).join() === code, seconds);
  save(newKey);
  await untilReported('archive-key-missing', 7);
  await untilReported('archive-old-key-missing', 10);
  save(newKey + KEY_LINES);
  await untilReported('', 7);
  save(newKey);
  await untilReported('archive-old-key-missing', 7);
  await untilReported('', 40);
});
