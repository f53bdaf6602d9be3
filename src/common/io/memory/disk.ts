import {
  type DirectoryLock,
  type Disk,
  DiskError,
  type DiskErrorCode,
  type DiskFile,
  type DiskSpace,
  isReadOnly,
  type OpenMode,
} from '../disk.ts';
import { type Choose, SimInode } from './inode.ts';

/** What a process asked the disk to do, for faults that aim at one kind. */
export type DiskOperation =
  | 'open'
  | 'list'
  | 'makeDirectory'
  | 'rename'
  | 'remove'
  | 'syncDirectory'
  | 'write'
  | 'preallocate'
  | 'read'
  | 'sync'
  | 'size'
  | 'close';

/** Runs `task` when an operation of so many bytes has taken its time. */
export type Schedule = (
  task: () => void,
  operation: DiskOperation,
  bytes: number,
  path: string,
) => void;

/** A change of a directory: names and what they then stand for; null removes a name. */
type EntryChange = readonly (readonly [name: string, inode: SimInode | null])[];

/**
 * An in-memory disk that separates durable data from what a crash may lose. It is as hostile as
 * POSIX allows: syncing a file does not make its name durable, unsynced sectors and directory
 * changes survive in any combination, and a file may have its new size without its bytes.
 */
export class SimDisk implements Disk {
  private readonly directories = new Set<string>(['']);
  private readonly entries = new Map<string, SimInode>();
  private readonly durableEntries = new Map<string, SimInode>();
  private pendingChanges: EntryChange[] = [];
  /** Changes whose sync has failed. They become durable only if a later process syncs again. */
  private readonly refusedChanges = new Set<EntryChange>();
  private readonly locked = new Set<string>();
  /** Numbers the files by inode, and the directories by path. */
  private readonly ids = new Map<SimInode | string, number>();
  private lastId = 0;
  /** Schedules the completion of each operation. */
  schedule: Schedule;
  /** Operations that were begun. */
  operations = 0;
  /**
   * The operation with this number takes effect only in memory, and nothing completes afterwards.
   */
  crashAt: number = Number.POSITIVE_INFINITY;
  crashed = false;
  /** Called when the crash comes. */
  onCrash: () => void = () => {};
  /** The capacity in bytes. A write beyond it gets ENOSPC. */
  capacityBytes: number = Number.POSITIVE_INFINITY;
  /** A drive that reports a sync as complete while a crash may still lose the data. */
  forgetful = false;
  /** Read-only files outside the data directory, which no fault affects. */
  machineFiles: ReadonlyMap<string, Uint8Array> = new Map();
  /**
   * Called before each operation. A code makes it fail without effect. But after EIO from a durable
   * write or a sync, the data stays visible until a reboot.
   */
  fault: (operation: DiskOperation, path: string) => DiskErrorCode | null = () => null;
  /** The paths that `isWritable` denies. Only `fault` makes an operation on them fail. */
  readonly unwritable: Set<string> = new Set();
  /** How many bytes of an offered write are taken. */
  shorten: (bytes: number) => number = (bytes) => bytes;

  constructor(schedule: Schedule = queueMicrotask) {
    this.schedule = schedule;
  }

  /** True if the process may see the outcome; false if the machine is gone by then. */
  private begin(): boolean {
    this.operations++;
    if (!this.crashed && this.operations >= this.crashAt) {
      this.crashed = true;
      this.onCrash();
      return false;
    }
    return !this.crashed;
  }

  /**
   * Runs an operation that completes later, or never. `commit` makes its effect durable at
   * completion. `refuse` applies what EIO leaves behind.
   */
  perform<T>(
    operation: DiskOperation,
    path: string,
    work: () => T,
    commit: () => void = () => {},
    refuse: () => void = () => {},
  ): Promise<T> {
    const before = this.crashed;
    const heard = this.begin();
    return new Promise((resolve, reject) => {
      // After a crash nothing reaches the disk; the operation it comes in takes effect in memory.
      if (before) return;
      const answer = this.attempt(operation, path, work, refuse);
      if (!heard) return;
      this.schedule(
        () => {
          if (this.crashed) return;
          if (answer.error !== null) {
            reject(answer.error);
            return;
          }
          if (!this.forgetful) commit();
          resolve(answer.value as T);
        },
        operation,
        0,
        path,
      );
    });
  }

