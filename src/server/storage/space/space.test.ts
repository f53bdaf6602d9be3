import { describe, expect, test, vi } from 'vitest';
import { DiskError, type DiskFile } from '../../../common/io/disk.ts';
import { SimDisk } from '../../../common/io/memory/disk.ts';
import {
  append,
  cutTail,
  ManualClock,
  recover,
  settle,
  snapshotAtTail,
} from '../storage.test-helper.ts';
import type { LogEntry, StorageOptions } from '../types.ts';
import { DiskSpaceReserve } from './reserve.ts';

const RESERVE = '/data/quoll/reserve';
const body = (length: number): Uint8Array => new Uint8Array(length).fill(6);

async function fullDisk(extra: Partial<StorageOptions> = {}): Promise<{
  disk: SimDisk;
  clock: ManualClock;
  rooms: boolean[];
  opened: Awaited<ReturnType<typeof recover>>;
}> {
  const disk = new SimDisk();
  const clock = new ManualClock();
  const rooms: boolean[] = [];
  const opened = await recover(disk, {
    clock,
    onDiskSpace: (hasDiskSpace) => rooms.push(hasDiskSpace),
    ...extra,
  });
  // Skip the first second, in which nothing is preallocated.
  clock.tick();
  await append(opened.storage, [body(2000)]);
  await settle();
  disk.capacityBytes = disk.usedBytes() + 1000;
  return { disk, clock, rooms, opened };
}

