// After a crash, recovery must tell a torn last write, which was never acknowledged and may be cut
// off, from corruption of an acknowledged one. It can do so only because of how this file writes. A
// segment is all zeros after its last record, and a write starts only after the previous one is
// durable, and never spans two segments. A valid record of a later write therefore proves that all
// earlier writes were complete.
//
// One append is in flight at a time, while the caller collects the next batch. On a full disk the
// append waits for space. After any other failure, nothing more is written: the device's content is
// unknown, and a retry could report success for pages that were dropped.

import type { Anchor } from '../../../common/base/anchor.ts';
import { assert } from '../../../common/base/assert.ts';
import { equalBytes, viewOf } from '../../../common/base/bytes.ts';
import { LOG_BODY_BYTES_MAX } from '../../../common/base/limits.ts';
import { type DiskFile, isDiskError } from '../../../common/io/disk.ts';
import { withoutFirst, writeAll, writeZeros, ZEROS } from '../files.ts';
import { rewriteSegment } from '../recovery/loss.ts';
import type { LogStart } from '../superblock/superblock.ts';
import type { LogEntry } from '../types.ts';
import { findSegment } from './find-segments.ts';
import {
  type CutPlace,
  createFreshSegments,
  findCut,
  removeSegment,
  takeOldest,
} from './log-cutting.ts';
import { LogReader } from './log-reader.ts';
import {
  type OpenSegment,
  openSegments,
  type PreallocatorOptions,
  SegmentPreallocator,
} from './preallocator.ts';
import { encodeHeader, headerOffset, RECORD_HEADER_BYTES } from './record.ts';
import {
  emptySegment,
  forgetRecords,
  noteRecord,
  SEGMENT_HEADER_BYTES,
  type Segment,
} from './segment-file.ts';
import { SegmentSyncer } from './segment-syncer.ts';

export type AppendDone = (error: Error | null) => void;
export type LogWriterOptions = Omit<
  PreallocatorOptions,
  'isNew' | 'bytesAppended' | 'writeBytes' | 'onReady' | 'onSkipped' | 'onFailure'
>;

const AVERAGED_WRITES = 16;

/** What recovery found. */
export interface LogContent {
  readonly segments: Segment[];
  /** The sequence numbers of the segments before those, in ascending order. */
  readonly older: readonly number[];
  /** The segment that takes the next record, if that fits. */
  readonly current: OpenSegment;
  /** The empty segments after it; at least one. */
  readonly ready: readonly OpenSegment[];
  readonly tail: Anchor;
}

/** The log's only writer. */
export class LogWriter {
  private readonly options: LogWriterOptions;
  private readonly syncer = new SegmentSyncer();
  private readonly preallocator: SegmentPreallocator;
  /** The log's segments, oldest first. Preallocated segments are added when they are first used. */
  readonly segments: Segment[];
  private readonly reader: LogReader;
  private current: Segment;
  private file: DiskFile;
  private failure: Error | null = null;
  /** The last entry that has been written. */
  private last: Anchor;
  /** Bytes of records appended since the log was opened. */
  bytesAppended = 0;
  /** A moving average of the size of a write. */
  private writeBytes = 0;

  /** The append in flight: its entries, the decided slot, how many are durable, its callback. */
  private entries: readonly LogEntry[] = [];
  private decidedSlot = 0;
  private durable = 0;
  private done: AppendDone | null = null;
  /** The write in flight: its end index in `entries`, its file offset, and its unwritten part. */
  private upTo = 0;
  private writeAt = 0;
  private buffers: Uint8Array[] = [];
  private bytesLeft = 0;
  private headers = new Uint8Array(RECORD_HEADER_BYTES * 16);
  private headersView = viewOf(this.headers);
  /** Resumes the operation that is waiting for a segment or for disk space. */
  private goOn: (() => void) | null = null;
  /** Incremented whenever entries are removed, so that readers can detect it. */
  revision = 0;
  /** Incremented by truncations and resets, which overwrite or replace segments. */
  rewrites = 0;
  /** True during a truncation or reset. */
  isChanging = false;
  /** The newest segment that is corrupt on the device, or -1. Only later ones take records. */
  private corruptSequence = -1;
  /** The latest removal of segments. Removals run one at a time. */
  private removing: Promise<unknown>;
  /** Resolves when `segments` has the history too, which the start did not wait for. */
  readonly listed: Promise<void>;
  private isResetting = false;
  /** Resolves when earlier segments have been synced and closed. */
  private leaving: Promise<void> = Promise.resolve();

