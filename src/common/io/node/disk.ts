import { constants, type Dir, existsSync, opendir, type Stats, type StatsFs } from 'node:fs';
import { dirname } from 'node:path';
import {
  type DirectoryLock,
  type Disk,
  DiskError,
  type DiskErrorCode,
  type DiskFile,
  type DiskSpace,
  type FileStatus,
  isDiskError,
  type OpenMode,
} from '../disk.ts';
import { fallocate } from './files/fallocate.ts';
import { fs } from './files/file-calls.ts';
import {
  giveDirectoryToOwner,
  giveToOwner,
  inheritAccess,
  isInOthersDataDirectory,
} from './files/owner.ts';
import { UncachedReader } from './files/uncached-reader.ts';
import { isOutOfSpace, volumeSize } from './files/volume-size.ts';
import { lockDirectory } from './lock/lock.ts';
import { type LockLease, leaseCovering } from './lock/lock-lease.ts';

const TMPFS_MAGIC = 0x0102_1994;
const BATCH_NAMES = 1_024;
const { O_CREAT, O_DSYNC, O_EXCL, O_RDONLY, O_RDWR, R_OK, W_OK } = constants;

const FLAGS: Readonly<Record<OpenMode, number>> = {
  read: O_RDONLY,
  readDirect: O_RDONLY,
  readDevice: O_RDONLY,
  create: O_RDWR | O_CREAT | O_EXCL,
  write: O_RDWR,
  writeDurable: O_RDWR | O_DSYNC,
};

/** EPERM is for the immutable attribute. */
const NOT_WRITABLE: readonly string[] = ['EACCES', 'EPERM', 'EROFS'];

const UNKNOWN_SPACE: DiskSpace = {
  device: -1,
  totalBytes: Number.POSITIVE_INFINITY,
  freeBytes: Number.POSITIVE_INFINITY,
};

/** Files of the operating system by `node:fs`, with its callbacks: promises cost more. */
export class NodeDisk implements Disk {
  async open(path: string, mode: OpenMode): Promise<DiskFile> {
    // Windows has no O_DSYNC, and on macOS it leaves the data in the drive's cache. libuv's
    // fdatasync flushes the drive on both (FlushFileBuffers, F_FULLFSYNC).
    const syncsEachWrite = mode === 'writeDurable' && process.platform !== 'linux';
    const flags = FLAGS[syncsEachWrite ? 'write' : mode];
    if (mode === 'create') await leaseCovering(path)?.confirm();
    const fd = await call<number>(path, 'open', (done) => fs.open(path, flags, 0o600, done));
    if (mode === 'create') await giveToOwner(fd, dirname(path));
    if (mode === 'readDirect' || mode === 'readDevice') return new UncachedFile(path, fd, mode);
    return new NodeFile(path, fd, syncsEachWrite);
  }

  async list(directory: string): Promise<string[]> {
    return call<string[]>(directory, 'list', (done) => fs.readdir(directory, done));
  }

  async *listInBatches(directory: string): AsyncGenerator<string[], void> {
    const options = { bufferSize: BATCH_NAMES };
    const entries = await call<Dir>(directory, 'list', (done) => opendir(directory, options, done));
    const names: string[] = [];
    try {
      for await (const { name } of entries) {
        if (names.push(name) === BATCH_NAMES) yield names.splice(0);
      }
    } catch (error) {
      throw diskError(error as NodeJS.ErrnoException, directory, 'list');
    }
    yield names;
  }

  async makeDirectory(directory: string): Promise<void> {
    await this.makeMissing(directory);
    const stats = await call<Stats>(directory, 'stat', (done) => fs.stat(directory, done));
    // A directory that others may look into holds data that ACLs should have kept from them.
    if ((stats.mode & 0o077) === 0 || process.platform === 'win32') return;
    // Only the owner may chmod, and a volume may be writable through its group. Files are 0600.
    await run(directory, 'restrict', (done) =>
      fs.chmod(directory, 0o700, ignoring(['EPERM', 'EACCES', 'ENOTSUP', 'ENOSYS'], done)),
    );
  }

