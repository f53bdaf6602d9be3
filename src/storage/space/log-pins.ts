import { segmentOf } from '../log/find-entry.ts';
import type { LogWriter } from '../log/log-writer.ts';
import { indexAfter } from '../log/segment-file.ts';
import type { Snapshots } from '../snapshots/snapshots.ts';
import type { SnapshotInfo } from '../types.ts';
import { SNAPSHOTS_KEPT_MIN } from './purge.ts';
import { bytesOf, type DiskUsage, fits, isLow } from './space-budget.ts';

interface Hold {
  readonly owner: string;
  snapshot: SnapshotInfo;
  unpin: () => void;
  /** The owner has the log up to here. */
  reachedSlot: number;
  isReleased: boolean;
}

/**
 * Keeps the log that peers need after the snapshot that they were sent. A hold pins that snapshot,
 * because the log is trimmed only up to the oldest one.
 */
export class LogHolds {
  private readonly snapshots: Snapshots;
  private readonly log: LogWriter;
  private readonly holds = new Set<Hold>();
  /** The slot of the oldest snapshot that the last purge retained for a restart. */
  private retainedSlot = 0;

  constructor(snapshots: Snapshots, log: LogWriter) {
    this.snapshots = snapshots;
    this.log = log;
  }

  /** Where the log would begin without the holds and the history; 0 while nothing is held. */
  get firstUnheldSlot(): number {
    if (this.holds.size === 0 || this.retainedSlot === 0) return 0;
    return segmentOf(this.log.segments, this.retainedSlot + 1)?.firstSlot ?? 0;
  }

  /**
   * Holds the log after `slot`, if a snapshot up to it still exists. Returns the release, which
   * takes effect at the next purge: until then the owner may use the log, or take another hold.
   */
  take(owner: string, slot: number): () => void {
    const snapshot = this.snapshotUpTo(slot);
    if (snapshot === undefined) return () => {};
    this.endWhere((old) => old.owner === owner && old.isReleased);
    const unpin = this.snapshots.keep(snapshot);
    const hold = { owner, snapshot, unpin, reachedSlot: slot, isReleased: false };
    this.holds.add(hold);
    return () => {
      hold.isReleased = true;
    };
  }

  /** The owner no longer needs the log up to `slot`. This too takes effect at the next purge. */
  advance(owner: string, slot: number): void {
    for (const hold of this.holds) if (hold.owner === owner) hold.reachedSlot = slot;
  }

  /** Whether the entry of `slot` is held for the owner. */
  covers(owner: string, slot: number): boolean {
    return [...this.holds].some((hold) => hold.owner === owner && hold.snapshot.slot < slot);
  }

  endReleased(): void {
    this.endWhere(({ isReleased }) => isReleased);
  }

  /** Call before a purge that retains `count` snapshots. Ends the holds that lack the space. */
  fitInto(usage: DiskUsage, count: number): void {
    for (const hold of this.holds) this.moveOn(hold);
    const retained = this.snapshots.list().slice(-count);
    this.retainedSlot = count < SNAPSHOTS_KEPT_MIN ? 0 : (retained[0]?.slot ?? 0);
    const nextBytes = retained.at(-1)?.bytes ?? 0;
    this.endWhere(({ snapshot }) => {
      if (isLow(usage)) return true;
      if (retained.includes(snapshot)) return false;
      const { segments } = this.log;
      const log = bytesOf(segments.slice(indexAfter(segments, snapshot.slot)));
      const held = [...this.holds].map((hold) => hold.snapshot);
      const snapshots = bytesOf([...new Set([...retained, ...held])]) + nextBytes;
      return !fits(usage, { snapshots, log });
    });
  }

  private moveOn(hold: Hold): void {
    const next = this.snapshotUpTo(hold.reachedSlot);
    if (next === undefined || next.slot <= hold.snapshot.slot) return;
    hold.unpin();
    hold.snapshot = next;
    hold.unpin = this.snapshots.keep(next);
  }

  private snapshotUpTo(slot: number): SnapshotInfo | undefined {
    return this.snapshots.list().findLast((info) => info.slot <= slot);
  }

  private endWhere(isOver: (hold: Hold) => boolean): void {
    for (const hold of this.holds) if (isOver(hold) && this.holds.delete(hold)) hold.unpin();
  }
}