  constructor(options: LogWriterOptions, content: LogContent) {
    this.options = options;
    this.segments = content.segments;
    this.current = content.current.segment;
    this.file = content.current.file;
    this.last = content.tail;
    this.reader = new LogReader(options, this);
    this.listed = this.listOlder(content.older);
    this.removing = this.listed;
    const supplyOptions = {
      ...options,
      isNew: content.tail.slot === 0,
      bytesAppended: () => this.bytesAppended,
      writeBytes: () => this.writeBytes,
      onReady: () => this.resume(),
      onSkipped: (segment: Segment) => this.segments.push(segment),
      onFailure: (error: Error) => this.onSupplyFailure(error),
    };
    this.preallocator = new SegmentPreallocator(supplyOptions, content.ready);
  }

  /** A segment that cannot be opened is listed as empty, so that it is trimmed in its turn. */
  private async listOlder(sequences: readonly number[]): Promise<void> {
    const { options } = this;
    for (const sequence of sequences.toReversed()) {
      const found = await findSegment(options, sequence).catch(() => null);
      this.segments.unshift(found?.segment ?? emptySegment(options.directory, sequence, 0));
    }
  }

  get tail(): Anchor {
    return this.last;
  }

  /** False while the disk is full. Callers should reject new writes; appends in flight wait. */
  get hasDiskSpace(): boolean {
    return this.preallocator.hasDiskSpace;
  }

  get willCreateReserve(): boolean {
    return this.preallocator.willCreateReserve;
  }

  /** True while even the reserve is not enough, so an append may wait indefinitely. */
  get isExhausted(): boolean {
    return this.preallocator.isExhausted;
  }

  /** The oldest slot that can be read; above the tail when there is none. */
  get firstSlot(): number {
    const first = this.segments.find((segment) => segment.firstSlot > 0);
    return first === undefined ? this.last.slot + 1 : first.firstSlot;
  }

  /** The start of the log, as the superblock records it. */
  get beginning(): LogStart {
    return { segment: (this.segments[0] as Segment).sequence, slot: this.firstSlot - 1 };
  }

  /**
   * Makes the entries durable, in order. `done` is called once, never synchronously, and an error
   * is permanent. The entries must not change until then. `decidedSlot` is stored with them as a
   * hint for recovery.
   */
  append(entries: readonly LogEntry[], decidedSlot: number, done: AppendDone): void {
    assert(this.done === null, 'an append is already in flight');
    assert(!this.isChanging, 'log truncation is in progress');
    const first = entries[0];
    assert(
      first !== undefined && first.slot === this.last.slot + 1,
      'the slot is not contiguous with the log',
    );
    for (const { body } of entries) {
      assert(body.length <= LOG_BODY_BYTES_MAX, 'the batch exceeds the record size limit');
    }
    const failure = this.failure ?? this.syncer.failure;
    if (failure !== null) {
      // The failure is permanent, but it must not end a server whose directory is lost.
      this.options.directories.retryIfMissing(failure, () => Promise.reject(failure)).catch(done);
      return;
    }
    this.entries = entries;
    this.decidedSlot = decidedSlot;
    this.durable = 0;
    this.done = done;
    this.writeNext();
  }

  private writeNext(): void {
    while (!this.gather()) {
      const entry = this.entries[this.durable] as LogEntry;
      const next = this.preallocator.take(entry.body.length, this.corruptSequence);
      if (next === null) {
        this.goOn = () => this.writeNext();
        return;
      }
      this.enter(next);
    }
    this.writeBytes += (this.bytesLeft - this.writeBytes) / AVERAGED_WRITES;
    this.writeBuffers();
  }

  private writeBuffers(): void {
    this.file.write(this.buffers, this.writeAt, this.onWritten);
  }

