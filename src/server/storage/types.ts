import type { Anchor } from '../../common/base/anchor.ts';
import type { Checksums } from '../../common/io/checksums.ts';
import type { Clock } from '../../common/io/clock.ts';
import type { Logger } from '../../common/io/logger.ts';
import type { Entry } from '../../core/paxos/entry.ts';

/** One slot of the log. Its kind (32 bits) and its body are opaque to storage. */
export type LogEntry = Entry;

/** The owner of the data; 16 bytes each. Written when the directory is formatted. */
export interface ReplicaIdentity {
  readonly clusterId: Uint8Array;
  readonly replicaId: Uint8Array;
}

/** The content of a snapshot: slices, then null. */
export interface SliceSource {
  next(maxBytes: number): Uint8Array | null;
  /** An estimate of the total, which sets the size of writes. */
  readonly expectedBytes?: number;
  /** Called between writes and during verification. A throw removes the unfinished file. */
  throwIfCancelled?(): void;
}

export interface SnapshotInfo extends Anchor {
  /** For display only. */
  readonly zxid: number;
  readonly file: string;
  readonly bytes: number;
}

export interface SnapshotContent extends SnapshotInfo {
  /** The slices as they were written. They stay valid unless `reuseMemory` is called. */
  readonly slices: AsyncIterable<Uint8Array>;
  /** Makes each later slice valid only until the next, which saves allocating memory for it. */
  reuseMemory(): void;
}

/** What recovery did, for the server's log messages and for `quoll check`. */
export interface RecoveryReport {
  /** The size of the torn, unacknowledged write that was truncated. */
  tornBytes: number;
  /** With `repair`: the corruption that peers must repair. */
  damage: { readonly slot: number; readonly message: string } | null;
  /** Files with the data that `acceptLoss` or `repair` discarded. */
  readonly lossFiles: string[];
  /** The snapshots and log segments in which corruption was found. */
  readonly corruptFiles: string[];
  /** One sentence each; they name the file. */
  readonly warnings: string[];
}

export interface UndoHistoryLimits {
  /** Null: a share of the volume. */
  readonly bytesMax: number | null;
  readonly keepMs: number;
  readonly times: ContentTimes;
}

/** Wall clock times in the content; null if there is none. */
export interface ContentTimes {
  /** Of the last transaction, from the first slice. 0 for a first state. */
  readonly ofSnapshot: (firstSlice: Uint8Array) => number | null;
  readonly ofEntry: (entry: LogEntry) => number | null;
}

export interface StorageOptions {
  readonly dataDir: string;
  /** Holds `quoll/log` instead of `dataDir`. */
  readonly dataLogDir?: string;
  readonly checksums: Checksums;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The identity for formatting an empty directory. Null refuses an empty one. */
  readonly identityIfEmpty: ReplicaIdentity | null;
  /** False: appends are reported before they are on the device (ZooKeeper's forceSync=no). */
  readonly forceSync?: boolean;
  /** Truncate the log at corruption, after copying the discarded bytes to `*.lost` files. */
  readonly acceptLoss?: boolean;
  /**
   * Peers can repair the log. Recovery keeps the entries before the corruption, and sets
   * `isCorrupt` so that this replica does not vote.
   */
  readonly repair?: boolean;
  /** Snapshots that are kept, at least 2; Infinity keeps them all, and all of the log. */
  readonly snapRetainCount?: number;
  /** Older files that are kept besides, for `quoll undo`. Default: none. */
  readonly undo?: UndoHistoryLimits;
  readonly segmentBytesFirst?: number;
  readonly segmentBytesMax?: number;
  readonly reserveBytes?: number;
  readonly intervalBytesMin?: number;
  /** Called with false when the disk becomes full, and with true when it has space again. */
  readonly onDiskSpace?: (hasDiskSpace: boolean) => void;
}

/** A change of the log's tail and of the consensus protocol's state, in one step. */
export interface Adoption {
  /** The first slot to replace. It is after the newest snapshot, and at most the tail + 1. */
  readonly fromSlot: number;
  /** The new entries, from `fromSlot` on. Their bodies must not change until completion. */
  readonly entries: readonly LogEntry[];
  readonly state: Uint8Array;
  /** Slots up to here are decided. */
  readonly decidedSlot: number;
  /** The lost entries are restored, so clear `isCorrupt` in the same step. */
  readonly clearsCorruption?: boolean;
}

/** A peer's description of the snapshot that it sends. */
export interface AnnouncedSnapshot extends Anchor {
  readonly zxid: number;
  /** Size of the file. */
  readonly bytes: number;
}

/** A snapshot that is protected from purging while a peer reads it. */
export interface SnapshotHandle extends AnnouncedSnapshot {
  /** Fills `target` from byte `at` of the file on; fewer bytes only at its end. */
  read(target: Uint8Array, at: number): Promise<number>;
  /** Verifies the whole file. A corrupt snapshot is no longer used, and should be replaced. */
  isIntact(): Promise<boolean>;
  close(): Promise<void>;
}

/** What a scrubber found. */
export interface DetectedCorruption {
  /** The scrubber rewrites a metadata file itself. The other kinds need a new snapshot. */
  readonly kind: 'log' | 'snapshot' | 'metadata';
  readonly file: string;
  /** The first affected slot of the log, or -1 if unknown. */
  readonly slot: number;
  readonly message: string;
  /** The file was deleted, which is no sign of a failing disk. */
  readonly isMissing?: boolean;
  /** Only `quoll log` and `quoll undo` would read the file, so nothing needs to replace it. */
  readonly isForUndo?: boolean;
}
