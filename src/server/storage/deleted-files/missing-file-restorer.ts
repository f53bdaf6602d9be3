import { DiskError, isDiskError } from '../../../common/io/disk.ts';
import { listIfThere } from '../files.ts';
import type { LogWriter } from '../log/log-writer.ts';
import { indexAfter, type Segment } from '../log/segment-file.ts';
import type { StorageParts } from '../parts.ts';
import { LastSnapshotFile } from '../snapshots/last-snapshot-file.ts';
import type { Snapshots } from '../snapshots/snapshots.ts';
import { SUPERBLOCK_COPIES, superblockName } from '../superblock/superblock.ts';
import { MetadataFileCopies } from './metadata-file-copies.ts';

/** The ids of the directories when storage was opened (`Disk.idOf`). */
export interface DirectoryIds {
  readonly own: string | null;
  readonly log: string | null;
  readonly dataDir: string | null;
  readonly dataLogDir: string | null;
}

/** What the next start would lack. */
export interface MissingFiles {
  /** Files and directories that are gone or were replaced. */
  readonly paths: readonly string[];
  /**
   * Nothing shows that the directories are still this server's. They may be unmounted, or an
   * operator may be emptying them or putting other data there, so nothing is restored.
   */
  readonly isDetached: boolean;
  /** False if snapshots have no directory. Detached storage writes only its `lastSnapshot`. */
  readonly takesSnapshots: boolean;
  /** The newest snapshot and the log after it no longer hold everything that was appended. */
  readonly isLogBroken: boolean;
  /** Entries were in the lost files. Otherwise those were empty, or can be written from memory. */
  readonly needsSnapshot: boolean;
}

/**
 * Finds out whether the files that a restart needs are still in place, and restores them. A running
 * server writes through open descriptors, so no write fails when its files are deleted.
 */
export class MissingFileRestorer {
  /** Whether the last inspection found no sign that the directories are still this server's. */
  isDetached = false;
  readonly lastSnapshot: LastSnapshotFile;
  private readonly parts: StorageParts;
  private readonly ids: DirectoryIds;
  private readonly snapshots: Snapshots;
  private readonly log: LogWriter;
  readonly metadataCopies: MetadataFileCopies;
  private restoring: Promise<void> = Promise.resolve();
  private isClosed = false;

  constructor(parts: StorageParts, ids: DirectoryIds, snapshots: Snapshots, log: LogWriter) {
    this.parts = parts;
    this.ids = ids;
    this.snapshots = snapshots;
    this.log = log;
    this.lastSnapshot = new LastSnapshotFile(parts, ids.own, snapshots, log);
    this.metadataCopies = new MetadataFileCopies(parts.disk, parts.paths);
  }

  /** With a listener, operations on the log wait for a lost directory instead of failing. */
  watch(onMissing: (() => void) | null): void {
    const isInPlace = async (): Promise<boolean> =>
      !this.isDetached && this.areDirectoriesInPlace();
    this.parts.directories.watch(onMissing && { isInPlace, onMissing });
    if (onMissing === null) return;
    const [own, log] = this.parts.locks.map(({ lease }) => lease);
    if (own) own.areFilesGone = () => this.areOwnFilesGone();
    // A process that has taken both directories trims the log.
    if (log) log.areFilesGone = async () => own?.state !== 'revoked' && this.isLogGone();
  }

  /** A process that takes the directory over keeps all of these. */
  private async areOwnFilesGone(): Promise<boolean> {
    const { disk, paths, superblock } = this.parts;
    if (!(await this.areDirectoriesInPlace()) || !(await superblock.isAnyAtPath())) return true;
    return (await disk.idOf(paths.snapshots)) === null;
  }

  private async isLogGone(): Promise<boolean> {
    if ((await this.currentId('log')) !== this.ids.log) return true;
    return !(await this.log.openSegments[0]?.file.isAtPath());
  }