  /** Prepares a write of as many entries as fit in the segment. Returns false if none fits. */
  private gather(): boolean {
    const { entries, current } = this;
    if (current.sequence <= this.corruptSequence) return false;
    const start = headerOffset(current.end);
    this.buffers = [];
    let end = start;
    let index = this.durable;
    for (; index < entries.length; index++) {
      const entry = entries[index] as LogEntry;
      const offset = headerOffset(end);
      const entryEnd = offset + RECORD_HEADER_BYTES + entry.body.length;
      if (entryEnd > current.bytes) break;
      if (offset > end) this.buffers.push(ZEROS.subarray(0, offset - end));
      this.buffers.push(this.header(index, offset, start), entry.body);
      end = entryEnd;
    }
    this.upTo = index;
    this.writeAt = start;
    this.bytesLeft = end - start;
    return index > this.durable;
  }

  private header(index: number, offset: number, writeOffset: number): Uint8Array {
    const entry = this.entries[index] as LogEntry;
    const previousHash = index === 0 ? this.last.hash : (this.entries[index - 1] as LogEntry).hash;
    const at = (index - this.durable) * RECORD_HEADER_BYTES;
    if (at + RECORD_HEADER_BYTES > this.headers.length) {
      // Earlier headers keep the old buffer alive through their views.
      this.headers = new Uint8Array(this.headers.length * 2);
      this.headersView = viewOf(this.headers);
    }
    encodeHeader(this.options.checksums, this.headersView, this.headers, at, entry, {
      clusterId: this.options.clusterId,
      previousHash,
      offset,
      writeOffset,
      decidedSlot: this.decidedSlot,
    });
    return this.headers.subarray(at, at + RECORD_HEADER_BYTES);
  }

  private readonly onWritten = (error: Error | null, written: number): void => {
    if (error !== null && isDiskError(error, 'ENOSPC')) {
      // These records have not been acknowledged. Write them again instead of only syncing, because
      // the kernel may have dropped their pages.
      this.goOn = () => this.writeBuffers();
      this.preallocator.noteFull();
    } else if (isDiskError(error, 'ENOENT')) {
      this.rewriteWhenInPlace(error);
    } else if (error !== null || written === 0) {
      this.fail(error ?? new Error(`${this.current.path}: write returned 0 bytes`));
    } else if (written < this.bytesLeft) {
      this.buffers = withoutFirst(this.buffers, written);
      this.writeAt += written;
      this.bytesLeft -= written;
      this.writeBuffers();
    } else {
      this.finishWrite();
    }
  };

  private rewriteWhenInPlace(error: unknown): void {
    const write = (): Promise<void> => writeAll(this.file, this.buffers, this.writeAt);
    this.options.directories.retryIfMissing(error, write).then(
      () => this.finishWrite(),
      (failure: Error) =>
        isDiskError(failure, 'ENOSPC') ? this.onWritten(failure, 0) : this.fail(failure),
    );
  }

  private finishWrite(): void {
    const { current } = this;
    for (; this.durable < this.upTo; this.durable++) {
      const entry = this.entries[this.durable] as LogEntry;
      const offset = headerOffset(current.end);
      const end = offset + RECORD_HEADER_BYTES + entry.body.length;
      this.bytesAppended += end - current.end;
      noteRecord(current, entry.slot, offset, end);
      this.last = entry;
    }
    if (this.durable < this.entries.length) {
      this.writeNext();
      return;
    }
    this.settle(null);
  }

  private settle(error: Error | null): void {
    const { done } = this;
    this.entries = [];
    this.buffers = [];
    this.done = null;
    this.goOn = null;
    done?.(error);
  }

  private fail(error: Error): void {
    this.failure ??= error;
    this.settle(error);
  }

  /** Fails an operation that is waiting for a segment. A write in flight reports its own result. */
  private onSupplyFailure(error: Error): void {
    this.failure ??= error;
    if (this.isChanging) this.resume();
    else if (this.goOn !== null) this.settle(error);
  }

  private resume(): void {
    const { goOn } = this;
    this.goOn = null;
    goOn?.();
  }

  private enter(next: OpenSegment): void {
    const left = this.file;
    this.current = next.segment;
    this.file = next.file;
    this.segments.push(next.segment);
    this.leaving = this.leave(left, this.leaving);
    // With forceSync the segment is already durable, so a failed close loses nothing. Without it,
    // `sync` reports the error.
    this.leaving.catch(() => {});
  }

