import { expect, test } from 'vitest';
import { viewOf } from '../../common/base/bytes.ts';
import { fuzzCount } from '../../common/base/runs.test-helper.ts';
import { SimDisk } from '../../common/io/memory/disk.ts';
import { StorageError } from './errors.ts';
import { writeAll } from './files.ts';
import {
  encodeHeader,
  GENESIS_HASH,
  headerOffset,
  RECORD_HEADER_BYTES,
  RecordHeader,
  zeroSectors,
} from './log/record.ts';
import { SegmentScan } from './log/scan.ts';
import { readSnapshotInfo } from './snapshots/snapshot-file.ts';
import { readSlices } from './snapshots/snapshot-reader.ts';
import {
  checksums,
  entriesBehind,
  joined,
  random,
  snapshotsIn,
  sourceOf,
} from './storage.test-helper.ts';
import { decodeSuperblock, EMPTY_CONTENT, encodeSuperblock } from './superblock/superblock.ts';

const COUNT = fuzzCount(500);
const CLUSTER = new Uint8Array(16).fill(3);

/** Corrupts bytes: flips bits, overwrites ranges, truncates or duplicates. */
function mangle(bytes: Uint8Array, choose: (below: number) => number): Uint8Array {
  const mangled = bytes.slice();
  for (let i = choose(4); i >= 0 && mangled.length > 0; i--) {
    const at = choose(mangled.length);
    const to = Math.min(mangled.length, at + choose(40));
    const kind = choose(5);
    if (kind === 0) mangled[at] = (mangled[at] as number) ^ (1 << choose(8));
    if (kind === 1) mangled.fill(choose(2) * 255, at, to);
    if (kind === 2) mangled.copyWithin(choose(mangled.length), at, to);
    if (kind === 3) return joined([mangled, mangled.subarray(at, to)]);
    if (kind === 4) return mangled.slice(0, at);
  }
  return mangled;
}

function noise(choose: (below: number) => number): Uint8Array {
  return Uint8Array.from({ length: choose(300) }, () => choose(256));
}

test('a superblock decodes to what was encoded, or to an error', () => {
  const choose = random(11);
  for (let i = 0; i < COUNT; i++) {
    const health = choose(3);
    const block = {
      sequence: choose(1000) * 4_294_967_296 + choose(1000),
      clusterId: CLUSTER,
      replicaId: new Uint8Array(16).fill(choose(256)),
      state: noise(choose),
      isCorrupt: health > 0,
      isLogAbsent: health > 1,
      logGeneration: choose(2 ** 21),
      logStart: { segment: choose(1000), slot: choose(1000) },
      installSlot: choose(2) * choose(1000),
      adoption:
        choose(2) === 0
          ? null
          : {
              fromSlot: 1 + choose(9),
              lastSlot: choose(99),
              staged: choose(9),
              cutSegment: choose(9),
              cutOffset: choose(9000),
            },
    };
    const bytes = encodeSuperblock(checksums, block);
    expect(decodeSuperblock(checksums, bytes)).toEqual(block);
    const mangled = mangle(bytes, choose);
    const decoded = decodeSuperblock(checksums, mangled);
    if (typeof decoded !== 'string') expect(decoded).toEqual(block);
    expect(typeof decodeSuperblock(checksums, noise(choose))).toBe('string');
  }
});

test('a superblock of format 1 is read as having no pending operation', () => {
  const block = {
    ...EMPTY_CONTENT,
    sequence: 7,
    clusterId: CLUSTER,
    replicaId: new Uint8Array(16).fill(9),
    state: new Uint8Array(70).fill(5),
  };
  const second = encodeSuperblock(checksums, block);
  const bytes = joined([second.subarray(0, 64), block.state]);
  const view = viewOf(bytes);
  view.setUint32(8, 1);
  view.setUint32(60, 0);
  view.setUint32(0, checksums.crc32(bytes, 4, 64, 0));
  expect(decodeSuperblock(checksums, bytes)).toEqual(block);
  expect(decodeSuperblock(checksums, bytes.subarray(0, 100))).toBe('the file is truncated');
});

test('a record header decodes to what was encoded, or not at all', () => {
  const choose = random(12);
  const header = new RecordHeader();
  for (let i = 0; i < COUNT; i++) {
    const tail = { slot: choose(2 ** 30) * 1024, hash: new Uint8Array(32).fill(choose(256)) };
    const [entry] = entriesBehind(tail, [noise(choose)]);
    if (entry === undefined) continue;
    const bytes = new Uint8Array(RECORD_HEADER_BYTES);
    const place = {
      clusterId: CLUSTER,
      previousHash: tail.hash,
      offset: 1024,
      writeOffset: 512,
      decidedSlot: 7,
    };
    encodeHeader(checksums, viewOf(bytes), bytes, 0, entry, place);
    expect(header.decode(checksums, viewOf(bytes), bytes, 0)).toBe(true);
    const { slot, round, replica, bodyLength, inWrite } = header;
    expect({ slot, round, replica, bodyLength, inWrite }).toEqual({
      slot: entry.slot,
      round: 3,
      replica: 1,
      bodyLength: entry.body.length,
      inWrite: 512,
    });
    const mangled = joined([mangle(bytes, choose), new Uint8Array(RECORD_HEADER_BYTES)]);
    const isIntact = Buffer.compare(mangled.subarray(0, bytes.length), bytes) === 0;
    expect(header.decode(checksums, viewOf(mangled), mangled, 0)).toBe(isIntact);
  }
});