  /** While the log is being written, it may report a segment that has only been closed. */
  async inspect(): Promise<MissingFiles> {
    const { disk, paths, superblock } = this.parts;
    if ((await this.currentId('own')) !== this.ids.own) return this.detached([paths.own]);
    const leases = this.parts.locks.map(({ lease }) => lease?.state);
    if (this.isDetached && leases.includes('revoked')) {
      const message = `lost the lock on ${paths.own} or its log while the directory was away; another process may be using it`;
      throw new DiskError('ELOCKED', paths.own, message);
    }
    if (leases.includes('lost'))
      return this.detached([leases[0] === 'lost' ? paths.own : paths.log]);
    const hasSnapshotDirectory = (await disk.idOf(paths.snapshots)) !== null;
    if (!hasSnapshotDirectory && this.snapshots.newestSlot > 0)
      return this.detached([paths.snapshots]);

    const superblocks = await superblock.missing();
    if ((await this.currentId('log')) !== this.ids.log)
      return this.detached([...superblocks, paths.log]);
    const { openSegments } = this.log;
    const open: string[] = [];
    for (const { file } of openSegments) if (!(await file.isAtPath())) open.push(file.path);
    const isActiveLost = open.length > 0 && open[0] === openSegments[0]?.file.path;
    const hasSuperblock = superblocks.length < SUPERBLOCK_COPIES;
    if (isActiveLost && !hasSuperblock) return this.detached([...superblocks, ...open]);
    // The log's directory may have gone during this inspection.
    if (open.length > 0 && (await this.currentId('log')) !== this.ids.log)
      return this.detached([...superblocks, paths.log]);

    const snapshot = await this.forgetMissingSnapshots();
    const closed = await this.missingClosedSegments();
    const hasGap = closed.length > 0 || this.log.firstSlot > this.snapshots.newestSlot + 1;
    const small = await this.metadataCopies.missing();
    const directory = hasSnapshotDirectory ? [] : [paths.snapshots];
    this.isDetached = false;
    const missing = [...superblocks, ...small, ...directory, ...snapshot, ...closed, ...open];
    // A restart does not need the reserve, so it is not reported, and comes after the other files.
    if (missing.length === 0) await this.restoreReserve();
    return {
      paths: missing,
      isDetached: false,
      takesSnapshots: hasSnapshotDirectory,
      isLogBroken: hasGap || open.length > 0,
      needsSnapshot: hasGap || isActiveLost || snapshot.length > 0,
    };
  }

  /** Whether the paths lead to the directories that were opened. `isDetached` may be seconds old. */
  async areDirectoriesInPlace(): Promise<boolean> {
    const [own, log] = await Promise.all([this.currentId('own'), this.currentId('log')]);
    return own === this.ids.own && log === this.ids.log;
  }

  /**
   * As `Disk.idOf`, but also null for a lost directory whose parent this process may not enter,
   * such as one that root has recreated. It still fails if only the permissions have changed.
   */
  async currentId(directory: 'own' | 'log'): Promise<string | null> {
    const { disk, paths } = this.parts;
    try {
      return await disk.idOf(paths[directory]);
    } catch (error) {
      if (!isDiskError(error, 'OTHER')) throw error;
      const parent = directory === 'own' ? 'dataDir' : 'dataLogDir';
      const parentId = await disk.idOf(paths[parent]).catch(() => this.ids[parent]);
      if (this.isDetached || parentId !== this.ids[parent]) return null;
      const active = this.isClosed ? undefined : this.log.openSegments[0];
      if ((await active?.file.status?.())?.isUnlinked) return null;
      throw error;
    }
  }

