import { expect, it } from 'vitest';
import { DiskUsage } from './disk-usage.ts';

const MIB = 2 ** 20;

function usageOf(volume: object, bytes = 0): DiskUsage {
  const measured = { bytes, volume, sample: async () => {} };
  return new DiskUsage({ dataDir: '/d', dataLogDir: '/d' } as never, () => measured as never);
}

const codesOf = (usage: DiskUsage, treeBytes = 0) =>
  usage.conditions(treeBytes).map(({ code }) => code);

it.each([
  [3e9, 3e8, 0, []],
  [1e9, 9e7, 0, ['low-disk']],
  [1e12, 2e9, 0, []],
  [1e12, 2e9, 1e9, ['low-disk']],
])('of %d bytes, with %d free and %d used, reports %j', (totalBytes, freeBytes, used, codes) => {
  expect(codesOf(usageOf({ totalBytes, freeBytes }, used))).toEqual(codes);
});

it.each([
  [2_256, []],
  [2_255, ['low-snapshot-space']],
  [100, ['low-disk']],
])('with a tree of 1,000 MiB and %i MiB free, reports %j', (freeMiB, codes) => {
  const volume = { freeBytes: freeMiB * MIB, totalBytes: 5_000 * MIB };
  expect(codesOf(usageOf(volume), 1_000 * MIB)).toEqual(codes);
});

it('counts the history for undo as free space', async () => {
  const usage = usageOf({ totalBytes: 3e9, freeBytes: 1e8 }, 2e9);
  expect(codesOf(usage)).toEqual(['low-disk']);
  const reclaimableBytes = { snapshots: 1e9, log: 1e9 };
  usage.sample({ snapshots: {}, reclaimableBytes, undoBytes: 1e9 } as never, 1);
  await expect.poll(() => codesOf(usage)).toEqual([]);
});

it('gives the free space that the table shows, apart from the history for undo', async () => {
  const usage = usageOf({ totalBytes: 2 ** 33, freeBytes: 100 * MIB });
  const reclaimableBytes = { snapshots: 200 * MIB, log: 200 * MIB };
  usage.sample({ snapshots: {}, reclaimableBytes, undoBytes: 200 * MIB } as never, 1);
  await expect
    .poll(() => usage.conditions(0)[0]?.detail)
    .toBe('100 MiB free, and 200 MiB of history for undo');
});