describe('a full disk', () => {
  test('is detected before an append fails; appends wait until there is space', async () => {
    const { disk, clock, rooms, opened } = await fullDisk();
    const { storage } = opened;
    // Moves to the preallocated segment. There is no space for the next one.
    await append(storage, [body(2500)]);
    await settle();
    expect(rooms).toEqual([false]);
    expect(storage.log.hasDiskSpace).toBe(false);
    for (let i = 0; i < 2; i++) await append(storage, [body(300)]);
    let isDone = false;
    const waiting = append(storage, [body(3000)]).then(() => {
      isDone = true;
    });
    clock.tick();
    await settle();
    expect(isDone).toBe(false);
    expect(await storage.readLog(1, 100_000)).toMatchObject([{ slot: 1 }]);
    disk.capacityBytes = Number.POSITIVE_INFINITY;
    clock.tick();
    await waiting;
    expect(rooms).toEqual([false, true]);
    await storage.close();
    expect((await recover(disk.copy())).entries).toHaveLength(5);
  });

  test('is not probed for in the first second, so that preallocation delays no client', async () => {
    const disk = new SimDisk();
    const clock = new ManualClock();
    const { storage } = await recover(disk, { clock });
    await append(storage, [body(100)]);
    await settle();
    expect(disk.paths()).not.toContain('/data/quoll/reserve');
    clock.tick();
    await settle();
    expect(disk.paths()).toContain('/data/quoll/reserve');
    await storage.close();
  });

  test('is not probed for by an entry that needs a segment in that second', async () => {
    const disk = new SimDisk();
    const { storage } = await recover(disk, { reserveBytes: 8_000_000 });
    await append(storage, [body(6000)]);
    expect(disk.paths()).not.toContain('/data/quoll/reserve');
    await storage.close();
  });

  test('gives the reserve to an append even if the log fills it in the first second', async () => {
    const disk = new SimDisk();
    const { storage } = await recover(disk, { reserveBytes: 16_384 });
    disk.capacityBytes = disk.usedBytes() + 100_000;
    while (storage.log.hasDiskSpace) {
      await append(storage, [body(2500)]);
      await settle();
    }
    expect(disk.paths()).toContain('/data/quoll/reserve');
    await append(storage, [body(2500)]);
    expect(disk.paths()).not.toContain('/data/quoll/reserve');
    await storage.close();
  });

  test('is detected immediately at every later start', async () => {
    const { disk, opened } = await fullDisk();
    await append(opened.storage, [body(2500)]);
    await opened.storage.close();
    const rooms: boolean[] = [];
    const { storage } = await recover(disk, {
      onDiskSpace: (hasDiskSpace) => rooms.push(hasDiskSpace),
    });
    await settle();
    expect(rooms).toEqual([false]);
    await storage.close();
  });

  test('gives the reserve to appends that were accepted before it was detected', async () => {
    const { disk, clock, rooms, opened } = await fullDisk({ reserveBytes: 16_384 });
    const { storage } = opened;
    // Moves to the preallocated segment while the full disk is detected, then needs another.
    await append(storage, [body(2500)]);
    await append(storage, [body(3000)]);
    expect(rooms).toEqual([false]);
    expect(storage.log.hasDiskSpace).toBe(false);
    for (let i = 0; i < 2; i++) await append(storage, [body(3000)]);
    expect(storage.log.isExhausted).toBe(false);
    const waiting = append(storage, [body(3000), body(3000), body(3000), body(3000)]);
    await settle();
    expect(storage.log.isExhausted).toBe(true);
    disk.capacityBytes = Number.POSITIVE_INFINITY;
    clock.tick();
    await waiting;
    await settle();
    expect(rooms).toEqual([false, true]);
    expect(storage.log.isExhausted).toBe(false);
    expect((await recover(disk.copy())).entries).toHaveLength(9);
  });

  test('lets a server start, using the reserve for the files that it must recreate', async () => {
    const { disk, opened } = await fullDisk({ reserveBytes: 16_384 });
    await opened.storage.close();
    for (const copy of [1, 2]) await disk.remove(`/data/quoll/superblock.${copy}`);
    disk.capacityBytes = disk.usedBytes() - 4096;
    const { entries, storage } = await recover(disk);
    expect(entries).toHaveLength(1);
    const isRepaired = expect.stringMatching(/repaired superblock/);
    expect(storage.report.warnings).toEqual([isRepaired, isRepaired]);
    expect(disk.paths()).toContain('/data/quoll/superblock.1');
  });

  test('gives the reserve to the lock of a start', async () => {
    const { disk, opened } = await fullDisk();
    await opened.storage.close();
    const lock = disk.lock.bind(disk);
    disk.lock = (directory) =>
      disk.paths().includes(RESERVE)
        ? Promise.reject(new DiskError('ENOSPC', directory, 'no space'))
        : lock(directory);
    expect((await recover(disk)).entries).toHaveLength(1);
  });

  test.each(['running', 'stopped'])('ends with a reserve that a %s server lost', async (state) => {
    const { disk, opened } = await fullDisk();
    disk.capacityBytes = Number.POSITIVE_INFINITY;
    if (state === 'stopped') await opened.storage.close();
    await disk.remove(RESERVE);
    const { storage } = state === 'stopped' ? await recover(disk) : opened;
    expect((await storage.neededFiles.inspect()).paths).toEqual([]);
    await settle();
    expect([disk.paths().includes(RESERVE), storage.log.hasDiskSpace]).toEqual([true, true]);
  });

  test('keeps using the preallocated log while a missing reserve does not fit', async () => {
    const { disk, opened } = await fullDisk();
    await opened.storage.close();
    await disk.remove(RESERVE);
    disk.capacityBytes = disk.usedBytes() + 1_000;
    const { storage } = await recover(disk);
    await storage.neededFiles.inspect();
    await settle();
    expect([disk.paths().includes(RESERVE), storage.log.hasDiskSpace]).toEqual([false, true]);
    disk.capacityBytes = Number.POSITIVE_INFINITY;
    await storage.neededFiles.inspect();
    await settle();
    expect([disk.paths().includes(RESERVE), storage.log.hasDiskSpace]).toEqual([true, true]);
  });

  test('keeps using the preallocated log if a quota rejects a missing reserve', async () => {
    const { disk, opened } = await fullDisk();
    await opened.storage.close();
    await disk.remove(RESERVE);
    const space = await disk.space('/data');
    disk.space = async () => ({ ...space, freeBytes: 2 ** 40 });
    disk.capacityBytes = disk.usedBytes() + 1_000;
    const { storage } = await recover(disk);
    const open = vi.spyOn(disk, 'open');
    for (let round = 0; round < 3; round++) {
      await storage.neededFiles.inspect();
      await settle();
    }
    expect([disk.paths().includes(RESERVE), storage.log.hasDiskSpace]).toEqual([false, true]);
    expect(open.mock.calls.filter(([path]) => path.startsWith(RESERVE))).toHaveLength(1);
  });

  test('ends when a quota is raised that the reserve and an append met together', async () => {
    let held = null;
    const disk = new SimDisk((finish, operation, _, path) => {
      if (held !== null && operation === 'write' && path.startsWith(RESERVE)) held.push(finish);
      else queueMicrotask(finish);
    });
    const clock = new ManualClock();
    const { storage } = await recover(disk, { clock, undo: { bytesMax: 0 } });
    clock.tick();
    await append(storage, [body(100)]);
    await settle();
    await disk.remove(RESERVE);
    // As on a file system that copies on write, where the unfinished reserve takes the last space.
    disk.fault = (operation) =>
      operation === 'write' && disk.paths().includes(`${RESERVE}.tmp`) ? 'ENOSPC' : null;
    held = [];
    const inspected = storage.neededFiles.inspect();
    await settle();
    const appended = append(storage, [body(100)]);
    await settle();
    const writes = held;
    held = null;
    for (const finish of writes) finish();
    await inspected;
    await settle();
    disk.fault = () => null;
    clock.tick();
    await appended;
    await settle();
    const { hasDiskSpace, isExhausted } = storage.log;
    expect([disk.paths().includes(RESERVE), hasDiskSpace, isExhausted]).toEqual([
      true,
      true,
      false,
    ]);
  });

  test('reports once that a missing reserve has met an I/O error', async () => {
    const { disk, opened } = await fullDisk();
    disk.capacityBytes = Number.POSITIVE_INFINITY;
    await disk.remove(RESERVE);
    disk.fault = (operation) => (operation === 'write' ? 'EIO' : null);
    const { neededFiles } = opened.storage;
    await expect(neededFiles.inspect()).rejects.toMatchObject({ code: 'EIO' });
    expect((await neededFiles.inspect()).paths).toEqual([]);
  });

  test('does not write the reserve while a new log rests', async () => {
    const disk = new SimDisk();
    const { storage } = await recover(disk, { clock: new ManualClock() });
    await storage.neededFiles.inspect();
    await settle();
    expect(disk.paths()).not.toContain(RESERVE);
  });

  test('leaves the space of the reserve to the work that is using it', async () => {
    const disk = new SimDisk();
    await disk.makeDirectory('/s');
    const reserve = new DiskSpaceReserve(disk, ['/s'], 16_384, null);
    await reserve.ensureExists();
    await reserve.release();
    expect(await reserve.isOwed()).toBe(false);
    await reserve.spend(async () => {});
    expect([await reserve.isOwed(), await reserve.isOwed()]).toEqual([false, true]);
  });

  test('lets a server start without a reserve, because it only writes in place', async () => {
    const { disk, opened } = await fullDisk({ reserveBytes: 0 });
    await opened.storage.close();
    disk.capacityBytes = disk.usedBytes() - 4096;
    expect((await recover(disk)).entries).toHaveLength(1);
  });

  test('lets a server start without a reserve after a crash between two superblock copies', async () => {
    const { disk, opened } = await fullDisk({ reserveBytes: 0 });
    await opened.storage.close();
    disk.flipBit('/data/quoll/superblock.1', 100);
    disk.capacityBytes = disk.usedBytes() - 4096;
    expect((await recover(disk, { reserveBytes: 0 })).entries).toHaveLength(1);
  });

  test.each(['damaged', 'gone'])(
    'lets a member start for log repair if a segment is %s',
    async (kind) => {
      const { disk, opened } = await fullDisk({ reserveBytes: 16_384 });
      disk.capacityBytes = Number.POSITIVE_INFINITY;
      for (let i = 0; i < 8; i++) await append(opened.storage, [body(1000)]);
      await settle();
      await opened.storage.close();
      const file = '/data/quoll/log/0000000000000001.qlog';
      if (kind === 'gone') disk.loseEntry(file);
      else disk.flipBit(file, 8 * 700);
      disk.capacityBytes = disk.usedBytes();
      const { storage, entries } = await recover(disk, { repair: true });
      expect([storage.isCorrupt, entries.length]).toEqual([true, 2]);
    },
  );

  test('lets concurrent operations share the reserve', async () => {
    const disk = new SimDisk();
    await disk.makeDirectory('/s');
    const reserve = new DiskSpaceReserve(disk, ['/s'], 16_384, null);
    await reserve.ensureExists();
    disk.capacityBytes = disk.usedBytes() + 1000;
    const files = await Promise.all(['/s/a', '/s/b'].map((path) => disk.open(path, 'create')));
    await Promise.all(files.map((file) => reserve.write(file, [body(4000)], 0)));
    expect(await Promise.all(files.map((file) => file.size()))).toEqual([4000, 4000]);
    await expect(reserve.write(files[0] as DiskFile, [body(20_000)], 0)).rejects.toThrow('ENOSPC');
  });

  test('is resolved by a snapshot in the space of the reserve, which is then recreated', async () => {
    const { disk, rooms, opened } = await fullDisk();
    const { storage } = opened;
    const reserve = '/data/quoll/reserve';
    await append(storage, [body(2500)]);
    await settle();
    expect(rooms).toEqual([false]);
    expect(disk.paths()).toContain(reserve);
    // Two snapshots, so that the log before the older one is trimmed.
    await snapshotAtTail(storage, body(1100));
    expect(disk.paths()).not.toContain(reserve);
    await append(storage, [body(1)]);
    await snapshotAtTail(storage, body(1100));
    disk.capacityBytes += 6000;
    await storage.log.trim(storage.log.tail.slot);
    await settle();
    expect(rooms).toEqual([false, true]);
    expect(disk.paths()).toContain(reserve);
    expect(storage.log.hasDiskSpace).toBe(true);
  });

  test('fails a snapshot without leaving a file', async () => {
    const { disk, opened } = await fullDisk();
    await expect(snapshotAtTail(opened.storage, body(100_000))).rejects.toThrow(/ENOSPC/);
    expect(disk.paths().filter((path) => path.includes('snapshots'))).toEqual([]);
    await append(opened.storage, [body(10)]);
  });

  test('during a log write holds the append until it succeeds', async () => {
    const { disk, clock, rooms, opened } = await fullDisk();
    disk.fault = (operation) => (operation === 'write' ? 'ENOSPC' : null);
    const waiting = append(opened.storage, [body(100), body(50)]);
    await settle();
    expect(rooms).toEqual([false]);
    disk.fault = () => null;
    clock.tick();
    const entries = await waiting;
    const found = await recover(disk.copy());
    expect(found.storage.log.tail.hash).toEqual((entries[1] as LogEntry).hash);
  });

  test('on a copy-on-write file system gives the reserve to in-place appends', async () => {
    const { disk, clock, rooms, opened } = await fullDisk();
    const reserve = '/data/quoll/reserve';
    expect(disk.paths()).toContain(reserve);
    let isFull = false;
    disk.fault = (operation) =>
      operation === 'write' && (isFull || disk.paths().includes(reserve)) ? 'ENOSPC' : null;
    await append(opened.storage, [body(100)]);
    expect(rooms).toEqual([false]);
    expect(opened.storage.log.isExhausted).toBe(false);
    isFull = true;
    const waiting = append(opened.storage, [body(200)]);
    await settle();
    expect(opened.storage.log.isExhausted).toBe(true);
    isFull = false;
    // Enough space for the entry, but not for the reserve.
    disk.capacityBytes = disk.usedBytes();
    clock.tick();
    await waiting;
    expect(rooms).toEqual([false]);
    expect((await recover(disk.copy())).entries).toHaveLength(3);
  });

  test('on the volume of the log alone also gives appends a reserve', async () => {
    const { disk, opened } = await fullDisk({ dataLogDir: '/fast' });
    let isFull = true;
    disk.fault = (operation, path) => {
      if (operation === 'remove' && path === '/fast/quoll/reserve') isFull = false;
      return operation === 'write' && path.startsWith('/fast') && isFull ? 'ENOSPC' : null;
    };
    let isDone = false;
    void append(opened.storage, [body(100)]).then(() => {
      isDone = true;
    });
    await settle();
    expect([isDone, opened.storage.log.isExhausted]).toEqual([true, false]);
  });

  test('does not resume a waiting append after the log is closed', async () => {
    const { disk, clock, opened } = await fullDisk();
    disk.fault = (operation) => (operation === 'write' ? 'ENOSPC' : null);
    void append(opened.storage, [body(100)]);
    await settle();
    disk.fault = () => null;
    clock.tick();
    await opened.storage.close();
    await settle();
    expect((await recover(disk.copy())).entries).toHaveLength(1);
  });

  test('delays a truncation that needs space, as on a copy-on-write file system', async () => {
    const { disk, clock, opened } = await fullDisk();
    const { storage } = opened;
    await append(storage, [body(100), body(200)]);
    disk.fault = (operation, path) =>
      operation === 'write' && path.endsWith('.qlog') ? 'ENOSPC' : null;
    let isDone = false;
    const cutting = cutTail(storage, 2).then(() => {
      isDone = true;
    });
    await settle();
    clock.tick();
    await settle();
    expect(isDone).toBe(false);
    disk.fault = () => null;
    disk.capacityBytes = Number.POSITIVE_INFINITY;
    clock.tick();
    await cutting;
    await append(storage, [body(50)]);
    const found = await recover(disk.copy());
    expect(found.entries.map((entry) => entry.body.length)).toEqual([2000, 50]);
  });

  test('at the last step of a truncation loses no later entries after the retry', async () => {
    const disk = new SimDisk();
    const { storage } = await recover(disk, { reserveBytes: 0 });
    await append(storage, [body(100), body(200)]);
    let updates = 0;
    disk.fault = (operation, path) =>
      operation === 'write' && path.endsWith('superblock.0') && ++updates === 2 ? 'ENOSPC' : null;
    await expect(cutTail(storage, 2)).rejects.toMatchObject({ code: 'ENOSPC' });
    await cutTail(storage, 2);
    await append(storage, [body(50)]);
    const found = await recover(disk.copy());
    expect(found.entries.map((entry) => entry.body.length)).toEqual([100, 50]);
  });

  test('that fails a start leaves no writer that could corrupt the log of the next start', async () => {
    const disk = new SimDisk();
    const clock = new ManualClock();
    const { storage } = await recover(disk, { reserveBytes: 0 });
    await append(storage, [body(100), body(200)]);
    let updates = 0;
    disk.fault = (operation, path) =>
      operation === 'write' &&
      (path.endsWith('.qlog.tmp') || (path.endsWith('superblock.0') && ++updates === 2))
        ? 'ENOSPC'
        : null;
    await expect(cutTail(storage, 2)).rejects.toMatchObject({ code: 'ENOSPC' });
    const left = disk.copy();
    left.fault = disk.fault;
    updates = 0;
    const start = recover(left, { reserveBytes: 0, clock });
    await expect(start).rejects.toMatchObject({ code: 'ENOSPC' });
    left.fault = () => null;
    const next = await recover(left, { reserveBytes: 0 });
    for (let i = 0; i < 4; i++) await append(next.storage, [body(3000)]);
    clock.tick();
    await settle();
    expect((await recover(left.copy())).entries).toHaveLength(5);
  });

  test.each(['superblock.0', '0000000000000000.qlog'])(
    'that fails a start at %s leaves no file open, since starts are retried each second',
    async (name) => {
      const disk = new SimDisk();
      const { storage } = await recover(disk, { reserveBytes: 0 });
      await append(storage, [body(100)]);
      await storage.close();
      let open = 0;
      disk.fault = (operation, path) => {
        open += operation === 'open' ? 1 : operation === 'close' ? -1 : 0;
        return operation === 'write' && path.endsWith(name) ? 'ENOSPC' : null;
      };
      const start = recover(disk, { reserveBytes: 0 });
      await expect(start).rejects.toMatchObject({ code: 'ENOSPC' });
      expect(open).toBe(0);
    },
  );

  test('that fails a start at a directory leaves no write in flight on a closed file', async () => {
    const disk = new SimDisk();
    const { storage } = await recover(disk);
    await append(storage, [body(100)]);
    await storage.close();
    const closed = new Set<string>();
    const late: string[] = [];
    disk.fault = (operation, path) => {
      if (operation === 'open') closed.delete(path);
      if (operation === 'close') closed.add(path);
      if (operation === 'write' && closed.has(path)) late.push(path);
      return operation === 'syncDirectory' && path.endsWith('snapshots') ? 'ENOSPC' : null;
    };
    await expect(recover(disk)).rejects.toMatchObject({ code: 'ENOSPC' });
    await settle();
    expect(late).toEqual([]);
  });
});

