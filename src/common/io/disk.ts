/** Files and directories, so that a simulator can own what survives a crash. */

export type DiskErrorCode = 'ENOENT' | 'EEXIST' | 'ENOSPC' | 'EIO' | 'ELOCKED' | 'OTHER';

/** An operation that the disk refused. `code` says what the caller can tell apart. */
export class DiskError extends Error {
  override readonly name = 'DiskError';
  readonly code: DiskErrorCode;
  readonly path: string;

  constructor(code: DiskErrorCode, path: string, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
    this.path = path;
  }
}

export function isDiskError(error: unknown, code: DiskErrorCode): boolean {
  return error instanceof DiskError && error.code === code;
}

/** The result of `work`, or null if it fails with one of these codes. */
export function unlessDiskError<T>(work: Promise<T>, ...codes: DiskErrorCode[]): Promise<T | null> {
  return work.catch((error: unknown) => {
    if (codes.some((code) => isDiskError(error, code))) return null;
    throw error;
  });
}

export type OpenMode =
  /** An existing file, to be read. */
  | 'read'
  /** As `read`, but from the device instead of the page cache, where O_DIRECT works. */
  | 'readDirect'
  /** As `readDirect`; where O_DIRECT has no effect, the file is evicted from the page cache. */
  | 'readDevice'
  /** A new file, to be read and written; EEXIST if there is one. */
  | 'create'
  /** An existing file, to be read and written. */
  | 'write'
  /** As `write`, and each write has reached the device when it is reported done. */
  | 'writeDurable';

export function isReadOnly(mode: OpenMode): boolean {
  return mode === 'read' || mode === 'readDirect' || mode === 'readDevice';
}

export interface FileStatus {
  /** It was deleted, and lives on only because it is open or mounted. */
  readonly isUnlinked: boolean;
  /** Changes with a write or a change of attributes, but not with corruption on the device. */
  readonly version: string;
}

export interface DiskFile {
  readonly path: string;
  /**
   * Writes the buffers consecutively. Fewer bytes than offered may be written: the caller writes
   * the rest. The buffers belong to the file until `done`, which never runs before `write` has
   * returned. A callback, not a promise: this is the hot path of the log.
   */
  write(
    buffers: readonly Uint8Array[],
    position: number,
    done: (error: Error | null, written: number) => void,
  ): void;
  /**
   * Extends the file to `bytes` with disk space that reads as zeros, without writing them. As
   * durable as a write. False if the platform or the disk cannot: the caller writes the zeros.
   */
  preallocate(bytes: number): Promise<boolean>;
  /** Uninitialized memory to read into. Clearing it would take time. */
  allocate(bytes: number): Uint8Array;
  /** Fills `target`; returns how many bytes, which are fewer only at the end of the file. */
  read(target: Uint8Array, position: number): Promise<number>;
  /** True once a read that was meant for the device has had to use the page cache. */
  isCached?(): boolean;
  /** Everything written so far is on the device. A failure is final: never call it again. */
  sync(): Promise<void>;
  size(): Promise<number>;
  /** Needs no access to `path`. Absent on a disk without such metadata. */
  status?(): Promise<FileStatus>;
  /** False once `path` has been removed, or leads to another file than this open one. */
  isAtPath(): Promise<boolean>;
  close(): Promise<void>;
}

export type ReadableFile = Pick<DiskFile, 'path' | 'allocate' | 'read' | 'size'>;

/** The file system that holds a directory. */
export interface DiskSpace {
  /** Equal for directories on one file system. */
  readonly device: number;
  readonly totalBytes: number;
  readonly freeBytes: number;
  /** A tmpfs, whose files count towards the memory limit of the process that wrote them. */
  readonly isInMemory?: boolean;
}

/** A file in a locked directory. Nothing there can be changed unless the file has been renewed. */
export interface DirectoryLease {
  /**
   * - `lost`: it has gone with the holder's files, and may return. Changes fail with ENOENT.
   * - `revoked`: it has gone without them, as in a takeover. Changes fail with ELOCKED.
   */
  readonly state: 'held' | 'lost' | 'revoked';
  /** Tells those two states apart. While it is null, a missing lease counts as revoked. */
  areFilesGone: (() => Promise<boolean>) | null;
  /** Paths that may be changed without the lease, because no other holder would use them. */
  readonly exemptPaths: Set<string>;
}

/** A directory that only this process serves. */
export interface DirectoryLock {
  /** Only where other hosts may share the directory. */
  readonly lease?: DirectoryLease | undefined;
  /** The previous holder ended without releasing it. */
  readonly wasAbandoned?: boolean;
  release(): Promise<void>;
}

/**
 * Paths are joined with `/`. A change of a directory (a file created, renamed, removed) is durable
 * only after `syncDirectory`, and a file's bytes only after its `sync`: neither implies the other.
 */
export interface Disk {
  open(path: string, mode: OpenMode): Promise<DiskFile>;
  /** Names in a directory, files and directories alike, in no order. ENOENT if there is none. */
  list(directory: string): Promise<string[]>;
  /** As `list`, in batches, for a directory that may be too large for memory. */
  listInBatches?(directory: string): AsyncGenerator<string[], void>;
  /** Makes the directory and its missing parents; it is then open to this user only. */
  makeDirectory(directory: string): Promise<void>;
  /** Replaces `to` if it exists. */
  rename(from: string, to: string): Promise<void>;
  remove(path: string): Promise<void>;
  syncDirectory(directory: string): Promise<void>;
  /** Never fails: sizes that the file system does not report are Infinity. */
  space(directory: string): Promise<DiskSpace>;
  /** Tells a file or directory from another one at the same path. Null if there is none. */
  idOf(path: string): Promise<string | null>;
  /**
   * Changes with the directory's id and with its entries, though a second change within the file
   * system's resolution of time may not show. Null if there is no such directory.
   */
  versionOf(directory: string): Promise<string | null>;
  /**
   * False if permissions or a read-only file system keep this process from changing the file or
   * directory. True if it does not exist. May create and remove a temporary file in a directory.
   */
  isWritable(path: string): Promise<boolean>;
  /** Creates a private directory whose path is `prefix` and a random suffix, and returns that. */
  makeTemporaryDirectory?(prefix: string): Promise<string>;
  /**
   * Whether this process's user owns the directory. A link counts only if that user or root owns
   * it. Absent on a disk without users.
   */
  isOwnDirectory?(path: string): Promise<boolean>;
  /**
   * Opens a new file or directory, which is private, to the users who may change the directory that
   * it is in. Durable. Absent on a disk without users.
   */
  inheritAccess?(path: string): Promise<void>;
  /** ELOCKED, with a message that names the holder, while another process has it. */
  lock(directory: string): Promise<DirectoryLock>;
}
