import { equalBytes } from '../base/bytes.ts';
import type { DiskFile } from '../io/disk.ts';
import { firstNeeded, placeBehindCovered } from './covered.ts';
import { StorageError } from './errors.ts';
import { hex16, type Paths } from './files.ts';
import { acceptLossCommand, missingLogAdvice } from './log-location.ts';
import type { LogPlace } from './log-reading.ts';
import { copyAside, setFileAside } from './loss.ts';
import { GENESIS_HASH } from './record.ts';
import type { Reserve } from './reserve.ts';
import { type ScanEnd, type ScannedEntry, SegmentScan } from './scan.ts';
import {
  createSegment,
  forgetRecords,
  noteRecord,
  SEGMENT_HEADER_BYTES,
  type Segment,
} from './segment.ts';
import { type FoundSegment, findSegments, isUsed } from './segments.ts';
import type { LogStart, SuperblockContent } from './superblock.ts';
import type { SuperblockStore } from './superblock-store.ts';
import type { Anchor, LogEntry, RecoveryReport, SnapshotInfo } from './types.ts';

export interface RecoveryOptions {
  readonly place: LogPlace;
  /** Damage must be no reason to need space that nobody has. */
  readonly reserve: Reserve;
  readonly paths: Paths;
  readonly acceptLoss: boolean;
  /** Damage is set aside for peers to repair, instead of ending the start. */
  readonly repair: boolean;
  readonly segmentBytesFirst: number;
  /** Where the log began, and whether it lacks entries, as the superblock has it. */
  readonly logStart: LogStart;
  readonly isDamaged: boolean;
  /** Reserves the segment numbers of a substitute log, and returns the first. */
  readonly reserveLog: () => Promise<number>;
  /** Makes durable that entries are given up, before any is; and where the log begins then. */
  readonly beforeLoss: (logStart: LogStart, isLogAbsent: boolean) => Promise<void>;
  /** Erases what stands behind the entry of `slot`, where the log ends from now on. */
  readonly erase: (segment: Segment, from: number, to: number, slot: number) => Promise<void>;
  readonly report: RecoveryReport;
}

const GENESIS: Anchor = { slot: 0, hash: GENESIS_HASH };

/** Segment numbers per log generation. They identify an abandoned log that is mounted again. */
const SEGMENTS_APART = 2 ** 32;

/** Durably takes a generation that no log on any disk has, and returns its first segment number. */
export async function reserveLog(superblock: SuperblockStore): Promise<number> {
  const { logStart, logGeneration: recorded } = superblock.current;
  // Older versions use the generation after the current one without recording it.
  const unrecorded = Math.floor(logStart.segment / SEGMENTS_APART) + 1;
  const logGeneration = Math.max(recorded, unrecorded) + 1;
  await superblock.update({ logGeneration });
  return logGeneration * SEGMENTS_APART;
}

/** What the log was found to be, once all entries have been read. */
export interface RecoveredLog {
  readonly segments: Segment[];
  /** Index of the segment that takes the next record. */
  readonly current: number;
  /** Where in it the last write began; its end if there is none. */
  readonly lastWriteOffset: number;
  readonly tail: Anchor;
  /** The log ends before the snapshot and has to begin anew behind it. */
  readonly mustReset: boolean;
}

/** What is wrong with a log that comes back when another one has taken its place. */
export const GIVEN_UP =
  'the segment belongs to an abandoned log and lacks later entries (was its disk not mounted?)';

/**
 * Whether a log that ends with the segment `newest` is another one than the superblock names. While
 * entries are missing that is the one that had them all: nothing was acknowledged since, so that it
 * counts if it is found again, and so does what was begun in its place.
 */
export function isGivenUp(
  newest: number,
  { logStart, isDamaged }: Pick<RecoveryOptions, 'logStart' | 'isDamaged'>,
): boolean {
  const ahead = newest - logStart.segment;
  return ahead < 0 || (ahead >= SEGMENTS_APART / 2 && !isDamaged);
}

/**
 * The superblock as it was before the log went absent, if that log is back; else null. The member
 * has not voted for any entry since, so the log lacks nothing unless recovery finds it corrupt.
 */
export async function withReturnedLog<T extends SuperblockContent>(
  place: LogPlace,
  block: T,
): Promise<T | null> {
  if (!block.isDamaged || !block.isLogAbsent) return null;
  // An adoption in progress belongs to the log that stood in for this one.
  const restored = { ...block, isDamaged: false, isLogAbsent: false, adoption: null };
  const newest = (await findSegments(place)).at(-1)?.segment;
  return newest === undefined || isGivenUp(newest.sequence, restored) ? null : restored;
}

