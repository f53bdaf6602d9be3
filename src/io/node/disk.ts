import {
  chmod,
  close,
  constants,
  existsSync,
  fdatasync,
  fstat,
  fsync,
  mkdir,
  open,
  read,
  readdir,
  rename,
  type Stats,
  type StatsFs,
  stat,
  statfs,
  unlink,
  write,
  writev,
} from 'node:fs';
import { dirname } from 'node:path';
import {
  type DirectoryLock,
  type Disk,
  DiskError,
  type DiskErrorCode,
  type DiskFile,
  type DiskSpace,
  isDiskError,
  type OpenMode,
} from '../disk.ts';
import { lockDirectory } from './lock.ts';
import { giveToOwner } from './owner.ts';

const { O_CREAT, O_EXCL, O_RDONLY, O_RDWR } = constants;
// Windows has no O_DSYNC; there a durable write takes a second call, to fdatasync.
const O_DSYNC: number | undefined = constants.O_DSYNC;

const FLAGS: Readonly<Record<OpenMode, number>> = {
  read: O_RDONLY,
  create: O_RDWR | O_CREAT | O_EXCL,
  write: O_RDWR,
  writeDurable: O_RDWR | (O_DSYNC ?? 0),
};

const UNKNOWN_SPACE: DiskSpace = {
  device: -1,
  totalBytes: Number.POSITIVE_INFINITY,
  freeBytes: Number.POSITIVE_INFINITY,
};

/** Files of the operating system by `node:fs`, with its callbacks: promises cost more. */
export class NodeDisk implements Disk {
  async open(path: string, mode: OpenMode): Promise<DiskFile> {
    const fd = await call<number>(path, 'open', (done) => open(path, FLAGS[mode], 0o600, done));
    if (mode === 'create') await giveToOwner(fd, dirname(path));
    return new NodeFile(path, fd, mode === 'writeDurable' && O_DSYNC === undefined);
  }

  async list(directory: string): Promise<string[]> {
    return call<string[]>(directory, 'list', (done) => readdir(directory, done));
  }

  async makeDirectory(directory: string): Promise<void> {
    await this.makeMissing(directory);
    const stats = await call<Stats>(directory, 'stat', (done) => stat(directory, done));
    // A directory that others may look into holds data that ACLs should have kept from them.
    if ((stats.mode & 0o077) === 0 || process.platform === 'win32') return;
    await run(directory, 'restrict', (done) => chmod(directory, 0o700, done));
  }

  /**
   * Makes a directory and its missing parents, each entry durable in the one above: a power cut
   * that took a new directory would take everything that was synced below it. Not by `recursive`,
   * which never returns where nothing can be made, such as below /proc.
   */
  private async makeMissing(directory: string): Promise<void> {
    const make = (): Promise<void> =>
      run(directory, 'make directory', (done) => mkdir(directory, 0o700, done));
    const parent = dirname(directory);
    try {
      await make();
    } catch (error) {
      if (isDiskError(error, 'EEXIST')) return;
      const isHopeless = parent === directory || existsSync(parent);
      if (!isDiskError(error, 'ENOENT') || isHopeless) throw error;
      await this.makeMissing(parent);
      await make();
    }
    await this.syncDirectory(parent);
  }

  async rename(from: string, to: string): Promise<void> {
    await run(from, 'rename', (done) => rename(from, to, done));
  }

  async remove(path: string): Promise<void> {
    await run(path, 'remove', (done) => unlink(path, done));
  }

  async syncDirectory(directory: string): Promise<void> {
    // Windows can't open a directory; NTFS journals its entries.
    if (process.platform === 'win32') return;
    const fd = await call<number>(directory, 'open', (done) => open(directory, O_RDONLY, 0, done));
    try {
      await run(directory, 'sync', (done) => fsync(fd, done));
    } finally {
      await run(directory, 'close', (done) => close(fd, done));
    }
  }

  async space(directory: string): Promise<DiskSpace> {
    try {
      const { dev } = await call<Stats>(directory, 'stat', (done) => stat(directory, done));
      const sizes = await call<StatsFs>(directory, 'statfs', (done) => statfs(directory, done));
      const { bsize, blocks, bavail } = sizes;
      // ramfs and some FUSE file systems report no blocks at all.
      if (blocks === 0) return UNKNOWN_SPACE;
      return { device: dev, totalBytes: blocks * bsize, freeBytes: bavail * bsize };
    } catch {
      return UNKNOWN_SPACE;
    }
  }

  lock(directory: string): Promise<DirectoryLock> {
    return lockDirectory(directory);
  }
}

class NodeFile implements DiskFile {
  readonly path: string;
  private readonly fd: number;
  private readonly syncsEachWrite: boolean;

  constructor(path: string, fd: number, syncsEachWrite: boolean) {
    this.path = path;
    this.fd = fd;
    this.syncsEachWrite = syncsEachWrite;
  }

  write(
    buffers: readonly Uint8Array[],
    position: number,
    done: (error: Error | null, written: number) => void,
  ): void {
    if (this.syncsEachWrite) {
      this.writeAndSync(buffers, position, done);
      return;
    }
    const first = buffers[0];
    if (buffers.length === 1 && first !== undefined) {
      write(this.fd, first, 0, first.length, position, (error, written) => {
        done(error === null ? null : diskError(error, this.path, 'write'), written);
      });
      return;
    }
    writev(this.fd, buffers as Uint8Array[], position, (error, written) => {
      done(error === null ? null : diskError(error, this.path, 'write'), written);
    });
  }

  private writeAndSync(
    buffers: readonly Uint8Array[],
    position: number,
    done: (error: Error | null, written: number) => void,
  ): void {
    writev(this.fd, buffers as Uint8Array[], position, (error, written) => {
      if (error !== null) {
        done(diskError(error, this.path, 'write'), 0);
        return;
      }
      fdatasync(this.fd, (failure) => {
        done(failure === null ? null : diskError(failure, this.path, 'sync'), written);
      });
    });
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
        read(this.fd, target, from, target.length - from, position + from, done),
      );
      if (got === 0) break;
      count += got;
    }
    return count;
  }

  async sync(): Promise<void> {
    await run(this.path, 'sync', (done) => fsync(this.fd, done));
  }

  async size(): Promise<number> {
    const stats = await call<Stats>(this.path, 'stat', (done) => fstat(this.fd, done));
    return stats.size;
  }

  async close(): Promise<void> {
    await run(this.path, 'close', (done) => close(this.fd, done));
  }
}

type Failure = NodeJS.ErrnoException | null;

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
  // A quota is full in the same way as a disk: it may have room again later.
  EDQUOT: 'ENOSPC',
  EIO: 'EIO',
};

function diskError(error: NodeJS.ErrnoException, path: string, action: string): DiskError {
  const code = CODES[error.code ?? ''] ?? 'OTHER';
  return new DiskError(code, path, `could not ${action} ${path}: ${error.message}`, error);
}
