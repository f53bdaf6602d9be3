// The log writes only into segments that are already full of zeros. Zeros let recovery tell a torn
// write from corruption, and an append that does not grow its file is faster. Preallocation also
// meets a full disk before an append does, while the server can still refuse writes in good order.
//
// But the zeros go to the same device as the appends, and delay them. So they are written and
// synced in small pieces, which grow with the load so that a busy log does not run out of segments.
// Trimmed segments are not reused, because recovery needs the zeros.

import { assert } from '../../../common/base/assert.ts';
import type { Checksums } from '../../../common/io/checksums.ts';
import type { Clock } from '../../../common/io/clock.ts';
import { type Disk, type DiskFile, isDiskError } from '../../../common/io/disk.ts';
import { schedulerOf, startTask } from '../../../common/io/scheduler.ts';
import type { MissingDirectoryWaiter } from '../deleted-files/missing-directory-waiter.ts';
import { writeAll, ZEROS } from '../files.ts';
import type { DiskSpaceReserve } from '../space/reserve.ts';
import { segmentBytesFor } from '../space/space-budget.ts';
import { headerOffset, RECORD_HEADER_BYTES } from './record.ts';
import { createSegment, SEGMENT_HEADER_BYTES, type Segment } from './segment-file.ts';

export interface OpenSegment {
  readonly segment: Segment;
  readonly file: DiskFile;
}

export interface PreallocatorOptions {
  readonly disk: Disk;
  readonly checksums: Checksums;
  readonly clock: Clock;
  readonly directory: string;
  readonly clusterId: Uint8Array;
  readonly forceSync: boolean;
  readonly segmentBytesFirst: number;
  readonly segmentBytesMax: number;
  readonly reserve: DiskSpaceReserve;
  readonly directories: MissingDirectoryWaiter;
  /** Nothing has ever been logged. */
  readonly isNew: boolean;
  /** Bytes that the log has appended so far. */
  readonly bytesAppended: () => number;
  /** The typical size of the log's recent writes. */
  readonly writeBytes: () => number;
  readonly onReady: () => void;
  /** A segment was skipped, and stays empty. */
  readonly onSkipped: (segment: Segment) => void;
  readonly onDiskSpace: (hasDiskSpace: boolean) => void;
  /** An attempt to allocate space has ended, with or without success. */
  readonly onAllocation: () => void;
  readonly onFailure: (error: Error) => void;
}

/** Each segment is this many times the one before, up to the maximum. */
const GROWTH = 4;
/** Zeros are synced after this many, which bounds how long they delay an append. */
const SYNC_EVERY_BYTES = 1_048_576;
/**
 * Linux may cache a write in folios as large as the write itself, and ext4 visits every block of a
 * folio to sync one of them. Zeros written in large pieces would make each later append slower.
 */
const PIECE_BYTES_MIN = 65_536;
/**
 * A piece is at least this many times what the log appended during the previous one. Each disk call
 * takes a turn of the event loop, so with pieces of a fixed size a busy log runs out of segments.
 */
const LEAD = 4;
/**
 * Writing the zeros doubles what the device writes. Only allocating them makes an append to a new
 * block commit file system metadata as well, which costs less from about this size of append.
 */
const LARGE_WRITE_BYTES = 65_536;
/**
 * A new log preallocates nothing for this long, unless it needs a segment. Otherwise the first
 * clients would wait behind megabytes of zeros. Later starts find the space allocated, or a full
 * disk.
 */
const REST_MS = 1_000;
/**
 * A busy log can fill a small volume in that time, so the reserve is created as soon as the log has
 * appended this fraction of the reserve's size.
 */
const REST_SHARE_OF_RESERVE = 1 / 4;

/**
 * The number of empty segments after the active one. A segment is used only once its successor
 * exists, so the newest segment is always empty, and the loss of any used segment is detectable.
 */
const READY_COUNT = 2;

/**
 * Preallocates segments, so that the log does not wait for one while there is disk space. It
 * therefore also detects a full disk before an append does.
 */
export class SegmentPreallocator {
  private readonly options: PreallocatorOptions;
  /** The preallocated segments, in the order of their use. */
  private readonly ready: OpenSegment[] = [];
  private nextSequence = 0;
  /** The size of the record that is waiting for a segment, or 0. */
  private wantedBytes = 0;
  /** The allocation in progress, or null. */
  private work: Promise<void> | null = null;
  private releasing: Promise<void> = Promise.resolve();
  private stopRetrying: (() => void) | null = null;
  /**
   * Cancels the delay before a new log creates its reserve. Null unless this is the first second of
   * a new log.
   */
  private stopResting: (() => void) | null = null;
  /** The log is new, and has no reserve yet. */
  private owesReserve: boolean;
  private closed = false;
  private draining = false;
  hasDiskSpace = true;
  /** Even the reserve is too small for the waiting append. */
  isExhausted = false;

