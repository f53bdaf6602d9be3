import { describe, expect, it } from 'vitest';
import type { ObjectStore } from '../io/object-store.ts';
import { Archive } from './archive.ts';
import { indexAt, lineageOf } from './lineage.ts';
import { GENESIS, indexObject, originKey } from './names.ts';
import type { Objects } from './objects.ts';
import { RevealedStore } from './revealed-store.ts';

const ORIGINAL = 'a'.repeat(32);
const RESTORED = 'b'.repeat(32);
const dateOf = (day: number) => Date.UTC(2026, 0, day);
const pointAt = (slot: number) => ({ ...GENESIS, slot });

/** The day in a name, and the day of its upload by the store's clock. */
type Days = number | [number, number];

function upload(days: Days, keyOf: (writtenMs: number) => string) {
  const [written, stored] = typeof days === 'number' ? [days, days] : days;
  return { key: keyOf(dateOf(written)), id: '1', storedMs: dateOf(stored) };
}

function logKey(cluster: string, slot: number, writtenMs: number) {
  return indexObject(cluster, {
    kind: 'log',
    from: pointAt(slot),
    to: pointAt(slot + 1),
    zxid: slot + 1,
    timeMs: 0,
    epoch: 0,
    writtenMs,
    writer: '1',
    serverId: 1,
    keyId: '00',
    bytes: 1,
    partBytes: 0,
    retentionMs: 1e9,
  }).key;
}

/** An ensemble that has uploaded `logs`, and one that was restored from it on the day `origin`. */
async function read(kind: string, logs: Days[], origin: Days, today: number, storeToday = today) {
  const uploads = [
    ...logs.map((days, slot) => upload(days, (atMs) => logKey(ORIGINAL, slot, atMs))),
    upload(origin, (atMs) => logKey(RESTORED, 0, atMs)),
    upload(origin, (sinceMs) => originKey(RESTORED, { parent: ORIGINAL, sinceMs })),
  ];
  const list = async (directory: string) => ({
    versions: uploads
      .filter(({ key }) => key.startsWith(directory))
      .map((one) => (kind === 'bucket' ? one : { ...one, storedMs: undefined })),
    nowMs: kind === 'bucket' ? dateOf(storeToday) : undefined,
    next: null,
  });
  const store = await RevealedStore.open({ firstVersions: { list } } as unknown as ObjectStore);
  return Archive.read({ store, io: {} } as unknown as Objects, dateOf(today));
}

describe('in a bucket', () => {
  it.each([5, 10, 40])('a name that was 8 days ahead changes nothing on day %i', async (today) => {
    const archive = await read('bucket', [1, [10, 2]], 4, today);
    expect(archive.choose().cluster).toBe(RESTORED);
    expect(archive.choose('a').writtenMs).toBe(dateOf(2));
  });

  it('a rehearsal whose clock was ahead does not replace the original', async () => {
    expect((await read('bucket', [1, 4], [10, 2], 5)).candidates).toHaveLength(2);
  });

  it('a time after a restore with a clock that was ahead is in the new history', async () => {
    const lineage = lineageOf(await read('bucket', [1], [10, 2], 40), undefined);
    expect(lineage[indexAt(lineage, { timeMs: dateOf(3) })]?.cluster).toBe(RESTORED);
  });

  it('a store whose clock is behind does not make a running ensemble look stopped', async () => {
    const archive = await read('bucket', [1, [5, -25]], 2, 5, -25);
    expect(archive.candidates).toHaveLength(2);
    expect(archive.isExtended(archive.choose('a'), dateOf(5))).toBe(true);
  });

  it('the dates of a copy change nothing', async () => {
    expect((await read('bucket', [[1, 9]], [2, 8], 10)).choose().cluster).toBe(RESTORED);
  });
});

describe('in a directory', () => {
  it('a later object corrects a date in the future', async () => {
    expect((await read('directory', [1, 10, 3], 4, 5)).choose().cluster).toBe(RESTORED);
  });

  it('an origin in the future replaces nothing by its date alone', async () => {
    expect((await read('directory', [1, 4], 10, 5)).candidates).toHaveLength(2);
  });

  it('an ensemble whose clock is still ahead stays active', async () => {
    const archive = await read('directory', [1, 13], 4, 5);
    expect(archive.isExtended(archive.choose('a'), dateOf(5))).toBe(true);
  });

  it.each([5, -25])(
    'a clock that is behind does not select a rehearsal (day %i)',
    async (today) => {
      expect((await read('directory', [1, 3, -26], 2, today)).candidates).toHaveLength(2);
    },
  );
});