describe('a failing disk', () => {
  test('fails the log permanently at the first failed write', async () => {
    const disk = new SimDisk();
    const { storage } = await recover(disk);
    await append(storage, [body(10)]);
    disk.fault = (operation) => (operation === 'write' ? 'EIO' : null);
    await expect(append(storage, [body(20)])).rejects.toThrow(/EIO/);
    disk.fault = () => null;
    const written = disk.contentOf('/data/quoll/log/0000000000000000.qlog');
    await expect(append(storage, [body(20)])).rejects.toThrow(/EIO/);
    expect(disk.contentOf('/data/quoll/log/0000000000000000.qlog')).toEqual(written);
  });

  test('fails the log if the next segment cannot be synced', async () => {
    const disk = new SimDisk();
    const clock = new ManualClock();
    const { storage } = await recover(disk, { clock });
    clock.tick();
    await settle();
    disk.fault = (operation) => (operation === 'sync' ? 'EIO' : null);
    await append(storage, [body(3000)]);
    await append(storage, [body(3000)]);
    await settle();
    await expect(append(storage, [body(3000)])).rejects.toThrow(/EIO/);
  });

  test('that fails a state save leaves no write in flight on a closed file', async () => {
    const disk = new SimDisk();
    const { storage } = await recover(disk);
    const closed = new Set<string>();
    const late: string[] = [];
    // The third copy takes many more writes than the second, which fails.
    disk.shorten = () => 1;
    disk.fault = (operation, path) => {
      if (operation === 'close') closed.add(path);
      if (operation === 'write' && closed.has(path)) late.push(path);
      return operation === 'write' && path.endsWith('superblock.1') ? 'EIO' : null;
    };
    expect(await new Promise((resolve) => storage.saveState(body(99), resolve))).not.toBeNull();
    await storage.close();
    await settle();
    expect(late).toEqual([]);
  });

  test('fails a state save and leaves the old state on the device', async () => {
    const disk = new SimDisk();
    const { storage } = await recover(disk);
    await new Promise((resolve) => storage.saveState(body(9), resolve));
    disk.fault = (operation) => (operation === 'write' ? 'EIO' : null);
    const error = await new Promise((resolve) => storage.saveState(body(30), resolve));
    expect(String(error)).toContain('EIO');
    disk.fault = () => null;
    expect((await recover(disk.reboot(() => 0))).storage.state).toEqual(body(9));
  });
});