  /** `ready` are the empty segments after the active one; at least one. */
  constructor(options: PreallocatorOptions, ready: readonly OpenSegment[]) {
    this.options = options;
    this.add(ready);
    this.owesReserve = options.isNew;
    if (options.isNew) this.stopResting = options.clock.after(REST_MS, () => this.endRest());
    else this.prepare();
  }

  /**
   * The next segment after `afterSequence` that fits a body of `bodyBytes`, or null. After null,
   * `onReady` is called.
   */
  take(bodyBytes: number, afterSequence: number): OpenSegment | null {
    const needed = headerOffset(SEGMENT_HEADER_BYTES) + RECORD_HEADER_BYTES + bodyBytes;
    let next: OpenSegment | null = null;
    while (next === null && this.ready.length >= READY_COUNT) {
      const oldest = this.ready.shift() as OpenSegment;
      if (oldest.segment.bytes >= needed && oldest.segment.sequence > afterSequence) next = oldest;
      else this.skip(oldest);
    }
    this.wantedBytes = next === null ? needed : 0;
    this.prepare();
    return next;
  }

  /** Leaves a segment empty because it is too small or corrupt. Recovery allows that. */
  private skip(small: OpenSegment): void {
    this.options.onSkipped(small.segment);
    void small.file.close().catch(() => {});
  }

  private endRest(): void {
    this.stopResting = null;
    this.prepare();
  }

  /** A new log creates the reserve after its rest, and a full disk as soon as there is space. */
  get willCreateReserve(): boolean {
    return this.owesReserve || !this.hasDiskSpace;
  }

  /** Starts creating a segment, unless enough are ready or one is being created. */
  prepare(): void {
    const isBusy = this.work !== null || this.closed || this.draining;
    const isOwing = this.owesReserve && this.stopResting === null;
    if (isBusy || (this.ready.length >= READY_COUNT && !isOwing)) return;
    this.run(() => this.options.reserve.spare(() => this.makeNext()));
  }

  private run(work: () => Promise<void>, isRescue = false): void {
    this.work = this.options.directories.run(work).then(
      () => {
        this.work = null;
        // Do not resume a waiting append, which would write to a file that is being closed.
        if (this.closed) return;
        if (isRescue) this.isExhausted = false;
        else this.setDiskSpace(true);
        this.prepare();
        this.options.onReady();
        this.options.onAllocation();
      },
      (error: unknown) => {
        this.work = null;
        if (this.closed) return;
        if (isDiskError(error, 'ENOSPC')) this.onFull(isRescue);
        else this.options.onFailure(error as Error);
      },
    );
  }

  /**
   * A waiting append was accepted before the disk was known to be full, so it gets the reserve's
   * space. Otherwise a client that outruns preallocation would wait until space is freed, and so
   * would all its later requests, including pings.
   */
  private onFull(isRescue: boolean): void {
    this.setDiskSpace(false);
    this.options.onAllocation();
    if (isRescue) this.isExhausted = true;
    else if (this.wantedBytes > 0) this.run(() => this.makeInReserve(), true);
    else {
      // Let a waiting write retry: it may need less space than a segment or the reserve.
      this.isExhausted = false;
      this.options.onReady();
    }
  }

  private async makeInReserve(): Promise<void> {
    await this.options.reserve.release();
    await this.make(Math.max(this.options.segmentBytesFirst, roundUp(this.wantedBytes)));
  }

  /**
   * Called when an in-place write hits ENOSPC, as on copy-on-write file systems. Removes
   * history, or else the reserve. `onReady` is called then, or whenever space may be available.
   */
  noteFull(): void {
    const { reserve, onReady, onFailure } = this.options;
    if (reserve.reclaimer === null) {
      this.releaseReserve();
      return;
    }
    this.releasing = reserve.reclaimer.reclaim().then((hasFreed) => {
      if (this.closed) return;
      if (hasFreed) onReady();
      else this.releaseReserve();
    }, onFailure);
  }

  private releaseReserve(): void {
    this.setDiskSpace(false);
    this.releasing = this.options.reserve.release().then(
      (hadSome) => {
        if (this.closed) return;
        this.isExhausted = !hadSome;
        if (hadSome) this.options.onReady();
      },
      (error: unknown) => this.options.onFailure(error as Error),
    );
  }

  private async makeNext(): Promise<void> {
    const { reserve, bytesAppended } = this.options;
    if (this.stopResting === null || bytesAppended() >= reserve.bytes * REST_SHARE_OF_RESERVE) {
      await reserve.ensureExists();
      this.owesReserve = false;
    }
    if (this.ready.length >= READY_COUNT) return;
    const { freeBytes } = await this.options.disk.space(this.options.directory);
    await this.make(Math.max(this.segmentBytes(freeBytes), roundUp(this.wantedBytes)));
  }

  private async make(bytes: number): Promise<void> {
    const { options } = this;
    const segment = await createSegment(
      options.disk,
      options.checksums,
      options.directory,
      this.nextSequence,
      bytes,
      options.clusterId,
      (file) => this.fill(file, bytes),
    );
    const file = await openForAppends(options.disk, segment, options.forceSync);
    // Not earlier: an attempt that is repeated must not leave a segment that the log does not list.
    this.nextSequence++;
    this.ready.push({ segment, file });
  }

