import {
  type DirectoryLock,
  type Disk,
  DiskError,
  type DiskFile,
  type DiskSpace,
  isReadOnly,
  type OpenMode,
} from '../../io/disk.ts';
import { pathsOf } from '../files.ts';

/**
 * The disk for everything in a server but its storage. Storage writes through open descriptors,
 * whereas small files are written by path, and the path may lead to other data by now. This disk
 * therefore changes nothing in `<dataDir>/quoll` unless that is the directory that storage opened.
 */
export class DataDirGuardedDisk implements Disk {
  /** The underlying disk, for storage, which decides by itself what it may restore. */
  readonly unguarded: Disk;
  /**
   * Whether the path still leads to the directory that storage opened. Set this to
   * `Storage.isInPlace` whenever storage has been opened.
   */
  isInPlace: () => Promise<boolean> = () => Promise.resolve(true);
  /** Creates files. Set this to `Storage.disk` too, so that the history makes room for them. */
  creator: Pick<Disk, 'open'>;
  protected readonly own: string;

  constructor(disk: Disk, dataDir: string) {
    this.unguarded = disk;
    this.creator = disk;
    this.own = pathsOf(dataDir).own;
  }

  async open(path: string, mode: OpenMode): Promise<DiskFile> {
    if (!isReadOnly(mode)) await this.check(path);
    return (mode === 'create' ? this.creator : this.unguarded).open(path, mode);
  }

  async makeDirectory(directory: string): Promise<void> {
    await this.check(directory);
    return this.unguarded.makeDirectory(directory);
  }

  async rename(from: string, to: string): Promise<void> {
    await this.check(from, to);
    return this.unguarded.rename(from, to);
  }

  async remove(path: string): Promise<void> {
    await this.check(path);
    return this.unguarded.remove(path);
  }

  list(directory: string): Promise<string[]> {
    return this.unguarded.list(directory);
  }

  syncDirectory(directory: string): Promise<void> {
    return this.unguarded.syncDirectory(directory);
  }

  space(directory: string): Promise<DiskSpace> {
    return this.unguarded.space(directory);
  }

  idOf(path: string): Promise<string | null> {
    return this.unguarded.idOf(path);
  }

  isWritable(path: string): Promise<boolean> {
    return this.unguarded.isWritable(path);
  }

  lock(directory: string): Promise<DirectoryLock> {
    return this.unguarded.lock(directory);
  }

  /** Fails with ENOENT, as in a directory that is gone, so that callers need no other case. */
  private async check(...paths: string[]): Promise<void> {
    const { own } = this;
    const path = paths.find((one) => `${one}/`.startsWith(`${own}/`));
    if (path === undefined || (await this.isInPlace())) return;
    const message = `cannot change ${path}: ${own} was removed, emptied, unmounted or replaced`;
    throw new DiskError('ENOENT', path, message);
  }
}