  private async leave(file: DiskFile, others: Promise<void>): Promise<void> {
    try {
      if (!this.options.forceSync) await this.syncer.sync(file);
    } finally {
      await file.close();
    }
    await others;
  }

  /** Makes all appended entries durable, even without forceSync. */
  async sync(): Promise<void> {
    if (!this.options.forceSync) await this.syncer.sync(this.file);
  }

  /** Whether the segment is part of the log and no longer written to. */
  isClosed(segment: Segment): boolean {
    return segment !== this.current && this.segments.includes(segment);
  }

  /** Makes the next append begin a later segment, unless the log has left this one already. */
  noteCorrupt({ sequence }: Segment): void {
    this.corruptSequence = Math.max(this.corruptSequence, sequence);
  }

  /** The first slot after all corrupt segments: 0 if there are none, null until it is written. */
  get slotAfterCorruption(): number | null {
    const later = this.segments.filter(({ sequence }) => sequence > this.corruptSequence);
    if (later.length === this.segments.length) return 0;
    return later.find(({ firstSlot }) => firstSlot > 0)?.firstSlot ?? null;
  }

  /** The end of a segment's records, including those of the write in flight. */
  writtenEnd(segment: Segment): number {
    const isWriting = segment === this.current && this.done !== null;
    return Math.max(segment.end, isWriting ? this.writeAt + this.bytesLeft : 0);
  }

  /** The segment that takes appends, then the empty ones after it. */
  get openSegments(): OpenSegment[] {
    return [{ segment: this.current, file: this.file }, ...this.preallocator.segments];
  }

  /** Recreates the open segments whose files were removed or replaced, from their descriptors. */
  async restore(): Promise<void> {
    assert(this.isIdle, 'a storage write is in progress');
    for (const lost of this.openSegments) {
      if (await lost.file.isAtPath()) continue;
      await this.options.reserve.spend(() => rewriteSegment(this.options, lost));
      const [next] = (await openSegments(this.options, [lost.segment])) as [OpenSegment];
      if (lost.segment === this.current) this.file = next.file;
      else this.preallocator.replace(next);
      this.noteLess();
      await this.syncer.close(lost.file);
    }
  }

  /** An append is in flight, and waits for neither a segment nor disk space. */
  get isWriting(): boolean {
    return this.done !== null && this.goOn === null;
  }

  get isIdle(): boolean {
    return this.done === null && !this.isChanging;
  }

  /** Whether the log has the anchor's entry, with the same hash. */
  async contains(anchor: Anchor): Promise<boolean> {
    if (anchor.slot > this.last.slot) return false;
    const entries = await this.read(anchor.slot, 1);
    const hash = entries?.[0]?.hash;
    return hash !== undefined && equalBytes(hash, 0, anchor.hash, 0, 32);
  }

  /** As `LogReader.read`. */
  read(fromSlot: number, maxBytes: number): Promise<LogEntry[] | null> {
    return this.reader.read(fromSlot, maxBytes);
  }

  /** The end of a segment's readable bytes. In the active segment, only durable ones count. */
  readableEnd(segment: Segment): number {
    return segment === this.current ? segment.end : segment.bytes;
  }

  /** Removes the segments that have no entry after `upToSlot`. Appends may continue meanwhile. */
  async trim(upToSlot: number): Promise<void> {
    const step = async (): Promise<boolean> => {
      const oldest = takeOldest(this.segments, upToSlot);
      if (oldest === null) return false;
      this.noteLess();
      await removeSegment(this.options, oldest);
      return true;
    };
    let removed = 0;
    // A reset removes all segments anyway, and may itself be waiting for this call to free space.
    while (!this.isResetting && (await this.inTurn(step))) removed++;
    // A failed allocation triggers a trim, so an unconditional retry would loop.
    if (removed > 0) this.preallocator.retry();
  }

  /** The position at which the log ends if `fromSlot` and all later entries are removed. */
  async cutPlace(fromSlot: number): Promise<CutPlace> {
    if (fromSlot <= this.last.slot) return findCut(this.options, this.segments, fromSlot);
    return { segment: this.current.sequence, offset: this.current.end, tail: this.last };
  }