  /**
   * Makes a directory and its missing parents, each entry durable in the one above: a power cut
   * that took a new directory would take everything that was synced below it. Not by `recursive`,
   * which never returns where nothing can be made, such as below /proc.
   */
  private async makeMissing(directory: string, isParent = false): Promise<void> {
    const make = (): Promise<void> =>
      run(directory, 'make directory', (done) => fs.mkdir(directory, 0o700, done));
    const parent = dirname(directory);
    try {
      await make();
    } catch (error) {
      if (isDiskError(error, 'EEXIST')) return;
      const isHopeless = parent === directory || existsSync(parent);
      if (!isDiskError(error, 'ENOENT') || isHopeless) throw error;
      await this.makeMissing(parent, true);
      await make();
    }
    // A missing parent may be a new data directory, which the owner above must not read.
    if (!isParent || (await isInOthersDataDirectory(directory)))
      await giveDirectoryToOwner(directory);
    await this.syncDirectory(parent);
  }

  async rename(from: string, to: string): Promise<void> {
    await leaseCovering(to)?.confirm();
    await run(from, 'rename', (done) => fs.rename(from, to, done));
    await leaseCovering(to)?.confirm();
  }

  async remove(path: string): Promise<void> {
    await leaseCovering(path)?.confirm();
    await run(path, 'remove', (done) => fs.unlink(path, done));
  }

  async syncDirectory(directory: string): Promise<void> {
    // Windows can't open a directory; NTFS journals its entries.
    if (process.platform === 'win32') return;
    const fd = await call<number>(directory, 'open', (done) =>
      fs.open(directory, O_RDONLY, 0, done),
    );
    try {
      // Some network file systems have no directory fsync.
      await run(directory, 'sync', (done) => fs.fsync(fd, ignoring(['EINVAL', 'ENOTSUP'], done)));
    } finally {
      await run(directory, 'close', (done) => fs.close(fd, done));
    }
  }

  async space(directory: string): Promise<DiskSpace> {
    try {
      const { dev } = await call<Stats>(directory, 'stat', (done) => fs.stat(directory, done));
      const sizes = await call<StatsFs>(directory, 'statfs', (done) => fs.statfs(directory, done));
      // ramfs and some FUSE file systems report no blocks at all.
      if (sizes.blocks === 0) return UNKNOWN_SPACE;
      const isInMemory = process.platform === 'linux' && sizes.type === TMPFS_MAGIC;
      return { device: dev, ...volumeSize(sizes), isInMemory };
    } catch {
      return UNKNOWN_SPACE;
    }
  }

  idOf(path: string): Promise<string | null> {
    return idAt(path);
  }

  versionOf(directory: string): Promise<string | null> {
    return call<Stats>(directory, 'stat', (done) => fs.stat(directory, done)).then(
      (stats) => `${idIn(stats)} ${stats.mtimeMs} ${stats.ctimeMs}`,
      nullIfMissing,
    );
  }

  async isWritable(path: string): Promise<boolean> {
    const access = run(path, 'access', (done) => fs.access(path, R_OK | W_OK, done));
    // access(2) ignores the capabilities of a user other than root, and a network file system may
    // answer it from the mode alone. Only a denied attempt is proof.
    return !(await isDenied(access)) || !(await isDenied(tryWriting(path)));
  }

  makeTemporaryDirectory(prefix: string): Promise<string> {
    return call<string>(prefix, 'make directory', (done) => fs.mkdtemp(prefix, done));
  }

  async isOwnDirectory(path: string): Promise<boolean> {
    const stats = await call<Stats>(path, 'stat', (done) => fs.stat(path, done)).catch(() => null);
    if (stats === null || (stats.mode & constants.S_IFMT) !== constants.S_IFDIR) return false;
    const entry = await call<Stats>(path, 'stat', (done) => fs.lstat(path, done)).catch(() => null);
    if (entry?.uid !== stats.uid && entry?.uid !== 0) return false;
    return stats.uid === (process.geteuid?.() ?? stats.uid);
  }

  inheritAccess(path: string): Promise<void> {
    return inheritAccess(path).catch((error: NodeJS.ErrnoException) => {
      throw diskError(error, path, 'set the permissions of');
    });
  }

