// The table of callers in `server/replica/README.md`, on a simulated server.
import { expect, it } from 'vitest';
import { simulatedConfig } from '../config.ts';
import { BadSectorRun } from './bad-sector.test-helper.ts';

/** An idle follower with one snapshot and some log after it. */
async function idle({ hasArchive = false } = {}) {
  const run = await BadSectorRun.written(3);
  const { bench, server } = run;
  if (hasArchive) {
    const { archive } = simulatedConfig(['quoll.archive.url=file:///archive'], server.id);
    server.kill();
    server.config = { ...server.config, archive };
    server.start();
    await bench.wait(3);
  }
  const { storage } = run;
  const { status, disk } = server;
  const { snapshotter, replica } = status.instance;
  const write = () => bench.answer(bench.connect(server).create(`/${replica.state.slot}`));
  await write();
  const writtenBefore = snapshotter.tookMs.count;
  const backups: (number | string)[] = [];
  return {
    run,
    bench,
    server,
    snapshotter,
    replica,
    write,
    /** The slot of each backup, or its error. */
    backups,
    peerSource: status.instance.member.source,
    archiveSource: status.archive?.options.source,
    written: () => snapshotter.tookMs.count - writtenBefore,
    csnp: () => status.clients.controls.requestSnapshot(),
    backup: () =>
      void status.clients.context.openBackup('test').then(
        (file) => backups.push(file.slot),
        (error) => backups.push(error.message),
      ),
    deleteSnapshots: () => {
      for (const { file } of storage.snapshots.list()) disk.loseEntry(file);
    },
    fill: () => {
      disk.capacityBytes = disk.usedBytes();
    },
    failSnapshots: (code: 'ENOSPC' | 'EIO' = 'ENOSPC') => {
      disk.fault = (kind, path) => (kind === 'write' && path.endsWith('.qsnap.tmp') ? code : null);
    },
    mend: () => {
      disk.capacityBytes = Number.POSITIVE_INFINITY;
      disk.fault = () => null;
    },
  };
}

type Scene = Awaited<ReturnType<typeof idle>>;

const ASK = {
  csnp: (scene) => scene.csnp(),
  'a backup': (scene) => scene.backup(),
  'the archive': ({ archiveSource, replica }) =>
    void archiveSource.snapshotter.ensure({ need: 'requested', slot: replica.state.slot }),
  'the archive, for a repair': ({ archiveSource }) =>
    void archiveSource.snapshotter.ensure({ need: 'repair' }),
  'a peer that has no other source': ({ peerSource }) => peerSource.ensureSnapshot('repair'),
  'a peer that would save time': ({ peerSource }) => peerSource.ensureSnapshot('saves-time'),
  'the scrubber': ({ run }) => {
    run.corrupt('all snapshots and the start of the log', 0x5a);
    return run.nextDay();
  },
  'the monitor of deleted files': (scene) => scene.deleteSnapshots(),
} satisfies Record<string, (scene: Scene) => unknown>;

it.each<[keyof typeof ASK, number, boolean]>([
  ['csnp', 1, false],
  ['a backup', 1, false],
  ['the archive', 1, false],
  ['the archive, for a repair', 1, true],
  ['a peer that has no other source', 1, true],
  ['a peer that would save time', 0, false],
  // It finds both corrupt files before the attempt has begun.
  ['the scrubber', 1, true],
  ['the monitor of deleted files', 3, true],
])('on a full disk, %s causes %i attempts (delays a shutdown: %s)', async (caller, count, owes) => {
  const scene = await idle({ hasArchive: caller.startsWith('the archive') });
  const { bench, snapshotter } = scene;
  scene.fill();
  scene.failSnapshots();
  await ASK[caller](scene);
  await bench.wait(75);
  expect([snapshotter.failed, snapshotter.owesRepair]).toEqual([count, owes]);
  // A failed snapshot is repeated once it fits, whoever has asked for it.
  scene.mend();
  await bench.wait(25);
  expect([scene.written() > 0, snapshotter.owesRepair]).toEqual([count > 0, false]);
});

it('a peer that would save time gets a snapshot that fits', async () => {
  const scene = await idle();
  await ASK['a peer that would save time'](scene);
  await scene.bench.wait(1);
  expect(scene.written()).toBe(1);
});

it.each(['csnp', 'a backup', 'a peer that has no other source'] as const)(
  'the newest snapshot suffices for %s if no slot has followed',
  async (caller) => {
    const scene = await idle();
    for (let i = 0; i < 2; i++) {
      await ASK[caller](scene);
      await scene.bench.wait(1);
      expect(scene.written()).toBe(1);
    }
  },
);

it('with a used-up quota, the pauses between attempts double', async () => {
  const scene = await idle();
  scene.failSnapshots();
  scene.csnp();
  const failures = [];
  for (const seconds of [25, 15, 45, 25, 95, 35]) {
    await scene.bench.wait(seconds);
    failures.push(scene.snapshotter.failed);
  }
  expect(failures).toEqual([1, 2, 2, 3, 3, 4]);
});

it('a repair is repeated within seconds of an I/O error, and then rarely', async () => {
  const scene = await idle();
  scene.failSnapshots('EIO');
  await ASK['a peer that has no other source'](scene);
  await scene.bench.wait(7);
  expect(scene.snapshotter.failed).toBe(2);
  await scene.write();
  await scene.bench.wait(45);
  expect([scene.snapshotter.failed, scene.bench.cluster.failures]).toEqual([2, []]);
});

const NO_BACKUP = 'no snapshot could be written for the backup';

it('a backup fails with its snapshot, and the next waits for the pause after a full disk', async () => {
  const scene = await idle();
  scene.fill();
  scene.failSnapshots();
  for (const [seconds, count] of [
    [1, 1],
    [25, 1],
  ]) {
    scene.backup();
    await scene.bench.wait(seconds);
    expect(scene.backups).toHaveLength(count);
  }
  await scene.bench.wait(5);
  expect(scene.backups).toEqual([NO_BACKUP, NO_BACKUP]);
});

it('a backup that waits does not delay a shutdown', async () => {
  const scene = await idle();
  scene.failSnapshots();
  scene.csnp();
  await scene.bench.wait(1);
  scene.backup();
  await scene.bench.wait(1);
  scene.server.shutDown();
  await scene.bench.until(() => scene.server.process === null, 2);
  expect(scene.backups.filter((result) => result !== NO_BACKUP)).toEqual([]);
});

it('a backup does not take the older snapshot that is being written', async () => {
  const scene = await idle();
  const { storage } = scene.run;
  const write = storage.writeSnapshot.bind(storage);
  let resume = (): void => {};
  const paused = new Promise<void>((resolve) => (resume = resolve));
  storage.writeSnapshot = (...args) => paused.then(() => write(...args));
  scene.csnp();
  await scene.write();
  const { slot } = scene.replica.state;
  scene.backup();
  await scene.bench.wait(1);
  resume();
  await scene.bench.wait(1);
  expect([scene.backups, scene.written()]).toEqual([[slot], 2]);
});
