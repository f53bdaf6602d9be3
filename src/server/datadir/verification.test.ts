/** Each layer of `quoll check` and `quoll restore` fails alone: all other checksums are valid. */
import { describe, expect, it } from 'vitest';
import { viewOf } from '../../common/base/bytes.ts';
import { NodeSecrets } from '../../common/io/node/crypto/secrets.ts';
import { checkStorage } from '../storage/checking/check.ts';
import { pathsOf } from '../storage/files.ts';
import { RECORD_HEADER_BYTES } from '../storage/log/record.ts';
import { SEGMENT_HEADER_BYTES } from '../storage/log/segment-file.ts';
import { FOOTER_BYTES, snapshotName } from '../storage/snapshots/snapshot-file.ts';
import { checksums, DATA_DIR } from '../storage/storage.test-helper.ts';
import type { Superblock } from '../storage/superblock/superblock.ts';
import { visitQuollLog } from './log/quoll-records.ts';
import type { LogPosition } from './log/record.ts';
import {
  bit,
  CHECK_OPTIONS,
  type Edit,
  PATHS,
  SampleDirectory,
  SUPERBLOCKS,
  segmentPath,
} from './sample-directory.test-helper.ts';
import {
  clone,
  diskWith,
  flipped,
  original,
  restoreOutcome,
  snapshotFile,
  stepsOf,
  withValidCrc,
} from './sample-history.test-helper.ts';
import {
  CHANGED_VALUE,
  FILE_FAULTS,
  ofLaterVersion,
  ofOtherCluster,
  STATE_FAULTS,
} from './snapshot-faults.test-helper.ts';
import { StoredLogReader } from './stored-log.ts';

const SUPERBLOCK_HEADER_BYTES = 128;

function asFormat1(segment: Uint8Array): Uint8Array {
  viewOf(segment).setUint32(8, 1);
  viewOf(segment).setUint32(0, checksums.crc32(segment, 4, SEGMENT_HEADER_BYTES, 0));
  return segment;
}

type Fault = (directory: SampleDirectory) => SampleDirectory;

const behindCrc =
  (headerBytes: number) =>
  (at: number): Edit =>
  (bytes) =>
    withValidCrc(flipped(bytes, at), 0, headerBytes);
const inSuperblock = behindCrc(SUPERBLOCK_HEADER_BYTES);
const inSegmentHeader = behindCrc(SEGMENT_HEADER_BYTES);
const inRecordHeader = behindCrc(RECORD_HEADER_BYTES);
/** The sector with the header has not reached the disk. */
const torn: Edit = (record) => record.fill(0, 0, RECORD_HEADER_BYTES);

function withOtherBody(record: Uint8Array): Uint8Array {
  const bytes = flipped(record, Buffer.from(record).indexOf('original'));
  viewOf(bytes).setUint32(16, checksums.crc32(bytes, RECORD_HEADER_BYTES, bytes.length, 0));
  return withValidCrc(bytes, 0, RECORD_HEADER_BYTES);
}

function matching(...patterns: string[]): unknown[] {
  return patterns.map((pattern) => expect.stringMatching(`^${pattern}`));
}