test('the first copy of the superblock is durable before another is begun', async () => {
  const answers: (() => void)[] = [];
  let isManual = false;
  const disk = new SimDisk((task) => {
    if (isManual) answers.push(task);
    else queueMicrotask(task);
  });
  const { storage } = await recover(disk);
  await settle();
  const begun: string[] = [];
  disk.fault = (operation, path) => {
    if (operation === 'write') begun.push(path.slice(-1));
    return null;
  };
  isManual = true;
  const saved = new Promise((resolve) => storage.saveState(body(5), resolve));
  await settle();
  expect(begun).toEqual(['0']);
  answers.splice(0).forEach((answer) => {
    answer();
  });
  await settle();
  expect(begun).toEqual(['0', '1', '2']);
  answers.splice(0).forEach((answer) => {
    answer();
  });
  expect(await saved).toBeNull();
});

test('a failed state save and a later one are never confused', async () => {
  const disk = new SimDisk();
  const { storage } = await recover(disk);
  const save = (fill: number): Promise<unknown> =>
    new Promise((resolve) => storage.saveState(new Uint8Array(9).fill(fill), resolve));
  await save(1);
  // Two copies are written, the third is not; then only one.
  disk.fault = (operation, path) =>
    operation === 'write' && path.endsWith('superblock.2') ? 'EIO' : null;
  expect(await save(2)).not.toBeNull();
  disk.fault = (operation, path) =>
    operation === 'write' && !path.endsWith('superblock.0') ? 'EIO' : null;
  expect(await save(3)).not.toBeNull();
  disk.fault = () => null;
  const found = await recover(disk.copy());
  expect(found.storage.state).toEqual(new Uint8Array(9).fill(3));
  const damaged = disk.copy();
  await (await recover(damaged)).storage.close();
  damaged.loseEntry('/data/quoll/superblock.0');
  expect((await recover(damaged)).storage.state).toEqual(new Uint8Array(9).fill(3));
});

test('short writes are completed, wherever they stop', async () => {
  const disk = new SimDisk();
  const { storage } = await recover(disk);
  let turn = 0;
  disk.shorten = (bytes) => Math.max(1, Math.min(bytes, [1, 103, 104, 105, 640][turn++ % 5] ?? 1));
  const bodies = [body(300), new Uint8Array(0), body(1), body(1200), body(77)];
  const written = await append(storage, bodies);
  await append(storage, [body(400)]);
  disk.shorten = (bytes) => bytes;
  const found = await recover(disk.copy());
  expect(found.entries).toHaveLength(6);
  expect(found.entries[4]?.hash).toEqual(written[4]?.hash);
  expect(found.entries.map((entry) => entry.body.length)).toEqual([300, 0, 1, 1200, 77, 400]);
});