  private attempt<T>(
    operation: DiskOperation,
    path: string,
    work: () => T,
    refuse: () => void,
  ): { error: Error | null; value: T | undefined } {
    const code = this.fault(operation, path);
    try {
      if (code === 'EIO') refuse();
      if (code !== null) throw failure(code, operation, path);
      return { error: null, value: work() };
    } catch (error) {
      return { error: error as Error, value: undefined };
    }
  }

  /** The callback form of `perform`, for writes. */
  performWrite(
    path: string,
    work: () => number,
    done: (error: Error | null, written: number) => void,
    commit: () => void,
    refuse: () => void,
  ): void {
    const before = this.crashed;
    const heard = this.begin();
    if (before) return;
    const answer = this.attempt('write', path, work, refuse);
    if (!heard) return;
    this.schedule(
      () => {
        if (this.crashed) return;
        if (answer.error === null && !this.forgetful) commit();
        done(answer.error, answer.value ?? 0);
      },
      'write',
      answer.value ?? 0,
      path,
    );
  }

  open(path: string, mode: OpenMode): Promise<DiskFile> {
    return this.perform('open', path, () => {
      let inode = this.entries.get(path) ?? this.machineFile(path);
      if (mode === 'create') {
        if (inode !== undefined) throw failure('EEXIST', 'open', path);
        if (!this.directories.has(parentOf(path))) throw failure('ENOENT', 'open', path);
        inode = new SimInode();
        this.change([[path, inode]]);
      }
      if (inode === undefined) throw failure('ENOENT', 'open', path);
      return new SimFile(this, path, inode, mode);
    });
  }

  private machineFile(path: string): SimInode | undefined {
    const content = this.machineFiles.get(path);
    if (content === undefined) return undefined;
    const inode = new SimInode();
    inode.write(content, 0);
    return inode;
  }

  list(directory: string): Promise<string[]> {
    return this.perform('list', directory, () => {
      if (!this.directories.has(directory)) throw failure('ENOENT', 'list', directory);
      const paths = [...this.entries.keys(), ...this.directories];
      return paths
        .filter((path) => path !== '' && parentOf(path) === directory)
        .map((path) => path.slice(directory.length + 1));
    });
  }

  /** Directories survive every crash, because their creation is not under test. */
  makeDirectory(directory: string): Promise<void> {
    return this.perform('makeDirectory', directory, () => {
      for (let path = directory; path !== ''; path = parentOf(path)) this.directories.add(path);
    });
  }

  rename(from: string, to: string): Promise<void> {
    return this.perform('rename', from, () => {
      // Only an empty directory is ever renamed.
      if (this.directories.delete(from)) {
        this.directories.add(to);
        return;
      }
      const inode = this.entries.get(from);
      if (inode === undefined) throw failure('ENOENT', 'rename', from);
      this.change([
        [from, null],
        [to, inode],
      ]);
    });
  }

  remove(path: string): Promise<void> {
    return this.perform('remove', path, () => {
      if (!this.entries.has(path)) throw failure('ENOENT', 'remove', path);
      this.change([[path, null]]);
    });
  }

  syncDirectory(directory: string): Promise<void> {
    let synced: EntryChange[] = [];
    const begin = (): void => {
      if (!this.directories.has(directory)) throw failure('ENOENT', 'syncDirectory', directory);
      const isHere = ([path]: EntryChange[number]): boolean => parentOf(path) === directory;
      synced = this.pendingChanges.filter((change) => change.some(isHere));
    };
    const commit = (): void => {
      for (const change of synced) {
        // Another sync may have been faster.
        if (this.pendingChanges.includes(change)) applyChange(this.durableEntries, change);
      }
      this.pendingChanges = this.pendingChanges.filter((change) => !synced.includes(change));
    };
    const refuse = (): void => {
      begin();
      for (const change of synced) this.refusedChanges.add(change);
    };
    return this.perform('syncDirectory', directory, begin, commit, refuse);
  }

  async lock(directory: string): Promise<DirectoryLock> {
    if (this.locked.has(directory)) throw failure('ELOCKED', 'lock', directory);
    this.locked.add(directory);
    return {
      release: async () => {
        this.locked.delete(directory);
      },
    };
  }

  private change(change: EntryChange): void {
    applyChange(this.entries, change);
    this.pendingChanges.push(change);
  }

  space(): Promise<DiskSpace> {
    const totalBytes = this.capacityBytes;
    const freeBytes = Math.max(0, totalBytes - this.usedBytes());
    return Promise.resolve({ device: 0, totalBytes, freeBytes });
  }

  isWritable(path: string): Promise<boolean> {
    return Promise.resolve(!this.unwritable.has(path));
  }