describe('a superblock', () => {
  it.each<[string, Edit, string]>([
    ['least size', (bytes) => bytes.subarray(0, 4), 'the file is too short'],
    ['header size', (bytes) => bytes.subarray(0, 127), 'the file is too short'],
    ['magic', inSuperblock(4), 'the file is not a superblock'],
    ['header CRC', bit(0), 'bad checksum\\.'],
    ['format', inSuperblock(11), 'unsupported format 18'],
    ['state length', inSuperblock(15), 'the file is truncated'],
    ['state CRC', inSuperblock(56), 'bad checksum in the state section'],
  ])('%s', async (_, edit, finding) => {
    const note = `note: .*${finding}`;
    const directory = new SampleDirectory().edit(SUPERBLOCKS[0] as string, edit);
    expect(await directory.check()).toEqual(matching(note));
    expect(await directory.restore()).toBe('zxid 9');
    for (const path of SUPERBLOCKS.slice(1)) directory.edit(path, edit);
    expect(await directory.check()).toEqual(matching(note, note, note, 'fatal: no superblock'));
    expect(await directory.restore()).toMatch(/^refused: .*no superblock can be read/);
  });

  it('of format 1 is read, and none of format 0', async () => {
    const directory = new SampleDirectory();
    for (const path of SUPERBLOCKS)
      directory.edit(path, (bytes) => withValidCrc(bytes.slice(0, 64).with(11, 1), 0, 64));
    expect(await directory.check()).toEqual([]);
    const zero: Edit = (bytes) => withValidCrc(bytes.with(11, 0), 0, SUPERBLOCK_HEADER_BYTES);
    expect(await new SampleDirectory().edit(SUPERBLOCKS[0] as string, zero).check()).toEqual(
      matching('note: .*unsupported format 0'),
    );
  });

  it('is looked for in dataLogDir only if dataDir has none', async () => {
    const { files } = new SampleDirectory();
    const swapped = { checksums, dataDir: '/log', dataLogDir: DATA_DIR };
    const advice = async (): Promise<string[]> =>
      (await checkStorage(await diskWith(files), swapped)).problems.map((one) => one.advice);
    expect(await advice()).toEqual(matching('dataDir and dataLogDir seem to be swapped'));
    files.set('/log/quoll/superblock.0', new Uint8Array(1));
    expect((await advice()).at(-1)).toMatch('Do not put back older superblock files');
  });

  it.each(['clusterId', 'replicaId'])('%s of one copy', async (field) => {
    const directory = new SampleDirectory();
    directory.superblock({ [field]: new Uint8Array(16) }, SUPERBLOCKS.slice(2));
    await expect(directory.check()).rejects.toThrow('belong to different replicas');
    expect(await directory.restore()).toMatch(/^refused: .*belong to different replicas/);
  });
});

describe('a segment header', () => {
  it.each<[string, Edit, string]>([
    ['CRC', bit(0), 'the segment header is corrupt'],
    ['magic', inSegmentHeader(4), 'the segment header is corrupt'],
    ['format', inSegmentHeader(11), 'the file was written by a later version'],
    ['sequence number', inSegmentHeader(19), 'the file was renamed'],
    ['cluster id', inSegmentHeader(35), 'the file belongs to another cluster. Do not delete it'],
    ['size', (bytes) => bytes.subarray(0, 511), 'the file is too short'],
  ])('%s', async (_, edit, finding) => {
    const directory = new SampleDirectory().edit(segmentPath(2), edit);
    expect(await directory.check()).toEqual(matching(`fatal: ${finding}`));
    expect(await directory.restore()).toMatch(new RegExp(`^refused: .*2.qlog.*${finding}`));
  });
});

describe('a record', () => {
  it.each<[string, number, Edit, string]>([
    ['header CRC', 9, bit(0), 'corrupt record header'],
    ['magic', 9, inRecordHeader(4), 'corrupt record header'],
    ['format', 9, inRecordHeader(9), 'unsupported record format 17'],
    ['longest body', 9, inRecordHeader(12), 'corrupt record header'],
    ['decided slot', 9, inRecordHeader(31), 'corrupt record header'],
    ['highest slot', 9, inRecordHeader(80), 'corrupt record header'],
    ['highest round', 9, inRecordHeader(88), 'corrupt record header'],
    ['cluster id', 9, inRecordHeader(47), 'the record belongs to another cluster'],
    ['slot', 9, inRecordHeader(87), 'found slot 25, expected slot 9'],
    ['body CRC', 9, bit(-1), 'record checksum mismatch'],
    ['hash of the predecessor', 9, inRecordHeader(79), 'slot 9 does not follow'],
    ['round, by the hash chain', 8, inRecordHeader(95), 'slot 9 does not follow'],
    ['body, by the hash chain', 8, withOtherBody, 'slot 9 does not follow'],
    ['hash chain across segments', 3, withOtherBody, 'slot 4 does not follow'],
    ['zeros before a later write', 8, torn, 'zeros instead of a record, followed by intact'],
  ])('%s', async (_, slot, edit, finding) => {
    const directory = new SampleDirectory().record(slot, edit);
    expect(await directory.check()).toEqual(matching(`fatal: ${finding}.*--accept-loss`));
    expect(await directory.restore()).toMatch(new RegExp(`^refused: .*${finding}`));
    expect(await directory.restore({ zxid: slot - 1 })).toBe(`zxid ${slot - 1}`);
  });
});