  lock(directory: string): Promise<DirectoryLock> {
    return lockDirectory(directory);
  }
}

type WriteDone = (error: Error | null, written: number) => void;

class NodeFile implements DiskFile {
  readonly path: string;
  private readonly fd: number;
  private readonly syncsEachWrite: boolean;
  private readonly lease: LockLease | undefined;
  private id: string | undefined;

  constructor(path: string, fd: number, syncsEachWrite: boolean) {
    this.path = path;
    this.fd = fd;
    this.syncsEachWrite = syncsEachWrite;
    this.lease = leaseCovering(path);
  }

  write(buffers: readonly Uint8Array[], position: number, done: WriteDone): void {
    const { lease } = this;
    if (lease === undefined) {
      this.writeNow(buffers, position, done);
      return;
    }
    const ifLocked = (next: () => void): void => {
      if (lease.isValid()) next();
      else lease.confirm().then(next, (error: Error) => done(error, 0));
    };
    // Afterwards too: a write that completes after a takeover must not be acknowledged.
    ifLocked(() =>
      this.writeNow(buffers, position, (error, written) =>
        error === null ? ifLocked(() => done(null, written)) : done(error, written),
      ),
    );
  }

  private writeNow(buffers: readonly Uint8Array[], position: number, done: WriteDone): void {
    if (this.syncsEachWrite) {
      this.writeAndSync(buffers, position, done);
      return;
    }
    const first = buffers[0];
    if (buffers.length === 1 && first !== undefined) {
      fs.write(this.fd, first, 0, first.length, position, (error, written) => {
        done(error === null ? null : diskError(error, this.path, 'write'), written);
      });
      return;
    }
    fs.writev(this.fd, buffers as Uint8Array[], position, (error, written) => {
      done(error === null ? null : diskError(error, this.path, 'write'), written);
    });
  }

  private writeAndSync(buffers: readonly Uint8Array[], position: number, done: WriteDone): void {
    fs.writev(this.fd, buffers as Uint8Array[], position, (error, written) => {
      if (error !== null) {
        done(diskError(error, this.path, 'write'), 0);
        return;
      }
      fs.fdatasync(this.fd, (failure) => {
        done(failure === null ? null : diskError(failure, this.path, 'sync'), written);
      });
    });
  }

  async preallocate(bytes: number): Promise<boolean> {
    await this.lease?.confirm();
    return fallocate(this.fd, bytes);
  }

  allocate(bytes: number): Uint8Array {
    // A Buffer would be a second class of objects wherever the bytes are used.
    return new Uint8Array(Buffer.allocUnsafeSlow(bytes).buffer);
  }

  async read(target: Uint8Array, position: number): Promise<number> {
    let count = 0;
    while (count < target.length) {
      const from = count;
      const got = await call<number>(this.path, 'read', (done) =>
        fs.read(this.fd, target, from, target.length - from, position + from, done),
      );
      if (got === 0) break;
      count += got;
    }
    return count;
  }

  async sync(): Promise<void> {
    await run(this.path, 'sync', (done) => fs.fsync(this.fd, done));
    // Buffered writes reach a shared volume only now, possibly after a takeover.
    await this.lease?.confirm();
  }

  async size(): Promise<number> {
    const stats = await call<Stats>(this.path, 'stat', (done) => fs.fstat(this.fd, done));
    return stats.size;
  }

  async status(): Promise<FileStatus> {
    const stats = await this.statUnlessDeleted();
    if (stats === null) return { isUnlinked: true, version: '' };
    // `cp -p` can leave the same mtime, but not the same ctime.
    const version = `${stats.mtimeMs} ${stats.ctimeMs} ${stats.size}`;
    return { isUnlinked: stats.nlink === 0, version };
  }

  async isAtPath(): Promise<boolean> {
    // An NFS server reuses the inode of a deleted file, even if that is still open here.
    if (this.id === undefined || this.lease !== undefined) {
      const stats = await this.statUnlessDeleted();
      if (stats === null) return false;
      this.id = idIn(stats);
    }
    return (await idAt(this.path)) === this.id;
  }

