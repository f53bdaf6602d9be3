import { Prng } from '../../../common/base/prng.ts';
import { type Disk, type DiskFile, isDiskError } from '../../../common/io/disk.ts';
import { createAtomically, listIfThere, writeAll } from '../files.ts';
import type { SpaceReclaimer } from './reclaimer.ts';

const NAME = 'reserve';
/** Twice the unit in which btrfs and ZFS compress. */
const BLOCK_BYTES = 262_144;

/**
 * A file that is deleted when the disk is full. Freeing space by trimming the log needs a snapshot,
 * which itself needs space. Each directory has a reserve, because the log may be on its own volume.
 */
export class DiskSpaceReserve {
  private readonly disk: Disk;
  private readonly directories: ReadonlySet<string>;
  readonly bytes: number;
  /** The history goes before the reserve. Null if none is kept. */
  readonly reclaimer: SpaceReclaimer | null;
  /** How often the file has been deleted to free its space. */
  private releases = 0;
  private isReleased = false;
  /** Its space has been freed or written to since the last `isOwed`. */
  private isInUse = false;
  /** The last `isOwed` has found every file. */
  private wasFound = false;
  /** `restore` has failed, and the file has not been created since. */
  private hasFailedToRestore = false;
  /** The latest creation or deletion of the file. They run one at a time. */
  private change: Promise<void> = Promise.resolve();

  constructor(
    disk: Disk,
    directories: readonly string[],
    bytes: number,
    reclaimer: SpaceReclaimer | null,
  ) {
    this.reclaimer = reclaimer;
    this.disk = disk;
    this.directories = new Set(directories);
    this.bytes = bytes;
  }

  async existsIn(directory: string): Promise<boolean> {
    return (await listIfThere(this.disk, directory)).includes(NAME);
  }

  /** `isOwed` may become true although no file is deleted. */
  get mayBeOwed(): boolean {
    return this.bytes > 0 && !this.wasFound;
  }

  /**
   * True if the file is missing and fits. Call it periodically: it is false while a snapshot, for
   * example, is being written in the file's space.
   */
  async isOwed(): Promise<boolean> {
    const { isInUse } = this;
    this.isInUse = this.wasFound = false;
    if (this.bytes === 0 || isInUse || this.hasFailedToRestore) return false;
    const freeBytes: number[] = [];
    for (const directory of this.directories) {
      if ((await this.disk.idOf(`${directory}/${NAME}`)) === null)
        freeBytes.push((await this.disk.space(directory)).freeBytes);
    }
    this.wasFound = freeBytes.length === 0;
    // An attempt that fails fills the volume meanwhile. The files may share a volume.
    return freeBytes.length > 0 && Math.min(...freeBytes) > freeBytes.length * this.bytes;
  }

  /**
   * Tries once to create the missing file. Space can be lacking although `isOwed`, because the
   * reported free space ignores a quota. The log then keeps writing until it needs a segment.
   */
  async restore(): Promise<void> {
    try {
      await this.spare(() => this.ensureExists());
    } catch (error) {
      this.hasFailedToRestore = true;
      if (!isDiskError(error, 'ENOSPC')) throw error;
    }
  }

  /** Creates the reserve if it is missing. Throws ENOSPC if the disk is too full. */
  ensureExists(): Promise<void> {
    return this.inTurn(async () => {
      if (this.bytes === 0) return;
      for (const directory of this.directories) {
        if (!(await this.existsIn(directory))) await this.create(directory);
      }
      this.isReleased = this.hasFailedToRestore = false;
    });
  }

  /** Deletes the reserve. Returns true if it existed. */
  async release(): Promise<boolean> {
    let had = false;
    await this.inTurn(async () => {
      for (const directory of this.directories) {
        if (!(await this.existsIn(directory))) continue;
        await this.disk.remove(`${directory}/${NAME}`);
        await this.disk.syncDirectory(directory);
        had = true;
      }
      if (!had) return;
      this.releases++;
      this.isReleased = this.isInUse = true;
    });
    return had;
  }

  /** Writes all the buffers, releasing the reserve if the disk is full. */
  write(file: DiskFile, buffers: readonly Uint8Array[], position: number): Promise<void> {
    return this.spend(() => writeAll(file, buffers, position));
  }

  /** Runs `work`, which must be repeatable. On ENOSPC, releases the reserve and retries once. */
  async spend<T>(work: () => Promise<T>): Promise<T> {
    const { releases } = this;
    this.isInUse ||= this.isReleased;
    try {
      return await this.spare(work);
    } catch (error) {
      if (!isDiskError(error, 'ENOSPC')) throw error;
      await this.release();
      // Retry if this call or a concurrent one released the reserve.
      if (this.releases === releases) throw error;
      return work();
    }
  }

  /** Runs `work`, which must be repeatable, in the history's space but not in the reserve's. */
  spare<T>(work: () => Promise<T>): Promise<T> {
    return this.reclaimer === null ? work() : this.reclaimer.retry(work);
  }

  /** The content is random, because zeros take almost no space on a compressed volume. */
  private create(directory: string): Promise<void> {
    const prng = new Prng(0);
    const block = new Uint8Array(new Uint32Array(BLOCK_BYTES / 4).map(() => prng.u32()).buffer);
    return createAtomically(this.disk, directory, NAME, async (file) => {
      for (let at = 0; at < this.bytes; at += BLOCK_BYTES)
        await writeAll(file, [block.subarray(0, this.bytes - at)], at);
    });
  }

  private inTurn(work: () => Promise<void>): Promise<void> {
    const turn = this.change.then(work);
    this.change = turn.catch(() => {});
    return turn;
  }
}