describe('the files together', () => {
  const WHOLE = /^zxid 9$/;
  it.each<[string, Fault, string[], RegExp]>([
    [
      'two torn writes',
      (d) =>
        d
          .segment(2, [original(7)])
          .record(6, torn)
          .record(7, torn),
      ['fatal: torn write', 'note: torn write'],
      /^zxid 5.*1.qlog ends with a corrupt record/,
    ],
    ['a segment of format 1', (d) => d.edit(segmentPath(3), asFormat1), [], WHOLE],
    [
      'stray bytes before a used segment',
      (d) => d.edit(segmentPath(1), bit(-1)),
      ['fatal: torn write'],
      WHOLE,
    ],
    [
      'stray bytes, and later a torn last write',
      (d) => d.edit(segmentPath(1), bit(-1)).record(9, torn),
      ['fatal: torn write', 'note: torn write'],
      /^zxid 8$/,
    ],
    ['an intact log', (d) => d, [], WHOLE],
    ['intact snapshots', (d) => d.snapshot(original(2)).snapshot(original(5)), [], WHOLE],
    ['a snapshot of the last slot', (d) => d.snapshot(original(9)), [], WHOLE],
    ['a trimmed log', (d) => d.snapshot(original(3)).without(0), [], WHOLE],
    ['a torn last write', (d) => d.record(9, torn), ['note: torn write'], /^zxid 8$/],
    [
      'a torn write before another segment',
      (d) => d.record(6, torn),
      ['fatal: torn write', 'fatal: found slot 7'],
      /^refused: .*found slot 7, expected slot 6/,
    ],
    [
      'no first segment',
      (d) => d.without(0),
      ['fatal: the log begins at slot 4, but slot 1 is'],
      /^refused: .*no intact snapshot precedes the log/,
    ],
    [
      'a gap after the snapshot',
      (d) => d.snapshot(original(2)).without(0),
      ['fatal: the log begins at slot 4, but slot 3 is'],
      /^refused: .*no intact snapshot precedes the log/,
    ],
    [
      'no middle segment',
      (d) => d.without(1),
      ['fatal: the preceding segment 1 is missing'],
      /^refused: .*found slot 7, expected slot 4/,
    ],
    [
      'no last used segment',
      (d) => d.without(2),
      ['fatal: the preceding segment 2 is missing'],
      /^zxid 6; .*2.qlog is missing/,
    ],
    [
      'no last segments',
      (d) => d.without(2, 3),
      ['fatal: the next segment is missing'],
      /^zxid 6; .*2.qlog is missing/,
    ],
    [
      'no used segment',
      (d) => d.without(0, 1, 2),
      ['fatal: the log is empty'],
      /^refused: .*no transaction to restore/,
    ],
    [
      'no used segment after a snapshot',
      (d) => d.snapshot(original(5)).without(0, 1, 2),
      ['fatal: the log is empty'],
      /^zxid 5; .*0.qlog is missing/,
    ],
    [
      'no segment',
      (d) => d.without(0, 1, 2, 3),
      ['fatal: the directory contains no log segment'],
      /^refused: .*no log segment/,
    ],
    [
      'a log that ends before the snapshot',
      (d) => d.snapshot(original(7)).segment(2, []),
      ['fatal: the log ends at slot 6'],
      /^zxid 7$/,
    ],
    [
      'an abandoned log',
      (d) => d.superblock({ logStart: { segment: 2 ** 32, slot: 0 } }),
      ['fatal: the segment belongs to an abandoned log'],
      /^zxid 9; .*abandoned log/,
    ],
    [
      "a clone's segment",
      (d) => d.segment(2, stepsOf(clone, 7, 9)),
      ['fatal: slot 7 does not follow'],
      /^refused: .*slot 7 does not follow/,
    ],
    [
      "a clone's snapshot within a segment",
      (d) => d.snapshot(clone(5)),
      ['fatal: slot 5 does not match'],
      /^refused: .*slot 5: .*does not match/,
    ],
    [
      "a clone's snapshot between segments",
      (d) => d.snapshot(clone(6)),
      ['note: slot 6 does not match', 'fatal: slot 7 does not follow'],
      /^refused: .*slot 7 does not follow/,
    ],
    [
      "a clone's snapshot before the log",
      (d) => d.snapshot(clone(3)).without(0),
      ['fatal: slot 4 does not follow'],
      /^refused: .*slot 4 does not follow/,
    ],
    [
      "another cluster's snapshot",
      (d) => d.snapshot(original(5), ofOtherCluster),
      ['note: the file belongs to another cluster'],
      /^refused: .*belongs to another cluster/,
    ],
    [
      "a later version's snapshot",
      (d) => d.snapshot(original(5), ofLaterVersion),
      ['fatal: the file was written by a later version'],
      /^refused: .*written by a later version/,
    ],
  ])('%s', async (_, fault, problems, outcome) => {
    const directory = fault(new SampleDirectory());
    expect(await directory.check()).toEqual(matching(...problems));
    expect(await directory.restore()).toMatch(outcome);
  });
});