  private segmentBytes(freeBytes: number): number {
    const { segmentBytesFirst, segmentBytesMax } = this.options;
    const growth = GROWTH ** Math.min(Math.max(0, this.nextSequence - 1), 16);
    const fitting = Math.max(segmentBytesFirst, roundUp(segmentBytesFor(freeBytes)));
    return Math.min(segmentBytesMax, segmentBytesFirst * growth, fitting);
  }

  private async fill(file: DiskFile, bytes: number): Promise<void> {
    if (this.options.writeBytes() >= LARGE_WRITE_BYTES && (await file.preallocate(bytes))) return;
    let appended = 0;
    let syncedTo = 0;
    for (let at = SEGMENT_HEADER_BYTES; at < bytes; ) {
      if (this.closed) throw new Error('the log was closed');
      const before = this.options.bytesAppended();
      // A log reset and the end of a full disk wait for this segment, so it must take few turns.
      const least = this.draining || !this.hasDiskSpace ? SYNC_EVERY_BYTES : PIECE_BYTES_MIN;
      const piece = this.wantedBytes > 0 ? bytes : Math.max(least, LEAD * appended);
      const end = Math.min(bytes, roundUp(at + piece));
      await writeAll(file, zeroBuffers(end - at), at);
      at = end;
      if (at < bytes && at - syncedTo >= SYNC_EVERY_BYTES) {
        await file.sync();
        syncedTo = at;
      }
      appended = this.options.bytesAppended() - before;
    }
  }

  private setDiskSpace(hasDiskSpace: boolean): void {
    if (!hasDiskSpace && !this.closed) {
      schedulerOf(this.options.clock).noteChange();
      this.stopRetrying ??= startTask(this.options.clock, 'fullDisk', () => this.retry());
    } else {
      this.stopRetrying?.();
      this.stopRetrying = null;
    }
    if (hasDiskSpace) this.isExhausted = false;
    if (this.hasDiskSpace === hasDiskSpace) return;
    this.hasDiskSpace = hasDiskSpace;
    this.options.onDiskSpace(hasDiskSpace);
  }

  /** Checks whether there is disk space again. Called after a trim, and periodically. */
  retry(): void {
    if (this.hasDiskSpace || this.work !== null || this.closed) return;
    if (this.ready.length < READY_COUNT) this.prepare();
    else this.run(() => this.options.reserve.ensureExists());
  }

  /**
   * Returns segments that a truncation emptied, to be used first. They must be open for appends.
   */
  giveBack(emptied: readonly OpenSegment[]): void {
    this.ready.unshift(...emptied);
  }

  /** The empty segments after the active one. */
  get segments(): readonly OpenSegment[] {
    return this.ready;
  }

  /** A ready segment has been given a new file. */
  replace(next: OpenSegment): void {
    this.ready[this.ready.findIndex(({ segment }) => segment === next.segment)] = next;
  }

  /** Removes all ready segments and pauses preallocation until `refill`, for a log reset. */
  async drain(): Promise<Segment[]> {
    this.draining = true;
    await this.work;
    const drained = this.ready.splice(0);
    for (const { file } of drained) await file.close();
    return drained.map(({ segment }) => segment);
  }

  refill(ready: readonly OpenSegment[]): void {
    this.add(ready);
    this.draining = false;
    this.prepare();
  }

  private add(ready: readonly OpenSegment[]): void {
    const newest = ready[ready.length - 1];
    assert(newest !== undefined, 'the active segment has no successor');
    this.ready.push(...ready);
    this.nextSequence = newest.segment.sequence + 1;
  }

  async close(): Promise<void> {
    this.closed = true;
    this.stopResting?.();
    this.setDiskSpace(this.hasDiskSpace);
    this.stopRetrying?.();
    await this.work;
    await this.releasing;
    for (const { file } of this.ready.splice(0)) await file.close();
  }
}

function openForAppends(disk: Disk, segment: Segment, forceSync: boolean): Promise<DiskFile> {
  return disk.open(segment.path, forceSync ? 'writeDurable' : 'write');
}

export async function openSegments(
  options: Pick<PreallocatorOptions, 'disk' | 'forceSync'>,
  segments: readonly Segment[],
): Promise<OpenSegment[]> {
  const opened: OpenSegment[] = [];
  for (const segment of segments) {
    opened.push({ segment, file: await openForAppends(options.disk, segment, options.forceSync) });
  }
  return opened;
}

function zeroBuffers(bytes: number): Uint8Array[] {
  const length = Math.ceil(bytes / ZEROS.length);
  return Array.from({ length }, (_, i) => ZEROS.subarray(0, bytes - i * ZEROS.length));
}

function roundUp(bytes: number): number {
  return Math.ceil(bytes / 4096) * 4096;
}