  async close(): Promise<void> {
    await run(this.path, 'close', (done) => fs.close(this.fd, done)).catch(nullIfMissing);
  }

  private statUnlessDeleted(): Promise<Stats | null> {
    return call<Stats>(this.path, 'stat', (done) => fs.fstat(this.fd, done)).catch(nullIfMissing);
  }
}

class UncachedFile extends NodeFile {
  private readonly reader: UncachedReader;

  constructor(path: string, fd: number, mode: OpenMode) {
    super(path, fd, false);
    this.reader = new UncachedReader(path, mode === 'readDevice' ? fd : null);
  }

  override async read(target: Uint8Array, position: number): Promise<number> {
    const count = await this.reader.read(target, position).catch((error: Error) => {
      throw new DiskError('EIO', this.path, `could not read ${this.path}: ${error.message}`, error);
    });
    return count ?? super.read(target, position);
  }

  isCached(): boolean {
    return this.reader.isCached;
  }

  override async close(): Promise<void> {
    await this.reader.close();
    await super.close();
  }
}

/** Opens a file for writing, or lists a directory and creates and removes a file in it. */
async function tryWriting(path: string): Promise<void> {
  const openAndClose = async (file: string, flags: number): Promise<void> => {
    const fd = await call<number>(file, 'open', (done) => fs.open(file, flags, 0o600, done));
    await run(file, 'close', (done) => fs.close(fd, done));
  };
  try {
    return await openAndClose(path, O_RDWR);
  } catch (error) {
    if (systemCode(error) !== 'EISDIR') throw error;
  }
  await call<string[]>(path, 'list', (done) => fs.readdir(path, done));
  const probe = `${path}/writable.tmp`;
  await openAndClose(probe, O_RDWR | O_CREAT);
  await run(probe, 'remove', (done) => fs.unlink(probe, done));
}

function isDenied(attempt: Promise<void>): Promise<boolean> {
  return attempt.then(
    () => false,
    (error: unknown) => NOT_WRITABLE.includes(systemCode(error)),
  );
}

function systemCode(error: unknown): string {
  return (error instanceof DiskError && (error.cause as Failure)?.code) || '';
}

function idAt(path: string): Promise<string | null> {
  return call<Stats>(path, 'stat', (done) => fs.stat(path, done)).then(idIn, nullIfMissing);
}

function nullIfMissing(error: unknown): null {
  if (isDiskError(error, 'ENOENT')) return null;
  throw error;
}

/** On Windows, `stat` and `fstat` may report different devices for one file. */
function idIn({ dev, ino }: Stats): string {
  return process.platform === 'win32' ? `${ino}` : `${dev}:${ino}`;
}

type Failure = NodeJS.ErrnoException | null;

function ignoring(codes: readonly string[], done: (error: Failure) => void): typeof done {
  return (error) => done(codes.includes(error?.code ?? '') ? null : error);
}

function run(
  path: string,
  action: string,
  start: (done: (error: Failure) => void) => void,
): Promise<void> {
  return call<undefined>(path, action, (done) => start((error) => done(error, undefined)));
}

function call<T>(
  path: string,
  action: string,
  start: (done: (error: Failure, value: T) => void) => void,
): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    start((error, value) => {
      if (error === null || error === undefined) resolve(value);
      else reject(diskError(error, path, action));
    });
  });
}

const CODES: Readonly<Record<string, DiskErrorCode>> = {
  ENOENT: 'ENOENT',
  EEXIST: 'EEXIST',
  ENOSPC: 'ENOSPC',
  EIO: 'EIO',
};

function diskError(error: NodeJS.ErrnoException, path: string, action: string): DiskError {
  // NFS reports a deletion by another host as ESTALE. Only a running server may take that for a
  // missing file, because a start would take a stale mount for an empty directory.
  const isDeleted = error.code === 'ESTALE' && leaseCovering(`${path}/`)?.areFilesGone;
  const code = isOutOfSpace(error)
    ? 'ENOSPC'
    : (CODES[isDeleted ? 'ENOENT' : (error.code ?? '')] ?? 'OTHER');
  return new DiskError(code, path, `could not ${action} ${path}: ${error.message}`, error);
}