/** Where the log can't be read any further, and why. */
interface Break {
  readonly index: number;
  /** In that segment; nothing before it counts either if it lies in the header. */
  readonly offset: number;
  readonly to: number;
  readonly error: StorageError;
  /** No file of the log is here, so none of it is cut. */
  readonly isLogAbsent?: true;
}

/**
 * Reads the log behind a snapshot, verifies it, and leaves it so that appends can follow. Damage
 * ends it with an error, or, when loss is accepted, with a cut.
 */
export class LogRecovery {
  private readonly options: RecoveryOptions;
  private readonly base: SnapshotInfo | null;
  private readonly anchor: Anchor;
  private tail: Anchor;
  /** What the snapshot and the records read so far vouch for as decided. */
  decidedSlot: number;
  private found: FoundSegment[] = [];
  /** Index of the first segment that is read. */
  private start = 0;
  private lastWriteOffset = 0;
  /** Number of the first segment if nothing is left of the log. */
  private nextBeginning = 0;
  /** The log has another entry at the snapshot's slot than the snapshot. */
  private mismatch: StorageError | null = null;

  constructor(options: RecoveryOptions, base: SnapshotInfo | null) {
    this.options = options;
    this.base = base;
    this.anchor = base ?? GENESIS;
    this.tail = this.anchor;
    this.decidedSlot = this.anchor.slot;
  }

  /** The entries behind the snapshot; its result is there once they have been read to the end. */
  async *entries(): AsyncGenerator<LogEntry[], RecoveredLog, undefined> {
    this.found = await findSegments(this.options.place);
    const start = firstNeeded(this.found, this.anchor.slot);
    this.start = start;
    const begins = this.found[start]?.segment.firstSlot ?? 0;
    // A segment that begins before the snapshot's slot is believed about what it follows; from
    // that slot on the snapshot's hash vouches for the chain.
    let previous = begins > 0 && begins <= this.anchor.slot ? null : this.anchor;
    let broken = await this.absence();
    for (let index = start; broken === null && index < this.found.length; index++) {
      broken = this.badFile(index, start);
      if (broken !== null) break;
      const firstSlot = this.segmentAt(index).firstSlot;
      const scan = yield* this.scan(this.segmentAt(index), previous);
      previous = scan.tail ?? previous;
      const isStale = index === start && firstSlot > this.anchor.slot + 1;
      broken =
        this.mismatch === null
          ? await this.judge(index, scan, isStale)
          : { index, offset: 0, to: 0, error: this.mismatch };
      // What is left was not read: it ends anywhere before the snapshot.
      const isNothingLeft = index === start && this.segmentAt(index).firstSlot === 0;
      if (broken !== null && (isNothingLeft || this.mismatch !== null)) previous = GENESIS;
    }
    broken ??=
      this.endsTooEarly(previous ?? this.anchor) ??
      this.withoutSuccessor() ??
      this.withoutEntries();
    const whole = broken === null ? this.found.length : await this.giveUp(broken);
    return this.result(whole, previous);
  }

  private segmentAt(index: number): Segment {
    return (this.found[index] as FoundSegment).segment;
  }

  /**
   * There is no log, or an abandoned one from a start with another disk mounted. That one looks
   * intact, and lacks all that was acknowledged since.
   */
  private async absence(): Promise<Break | null> {
    const { place, paths } = this.options;
    const newest = this.found.at(-1)?.segment;
    if (newest !== undefined && !isGivenUp(newest.sequence, this.options)) return null;
    const [file, what] =
      newest === undefined
        ? [place.directory, 'the directory contains no log segment (is dataLogDir mounted?)']
        : [newest.path, GIVEN_UP];
    const advice = await missingLogAdvice(place.disk, paths);
    const error = new StorageError('damage', file, -1, this.anchor.slot + 1, what, advice);
    return { index: 0, offset: 0, to: 0, error, isLogAbsent: true };
  }

  private badFile(index: number, start: number): Break | null {
    const { segment, bad } = this.found[index] as FoundSegment;
    const slot = this.tail.slot + 1;
    if (bad !== null && bad.kind !== 'damage') throw bad;
    if (bad !== null) return this.fileBreak(index, segment.path, slot, bad.what);
    const sequence = index === start ? segment.sequence : this.segmentAt(index - 1).sequence + 1;
    if (segment.sequence === sequence) return null;
    const missing = `${this.options.place.directory}/${hex16(sequence)}.qlog`;
    return this.fileBreak(index, missing, slot, 'the segment is missing');
  }

