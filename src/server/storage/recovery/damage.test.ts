import { beforeAll, describe, expect, test } from 'vitest';
import { fuzzCount } from '../../../common/base/runs.test-helper.ts';
import { SimDisk } from '../../../common/io/memory/disk.ts';
import { checkStorage } from '../checking/check.ts';
import { StorageError } from '../errors.ts';
import {
  adopt,
  append,
  checksums,
  DATA_DIR,
  entriesBehind,
  install,
  type Recovered,
  random,
  recover,
  snapshotAtTail,
} from '../storage.test-helper.ts';
import type { LogEntry } from '../types.ts';

const SAMPLES = fuzzCount(400);

let disk: SimDisk;
let entries: readonly LogEntry[];
let logFiles: string[];

beforeAll(async () => {
  disk = new SimDisk();
  const choose = random(5);
  const { storage } = await recover(disk);
  for (let i = 0; i < 12; i++) {
    const bodies = Array.from({ length: 1 + (i % 3) }, () => {
      const bytes = new Uint8Array(choose(900));
      for (let at = 0; at < bytes.length; at++) bytes[at] = choose(256);
      return bytes;
    });
    await append(storage, bodies);
  }
  await storage.close();
  disk = disk.copy();
  entries = (await recover(disk.copy())).entries;
  logFiles = disk.paths().filter((path) => path.endsWith('.qlog'));
  expect(logFiles.length).toBeGreaterThan(2);
  expect(entries).toHaveLength(24);
});

/** The newest segment with records. */
function lastUsed(on: SimDisk = disk): string {
  const isUsed = (path: string): boolean =>
    path.endsWith('.qlog') &&
    on
      .contentOf(path)
      .subarray(512)
      .some((byte) => byte > 0);
  return on.paths().filter(isUsed).at(-1) as string;
}

async function outcomeOf(damaged: SimDisk): Promise<Recovered | StorageError> {
  try {
    return await recover(damaged);
  } catch (error) {
    if (error instanceof StorageError) return error;
    throw error;
  }
}

function expectSame(found: Recovered): void {
  expect(found.entries.map((entry) => entry.slot)).toEqual(entries.map((entry) => entry.slot));
  found.entries.forEach((entry, i) => {
    expect(Buffer.compare(entry.hash, (entries[i] as LogEntry).hash)).toBe(0);
    expect(Buffer.compare(entry.body, (entries[i] as LogEntry).body)).toBe(0);
  });
}

/** Accepting the loss keeps a prefix, saves the rest in `*.lost` files, and allows appends. */
async function expectCutHelps(damaged: SimDisk, fewest: number): Promise<void> {
  const cut = await recover(damaged, { acceptLoss: true });
  expect(cut.storage.report.lossFiles.length).toBeGreaterThan(0);
  for (const path of cut.storage.report.lossFiles) expect(damaged.paths()).toContain(path);
  expect(cut.entries.length).toBeGreaterThanOrEqual(fewest);
  cut.entries.forEach((entry, i) => {
    expect(Buffer.compare(entry.hash, (entries[i] as LogEntry).hash)).toBe(0);
  });
  const more = await append(cut.storage, [new Uint8Array(100).fill(1)]);
  await cut.storage.close();
  const again = await recover(damaged);
  expect(again.storage.log.tail.hash).toEqual(more[0]?.hash);
}

