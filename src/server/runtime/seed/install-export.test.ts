import { describe, expect, it } from 'vitest';
import { SimDisk } from '../../../common/io/memory/disk.ts';
import { NodeChecksums } from '../../../common/io/node/checksums.ts';
import { NodeClock } from '../../../common/io/node/clock.ts';
import { NodeSecrets } from '../../../common/io/node/crypto/secrets.ts';
import { isExported } from '../../datadir/export-fence.ts';
import { zooKeeperDirectories } from '../../datadir/zookeeper/directory.ts';
import { exportZooKeeper } from '../../datadir/zookeeper/export.ts';
import { type ExportRecord, writeRecord } from '../../datadir/zookeeper/export-record.ts';
import { writeFiles } from '../../datadir/zookeeper/history.test-helper.ts';
import { importZooKeeper } from '../../datadir/zookeeper/import.ts';
import { sample } from '../../datadir/zookeeper/reader.test-helper.ts';
import { ZooKeeperReader } from '../../datadir/zookeeper/reader.ts';
import { readMarker, writeMarker } from '../../storage/directory/marker.ts';
import { readFence, writeFence } from '../../storage/directory/zookeeper-fence.ts';
import { listIfThere } from '../../storage/files.ts';
import { cancelTakeOver, TakeOverCancelWindow } from './cancel.ts';
import { installExport } from './install-export.ts';

const IO = {
  checksums: new NodeChecksums(),
  clock: new NodeClock(),
  secrets: new NodeSecrets(),
  storageSizes: { segmentBytesFirst: 8192, segmentBytesMax: 8192, reserveBytes: 4096 },
  gunzip: null,
  maxTreeBytes: 2 ** 28,
};
const ZOOKEEPER = { dataDir: '/zk', dataLogDir: '/log' };
const EXPORTED = ['acceptedEpoch', 'currentEpoch', 'quoll-export', 'snapshot.300000000'];

/** Quoll's data in /q, its export in /export, and ZooKeeper's fenced files. */
async function machine(zooKeeper = ZOOKEEPER) {
  const disk = new SimDisk();
  const history = sample();
  const { snapshots, logs } = zooKeeperDirectories(zooKeeper.dataDir, zooKeeper.dataLogDir);
  await writeFiles(disk, snapshots, { 'snapshot.0': history.snapshot(0) });
  await writeMarker(disk, snapshots, 'currentEpoch', '2');
  await writeFiles(disk, logs, { 'log.100000001': history.log() });
  await importZooKeeper({ ...IO, disk, from: zooKeeper, into: '/q' });
  await writeFence(disk, zooKeeper.dataLogDir, 'complete');
  const from = { dataDir: '/q' };
  const record = await exportZooKeeper({ ...IO, disk, from, into: '/export', fence: false });
  const offer = (changes: Partial<ExportRecord>) =>
    writeRecord(disk, '/export/version-2', { ...record, ...changes });
  return { disk, record, offer, history };
}

function install(disk: SimDisk, options = {}) {
  const places = { from: '/export', quoll: { dataDir: '/q' }, zooKeeper: ZOOKEEPER };
  return installExport({ ...IO, disk, ...places, force: false, beforeWrite() {}, ...options });
}

async function refusal(disk: SimDisk, options = {}) {
  const beforeWrite = () => expect.unreachable('a refusal changes nothing');
  return install(disk, { beforeWrite, ...options }).then(() => 'accepted', String);
}

const EMPTY = { quoll: { dataDir: '/zk' } };
const OTHER = { ensemble: 'f'.repeat(32) };

