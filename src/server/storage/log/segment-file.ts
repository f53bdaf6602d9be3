import { equalBytes, viewOf } from '../../../common/base/bytes.ts';
import type { Checksums } from '../../../common/io/checksums.ts';
import type { Disk, DiskFile } from '../../../common/io/disk.ts';
import { FOREIGN_SEGMENT_ADVICE } from '../advice.ts';
import { StorageError } from '../errors.ts';
import { createAtomically, hex16, numberInName, writeAll, writeZeros } from '../files.ts';
import { getU64, setU64 } from './record.ts';

/**
 * A segment: one sector of header, then records, then zeros to the end.
 *
 * ```
 *  0  CRC-32 over bytes 4 to 512     12  sequence, 8 bytes
 *  4  magic "QLOG"                   20  cluster id, 16 bytes
 *  8  format version, 4 bytes        36  zero
 * ```
 */
export const SEGMENT_HEADER_BYTES = 512;
/** Small, because an empty server's start writes two of these and reads them again. */
export const SEGMENT_BYTES_FIRST = 262_144;
export const SEGMENT_EXTENSION = '.qlog';
const MAGIC = 0x514c4f47;
const VERSION = 2;
/** Stored by 0.11.0: the same layout. Records of any kind may be appended to such a segment. */
const FIRST_VERSION = 1;

/** A segment's metadata in memory. */
export interface Segment {
  readonly sequence: number;
  readonly path: string;
  /** The size of the file. */
  readonly bytes: number;
  /** Slot of the first record; 0 while there is none. */
  firstSlot: number;
  /** The offset after the last record. */
  end: number;
  /** A sparse index of records in ascending order, so that a reader can skip ahead. */
  readonly marks: { slot: number; offset: number }[];
}

/** A record starts at most this many bytes after the nearest mark. */
const MARK_EVERY_BYTES = 262_144;

export function emptySegment(directory: string, sequence: number, bytes: number): Segment {
  const path = `${directory}/${hex16(sequence)}${SEGMENT_EXTENSION}`;
  const end = SEGMENT_HEADER_BYTES;
  return { sequence, path, bytes, firstSlot: 0, end, marks: [] };
}

export function noteRecord(segment: Segment, slot: number, offset: number, end: number): void {
  const last = segment.marks[segment.marks.length - 1];
  if (last === undefined) segment.firstSlot = slot;
  if (last === undefined || offset - last.offset >= MARK_EVERY_BYTES) {
    segment.marks.push({ slot, offset });
  }
  segment.end = end;
}

/** Truncates the segment's metadata at `offset`. Does not change the file. */
export function forgetRecords(segment: Segment, offset: number): void {
  const kept = segment.marks.filter((mark) => mark.offset < offset);
  segment.marks.splice(0, Number.POSITIVE_INFINITY, ...kept);
  if (kept.length === 0) segment.firstSlot = 0;
  segment.end = offset;
}

/** The index of the segment with which a replay after `slot` begins; 0 if none reaches back. */
export function indexAfter(segments: readonly Segment[], slot: number): number {
  const index = segments.findLastIndex(({ firstSlot }) => firstSlot > 0 && firstSlot <= slot + 1);
  return Math.max(0, index);
}

export function isSegmentName(name: string): boolean {
  return numberInName(name, SEGMENT_EXTENSION) >= 0;
}

export function encodeSegmentHeader(
  checksums: Checksums,
  sequence: number,
  clusterId: Uint8Array,
): Uint8Array {
  const bytes = new Uint8Array(SEGMENT_HEADER_BYTES);
  const view = viewOf(bytes);
  view.setUint32(4, MAGIC);
  view.setUint32(8, VERSION);
  setU64(view, 12, sequence);
  bytes.set(clusterId, 20);
  view.setUint32(0, checksums.crc32(bytes, 4, SEGMENT_HEADER_BYTES, 0));
  return bytes;
}

/**
 * Returns the problem with the header, or null. A segment is renamed into place only after it is
 * synced, so a bad header is never the result of a crash.
 */
export function checkSegmentHeader(
  checksums: Checksums,
  bytes: Uint8Array,
  path: string,
  sequence: number,
  clusterId: Uint8Array,
): StorageError | null {
  const view = viewOf(bytes);
  const damage = (what: string): StorageError => new StorageError('damage', path, 0, -1, what);
  if (bytes.length < SEGMENT_HEADER_BYTES) return damage('the file is too short for its header');
  const crc = checksums.crc32(bytes, 4, SEGMENT_HEADER_BYTES, 0);
  if (view.getUint32(4) !== MAGIC || view.getUint32(0) !== crc) {
    return damage('the segment header is corrupt');
  }
  const version = view.getUint32(8);
  if (version !== VERSION && version !== FIRST_VERSION) {
    const what = `the file was written by a later version of Quoll (format ${version})`;
    return new StorageError('version', path, 8, -1, what);
  }
  if (!equalBytes(bytes, 20, clusterId, 0, 16)) {
    const what = 'the file belongs to another cluster';
    return new StorageError('foreign', path, 20, -1, what, FOREIGN_SEGMENT_ADVICE);
  }
  if (getU64(view, 12) !== sequence)
    return damage(
      'the file was renamed: its name does not match the sequence number in its header',
    );
  return null;
}

/**
 * Creates a segment filled with zeros. By default they are written and not just allocated, so that
 * an append changes no file system metadata and its fsync is cheaper. Either way, an unwritten
 * sector reads as zeros.
 */
export async function createSegment(
  disk: Disk,
  checksums: Checksums,
  directory: string,
  sequence: number,
  bytes: number,
  clusterId: Uint8Array,
  fillRest: (file: DiskFile) => Promise<void> = (file) =>
    writeZeros(file, SEGMENT_HEADER_BYTES, bytes),
): Promise<Segment> {
  await createAtomically(disk, directory, hex16(sequence) + SEGMENT_EXTENSION, async (file) => {
    await writeAll(file, [encodeSegmentHeader(checksums, sequence, clusterId)], 0);
    await fillRest(file);
  });
  return emptySegment(directory, sequence, bytes);
}