describe('a flipped bit in the log', () => {
  test('is reported as corruption or is harmless; no entry is lost or altered', async () => {
    const choose = random(77);
    let refused = 0;
    for (let i = 0; i < SAMPLES; i++) {
      const damaged = disk.copy();
      const file = logFiles[choose(logFiles.length)] as string;
      damaged.flipBit(file, choose(damaged.contentOf(file).length * 8));
      const report = await checkStorage(damaged.copy(), { checksums, dataDir: DATA_DIR });
      const outcome = await outcomeOf(damaged.copy());
      const isFatal = report.problems.some((problem) => problem.isFatal);
      expect(isFatal).toBe(outcome instanceof StorageError);
      if (!(outcome instanceof StorageError)) {
        expectSame(outcome);
        continue;
      }
      refused++;
      expect(outcome.file).toBe(file);
      expect(outcome.message).toContain(`quoll check --accept-loss ${DATA_DIR}`);
      if (i % 10 === 0) await expectCutHelps(damaged, 0);
    }
    expect(refused).toBeGreaterThan(SAMPLES / 4);
  });

  test('in the body of the very last record is corruption, not a torn write', async () => {
    const damaged = disk.copy();
    const used = damaged.contentOf(lastUsed()).findLastIndex((byte) => byte !== 0);
    damaged.flipBit(lastUsed(), used * 8 - 40);
    const outcome = await outcomeOf(damaged.copy());
    expect(outcome).toBeInstanceOf(StorageError);
    expect((outcome as StorageError).kind).toBe('damage');
    expect((outcome as StorageError).slot).toBe(24);
    await expectCutHelps(damaged, 23);
  });
});

test('a flipped bit next to sectors that were written as zeros is corruption, not a torn write', async () => {
  const damaged = new SimDisk();
  const { storage } = await recover(damaged);
  const zeros = new Uint8Array(2000);
  zeros[1990] = 1;
  await append(storage, [zeros]);
  const copy = damaged.copy();
  const file = '/data/quoll/log/0000000000000000.qlog';
  const at = copy.contentOf(file).lastIndexOf(1);
  copy.flipBit(file, at * 8 + 3);
  expect(await outcomeOf(copy)).toMatchObject({ kind: 'damage', slot: 1 });
});

test('a last record that lacks its last sector is torn, also if that held a single bit', async () => {
  const damaged = new SimDisk();
  const { storage } = await recover(damaged);
  // The flags at the end of a create may have a sector to themselves.
  const body = new Uint8Array(1_440).fill(0xff, 0, 1_432);
  body[1_439] = 4;
  await append(storage, [body]);
  const file = '/data/quoll/log/0000000000000000.qlog';
  const at = damaged.contentOf(file).lastIndexOf(4);
  expect(at % 512).toBe(7);
  damaged.zeroRange(file, at - 7, at + 505);
  expect(await outcomeOf(damaged.copy())).not.toBeInstanceOf(StorageError);
});

describe('zeros where records were', () => {
  test('are corruption if later records follow', async () => {
    for (const [from, to] of [
      [512, 1024],
      [512, 4096],
      [1024, 1536],
    ] as const) {
      const damaged = disk.copy();
      damaged.zeroRange(logFiles[0] as string, from, to);
      const outcome = await outcomeOf(damaged.copy());
      expect(outcome).toBeInstanceOf(StorageError);
      await expectCutHelps(damaged, 0);
    }
  });
});

