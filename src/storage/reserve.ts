import { type Disk, type DiskFile, isDiskError } from '../io/disk.ts';
import { createWhole, listIfThere, writeAll, writeZeros } from './files.ts';

const NAME = 'reserve';

/**
 * Space put by for the day the disk is full: the way out, a snapshot behind which the log can be
 * trimmed, needs space itself. There is some in each directory, for the log may have a
 * disk of its own.
 */
export class Reserve {
  private readonly disk: Disk;
  private readonly directories: ReadonlySet<string>;
  readonly bytes: number;
  private held = false;
  private releases = 0;
  private change: Promise<void> = Promise.resolve();

  constructor(disk: Disk, directories: readonly string[], bytes: number) {
    this.disk = disk;
    this.directories = new Set(directories);
    this.bytes = bytes;
  }

  async existsIn(directory: string): Promise<boolean> {
    return (await listIfThere(this.disk, directory)).includes(NAME);
  }

  /** Puts the space by, unless that is done; ENOSPC when the disk is too full. */
  hold(): Promise<void> {
    return this.inTurn(async () => {
      if (this.held || this.bytes === 0) return;
      for (const directory of this.directories) {
        if (!(await this.existsIn(directory))) await this.create(directory);
      }
      this.held = true;
    });
  }

  /** Gives the space back; true if there was any. */
  async release(): Promise<boolean> {
    let had = false;
    await this.inTurn(async () => {
      this.held = false;
      for (const directory of this.directories) {
        // Not only what this life has put by: a start may need space before it looks for it.
        if (!(await this.existsIn(directory))) continue;
        await this.disk.remove(`${directory}/${NAME}`);
        await this.disk.syncDirectory(directory);
        had = true;
      }
      if (had) this.releases++;
    });
    return had;
  }

  /** Writes all of the buffers, in the space of the reserve if there is no other. */
  write(file: DiskFile, buffers: readonly Uint8Array[], position: number): Promise<void> {
    return this.spend(() => writeAll(file, buffers, position));
  }

  /** Does what can be done again, in the space of the reserve if there is no other. */
  async spend<T>(work: () => Promise<T>): Promise<T> {
    const { releases } = this;
    try {
      return await work();
    } catch (error) {
      if (!isDiskError(error, 'ENOSPC')) throw error;
      await this.release();
      // Whoever else ran out of space meanwhile may have released it.
      if (this.releases === releases) throw error;
      return work();
    }
  }

  private create(directory: string): Promise<void> {
    return createWhole(this.disk, directory, NAME, (file) => writeZeros(file, 0, this.bytes));
  }

  private inTurn(work: () => Promise<void>): Promise<void> {
    const turn = this.change.then(work);
    this.change = turn.catch(() => {});
    return turn;
  }
}