  idOf(path: string): Promise<string | null> {
    return Promise.resolve(this.idNow(path));
  }

  async versionOf(directory: string): Promise<string | null> {
    if (!this.directories.has(directory)) return null;
    const paths = [...this.directories, ...this.entries.keys()];
    const inside = paths.filter((path) => parentOf(path) === directory);
    return [directory, ...inside].map((path) => `${path} ${this.idNow(path)}`).join();
  }

  private idNow(path: string): string | null {
    const key = this.directories.has(path) ? path : this.entries.get(path);
    if (key === undefined) return null;
    if (!this.ids.has(key)) this.ids.set(key, ++this.lastId);
    return `${this.ids.get(key)}`;
  }

  isAt(path: string, inode: SimInode): boolean {
    return this.entries.get(path) === inode;
  }

  usedBytes(): number {
    let bytes = 0;
    for (const inode of this.entries.values()) bytes += inode.size;
    return bytes;
  }

  /**
   * The disk as the machine finds it after the power comes back: `choose` decides, change by change
   * and sector by sector, what of the unsynced survived.
   */
  reboot(choose: Choose): SimDisk {
    const disk = new SimDisk(this.schedule);
    const entries = new Map(this.durableEntries);
    for (const change of this.pendingChanges) if (choose(2) === 1) applyChange(entries, change);
    const copies = new Map<SimInode, SimInode>();
    for (const [path, inode] of entries) {
      let copy = copies.get(inode);
      if (copy === undefined) {
        copy = inode.afterCrash(choose);
        copies.set(inode, copy);
      }
      disk.entries.set(path, copy);
      disk.durableEntries.set(path, copy);
    }
    for (const directory of this.directories) disk.directories.add(directory);
    return disk;
  }

  /**
   * The disk as a new process finds it without a reboot: everything is as it was written, and
   * durable except for what the device has rejected.
   */
  copy(): SimDisk {
    const disk = new SimDisk(this.schedule);
    const copies = new Map<SimInode, SimInode>();
    const copyOf = (inode: SimInode): SimInode => {
      const copy = copies.get(inode) ?? inode.copy();
      copies.set(inode, copy);
      return copy;
    };
    const durable = new Map(this.durableEntries);
    for (const change of this.pendingChanges) {
      if (!this.refusedChanges.has(change)) {
        applyChange(durable, change);
        continue;
      }
      const copied = change.map(([path, inode]) => [path, inode && copyOf(inode)] as const);
      disk.pendingChanges.push(copied);
      disk.refusedChanges.add(copied);
    }
    for (const [path, inode] of this.entries) disk.entries.set(path, copyOf(inode));
    for (const [path, inode] of durable) disk.durableEntries.set(path, copyOf(inode));
    for (const directory of this.directories) disk.directories.add(directory);
    return disk;
  }

  paths(): string[] {
    return [...this.entries.keys()].sort();
  }

  contentOf(path: string): Uint8Array {
    return this.inodeOf(path).content();
  }

  flipBit(path: string, bit: number): void {
    this.inodeOf(path).damage((bytes) => {
      bytes[bit >> 3] = (bytes[bit >> 3] as number) ^ (1 << (bit & 7));
    });
  }

  zeroRange(path: string, from: number, to: number): void {
    this.inodeOf(path).damage((bytes) => bytes.fill(0, from, to));
  }

  /** Fills the sector that holds byte `at` on the device. Ordinary reads see that after a reboot. */
  corruptDevice(path: string, at: number, fill: number): void {
    this.inodeOf(path).corruptDevice(at, fill);
  }

  /** A misdirected write: bytes for one offset of the file end up at another. */
  misdirect(path: string, from: number, to: number, bytes: number): void {
    this.inodeOf(path).damage((content) => content.copyWithin(to, from, from + bytes));
  }

  truncate(path: string, size: number): void {
    this.inodeOf(path).resize(size);
  }

  /** The name is gone, whatever was synced. */
  loseEntry(path: string): void {
    this.inodeOf(path);
    this.entries.delete(path);
    this.durableEntries.delete(path);
  }

  /** The directory is gone with all that it holds. The result moves it back. */
  loseDirectory(directory: string): () => void {
    const isInside = (path: string): boolean => `${path}/`.startsWith(`${directory}/`);
    const files = [...this.entries].filter(([path]) => isInside(path));
    const directories = [...this.directories].filter(isInside);
    const ids = [...this.ids].filter(([key]) => typeof key === 'string' && isInside(key));
    for (const [path] of files) this.loseEntry(path);
    for (const path of directories) this.directories.delete(path);
    for (const [key] of ids) this.ids.delete(key);
    return () => {
      for (const entries of [this.entries, this.durableEntries]) applyChange(entries, files);
      for (const path of directories) this.directories.add(path);
      for (const [key, id] of ids) this.ids.set(key, id);
    };
  }

