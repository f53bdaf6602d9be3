import {
  type DirectoryLock,
  type Disk,
  type DiskFile,
  type DiskSpace,
  isDiskError,
  type OpenMode,
} from '../../../common/io/disk.ts';
import type { StoragePaths } from '../files.ts';
import type { Sizes } from './space-budget.ts';

/** The history, as space that other files may take. */
export interface Reclaimable {
  /** Grows whenever a part of it has been removed. */
  readonly removals: number;
  /** Its size on the volume of the snapshots, and on that of the log. */
  readonly bytesOnVolumes: Sizes;
  /** Removes the older half or more, if any is left. */
  halve(): Promise<void>;
}

/**
 * Gives the history's space to an operation that has failed with ENOSPC. Measuring the free space
 * is not enough: a quota does not show in it, and another program may fill the volume at any time.
 */
export class SpaceReclaimer {
  /** Null unless the log is open. */
  undoHistory: Reclaimable | null = null;

  /** Runs `work`, which must be repeatable, until it succeeds or no history is left. */
  async retry<T>(work: () => Promise<T>): Promise<T> {
    for (;;) {
      const removals = this.undoHistory?.removals;
      try {
        return await work();
      } catch (error) {
        if (!isDiskError(error, 'ENOSPC') || !(await this.reclaim(removals))) throw error;
      }
    }
  }

  /** True if this call or a concurrent one has freed space, since there were `removals`. */
  async reclaim(removals: number = this.undoHistory?.removals ?? 0): Promise<boolean> {
    const { undoHistory } = this;
    if (undoHistory === null) return false;
    await undoHistory.halve();
    return undoHistory.removals > removals;
  }
}

/**
 * A disk on which the history counts as free space for new files in the server's directories.
 * Existing files are opened unchanged, which keeps this class off the path of an append.
 */
export class ReclaimingDisk implements Disk {
  private readonly disk: Disk;
  private readonly paths: StoragePaths;
  private readonly reclaimer: SpaceReclaimer;

  constructor(disk: Disk, paths: StoragePaths, reclaimer: SpaceReclaimer) {
    this.disk = disk;
    this.paths = paths;
    this.reclaimer = reclaimer;
  }

  open(path: string, mode: OpenMode): Promise<DiskFile> {
    const { disk, reclaimer } = this;
    if (mode !== 'create' || this.volumeOf(path) === null) return disk.open(path, mode);
    return reclaimer.retry(() => disk.open(path, mode)).then((file) => reclaiming(file, reclaimer));
  }

  rename(from: string, to: string): Promise<void> {
    const rename = (): Promise<void> => this.disk.rename(from, to);
    return this.volumeOf(to) === null ? rename() : this.reclaimer.retry(rename);
  }

  async space(directory: string): Promise<DiskSpace> {
    const volume = this.volumeOf(directory);
    const bytes = volume === null ? 0 : (this.reclaimer.undoHistory?.bytesOnVolumes[volume] ?? 0);
    const space = await this.disk.space(directory);
    return { ...space, freeBytes: space.freeBytes + bytes };
  }

  makeDirectory(directory: string): Promise<void> {
    return this.disk.makeDirectory(directory);
  }

  remove(path: string): Promise<void> {
    return this.disk.remove(path);
  }

  list(directory: string): Promise<string[]> {
    return this.disk.list(directory);
  }

  syncDirectory(directory: string): Promise<void> {
    return this.disk.syncDirectory(directory);
  }

  idOf(path: string): Promise<string | null> {
    return this.disk.idOf(path);
  }

  versionOf(directory: string): Promise<string | null> {
    return this.disk.versionOf(directory);
  }

  isWritable(path: string): Promise<boolean> {
    return this.disk.isWritable(path);
  }

  lock(directory: string): Promise<DirectoryLock> {
    return this.disk.lock(directory);
  }

  /** Null for other paths, such as an archive's, whose volume the history may not be on. */
  private volumeOf(path: string): keyof Sizes | null {
    const { own, logParent, log } = this.paths;
    const isIn = (directory: string): boolean => `${path}/`.startsWith(`${directory}/`);
    if (isIn(logParent === own ? log : logParent)) return 'log';
    return isIn(own) ? 'snapshots' : null;
  }
}

/** A failed sync is final, so it is not repeated. */
function reclaiming(file: DiskFile, reclaimer: SpaceReclaimer): DiskFile {
  const write = (buffers: readonly Uint8Array[], position: number): Promise<number> =>
    new Promise((resolve, reject) => {
      file.write(buffers, position, (error, written) => (error ? reject(error) : resolve(written)));
    });
  return {
    path: file.path,
    write: (buffers, position, done) => {
      reclaimer
        .retry(() => write(buffers, position))
        .then(
          (written) => done(null, written),
          (error: unknown) => done(error as Error, 0),
        );
    },
    preallocate: (bytes) => file.preallocate(bytes),
    allocate: (bytes) => file.allocate(bytes),
    read: (target, position) => file.read(target, position),
    sync: () => file.sync(),
    size: () => file.size(),
    isAtPath: () => file.isAtPath(),
    close: () => file.close(),
  };
}