  /**
   * Truncates the log at `place` by erasing in place. A crash can leave later records after a hole,
   * so the truncation must already be in the superblock, and recovery repeats it with
   * `eraseBehind`.
   */
  async cut(place: CutPlace): Promise<void> {
    const at = this.segments.findIndex((segment) => segment.sequence === place.segment);
    assert(at >= 0 && this.done === null, 'the segment is gone, or an append is in flight');
    this.isChanging = true;
    const [holder, ...freed] = this.segments.splice(at) as [Segment, ...Segment[]];
    this.segments.push(holder);
    const ends = [holder, ...freed].map((segment) => segment.end);
    forgetRecords(holder, place.offset);
    for (const segment of freed) forgetRecords(segment, SEGMENT_HEADER_BYTES);
    // Update the metadata before the bytes, so that no new read starts in the erased range.
    this.current = holder;
    this.last = place.tail;
    this.rewrites++;
    this.noteLess();
    const opened = await this.options.directories.run(() =>
      openSegments(this.options, [holder, ...freed]),
    );
    const [current, ...ready] = opened as [OpenSegment, ...OpenSegment[]];
    // A snapshot may sync `this.file` at any time, so it must always be open.
    const left = this.file;
    this.file = current.file;
    this.preallocator.giveBack(ready);
    await this.syncer.close(left);
    for (const [index, segment] of opened.entries()) {
      await this.erase(segment, ends[index] as number);
    }
    this.isChanging = false;
  }

  /**
   * Erasing needs disk space on copy-on-write file systems. The truncation is already committed and
   * must not fail, so it uses the reserve or waits for space, like an append.
   */
  private async erase(emptied: OpenSegment, to: number): Promise<void> {
    const { segment, file } = emptied;
    const { forceSync, reserve } = this.options;
    try {
      await reserve.spend(async () => {
        await writeZeros(file, segment.end, to);
        if (!forceSync) await this.syncer.sync(file);
      });
    } catch (error) {
      if (!isDiskError(error, 'ENOSPC')) throw error;
      await new Promise<void>((resolve) => {
        this.goOn = resolve;
        this.preallocator.noteFull();
      });
      if (this.failure !== null) throw this.failure;
      await this.erase(emptied, to);
    }
  }

  /**
   * Discards the whole log and restarts it after an installed snapshot. Returns the sequence number
   * of the first new segment.
   */
  async reset(anchor: Anchor): Promise<number> {
    assert(this.done === null, 'an append is in flight');
    this.isChanging = true;
    this.isResetting = true;
    return this.inTurn(async () => {
      const old = [...this.segments, ...(await this.preallocator.drain())];
      const { reserve, segmentBytesFirst } = this.options;
      const fresh = await reserve.spend(() =>
        createFreshSegments(this.options, old, segmentBytesFirst),
      );
      const [first, ...rest] = (await openSegments(this.options, fresh)) as [OpenSegment];
      // Close it only now: if creating the new segments fails, `close` still has to close it.
      await this.syncer.close(this.file);
      this.segments.splice(0, Number.POSITIVE_INFINITY, first.segment);
      this.current = first.segment;
      this.file = first.file;
      this.last = anchor;
      this.rewrites++;
      this.noteLess();
      for (const segment of old) await removeSegment(this.options, segment);
      this.preallocator.refill(rest);
      this.isChanging = false;
      this.isResetting = false;
      return first.segment.sequence;
    });
  }

  private noteLess(): void {
    this.revision++;
    this.reader.closeIdle();
  }

  /** Serializes trims and resets, which both remove files. */
  private inTurn<T>(work: () => Promise<T>): Promise<T> {
    const turn = this.removing.then(work);
    this.removing = turn.catch(() => {});
    return turn;
  }

  /** No append may be in flight, unless it is waiting for disk space. */
  async close(): Promise<void> {
    assert(this.done === null || this.goOn !== null, 'an append is in flight');
    this.reader.close();
    await this.listed;
    await this.preallocator.close();
    try {
      if (this.syncer.failure === null) await this.sync();
      await this.leaving;
    } finally {
      await this.syncer.close(this.file);
    }
  }
}

export function appendAll(
  log: LogWriter,
  entries: readonly LogEntry[],
  decidedSlot: number,
): Promise<void> {
  return new Promise((resolve, reject) => {
    log.append(entries, decidedSlot, (error) => (error === null ? resolve() : reject(error)));
  });
}