  private inodeOf(path: string): SimInode {
    const inode = this.entries.get(path);
    if (inode === undefined) throw failure('ENOENT', 'stat', path);
    return inode;
  }
}

class SimFile implements DiskFile {
  readonly path: string;
  private readonly disk: SimDisk;
  private readonly inode: SimInode;
  private readonly mode: OpenMode;
  private isClosed = false;

  constructor(disk: SimDisk, path: string, inode: SimInode, mode: OpenMode) {
    this.disk = disk;
    this.path = path;
    this.inode = inode;
    this.mode = mode;
  }

  write(
    buffers: readonly Uint8Array[],
    position: number,
    done: (error: Error | null, written: number) => void,
  ): void {
    let commit = (): void => {};
    const work = (): number => {
      const taken = this.take(buffers, position);
      if (this.mode === 'writeDurable') commit = this.inode.beginSync();
      return taken;
    };
    const refuse = (): void => {
      if (this.mode !== 'writeDurable') return;
      this.take(buffers, position);
      this.inode.refuseSync();
    };
    this.disk.performWrite(this.path, work, done, () => commit(), refuse);
  }

  private take(buffers: readonly Uint8Array[], position: number): number {
    if (isReadOnly(this.mode) || this.isClosed) throw failure('OTHER', 'write', this.path);
    const offered = buffers.reduce((sum, buffer) => sum + buffer.length, 0);
    const taken = this.disk.shorten(offered);
    const growth = position + taken - this.inode.size;
    // An overwrite needs no free space, except on a copy-on-write file system.
    if (growth > 0 && this.disk.usedBytes() + growth > this.disk.capacityBytes) {
      throw failure('ENOSPC', 'write', this.path);
    }
    let at = position;
    for (const buffer of buffers) {
      const count = Math.min(buffer.length, position + taken - at);
      this.inode.write(buffer.subarray(0, count), at);
      at += count;
    }
    return taken;
  }

  preallocate(bytes: number): Promise<boolean> {
    const extend = (): boolean => {
      const growth = bytes - this.inode.size;
      if (this.disk.usedBytes() + growth > this.disk.capacityBytes) return false;
      if (growth > 0) this.inode.write(new Uint8Array(growth), this.inode.size);
      return true;
    };
    return this.disk.perform('preallocate', this.path, extend).catch(() => false);
  }

  allocate(bytes: number): Uint8Array {
    return new Uint8Array(bytes).fill(0xdb);
  }

  read(target: Uint8Array, position: number): Promise<number> {
    const { inode, mode } = this;
    const isUncached = mode === 'readDirect' || mode === 'readDevice';
    return this.disk.perform('read', this.path, () =>
      isUncached ? inode.readDevice(target, position) : inode.read(target, position),
    );
  }

  sync(): Promise<void> {
    let commit = (): void => {};
    const begin = (): void => {
      if (this.isClosed) throw failure('OTHER', 'sync', this.path);
      commit = this.inode.beginSync();
    };
    const refuse = (): void => this.inode.refuseSync();
    return this.disk.perform('sync', this.path, begin, () => commit(), refuse);
  }

  size(): Promise<number> {
    return this.disk.perform('size', this.path, () => this.inode.size);
  }

  isAtPath(): Promise<boolean> {
    return Promise.resolve(this.disk.isAt(this.path, this.inode));
  }

  /** Twice is an error: by then the system may have given the descriptor to another file. */
  close(): Promise<void> {
    return this.disk.perform('close', this.path, () => {
      if (this.isClosed) throw failure('OTHER', 'close', this.path);
      this.isClosed = true;
    });
  }
}

function applyChange(entries: Map<string, SimInode>, change: EntryChange): void {
  for (const [path, inode] of change) {
    if (inode === null) entries.delete(path);
    else entries.set(path, inode);
  }
}

function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')));
}

function failure(code: DiskErrorCode, action: string, path: string): DiskError {
  // Servers often look for missing files. The stack is costly, and would show only the scheduler.
  const { stackTraceLimit } = Error;
  Reflect.set(Error, 'stackTraceLimit', 0);
  const error = new DiskError(code, path, `could not ${action} ${path}: ${code}`);
  Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
  return error;
}
