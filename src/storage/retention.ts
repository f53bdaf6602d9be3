import type { LogWriter } from './log.ts';
import type { MissingFileRestorer } from './needed-files.ts';
import type { StorageParts } from './parts.ts';
import { purge, SNAPSHOTS_KEPT_MIN } from './purge.ts';
import type { Snapshots } from './snapshots.ts';
import { type DiskUsage, fits, intervalBytes, isLow, undoBytesFor } from './space-budget.ts';

const SNAPSHOTS_KEPT_DEFAULT = 3;
const KEEPING_FEWER =
  'low disk space: keeping fewer snapshots than autopurge.snapRetainCount; enlarge the volume';

export interface SpaceWatcher {
  /** Free space was measured, so `isSnapshotDue` may have changed. */
  readonly onMeasured: () => void;
  readonly onFailure: (error: Error) => void;
}

interface Measurement {
  readonly usage: DiskUsage;
  readonly spareBytes: number;
}

/** Keeps snapshots and log within their volumes: purges them, and asks for early snapshots. */
export class Retention {
  private readonly parts: StorageParts;
  private readonly snapshots: Snapshots;
  private readonly log: LogWriter;
  private readonly files: MissingFileRestorer;
  private readonly wanted: number;
  private usage: DiskUsage | null = null;
  /** Free space for a snapshot. A released reserve does not count, so this can be negative. */
  private spareBytes = 0;
  private watcher: SpaceWatcher | null = null;
  /** The latest purge. Purges run one at a time. */
  private queue: Promise<void> = Promise.resolve();
  /** The lowest number of kept snapshots that has been reported. */
  private lowestReported: number;
  /** How many of the newest snapshots the last purge had room for. */
  private kept: number;

  constructor(
    parts: StorageParts,
    snapshots: Snapshots,
    log: LogWriter,
    files: MissingFileRestorer,
  ) {
    this.files = files;
    this.parts = parts;
    this.snapshots = snapshots;
    this.log = log;
    this.wanted = parts.options.snapRetainCount ?? SNAPSHOTS_KEPT_DEFAULT;
    this.lowestReported = this.wanted;
    this.kept = this.wanted;
  }

  get keepsHistory(): boolean {
    const { options, volumeBytes } = this.parts;
    if (this.wanted === Number.POSITIVE_INFINITY) return true;
    return (
      options.history !== undefined && (options.history.bytesMax ?? undoBytesFor(volumeBytes)) > 0
    );
  }

  get firstSlotWithoutHistory(): number {
    const { snapshots, log } = this;
    const all = snapshots.list();
    if (this.wanted === Number.POSITIVE_INFINITY || all.length < SNAPSHOTS_KEPT_MIN)
      return log.firstSlot;
    const oldest = all.find((info, i) => i >= all.length - this.kept || snapshots.isPinned(info));
    const needed = (oldest?.slot ?? 0) + 1;
    const first = log.segments.findLast(({ firstSlot }) => firstSlot > 0 && firstSlot <= needed);
    return first?.firstSlot ?? log.firstSlot;
  }

  /** Also purges between snapshots from now on, since other programs may fill the volume. */
  watch(watcher: SpaceWatcher): void {
    this.watcher = watcher;
    this.check();
  }

  /** Call when the log has allocated a segment, or has failed to. */
  check(): void {
    const { watcher } = this;
    if (watcher !== null) this.purge().then(watcher.onMeasured).catch(watcher.onFailure);
  }

  /** Resolves when no purge is running. */
  stop(): Promise<void> {
    this.watcher = null;
    return this.queue;
  }

  purge(): Promise<void> {
    const purged = this.queue.then(() => this.purgeNow());
    this.queue = purged.catch(() => {});
    return purged;
  }

  /**
   * Whether the volume needs a snapshot now, `logBytes` after the last one. A deposed leader needs
   * its reserve to follow its successor. So an early snapshot uses at most half of the reserve, and
   * only if the log that it replaces is larger than the two snapshots that trimming requires.
   */
  isSnapshotDue(snapshotBytes: number, logBytes: number): boolean {
    const { usage, spareBytes, snapshots } = this;
    if (usage === null) return false;
    if (snapshotBytes <= spareBytes && logBytes >= intervalBytes(usage, snapshotBytes)) return true;
    if (!isLow(usage) || snapshotBytes > spareBytes + this.parts.reserve.bytes / 2) return false;
    // The log after a snapshot that a peer is reading cannot be trimmed.
    if (snapshots.list().some((info) => snapshots.isPinned(info))) return false;
    return bytesOf(this.log.segments.slice(0, -1)) > SNAPSHOTS_KEPT_MIN * snapshotBytes;
  }

  async measureSpare(): Promise<number> {
    return (await this.measure()).spareBytes;
  }

  private async purgeNow(): Promise<void> {
    // The files at these paths may be another server's by now.
    if (this.wanted === Number.POSITIVE_INFINITY || this.files.isDetached) return;
    const { disk, paths, options } = this.parts;
    const { usage } = await this.update();
    const count = this.snapshots.list().length;
    let kept = Math.min(this.wanted, count);
    while (kept > SNAPSHOTS_KEPT_MIN && !this.canKeep(usage, kept)) kept--;
    if (kept < count && kept < this.lowestReported) {
      this.lowestReported = kept;
      options.logger.warn({ kept, snapRetainCount: this.wanted }, KEEPING_FEWER);
    }
    this.kept = kept < count ? kept : this.wanted;
    await purge(disk, paths.snapshots, this.snapshots, this.log, kept);
    await this.update();
  }

  private canKeep(usage: DiskUsage, count: number): boolean {
    const kept = this.snapshots.list().slice(-count);
    const { segments } = this.log;
    const needed = (kept[0]?.slot ?? 0) + 1;
    const first = segments.findLastIndex(({ firstSlot }) => firstSlot > 0 && firstSlot <= needed);
    const nextBytes = kept.at(-1)?.bytes ?? 0;
    const log = bytesOf(segments.slice(Math.max(0, first)));
    return fits(usage, { snapshots: bytesOf(kept) + nextBytes, log });
  }

  private async update(): Promise<Measurement> {
    const measured = await this.measure();
    this.usage = measured.usage;
    this.spareBytes = measured.spareBytes;
    return measured;
  }

  private async measure(): Promise<Measurement> {
    const { disk, paths, reserve } = this.parts;
    const missingBytes = (await reserve.existsIn(paths.own)) ? 0 : reserve.bytes;
    const [data, log] = await Promise.all([disk.space(paths.snapshots), disk.space(paths.log)]);
    const isShared = data.device === log.device;
    // A full quota does not show in the free space of the file system.
    const { hasDiskSpace } = this.log;
    const spareBytes = data.freeBytes - missingBytes;
    const usage = {
      used: { snapshots: bytesOf(this.snapshots.list()), log: bytesOf(this.log.segments) },
      free: { snapshots: data.freeBytes, log: hasDiskSpace ? log.freeBytes : 0 },
      isShared,
    };
    return { usage, spareBytes: isShared && !hasDiskSpace ? Math.min(spareBytes, 0) : spareBytes };
  }
}

function bytesOf(files: readonly { readonly bytes: number }[]): number {
  return files.reduce((sum, { bytes }) => sum + bytes, 0);
}