  private async *scan(
    segment: Segment,
    previous: Anchor | null,
  ): AsyncGenerator<LogEntry[], SegmentScan, undefined> {
    const { disk, checksums, clusterId } = this.options.place;
    segment.firstSlot = 0;
    const file = await disk.open(segment.path, 'read');
    try {
      const options = { file, checksums, clusterId, to: segment.bytes };
      let scan = new SegmentScan({ ...options, from: SEGMENT_HEADER_BYTES, previous });
      yield* this.take(segment, scan);
      for (;;) {
        const from = await this.resumePlace(file, segment, scan);
        if (from < 0) return scan;
        forgetRecords(segment, SEGMENT_HEADER_BYTES);
        scan = new SegmentScan({ ...options, from, previous: null });
        yield* this.take(segment, scan);
        // What is damaged may be a part of the last write, and can't be written again.
        this.lastWriteOffset = Math.max(this.lastWriteOffset, from);
      }
    } finally {
      await file.close();
    }
  }

  private async *take(segment: Segment, scan: SegmentScan): AsyncGenerator<LogEntry[], void> {
    for (let found = await scan.next(); found !== null; found = await scan.next()) {
      for (const entry of found) {
        noteRecord(segment, entry.slot, entry.offset, entry.end);
        if (entry.slot === this.anchor.slot) this.compareWithSnapshot(segment, entry);
      }
      if (this.mismatch !== null) return;
      this.decidedSlot = Math.max(this.decidedSlot, scan.decidedSlot);
      const last = found[found.length - 1] as ScannedEntry;
      this.lastWriteOffset = last.writeOffset;
      if (last.slot >= this.anchor.slot) this.tail = last;
      const behind = found.filter((entry) => entry.slot > this.anchor.slot);
      if (behind.length > 0) yield behind;
    }
  }

  private compareWithSnapshot(segment: Segment, entry: LogEntry): void {
    if (equalBytes(entry.hash, 0, this.anchor.hash, 0, 32)) return;
    const snapshot = this.base?.file ?? 'the snapshot';
    const what = `the log entry does not match the last entry of ${snapshot}`;
    this.mismatch = this.damage(segment.path, -1, entry.slot, what);
  }

  private async resumePlace(file: DiskFile, segment: Segment, scan: SegmentScan): Promise<number> {
    const { place, report } = this.options;
    if (this.mismatch !== null) return -1;
    const at = await placeBehindCovered(place, file, scan, segment.bytes, this.anchor);
    if (at >= 0) {
      const where = `${segment.path}, byte ${scan.offset}`;
      report.warnings.push(`${where}: skipped corrupt entries that ${this.base?.file} covers`);
    }
    return at;
  }

  /** Cuts what is torn; returns what can't be explained by a crash. */
  private async judge(index: number, scan: SegmentScan, isStale: boolean): Promise<Break | null> {
    const end = scan.end as ScanEnd;
    if (end.kind === 'clean') return null;
    const segment = this.segmentAt(index);
    const slot = (scan.tail ?? this.anchor).slot + 1;
    // A segment of which nothing is used goes as a whole.
    const offset = segment.firstSlot > 0 ? scan.offset : SEGMENT_HEADER_BYTES;
    const place = { index, offset, to: Math.min(end.to, segment.bytes) };
    if (isStale) return { ...place, error: this.stale(segment, slot) };
    if (end.kind === 'damage') {
      return { ...place, error: this.damage(segment.path, scan.offset, slot, end.reason) };
    }
    if (await this.isAnyUsedBehind(index)) {
      const what = 'the record is incomplete, but a later segment contains records';
      return { ...place, error: this.damage(segment.path, scan.offset, slot, what) };
    }
    await this.cutTorn(segment, place.offset, place.to);
    return null;
  }

  /** A write to a later segment begins only once everything in this one is durable. */
  private async isAnyUsedBehind(index: number): Promise<boolean> {
    for (const { segment } of this.found.slice(index + 1)) {
      if (await isUsed(this.options.place, segment)) return true;
    }
    return false;
  }

  private async cutTorn(segment: Segment, from: number, to: number): Promise<void> {
    const { report } = this.options;
    await this.options.erase(segment, from, to, this.tail.slot);
    report.tornBytes += to - from;
    report.warnings.push(
      `${segment.path}, byte ${from}: truncated ${to - from} bytes of a torn write ` +
        'after a crash; the write had not been acknowledged',
    );
  }

  private endsTooEarly(end: Anchor): Break | null {
    const { base } = this;
    if (base === null || end.slot >= base.slot) return null;
    const what = `the log ends at slot ${end.slot}, before the snapshot ${base.file}`;
    return this.fileBreak(this.found.length, this.options.place.directory, end.slot + 1, what);
  }

  /** A segment is written only while a newer one exists, which is empty. */
  private withoutSuccessor(): Break | null {
    const newest = this.segmentAt(this.found.length - 1);
    if (newest.firstSlot === 0) return null;
    const missing = `${this.options.place.directory}/${hex16(newest.sequence + 1)}.qlog`;
    const what = 'the last segment is missing';
    return this.fileBreak(this.found.length, missing, this.tail.slot + 1, what);
  }

