import type { Anchor } from '../../../common/base/anchor.ts';
import { viewOf } from '../../../common/base/bytes.ts';
import { StorageError } from '../errors.ts';
import { createAtomically, hex16, listIfThere, removeIfThere, ZEROS } from '../files.ts';
import type { StorageParts } from '../parts.ts';
import type { DiskSpaceReserve } from '../space/reserve.ts';
import type { PendingAdoption } from '../superblock/superblock.ts';
import type { Adoption, LogEntry } from '../types.ts';
import type { LogPlace } from './find-entry.ts';
import { appendAll, type LogWriter } from './log-writer.ts';
import { encodeHeader, headerOffset, RECORD_HEADER_BYTES } from './record.ts';
import { SegmentScan } from './scan.ts';
import { checkSegmentHeader, encodeSegmentHeader, SEGMENT_HEADER_BYTES } from './segment-file.ts';

/**
 * An adoption's entries are staged in a file with the layout of a segment. The adoption commits
 * when the superblock names that file. Recovery then repeats copying them to the log until it
 * succeeds.
 */
const EXTENSION = '.adopt';
const SLICE_BYTES = 4_194_304;

export function stagedPath(place: LogPlace, staged: number): string {
  return `${place.directory}/${hex16(staged)}${EXTENSION}`;
}

/**
 * Writes the entries, which follow the entry with `previousHash`, to the file numbered `staged`.
 */
export async function stageEntries(
  place: LogPlace,
  reserve: DiskSpaceReserve,
  staged: number,
  previousHash: Uint8Array,
  adoption: Adoption,
): Promise<void> {
  const { disk, checksums, directory, clusterId } = place;
  await createAtomically(disk, directory, hex16(staged) + EXTENSION, async (file) => {
    let buffers: Uint8Array[] = [encodeSegmentHeader(checksums, staged, clusterId)];
    let from = 0;
    let end = SEGMENT_HEADER_BYTES;
    let previous = previousHash;
    for (const entry of adoption.entries) {
      const offset = headerOffset(end);
      const header = new Uint8Array(RECORD_HEADER_BYTES);
      const { decidedSlot } = adoption;
      const where = { clusterId, previousHash: previous, offset, writeOffset: offset, decidedSlot };
      encodeHeader(checksums, viewOf(header), header, 0, entry, where);
      buffers.push(ZEROS.subarray(0, offset - end), header, entry.body);
      end = offset + RECORD_HEADER_BYTES + entry.body.length;
      previous = entry.hash;
      if (end - from < SLICE_BYTES) continue;
      await reserve.write(file, buffers, from);
      buffers = [];
      from = end;
    }
    if (buffers.length > 0) await reserve.write(file, buffers, from);
  });
}

/** Replaces the tail of the log and the state as one; see `Storage.adopt`. */
export async function runAdoption(
  parts: StorageParts,
  place: LogPlace,
  log: LogWriter,
  adoption: Adoption,
): Promise<void> {
  const { superblock, reserve, directories } = parts;
  const { fromSlot, entries, state, decidedSlot, clearsCorruption } = adoption;
  // Clearing the corruption makes this log authoritative: a lost log that returns would be
  // outdated.
  const health = clearsCorruption === true ? { isCorrupt: false, logStart: log.beginning } : {};
  if (entries.length === 0 && fromSlot > log.tail.slot) {
    // This may be the retry of a truncation whose last superblock update hit a full disk. Clear the
    // adoption, or the next start would erase everything appended since.
    await superblock.update({ state, ...health, adoption: null });
    return;
  }
  const cut = await directories.run(() => log.cutPlace(fromSlot));
  const staged = superblock.nextSequence;
  if (entries.length > 0)
    await directories.run(() => stageEntries(place, reserve, staged, cut.tail.hash, adoption));
  const pending = {
    fromSlot,
    lastSlot: fromSlot + entries.length - 1,
    staged,
    cutSegment: cut.segment,
    cutOffset: cut.offset,
  };
  // This update commits the adoption.
  await superblock.update({ state, ...health, adoption: pending });
  if (fromSlot <= log.tail.slot) await log.cut(cut);
  if (entries.length > 0) await appendAll(log, entries, decidedSlot);
  await endAdoption(parts, place, log);
}

/**
 * Clears the adoption in the superblock, and only then removes the staged file. Also removes the
 * files of attempts that failed on a full disk.
 */
export async function endAdoption(
  parts: StorageParts,
  place: LogPlace,
  log: LogWriter,
): Promise<void> {
  await log.sync();
  await parts.superblock.update({ adoption: null });
  await removeStagedBut(place, null);
}

/** Reads the staged entries, which follow `previous`. Throws if any are corrupt or missing. */
export async function* readStaged(
  place: LogPlace,
  pending: PendingAdoption,
  previous: Anchor,
): AsyncGenerator<LogEntry[], void, undefined> {
  const { disk, checksums, clusterId } = place;
  const path = stagedPath(place, pending.staged);
  const damage = (offset: number, slot: number, what: string): StorageError =>
    new StorageError('damage', path, offset, slot, what);
  if (previous.slot !== pending.fromSlot - 1) {
    throw damage(-1, previous.slot + 1, `the log ends before slot ${pending.fromSlot}`);
  }
  if (pending.lastSlot < pending.fromSlot) return;
  if (!(await listIfThere(disk, place.directory)).includes(hex16(pending.staged) + EXTENSION)) {
    throw damage(-1, pending.fromSlot, 'a file with accepted entries is missing');
  }
  const file = await disk.open(path, 'read');
  try {
    const start = new Uint8Array(SEGMENT_HEADER_BYTES);
    const read = start.subarray(0, await file.read(start, 0));
    const bad = checkSegmentHeader(checksums, read, path, pending.staged, clusterId);
    if (bad !== null) throw bad;
    const range = { from: SEGMENT_HEADER_BYTES, to: await file.size(), previous };
    const scan = new SegmentScan({ file, checksums, clusterId, ...range });
    for (let found = await scan.next(); found !== null; found = await scan.next()) yield found;
    const last = scan.tail?.slot ?? 0;
    if (scan.end?.kind !== 'clean' || last !== pending.lastSlot) {
      throw damage(scan.offset, last + 1, 'accepted entries are corrupt or missing');
    }
  } finally {
    await file.close();
  }
}

/** Removes the staged files of adoptions that a crash left uncommitted or not cleaned up. */
export async function removeStagedBut(place: LogPlace, kept: number | null): Promise<void> {
  const { disk, directory } = place;
  const keptName = kept === null ? null : hex16(kept) + EXTENSION;
  for (const name of await listIfThere(disk, directory)) {
    if (name.endsWith(EXTENSION) && name !== keptName) {
      await removeIfThere(disk, `${directory}/${name}`);
    }
  }
}

/** Verifies a staged file without modifying anything. Returns the error, or null. */
export async function stagedProblem(
  place: LogPlace,
  pending: PendingAdoption,
  previous: Anchor,
): Promise<StorageError | null> {
  try {
    for await (const entries of readStaged(place, pending, previous)) void entries;
    return null;
  } catch (error) {
    if (error instanceof StorageError) return error;
    throw error;
  }
}