describe('log segments', () => {
  test('a missing segment between others is reported by name', async () => {
    const damaged = disk.copy();
    damaged.loseEntry(logFiles[1] as string);
    const outcome = await outcomeOf(damaged.copy());
    expect((outcome as StorageError).message).toContain(`${logFiles[1]}, slot`);
    expect((outcome as StorageError).message).toContain('the segment is missing');
    await expectCutHelps(damaged, 3);
  });

  test('a missing first segment is detected by its slots', async () => {
    const damaged = disk.copy();
    damaged.loseEntry(logFiles[0] as string);
    const outcome = await outcomeOf(damaged);
    expect((outcome as StorageError).kind).toBe('stale');
    expect((outcome as StorageError).slot).toBe(1);
  });

  test('a missing last used segment is detected by the empty ones after it', async () => {
    const damaged = disk.copy();
    damaged.loseEntry(lastUsed());
    const outcome = await outcomeOf(damaged.copy());
    expect((outcome as StorageError).message).toContain('the segment is missing');
    await expectCutHelps(damaged, 3);
  });

  test('a used segment without an empty successor shows that one was lost', async () => {
    const damaged = disk.copy();
    for (const file of logFiles) if (file > lastUsed()) damaged.loseEntry(file);
    const outcome = await outcomeOf(damaged.copy());
    expect((outcome as StorageError).message).toContain('the last segment is missing');
    const cut = await recover(damaged, { acceptLoss: true });
    expectSame(cut);
    await append(cut.storage, [new Uint8Array(10)]);
    await cut.storage.close();
    expect((await recover(damaged)).entries).toHaveLength(25);
  });

  test('an empty file or a truncated header is corruption', async () => {
    for (const size of [0, 100, 511]) {
      const damaged = disk.copy();
      damaged.truncate(logFiles[1] as string, size);
      const outcome = await outcomeOf(damaged.copy());
      expect((outcome as StorageError).file).toBe(logFiles[1]);
      await expectCutHelps(damaged, 3);
    }
  });

  test('a file that ends within its last record is a torn write', async () => {
    const damaged = disk.copy();
    const last = lastUsed();
    const used = damaged.contentOf(last).findLastIndex((byte) => byte !== 0);
    damaged.truncate(last, used - 3);
    const found = await recover(damaged);
    expect(found.entries).toHaveLength(23);
    expect(found.storage.report.warnings.join()).toContain('had not been acknowledged');
  });

  test('a log without any segment is not taken for an empty one', async () => {
    const damaged = disk.copy();
    for (const file of logFiles) damaged.loseEntry(file);
    const outcome = await outcomeOf(damaged);
    expect((outcome as StorageError).message).toContain('is dataLogDir mounted?');
  });

  test('a log whose disk returns after it was replaced is refused', async () => {
    const machine = disk.copy();
    for (const file of logFiles) machine.loseEntry(file);
    // Without its disk, the member starts a new log, and peers restore the acknowledged entries.
    const { storage } = await recover(machine, { repair: true });
    const adoption = { fromSlot: storage.log.tail.slot + 1, state: new Uint8Array(9) };
    await adopt(storage, { ...adoption, entries, decidedSlot: 0, clearsCorruption: true });
    await append(storage, [new Uint8Array(10)]);
    await storage.close();
    expect((await recover(machine.copy())).entries).toHaveLength(entries.length + 1);
    await mountLog(machine, disk);
    const { problems } = await checkStorage(machine, { checksums, dataDir: DATA_DIR });
    expect(problems).toMatchObject([
      { isFatal: true, what: expect.stringMatching(/abandoned log/) },
    ]);
    expect((await outcomeOf(machine.copy())) as StorageError).toMatchObject({ kind: 'damage' });
    expect((await recover(machine, { repair: true })).storage.isCorrupt).toBe(true);
  });

  test('a log whose disk returns before a repair is accepted', async () => {
    const machine = disk.copy();
    for (const file of logFiles) machine.loseEntry(file);
    // If all members started without that disk, none has restored any entry.
    const { storage } = await recover(machine, { repair: true });
    await append(storage, [new Uint8Array(9)]);
    await storage.close();
    const without = machine.copy();
    expect((await recover(without, { repair: true })).storage.log.tail.slot).toBe(1);
    await mountLog(machine, disk);
    expectSame(await recover(machine.copy(), { repair: true }));
    const { problems } = await checkStorage(machine, { checksums, dataDir: DATA_DIR });
    expect(problems).toEqual([]);
    const found = await recover(machine, { repair: true });
    expectSame(found);
    expect([found.storage.isCorrupt, found.storage.report.lossFiles]).toEqual([false, []]);
    await found.storage.close();
    expectSame(await recover(machine.copy()));
    // The substitute log is no longer valid.
    await mountLog(machine, without);
    expect((await outcomeOf(machine)) as StorageError).toMatchObject({
      what: expect.stringMatching(/abandoned log/),
    });
  });

  test('a segment of another history breaks the hash chain', async () => {
    const damaged = disk.copy();
    const other = new SimDisk();
    const { storage } = await recover(other);
    const [first] = entriesBehind(storage.log.tail, [new Uint8Array(3).fill(1)]);
    await append(storage, [(first as LogEntry).body]);
    damaged.flipBit(logFiles[0] as string, 0);
    const content = other.contentOf(logFiles[0] as string);
    damaged.flipBit(logFiles[0] as string, 0);
    await replace(damaged, logFiles[0] as string, content);
    const outcome = await outcomeOf(damaged);
    expect(outcome).toBeInstanceOf(StorageError);
  });
});