  /**
   * A log without entries is as it was made, or has lost its used segments: nothing else would miss
   * the only one. While entries are missing that says nothing new.
   */
  private withoutEntries(): Break | null {
    const { logStart, place, isDamaged } = this.options;
    if (isDamaged || this.found.some(({ segment }) => segment.firstSlot > 0)) return null;
    const isAsMade =
      this.segmentAt(0).sequence === logStart.segment && this.anchor.slot === logStart.slot;
    if (isAsMade) return null;
    const what = 'the log is empty, but previously had entries';
    return this.fileBreak(this.found.length, place.directory, this.anchor.slot + 1, what);
  }

  /** Keeps beside what can't be read any more; returns how many segments stay. */
  private async giveUp(broken: Break): Promise<number> {
    const { acceptLoss, repair, place, report, reserve } = this.options;
    if (!acceptLoss && !repair) throw broken.error;
    const { slot, message, finding } = broken.error;
    const fate = acceptLoss ? 'accepted loss' : 'log corruption will be repaired from peers';
    report.warnings.push(`${fate}: ${finding}`);
    if (!acceptLoss) report.damage = { slot, message };
    const isPart = broken.offset > SEGMENT_HEADER_BYTES;
    const whole = isPart ? broken.index + 1 : broken.index;
    if (whole === 0) this.nextBeginning = await this.options.reserveLog();
    await this.options.beforeLoss(this.logStartWithout(whole), broken.isLogAbsent === true);
    for (const { segment } of this.found.slice(whole).reverse()) {
      report.lossFiles.push(await setFileAside(place, segment.path));
    }
    if (isPart) {
      const segment = this.segmentAt(broken.index);
      const { offset, to } = broken;
      const copied = await reserve.spend(() => copyAside(place, segment.path, offset, to));
      report.lossFiles.push(copied);
      await this.options.erase(segment, broken.offset, broken.to, this.tail.slot);
    }
    return whole;
  }

  /**
   * Where the log begins when only the first `whole` segments stay. What the others are to bring
   * back takes the place of what is lost once it is there (see `runAdoption`).
   */
  private logStartWithout(whole: number): LogStart {
    const { acceptLoss, logStart } = this.options;
    const left = this.found.slice(0, whole).map(({ segment }) => segment);
    if (!acceptLoss || left.some((segment) => segment.firstSlot > 0)) return logStart;
    return { segment: left[0]?.sequence ?? this.nextBeginning, slot: this.anchor.slot };
  }

  private async result(whole: number, end: Anchor | null): Promise<RecoveredLog> {
    const { place, reserve, segmentBytesFirst: bytes } = this.options;
    const { disk, checksums, directory, clusterId } = place;
    const segments = this.found.slice(0, whole).map(({ segment }) => segment);
    // Never one that was not read: nobody knows where its records end. (The snapshot is of the last
    // entry of a segment, and the first write to the next one was torn and cut.)
    let current = Math.min(this.start, Math.max(0, whole - 1));
    segments.forEach((segment, index) => {
      if (segment.firstSlot > 0) current = Math.max(current, index);
    });
    // Only after an accepted loss: the successor of the last segment went with the rest.
    while (segments.length < current + 2) {
      const newest = segments[segments.length - 1];
      const sequence = newest === undefined ? this.nextBeginning : newest.sequence + 1;
      const create = () => createSegment(disk, checksums, directory, sequence, bytes, clusterId);
      segments.push(await reserve.spend(create));
    }
    const mustReset = end !== null && end.slot < this.anchor.slot;
    const { firstSlot, end: recordsEnd } = segments[current] as Segment;
    // Where all that was read is given up, what stays has not been, and is about to go as well.
    const hasRecords = firstSlot > 0 && current >= this.start;
    const lastWriteOffset = hasRecords ? this.lastWriteOffset : recordsEnd;
    return { segments, current, lastWriteOffset, tail: this.tail, mustReset };
  }

  private fileBreak(index: number, file: string, slot: number, what: string): Break {
    return { index, offset: 0, to: 0, error: this.damage(file, -1, slot, what) };
  }

  private stale(segment: Segment, slot: number): StorageError {
    const what = `the log begins after slot ${slot}, which ${this.baseName()} needs next`;
    return new StorageError('stale', segment.path, -1, slot, what, this.advice());
  }

  private damage(file: string, offset: number, slot: number, what: string): StorageError {
    return new StorageError('damage', file, offset, slot, what, this.advice());
  }

  private baseName(): string {
    const { base } = this;
    return base === null
      ? 'a start without a snapshot'
      : `the newest readable snapshot ${base.file}`;
  }

  private advice(): string {
    return (
      'Acknowledged entries may be affected. Restore the directory from a backup, or ' +
      `run "${acceptLossCommand(this.options.paths)}" to keep the earlier entries and ` +
      'discard the rest.'
    );
  }
}
