import {
  type DirectoryLock,
  type Disk,
  DiskError,
  type DiskFile,
  type DiskSpace,
  isReadOnly,
  type OpenMode,
} from '../../../common/io/disk.ts';
import { pathsOf } from '../files.ts';
import { openStorage, type Storage } from '../storage.ts';
import type { StorageOptions } from '../types.ts';

/**
 * Changes nothing in a directory unless its path still leads to the directory that this process
 * uses. An operator may have removed it, or put other data in its place.
 */
export abstract class GuardedDisk implements Disk {
  protected readonly unguarded: Disk;
  protected readonly own: string;

  constructor(disk: Disk, directory: string) {
    this.unguarded = disk;
    this.own = directory;
  }

  protected abstract isInPlace(): Promise<boolean>;

  /** The disk that creates files. */
  protected get creator(): Pick<Disk, 'open'> {
    return this.unguarded;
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

  versionOf(directory: string): Promise<string | null> {
    return this.unguarded.versionOf(directory);
  }

  isWritable(path: string): Promise<boolean> {
    return this.unguarded.isWritable(path);
  }

  async inheritAccess(path: string): Promise<void> {
    await this.check(path);
    await this.unguarded.inheritAccess?.(path);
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

/**
 * The disk for everything in a server but its storage. Storage writes through open descriptors,
 * whereas small files are written by path, and the path may lead to other data by now. This disk
 * therefore changes nothing in `<dataDir>/quoll` unless that is the directory that storage opened.
 */
export class DataDirGuardedDisk extends GuardedDisk {
  /** The storage that was opened last, even if it has closed. Null before the first. */
  private storage: Storage | null = null;

  constructor(disk: Disk, dataDir: string) {
    super(disk, pathsOf(dataDir).own);
  }

  /** Storage gets the underlying disk, because it decides by itself what it may restore. */
  async openStorage(options: StorageOptions): Promise<Storage> {
    this.storage = await openStorage(this.unguarded, options);
    return this.storage;
  }

  /** A start writes files before it opens storage, when there is no directory to compare with. */
  protected isInPlace(): Promise<boolean> {
    return this.storage === null ? Promise.resolve(true) : this.storage.isInPlace();
  }

  /** The history makes room for the files that storage's disk creates. */
  protected override get creator(): Pick<Disk, 'open'> {
    return this.storage?.disk ?? this.unguarded;
  }
}
