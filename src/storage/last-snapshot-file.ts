import { DiskError, isDiskError } from '../io/disk.ts';
import { listIfThere, removeIfThere } from './files.ts';
import type { LogWriter } from './log.ts';
import type { StorageParts } from './parts.ts';
import { type SnapshotHeader, snapshotName } from './snapshot-file.ts';
import type { Snapshots } from './snapshots.ts';
import { isFormatted } from './superblock.ts';
import type { SliceSource } from './types.ts';

/**
 * What is at the path of `<dataDir>/quoll`. Only the first two may take a last snapshot.
 * - `original`: the directory that storage opened.
 * - `new`: a directory of this process's user, with nothing but an empty `snapshots`.
 * - `occupied`: a directory with other files, such as those of a restore in progress.
 * - `missing`: no `snapshots` directory of this user.
 * - `no-data-dir`: not even a dataDir that this user may enter.
 */
export type SnapshotPlace = 'original' | 'new' | 'occupied' | 'missing' | 'no-data-dir';

export interface SavedSnapshot extends SnapshotHeader {
  /** In the `snapshots` directory. */
  readonly name: string;
  /** See `Disk.idOf`. */
  readonly id: string | null;
}

/** Recovery ignores such a name. It would take a log that ends before the snapshot for corrupt. */
const UNLISTED_PREFIX = 'last-';

/** The snapshot in which detached storage saves the server's memory for `quoll restore`. */
export class LastSnapshotFile {
  /** Null if there is none, or if `inspect` has found it gone. */
  saved: SavedSnapshot | null = null;
  private readonly parts: StorageParts;
  private readonly originalId: string | null;
  private readonly snapshots: Snapshots;
  private readonly log: LogWriter;
  /** The unlisted files that this process has begun, which do not make a directory occupied. */
  private readonly ownNames = new Set<string>();

  constructor(
    parts: StorageParts,
    originalId: string | null,
    snapshots: Snapshots,
    log: LogWriter,
  ) {
    this.parts = parts;
    this.originalId = originalId;
    this.snapshots = snapshots;
    this.log = log;
  }

  async inspect(): Promise<SnapshotPlace> {
    try {
      return await this.inspectPaths();
    } catch (error) {
      if (!isDiskError(error, 'OTHER')) throw error;
      this.saved = null;
      return 'no-data-dir';
    }
  }

  private async inspectPaths(): Promise<SnapshotPlace> {
    const { plainDisk: disk, paths, superblock } = this.parts;
    const { saved } = this;
    if (saved !== null && !(await this.isAtPath(saved))) this.saved = null;
    const id = await disk.idOf(paths.own);
    if (id === null) return (await disk.idOf(paths.dataDir)) === null ? 'no-data-dir' : 'missing';
    if (id !== this.originalId) return this.inspectNew();
    if (!(await superblock.isAnyAtPath()) && (await isFormatted(disk, paths.own)))
      return 'occupied';
    return (await disk.idOf(paths.snapshots)) === null ? 'missing' : 'original';
  }

  /**
   * Replaces the previous last snapshot. If the log has the snapshot's slot (`isStored`), the
   * original directory gets an ordinary snapshot, which a start can load.
   */
  async write(
    place: 'original' | 'new',
    header: SnapshotHeader,
    source: SliceSource,
    isStored: boolean,
  ): Promise<void> {
    const { plainDisk: disk, paths } = this.parts;
    const isListed = place === 'original' && isStored;
    const name = (isListed ? '' : UNLISTED_PREFIX) + snapshotName(header.slot);
    const beforeNaming = async (): Promise<void> => {
      if (isListed) await this.log.sync();
      if ((await this.inspect()) === place) return;
      throw new DiskError('ENOENT', paths.own, `${paths.own} has changed during the snapshot`);
    };
    if (isListed) await this.snapshots.write(header, source, beforeNaming);
    else {
      this.ownNames.add(name).add(`${name}.tmp`);
      await this.snapshots.writeUnlisted(name, header, source, beforeNaming);
    }
    const id = await disk.idOf(`${paths.snapshots}/${name}`);
    if (this.saved?.name !== name) await this.discard();
    this.saved = id === null ? null : { ...header, name, id };
  }

  /** Call it when other files have the data. No purge removes an unlisted snapshot. */
  async discard(): Promise<void> {
    const { plainDisk, paths } = this.parts;
    const { saved } = this;
    this.saved = null;
    if (saved !== null && this.ownNames.has(saved.name) && (await this.isAtPath(saved)))
      await removeIfThere(plainDisk, `${paths.snapshots}/${saved.name}`);
  }

  private async inspectNew(): Promise<SnapshotPlace> {
    const { plainDisk: disk, paths } = this.parts;
    if ((await disk.isOwnDirectory?.(paths.own)) === false) return 'missing';
    const entries = await listIfThere(disk, paths.own);
    if (entries.some((name) => `${paths.own}/${name}` !== paths.snapshots)) return 'occupied';
    if (entries.length === 0 || (await disk.isOwnDirectory?.(paths.snapshots)) === false)
      return 'missing';
    const names = await listIfThere(disk, paths.snapshots);
    return names.every((name) => this.ownNames.has(name)) ? 'new' : 'occupied';
  }

  private async isAtPath({ name, id }: SavedSnapshot): Promise<boolean> {
    const { plainDisk, paths } = this.parts;
    return (await plainDisk.idOf(`${paths.snapshots}/${name}`)) === id;
  }
}