test('no header crosses a sector, and none overlaps the record before it', () => {
  for (let end = 0; end < 2048; end++) {
    const at = headerOffset(end);
    expect(at).toBeGreaterThanOrEqual(end);
    expect(at % 8).toBe(0);
    expect(Math.floor(at / 512)).toBe(Math.floor((at + RECORD_HEADER_BYTES - 1) / 512));
  }
});

test('zero sectors are counted by their position in the file', () => {
  // Header at 512: the body begins at 616 in the file, so its first own sector at 1024.
  const body = new Uint8Array(408 + 512 + 512 + 10);
  expect(zeroSectors(body, 0, body.length, 512)).toBe(3);
  body[408 + 511] = 1;
  expect(zeroSectors(body, 0, body.length, 512)).toBe(2);
  body[body.length - 1] = 1;
  expect(zeroSectors(body, 0, body.length, 512)).toBe(1);
  // A header that ends where a sector does leaves the whole next sector to the body.
  expect(zeroSectors(new Uint8Array(5), 0, 5, 512 - RECORD_HEADER_BYTES)).toBe(1);
});

test('a scan of any bytes terminates, and yields only what was written', async () => {
  const choose = random(13);
  const entries = entriesBehind(
    { slot: 0, hash: GENESIS_HASH },
    Array.from({ length: 6 }, () => noise(choose)),
  );
  const image = new Uint8Array(4096);
  let end = 512;
  let previousHash: Uint8Array = GENESIS_HASH;
  for (const entry of entries) {
    const offset = headerOffset(end);
    const place = { clusterId: CLUSTER, previousHash, offset, writeOffset: offset, decidedSlot: 0 };
    encodeHeader(checksums, viewOf(image), image, offset, entry, place);
    image.set(entry.body, offset + RECORD_HEADER_BYTES);
    end = offset + RECORD_HEADER_BYTES + entry.body.length;
    previousHash = entry.hash;
  }
  for (let i = 0; i < COUNT / 4; i++) {
    const disk = new SimDisk();
    const file = await disk.open('/f', 'create');
    const bytes = i === 0 ? image : mangle(image, choose);
    await writeAll(file, [bytes], 0);
    const to = choose(3) === 0 ? bytes.length + choose(600) : bytes.length;
    const previous = { slot: 0, hash: GENESIS_HASH };
    const read = async (extra) => {
      const range = { from: 512, to: Math.max(512, to), previous };
      const scan = new SegmentScan({ file, checksums, clusterId: CLUSTER, ...range, ...extra });
      const found = [];
      for (let next = await scan.next(); next !== null; next = await scan.next())
        found.push(...next);
      return { scan, found };
    };
    const { scan, found } = await read({});
    const ahead = await read({ readsAhead: true, blockBytes: 1 + choose(2_000) });
    expect([ahead.scan.end, ahead.scan.offset]).toEqual([scan.end, scan.offset]);
    expect(ahead.found.map(({ hash }) => hash)).toEqual(found.map(({ hash }) => hash));
    expect(scan.end).not.toBeNull();
    for (const { slot, hash } of found) expect(hash).toEqual(entries[slot - 1]?.hash);
    if (i === 0) expect(found).toHaveLength(6);
  }
});

test('a snapshot yields the slices that were written, or throws for corruption', async () => {
  const choose = random(14);
  for (let i = 0; i < COUNT / 20; i++) {
    const disk = new SimDisk();
    const snapshots = await snapshotsIn(disk, CLUSTER);
    // Sometimes larger than the read-ahead.
    const length = i % 20 === 4 ? 9_000_000 : choose(3) * 200_000;
    const content = new Uint8Array(length + choose(500)).map((_, at) => at * 7 + (at >> 8));
    const keeps = choose(2) === 0;
    const header = { slot: 9, hash: new Uint8Array(32), zxid: 5 };
    const info = await snapshots.write(header, sourceOf(content));
    const bytes = disk.contentOf(info.file);
    const mangled = i % 4 === 0 ? bytes : mangle(bytes, choose);
    const isIntact = Buffer.compare(mangled, bytes) === 0;
    const file = await disk.open('/f', 'create');
    await writeAll(file, [mangled], 0);
    const read = async (): Promise<Uint8Array> => {
      const { footer, bytes: size } = await readSnapshotInfo(file, checksums, CLUSTER);
      const slices = [];
      for await (const slice of readSlices(file, checksums, size, footer, keeps)) {
        slices.push(keeps ? slice : slice.slice());
      }
      return joined(slices);
    };
    const outcome = await read().catch((error: unknown) => error);
    if (isIntact) expect(Buffer.compare(outcome as Uint8Array, content)).toBe(0);
    else expect(outcome).toBeInstanceOf(StorageError);
  }
});