/** Replaces the log's disk with another one. */
async function mountLog(machine: SimDisk, source: SimDisk): Promise<void> {
  const isLog = (path: string): boolean => path.endsWith('.qlog');
  for (const path of machine.paths().filter(isLog)) machine.loseEntry(path);
  for (const path of source.paths().filter(isLog)) {
    await place(machine, path, source.contentOf(path));
  }
}

async function replace(target: SimDisk, path: string, content: Uint8Array): Promise<void> {
  await target.remove(path);
  await place(target, path, content);
}

async function place(target: SimDisk, path: string, content: Uint8Array): Promise<void> {
  const file = await target.open(path, 'create');
  await new Promise<void>((resolve) => file.write([content], 0, () => resolve()));
  await file.sync();
}

describe('the superblock', () => {
  test('is usable while one copy is intact, and the others are repaired', async () => {
    const damaged = disk.copy();
    damaged.flipBit('/data/quoll/superblock.0', 77);
    damaged.loseEntry('/data/quoll/superblock.2');
    const { storage } = await recover(damaged);
    expect(storage.report.warnings).toHaveLength(2);
    const copies = [0, 1, 2].map((copy) => damaged.contentOf(`/data/quoll/superblock.${copy}`));
    expect(copies[0]).toEqual(copies[1]);
    expect(copies[2]).toEqual(copies[1]);
  });

  test('is rewritten if a copy is on a bad sector', async () => {
    const damaged = disk.copy();
    const bad = '/data/quoll/superblock.1';
    damaged.fault = (operation, path) => (operation === 'read' && path === bad ? 'EIO' : null);
    const { storage } = await recover(damaged);
    expect(storage.report.warnings).toEqual([expect.stringContaining(`could not read ${bad}`)]);
    expect(damaged.contentOf(bad)).toEqual(damaged.contentOf('/data/quoll/superblock.0'));
    const unreadable = damaged.copy();
    unreadable.fault = (operation) => (operation === 'read' ? 'EIO' : null);
    await expect(recover(unreadable)).rejects.toThrow(/no copy of the superblock can be read/);
  });

  test('is never recreated if all copies are lost', async () => {
    const flipped = disk.copy();
    for (const copy of [0, 1, 2]) flipped.flipBit(`/data/quoll/superblock.${copy}`, 99);
    await expect(recover(flipped)).rejects.toThrow(/no copy of the superblock can be read/);
    const lost = disk.copy();
    for (const copy of [0, 1, 2]) lost.loseEntry(`/data/quoll/superblock.${copy}`);
    await expect(recover(lost)).rejects.toThrow(/contains data .* but no superblock/);
  });

  test('is refused if one copy belongs to another replica', async () => {
    const other = new SimDisk();
    const identity = { clusterId: new Uint8Array(16).fill(1), replicaId: new Uint8Array(16) };
    await recover(other, { identityIfEmpty: identity });
    const mixed = disk.copy();
    await replace(mixed, '/data/quoll/superblock.1', other.contentOf('/data/quoll/superblock.1'));
    await expect(recover(mixed)).rejects.toThrow(
      /superblock.1: .* superblock.0 and superblock.2 belong to different replicas/,
    );
  });
});