describe('the installation of an export', () => {
  it("keeps ZooKeeper's old files, lifts its fence, and fences Quoll", async () => {
    const { disk } = await machine();
    await writeMarker(disk, '/q', 'myid', '2');
    await writeMarker(disk, '/export', 'myid', '1');
    const { kept } = await install(disk);
    expect(kept).toEqual(['/zk/version-2/replaced-1', '/log/version-2/replaced-1']);
    expect(await listIfThere(disk, '/zk/version-2')).toEqual([...EXPORTED, 'replaced-1'].sort());
    expect(await listIfThere(disk, '/log/version-2')).toEqual(['replaced-1']);
    expect(await readMarker(disk, '/zk', 'myid')).toBe('2');
    expect(await isExported(disk, '/q')).toBe(true);
    expect(await install(disk)).toMatchObject({ kept: [] });
  });

  it.each([
    [{ slot: 0 }, /behind this machine.*slot 0.*in \/q has.*slot 1.*already serves.*--force/],
    [{ ...OTHER, slot: 99 }, /another ensemble.*ensemble f{32}.*in \/q has ensemble \w{32}/],
  ])('refuses an export with %o, unless forced', async (changes, message) => {
    const { disk, offer } = await machine();
    await offer(changes);
    expect(await refusal(disk)).toMatch(message);
    await install(disk, { force: true });
    expect(await readFence(disk, '/log')).toBe(null);
  });

  it("refuses an export that is behind ZooKeeper's log, also without Quoll's data", async () => {
    const { disk, history } = await machine();
    history.newEpoch();
    history.create('/late');
    await disk.remove('/log/version-2/log.100000001');
    await writeFiles(disk, '/log/version-2', { 'log.100000001': history.log() });
    for (const options of [{}, EMPTY])
      expect(await refusal(disk, options)).toMatch(/zxid 0x300000000.*have zxid 0x300000001/);
  });

  it('takes any export on an empty machine, then only a newer one, until ZooKeeper writes', async () => {
    const { disk, offer } = await machine();
    await disk.makeDirectory('/new');
    const fresh = { quoll: { dataDir: '/new' }, zooKeeper: { dataDir: '/new' } };
    for (const slot of [5, 6]) {
      await offer({ ...OTHER, slot });
      await install(disk, fresh);
    }
    expect(await disk.list('/new')).toEqual(['version-2']);
    expect(await listIfThere(disk, '/new/version-2')).toEqual(EXPORTED);
    await offer({ ...OTHER, slot: 5 });
    expect(await refusal(disk, fresh)).toMatch(/behind.*installed export has.*slot 6/);
    await offer({ slot: 7 });
    expect(await refusal(disk, fresh)).toMatch(/another ensemble/);
    await offer({ ...OTHER, slot: 7 });
    await writeMarker(disk, '/new/version-2', 'log.300000001', '');
    expect(await refusal(disk, fresh)).toMatch(/ZooKeeper has written/);
    await install(disk, { ...fresh, force: true });
    expect(await disk.list('/new/version-2/replaced-1')).toContain('log.300000001');
  });

  it.each([[[]], [['log.300000001']]])(
    "replaces a rehearsal's export, to which ZooKeeper has added %o",
    async (names) => {
      const { disk, offer } = await machine();
      await offer({ ...OTHER, slot: 99 });
      await install(disk, { force: true });
      for (const name of names) await writeMarker(disk, '/log/version-2', name, '');
      expect(await refusal(disk)).toMatch(/another ensemble.*rehearsal/);
      await offer({});
      expect((await install(disk)).kept).toContain('/zk/version-2/replaced-2');
    },
  );

  it("needs --force if Quoll's data is corrupt", async () => {
    const { disk } = await machine();
    for (const name of await disk.list('/q/quoll/snapshots'))
      await writeMarker(disk, '/q/quoll/snapshots', name, 'garbage');
    expect(await refusal(disk)).toMatch(/cannot be compared.*--force/);
    await install(disk, { force: true });
  });

  it.each([
    ['snapshot.300000000', 'ZKSN', /incomplete or changed/],
    ['quoll-export', 'ensemble=', /not a complete export/],
    ['log.7ffffffffffffffe', '', /did not finish/],
  ])('refuses a bad copy of %s, even if forced', async (name, text, message) => {
    const { disk } = await machine();
    await writeMarker(disk, '/export/version-2', name, text);
    expect(await refusal(disk, { force: true })).toMatch(message);
  });

  it('refuses while Quoll runs, even if forced, and ends the right to cancel', async () => {
    const { disk } = await machine();
    const lock = await disk.lock('/q/quoll');
    expect(await refusal(disk, { force: true })).toMatch(/Quoll is still running/);
    await lock.release();
    const window = new TakeOverCancelWindow(disk, '/zk');
    await window.open();
    expect(await refusal(disk, { ...EMPTY, force: true })).toMatch(/Quoll is still running/);
    await window.release();
    disk.fault = (_, path) => (path.includes('snapshot.300000000.tmp') ? 'EIO' : null);
    await expect(install(disk, EMPTY)).rejects.toThrow('EIO');
    await expect(cancelTakeOver(disk, ZOOKEEPER)).rejects.toThrow('may have served');
  });

  it.each(['/log', '/zk'])(
    'survives a power loss at any operation, with the log in %s',
    async (dataLogDir) => {
      const zooKeeper = { dataDir: '/zk', dataLogDir };
      const directories = zooKeeperDirectories('/zk', dataLogDir);
      const { disk: source, record } = await machine(zooKeeper);
      const expectInstalled = async (disk: SimDisk) => {
        const reader = new ZooKeeperReader({ ...IO, disk, directories });
        expect(await reader.finish()).toMatchObject({ zxid: record.zxid, znodes: record.znodes });
        expect(await isExported(disk, '/q')).toBe(true);
        expect(await readMarker(disk, '/zk/version-2/replaced-1', 'currentEpoch')).toBe('2');
        expect(await disk.list(`${directories.logs}/replaced-1`)).toContain('log.100000001');
      };
      let choices = 0;
      let crashAt = 0;
      for (let crashed = true; crashed; ) {
        const disk = source.reboot(() => 1);
        disk.crashAt = ++crashAt;
        crashed = await new Promise<boolean>((resolve, reject) => {
          disk.onCrash = () => resolve(true);
          install(disk, { zooKeeper }).then(() => resolve(false), reject);
        });
        for (const choose of [() => 0, (count: number) => choices++ % count]) {
          const rebooted = disk.reboot(choose);
          if ((await readFence(rebooted, dataLogDir)) === null) await expectInstalled(rebooted);
          await install(rebooted, { zooKeeper });
          expect(await readFence(rebooted, dataLogDir)).toBe(null);
          await expectInstalled(rebooted);
        }
      }
      expect(crashAt).toBeGreaterThan(40);
    },
  );
});