it('a listing of the log warns of what its replay has found', async () => {
  const { files } = new SampleDirectory()
    .segment(2, [original(7)])
    .record(6, torn)
    .record(7, torn);
  const io = { disk: await diskWith(files), checksums, secrets: new NodeSecrets() };
  const warnings: string[] = [];
  await visitQuollLog(await StoredLogReader.open(io, DATA_DIR), {
    fromZxid: 0,
    onProgress() {},
    onRecord() {},
    onWarning: (warning) => warnings.push(warning),
    async drain() {},
  });
  expect(warnings).toEqual(matching('.*1.qlog ends with a corrupt record'));
});

it.each([DATA_DIR, '/log'])('with a dataLogDir, the log is found in %s', async (place) => {
  const files = [...new SampleDirectory().files];
  const disk = await diskWith(
    files.map(([path, bytes]) => [path.replace(PATHS.log, pathsOf(place).log), bytes]),
  );
  const options = { ...CHECK_OPTIONS, dataLogDir: '/log' };
  expect(await checkStorage(disk, options)).toMatchObject({
    problems: [],
    entries: 9,
    bytes: 8_192,
  });
  expect(await restoreOutcome(disk, options)).toBe('zxid 9');
});

describe('corruption that a snapshot covers', () => {
  it.each<[string, Fault, string]>([
    ['a segment header', (d) => d.edit(segmentPath(1), bit(0)), 'the segment header is corrupt'],
    ['a missing segment', (d) => d.without(1), 'the preceding segment 1 is missing'],
    ['a record', (d) => d.record(2, bit(0)), 'damaged'],
    ['the last record of a segment', (d) => d.record(6, bit(0)), 'corrupt record header'],
    [
      'a missing record',
      (d) => d.segment(1, stepsOf(original, 4, 5)),
      'slot 6 before this segment',
    ],
  ])('%s', async (_, fault, finding) => {
    const directory = fault(new SampleDirectory().snapshot(original(6)));
    expect(await directory.check()).toEqual(matching(`note: ${finding}.*6.qsnap covers it`));
    expect(await directory.restore()).toBe('zxid 9');
  });

  it('a torn write', async () => {
    const directory = new SampleDirectory().snapshot(original(6)).record(6, torn);
    expect(await directory.check()).toEqual(
      matching('note: a record is incomplete', 'note: slot 6'),
    );
  });
});