describe('snapshots and the log', () => {
  async function withSnapshots(): Promise<SimDisk> {
    const fresh = disk.copy();
    const { storage } = await recover(fresh);
    for (const fill of [1, 2, 3]) {
      await snapshotAtTail(storage, new Uint8Array(1000).fill(fill));
      await append(storage, [new Uint8Array(2000).fill(fill)]);
    }
    await storage.close();
    return fresh.copy();
  }

  test('a corrupt snapshot falls back to the previous one, with a warning that names it', async () => {
    const whole = await withSnapshots();
    const newest = whole.paths().filter((path) => path.endsWith('.qsnap'))[2] as string;
    const choose = random(3);
    for (let i = 0; i < 60; i++) {
      const damaged = whole.copy();
      damaged.flipBit(newest, choose(damaged.contentOf(newest).length * 8));
      const report = await checkStorage(damaged.copy(), { checksums, dataDir: DATA_DIR });
      expect(report.problems.some((problem) => problem.file === newest)).toBe(true);
      const found = await recover(damaged);
      expect(found.snapshotSlot).toBe(25);
      expect(found.snapshotBytes).toEqual(new Uint8Array(1000).fill(2));
      expect(found.entries.map((entry) => entry.slot)).toEqual([26, 27]);
      expect(found.storage.report.warnings.join()).toContain(newest);
    }
  });

  test('a snapshot on a bad sector falls back as well, wherever that is', async () => {
    const whole = await withSnapshots();
    const newest = whole.paths().filter((path) => path.endsWith('.qsnap'))[2] as string;
    for (let good = 0; good < 5; good++) {
      const damaged = whole.copy();
      let reads = 0;
      damaged.fault = (operation, path) =>
        operation === 'read' && path === newest && reads++ >= good ? 'EIO' : null;
      const found = await recover(damaged, { repair: true });
      expect(found.snapshotSlot).toBe(25);
      expect(found.entries.map((entry) => entry.slot)).toEqual([26, 27]);
      reads = 5;
      const report = await checkStorage(damaged, { checksums, dataDir: DATA_DIR });
      expect(report.problems).toMatchObject([{ file: newest, isFatal: false }]);
    }
  });

  test('a temporarily unreadable snapshot does not cause the log to be truncated', async () => {
    const target = disk.copy();
    const { storage } = await recover(target);
    const peer = await recover(new SimDisk());
    const header = { slot: 900, hash: new Uint8Array(32).fill(4), zxid: 1 };
    await peer.storage.writeSnapshot(header, { next: () => null });
    await install(peer.storage, storage);
    await append(storage, [new Uint8Array(7)]);
    const hanging = target.copy();
    hanging.fault = (operation, path) =>
      operation === 'read' && path.endsWith('.qsnap') ? 'EIO' : null;
    await expect(recover(hanging, { repair: true })).rejects.toThrow(/could not read .*qsnap/);
    hanging.fault = () => null;
    const found = await recover(hanging, { repair: true });
    expect([found.entries.length, found.storage.isCorrupt]).toEqual([1, false]);
  });

  test('a bad sector in an old snapshot does not keep a member from having its log repaired', async () => {
    const damaged = await withSnapshots();
    const [oldest] = damaged.paths().filter((path) => path.endsWith('.qsnap'));
    const used = damaged.contentOf(lastUsed(damaged)).findLastIndex((byte) => byte !== 0);
    damaged.flipBit(lastUsed(damaged), used * 8 - 40);
    damaged.fault = (operation, path) => (operation === 'read' && path === oldest ? 'EIO' : null);
    const found = await recover(damaged, { repair: true });
    expect([found.snapshotSlot, found.storage.isCorrupt]).toEqual([26, true]);
  });

  test('a trimmed log is stale if every snapshot is corrupt', async () => {
    const damaged = await withSnapshots();
    for (const path of damaged.paths()) if (path.endsWith('.qsnap')) damaged.flipBit(path, 400);
    const outcome = await outcomeOf(damaged);
    expect((outcome as StorageError).kind).toBe('stale');
    expect((outcome as StorageError).message).toContain('a start without a snapshot');
  });

  test('a log that ends before its own snapshot is corrupt', async () => {
    const damaged = disk.copy();
    const { storage } = await recover(damaged);
    await append(storage, [new Uint8Array(2500).fill(1)]);
    await snapshotAtTail(storage, new Uint8Array(100).fill(1));
    const holder = lastUsed(damaged);
    const lost = damaged.copy();
    lost.zeroRange(holder, 512, lost.contentOf(holder).length);
    const outcome = await outcomeOf(lost.copy());
    expect((outcome as StorageError).message).toMatch(/ends at slot \d+, before the snapshot/);
    const cut = await recover(lost, { acceptLoss: true });
    expect(cut.storage.log.tail.slot).toBe(25);
    await append(cut.storage, [new Uint8Array(1)]);
  });

  test("a peer's snapshot may be ahead of the log, which is then reset", async () => {
    const target = disk.copy();
    const { storage } = await recover(target);
    const hash = new Uint8Array(32).fill(4);
    const peer = await recover(new SimDisk());
    await peer.storage.writeSnapshot({ slot: 900, hash, zxid: 1 }, { next: () => null });
    await install(peer.storage, storage);
    const again = await recover(target.copy());
    expect(again.storage.log.tail).toMatchObject({ slot: 900, hash });
    expect(again.entries).toHaveLength(0);
    const more = await append(again.storage, [new Uint8Array(7)]);
    expect(more[0]?.slot).toBe(901);
  });

  test('a snapshot of another history than the log is refused', async () => {
    const target = disk.copy();
    const { storage } = await recover(target);
    const header = { slot: 20, hash: new Uint8Array(32), zxid: 1 };
    await storage.writeSnapshot(header, { next: () => null });
    await expect(recover(target.copy())).rejects.toThrow(
      /does not match the last entry of .*qsnap/,
    );
  });

  test('a peer gets a snapshot instead of corrupt entries', async () => {
    const damaged = disk.copy();
    const { storage } = await recover(damaged);
    damaged.flipBit(logFiles[0] as string, 8 * 530);
    expect(await storage.readLog(1, 100)).toBeNull();
  });

  test('a peer gets a snapshot instead of a missing segment', async () => {
    const damaged = disk.copy();
    const { storage } = await recover(damaged);
    await damaged.remove(logFiles[0] as string);
    expect(await storage.readLog(1, 100)).toBeNull();
  });

  test('a peer gets the previous snapshot if the newest is missing, which is then forgotten', async () => {
    const target = new SimDisk();
    const { storage } = await recover(target);
    for (let i = 0; i < 2; i++) {
      await append(storage, [new Uint8Array(100)]);
      await snapshotAtTail(storage, new Uint8Array(100));
    }
    const newest = storage.snapshots.list().at(-1)?.file as string;
    await target.remove(newest);
    expect(await storage.openNewestSnapshot()).toMatchObject({ slot: 1 });
    expect(storage.snapshots.newestSlot).toBe(1);
  });

  test('a snapshot of another history can replace a log of any length', async () => {
    const target = new SimDisk();
    const sizes = { segmentBytesFirst: 1_600_000, segmentBytesMax: 1_600_000 };
    const { storage } = await recover(target, sizes);
    // Reaching the last slot takes more than one read of the second segment.
    for (let i = 0; i < 10; i++) await append(storage, [new Uint8Array(300_000).fill(i)]);
    const hash = new Uint8Array(32).fill(4);
    await storage.writeSnapshot({ slot: 10, hash, zxid: 1 }, { next: () => null });
    await storage.close();
    await expect(recover(target, sizes)).rejects.toThrow(
      /does not match the last entry of .*qsnap/,
    );
    const cut = await recover(target, { ...sizes, acceptLoss: true });
    expect(cut.storage.log.tail).toMatchObject({ slot: 10, hash });
  });
});