  /**
   * Changes whenever `inspect` or `findUnwritable` may find something new, and costs far less than
   * they do. Null if that is not known.
   */
  async version(): Promise<string | null> {
    const { disk, paths, locks, reserve } = this.parts;
    // A shared volume caches the times of directories. It can also hang in every call, and these
    // would take all threads of the pool. A local one answers them from memory.
    if (reserve.mayBeOwed || locks.some(({ lease }) => lease !== undefined)) return null;
    const { dataDir, own, logParent, log, snapshots } = paths;
    const directories = [...new Set([dataDir, own, logParent, log, snapshots])];
    // All at once, because each call by itself would wake two threads.
    const calls = [
      ...directories.map((directory) => disk.versionOf(directory)),
      ...this.writablePaths.map((path) => disk.isWritable(path)),
    ];
    const results = await Promise.all(calls.map((call) => call.catch(() => null)));
    return results.every(Boolean) ? results.join() : null;
  }

  async findUnwritable(): Promise<string[]> {
    const unwritable: string[] = [];
    for (const path of this.writablePaths) {
      if (!(await this.parts.disk.isWritable(path))) unwritable.push(path);
    }
    return unwritable;
  }

  /** The directories in which storage creates files, and the files that a start opens to write. */
  private get writablePaths(): string[] {
    const { own, logParent, log, snapshots } = this.parts.paths;
    const superblocks = Array.from(
      { length: SUPERBLOCK_COPIES },
      (_, copy) => `${own}/${superblockName(copy)}`,
    );
    const segments = this.log.openSegments.map(({ file }) => file.path);
    return [...new Set([own, logParent, log, snapshots, ...superblocks, ...segments])];
  }

  /**
   * Restores all but snapshots and closed segments, which only a new snapshot can replace. If the
   * log is broken, nothing may be written to it meanwhile.
   */
  restore({ isDetached, isLogBroken, takesSnapshots }: MissingFiles): Promise<void> {
    const { disk, paths, superblock, reserve } = this.parts;
    const restore = async (): Promise<void> => {
      if (isDetached || this.isClosed) return;
      if (isLogBroken) await this.log.restore();
      await superblock.restore();
      await reserve.spend(() => this.metadataCopies.restore());
      // It was empty, and cleaners remove empty directories too.
      if (!takesSnapshots) await disk.makeDirectory(paths.snapshots);
    };
    return this.track(restore());
  }

  close(): Promise<void> {
    this.isClosed = true;
    this.watch(null);
    return this.restoring;
  }

  private async restoreReserve(): Promise<void> {
    const { reserve } = this.parts;
    if (!(await reserve.isOwed()) || this.log.willCreateReserve || this.isClosed) return;
    await this.track(reserve.restore());
  }

  /** Makes `close` wait for the work. */
  private track(work: Promise<void>): Promise<void> {
    this.restoring = work.catch(() => {});
    return work;
  }

  private detached(paths: readonly string[]): MissingFiles {
    this.isDetached = true;
    return {
      paths,
      isDetached: true,
      takesSnapshots: false,
      isLogBroken: true,
      needsSnapshot: true,
    };
  }

  /** Returns the newest one's path if that is gone. An operator may delete older ones. */
  private async forgetMissingSnapshots(): Promise<string[]> {
    const { snapshots } = this;
    const paths: string[] = [];
    for (const info of snapshots.list()) {
      const isGone = (await this.parts.disk.idOf(info.file)) === null;
      if (!isGone || !snapshots.list().includes(info)) continue;
      if (info.slot === snapshots.newestSlot) paths.push(info.file);
      snapshots.forget(info);
    }
    return paths;
  }

  private async missingClosedSegments(): Promise<string[]> {
    const { disk, paths } = this.parts;
    const before = this.neededClosedSegments();
    if (before.length === 0) return [];
    const names = await listIfThere(disk, paths.log);
    const present = new Set(names.map((name) => `${paths.log}/${name}`));
    // A snapshot may have trimmed the log meanwhile.
    const needed = new Set(this.neededClosedSegments());
    return before.flatMap((one) => (needed.has(one) && !present.has(one.path) ? one.path : []));
  }

  /** Recovery begins with the segment that has the entry after the newest snapshot. */
  private neededClosedSegments(): Segment[] {
    const { segments } = this.log;
    return segments.slice(indexAfter(segments, this.snapshots.newestSlot), -1);
  }
}