describe('what the superblock records', () => {
  /** The log is cut before slot 4. A higher `lastSlot` needs a staged file, which is missing. */
  const rewrite = (lastSlot: number): Partial<Superblock> => ({
    adoption: { fromSlot: 4, lastSlot, staged: 1, cutSegment: 1, cutOffset: SEGMENT_HEADER_BYTES },
  });
  const emptyAfter = (slot: number): SampleDirectory =>
    new SampleDirectory().without(0, 1, 2).segment(4, []).snapshot(original(slot));

  it('a rewrite invalidates the later entries', async () => {
    const directory = new SampleDirectory()
      .superblock(rewrite(3))
      .record(4, bit(-1))
      .record(8, bit(-1));
    expect(await directory.check()).toEqual(matching('note: a log rewrite from slot 4'));
    expect(await directory.restore()).toBe('zxid 3');
    expect(await directory.record(2, bit(-1)).check()).toEqual(
      matching('fatal: record checksum', 'fatal: the log ends before', 'note: a log rewrite'),
    );
  });

  it('a rewrite may begin within a segment', async () => {
    const directory = new SampleDirectory();
    const adoption = {
      fromSlot: 6,
      lastSlot: 5,
      staged: 1,
      cutSegment: 1,
      cutOffset: directory.records[5]?.end ?? 0,
    };
    expect(await directory.superblock({ adoption }).restore()).toBe('zxid 5');
    expect(await directory.record(4, bit(-1)).check()).toEqual(
      matching('fatal: record checksum', 'fatal: the log ends before', 'note: a log rewrite'),
    );
  });

  it('a rewrite needs its staged entries', async () => {
    expect(await new SampleDirectory().superblock(rewrite(4)).check()).toEqual(
      matching('fatal: .*missing', 'note: a log rewrite'),
    );
  });

  it('an installation replaces the log once its snapshot exists', async () => {
    const directory = new SampleDirectory().without(2, 3).superblock({ installSlot: 9 });
    expect(await directory.check()).toEqual(matching('fatal: the next segment is missing'));
    directory.snapshot(original(9));
    expect(await directory.check()).toEqual(
      matching('note: installation of the snapshot at slot 9'),
    );
    expect(await directory.restore()).toBe('zxid 9');
  });

  it.each([6, 8, 9])('an installation at slot %i replaces undecided entries', async (slot) => {
    const directory = new SampleDirectory().superblock({ installSlot: slot });
    expect(await directory.restore()).toBe('zxid 9');
    for (const i of [0, 1, 2]) directory.segment(i, stepsOf(clone, 3 * i + 1, 3 * i + 3));
    directory.snapshot(original(slot));
    expect(await directory.check()).toEqual(matching('note: installation of the snapshot'));
    expect(await directory.restore()).toBe(`zxid ${slot}`);
  });

  it('an empty log continues only the snapshot for which it was created', async () => {
    const created = { logStart: { segment: 3, slot: 5 } };
    const directory = emptyAfter(5).superblock(created).snapshot(original(2));
    expect(await directory.check()).toEqual([]);
    expect(await directory.restore()).toBe('zxid 5');
    expect(await directory.restore({ zxid: 3 })).toMatch(/the retained log starts later/);
    expect(await emptyAfter(2).superblock(created).check()).toEqual(
      matching('fatal: the log is empty'),
    );
  });

  it.each([
    [false, 'a leader has restored them'],
    [true, 'its log disk is back'],
  ])('missing entries, with an absent log: %s', async (isLogAbsent, remedy) => {
    const directory = emptyAfter(5)
      .superblock({ isCorrupt: true, isLogAbsent })
      .without(3, 4)
      .segment(2 ** 33, []);
    const report = await checkStorage(await diskWith(directory.files), CHECK_OPTIONS);
    expect(report).toMatchObject({
      isCorrupt: true,
      problems: [{ isFatal: false, advice: expect.stringContaining(`once ${remedy}`) }],
    });
  });
});

