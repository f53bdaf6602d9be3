import type { Clock } from '../io/clock.ts';
import { type DiskFile, isDiskError } from '../io/disk.ts';
import { startTask } from '../io/scheduler.ts';
import { StorageError } from './errors.ts';
import type { LogWriter } from './log.ts';
import { type LogPlace, offsetBefore, unreadable } from './log-reading.ts';
import { SegmentScan } from './scan.ts';
import { indexAfter, type Segment } from './segment.ts';
import { readSnapshotInfo } from './snapshot-file.ts';
import { readSlices } from './snapshot-reader.ts';
import type { Snapshots } from './snapshots.ts';
import type { DetectedCorruption, SnapshotInfo } from './types.ts';

export interface ScrubberOptions {
  readonly place: LogPlace;
  readonly log: LogWriter;
  readonly snapshots: Snapshots;
  readonly clock: Clock;
  readonly bytesPerSecond: number;
  readonly isHistory: (path: string) => boolean;
  readonly onCorruption: (corruption: DetectedCorruption) => void;
}

const PASS_MS = 86_400_000;
const BLOCK_BYTES = 262_144;

/**
 * Rereads closed segments and snapshots at a limited rate, to find corruption while peers or older
 * snapshots can still repair it. It takes no locks, and skips files that are trimmed, truncated or
 * purged in the meantime.
 */
export class Scrubber {
  private readonly options: ScrubberOptions;
  private readonly stopTicking: () => void;
  /** The current pass over all files, or null between passes. */
  private pass: AsyncGenerator<number, void, undefined> | null = null;
  private nextPassMs = Number.NEGATIVE_INFINITY;
  /** Bytes that may be read now. Negative after a read that exceeded the budget. */
  private budget = 0;
  /** The reads in progress, or null. */
  private work: Promise<void> | null = null;
  private isStopped = false;
  /** The file that the pass has open. */
  private openPath: string | null = null;

  constructor(options: ScrubberOptions) {
    this.options = options;
    this.stopTicking = startTask(options.clock, 'scrub', () => this.tick());
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    this.stopTicking();
    await this.work;
    await this.pass?.return();
  }

  /** Leaves a file that has been removed, because its space is free only once it is closed. */
  async closeRemoved(): Promise<void> {
    const { log, snapshots } = this.options;
    const isOpen = (path: string): boolean => path === this.openPath;
    const isListed =
      log.segments.some(({ path }) => isOpen(path)) ||
      snapshots.list().some(({ file }) => isOpen(file));
    if (this.openPath !== null && !isListed) await this.pass?.next();
  }

  private tick(): void {
    const { bytesPerSecond } = this.options;
    this.budget = Math.min(this.budget + bytesPerSecond, bytesPerSecond);
    if (this.work !== null || this.isStopped) return;
    this.work = this.spend().finally(() => {
      this.work = null;
    });
  }

  private async spend(): Promise<void> {
    const nowMs = this.options.clock.monotonicMs();
    if (this.pass === null) {
      if (nowMs < this.nextPassMs) return;
      this.nextPassMs = nowMs + PASS_MS;
      this.pass = this.readAll();
    }
    while (this.budget > 0 && !this.isStopped) {
      const step = await this.pass.next();
      if (step.done === true) {
        this.pass = null;
        return;
      }
      this.budget -= step.value;
    }
  }

  /** Yields the size of each read. The history can take hours, so it comes last. */
  private async *readAll(): AsyncGenerator<number, void, undefined> {
    const { log, snapshots } = this.options;
    await log.listed;
    const segments = [...log.segments];
    // What a restart reads, then what it falls back to, one snapshot at a time.
    for (const info of snapshots.list().toReversed()) {
      const next = segments.splice(indexAfter(segments, info.slot));
      yield* this.readSegments(next);
      yield* this.guarded('snapshot', info.file, (file) => this.readSnapshot(file, info));
    }
    yield* this.readSegments(segments);
  }

  private async *readSegments(segments: Segment[]): AsyncGenerator<number, void, undefined> {
    for (const segment of segments) {
      yield* this.guarded('log', segment.path, (file) => this.readSegment(file, segment));
    }
  }

  private async *guarded(
    kind: DetectedCorruption['kind'],
    path: string,
    read: (file: DiskFile) => AsyncGenerator<number, void, undefined>,
  ): AsyncGenerator<number, void, undefined> {
    let file: DiskFile | null = null;
    // Asked now, because a corrupt snapshot is no longer listed.
    const place = this.options.isHistory(path) ? { isHistory: true } : {};
    try {
      this.openPath = path;
      file = await this.options.place.disk.open(path, 'read');
      yield* read(file);
    } catch (error) {
      // The file was trimmed or purged after the pass began.
      if (isDiskError(error, 'ENOENT') && !this.isMissed(path)) return;
      const slot = error instanceof StorageError ? error.slot : -1;
      const damage = { kind, file: path, slot, message: (error as Error).message, ...place };
      this.options.onCorruption(
        isDiskError(error, 'ENOENT') ? { ...damage, isMissing: true } : damage,
      );
    } finally {
      await file?.close();
      this.openPath = null;
    }
  }

  /** Whether a missing file should exist, which points to a disk fault or a manual deletion. */
  private isMissed(path: string): boolean {
    const { log, snapshots } = this.options;
    const newest = snapshots.list().at(-1);
    return newest?.file === path || log.segments.some((segment) => segment.path === path);
  }

  private async *readSegment(
    file: DiskFile,
    segment: Segment,
  ): AsyncGenerator<number, void, undefined> {
    const { log, place } = this.options;
    const { rewrites } = log;
    const isSame = (): boolean => log.isClosed(segment) && log.rewrites === rewrites;
    if (!isSame() || segment.firstSlot === 0) return;
    const { checksums, clusterId } = place;
    const from = offsetBefore(segment, segment.firstSlot);
    const range = { from, to: segment.bytes, previous: null, blockBytes: BLOCK_BYTES };
    const scan = new SegmentScan({ file, checksums, clusterId, ...range });
    for (;;) {
      const { offset } = scan;
      const found = await scan.next();
      if (!isSame()) return;
      if (found === null) break;
      yield scan.offset - offset;
    }
    if (scan.end?.kind !== 'clean') throw unreadable(segment, scan, (scan.tail?.slot ?? 0) + 1);
  }

  private async *readSnapshot(
    file: DiskFile,
    info: SnapshotInfo,
  ): AsyncGenerator<number, void, undefined> {
    const { place, snapshots } = this.options;
    const { checksums, clusterId } = place;
    try {
      const { footer, bytes } = await readSnapshotInfo(file, checksums, clusterId);
      for await (const slice of readSlices(file, checksums, bytes, footer)) {
        if (!snapshots.list().includes(info)) return;
        yield slice.length;
      }
    } catch (error) {
      // Stop counting it as a fallback, so that it does not allow the log to be trimmed.
      snapshots.forget(info);
      throw error;
    }
  }
}