describe('the point of a restore', () => {
  it.each<[LogPosition, RegExp]>([
    [{ zxid: 2 }, /^refused: .*the retained log starts later.*longer history/],
    [{ zxid: 3 }, /^zxid 3$/],
    [{ zxid: 7 }, /^zxid 7$/],
    [{ zxid: 10 }, /^refused: .*the log has no zxid 0xa; the replay stopped at 0x9/],
    [{ timeMs: 2_999 }, /^refused: .*the retained log starts later.*longer history/],
    [{ timeMs: 3_000 }, /^zxid 3$/],
    [{ timeMs: 5_000 }, /^zxid 5$/],
    [{ timeMs: 10_000 }, /^zxid 9$/],
  ])('%o', async (until, outcome) => {
    const directory = new SampleDirectory().without(0).snapshot(original(3)).snapshot(original(8));
    expect(await directory.restore(until)).toMatch(outcome);
  });
});

describe('a snapshot in a data directory', () => {
  it('is not looked for in other files', async () => {
    const directory = new SampleDirectory();
    directory.files.set(`${PATHS.snapshots}/${snapshotName(5)}.tmp`, new Uint8Array(1));
    expect(await directory.check()).toEqual([]);
    expect(await directory.restore()).toBe('zxid 9');
  });

  it('is taken for lost after EIO, but not after another error', async () => {
    const disk = await diskWith(new SampleDirectory().snapshot(original(5)).files);
    disk.fault = (_, path) => (path.endsWith('.qsnap') ? 'EIO' : null);
    expect((await checkStorage(disk, CHECK_OPTIONS)).problems).toMatchObject([{ isFatal: false }]);
    disk.fault = (_, path) => (path.endsWith('.qsnap') ? 'OTHER' : null);
    await expect(checkStorage(disk, CHECK_OPTIONS)).rejects.toThrow('OTHER');
    await expect(restoreOutcome(disk, { dataDir: DATA_DIR })).rejects.toThrow('OTHER');
  });

  it.each(FILE_FAULTS)('check: %s', async (_, build, finding) => {
    const directory = new SampleDirectory().snapshot(original(5), build);
    const note = `note: ${finding}`;
    expect(await directory.check()).toEqual(matching(note));
    expect(await directory.without(0).check()).toEqual(matching(note, 'fatal: the log begins'));
  });

  it.each([...FILE_FAULTS, ...STATE_FAULTS])('restore: %s', async (_, build, finding) => {
    const directory = new SampleDirectory().snapshot(original(5), build);
    expect(await directory.restore()).toMatch(new RegExp(`^zxid 9; skipped .*${finding}`));
    expect(await directory.without(0).restore()).toMatch(new RegExp(`^refused: .*${finding}`));
  });
});

describe('a backup', () => {
  const file = '/backups/b.qsnap';
  const restored = async (bytes: Uint8Array): Promise<string> =>
    restoreOutcome(await diskWith([[file, bytes]]), { file });

  it('may have an empty slice', async () => {
    const slices = [...original(5).slices, new Uint8Array(0)];
    expect(await restored(snapshotFile({ ...original(5), slices }))).toBe('zxid 5');
  });

  it('of any cluster is restored', async () => {
    expect(await restored(ofOtherCluster(original(5)))).toBe('zxid 5');
  });

  it.each([...FILE_FAULTS, ...STATE_FAULTS, CHANGED_VALUE])('%s', async (_, build, finding) => {
    expect(await restored(build(original(5)))).toMatch(new RegExp(`^refused: ${file}.*${finding}`));
  });

  it.each([-28, -8])('names the offset of a footer that is wrong at %i', async (at) => {
    const bytes = flipped(snapshotFile(original(5)), at);
    const outcome = await restored(withValidCrc(bytes, -FOOTER_BYTES, FOOTER_BYTES));
    expect(outcome).toMatch(
      new RegExp(
        `^refused: ${file}, byte ${bytes.length - FOOTER_BYTES}: .*a complete, uncompressed file`,
      ),
    );
  });

  it('format', async () => {
    expect(await restored(ofLaterVersion(original(5)))).toMatch(/^refused: .*\(format 17\)$/);
  });
});
