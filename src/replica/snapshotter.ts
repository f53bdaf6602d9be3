import { errorOf } from '../base/error-of.ts';
import { Summary } from '../base/summary.ts';
import type { Clock } from '../io/clock.ts';
import { isDiskError } from '../io/disk.ts';
import type { Logger } from '../io/logger.ts';
import { SnapshotAbandonedError, type StateSnapshot } from '../state/snapshot.ts';
import type { State } from '../state/state.ts';
import { SnapshotDeadline } from './snapshot-deadline.ts';

/** The log position of a snapshot. */
export interface SnapshotPoint {
  readonly slot: number;
  readonly hash: Uint8Array;
  /** For display only. */
  readonly zxid: number;
}

export interface SnapshotSource {
  readonly expectedBytes: number;
  next(maxBytes: number): Uint8Array | null;
  throwIfCancelled(): void;
}

/** Makes snapshots durable and trims the log that they cover. */
export interface SnapshotStore {
  /** Log bytes since the last snapshot was begun, those that recovery read included. */
  readonly bytesSinceSnapshot: number;
  /** True if the volume is too small for the usual interval, and a snapshot of this size fits. */
  isSnapshotDue(snapshotBytes: number): boolean;
  writeSnapshot(point: SnapshotPoint, source: SnapshotSource): Promise<unknown>;
}

/** Replayed in about half a second. */
const LOG_BYTES_MIN = 67_108_864;
/**
 * The delay before a requested snapshot is retried after a full disk. Each attempt uses all free
 * space, including the reserve, and a peer may request one ten times a second.
 */
const REST_MS = 30_000;
/** A byte of log takes about as long to replay as this many bytes of state take to load. */
const REPLAY_COST = 12;
/** Per byte, values of this size replay several times faster than small ones. */
const LARGE_VALUE_BYTES = 8_192;
const LARGE_VALUE_SPEEDUP = 4;
/** A smaller state always gets its last snapshot: any working disk writes it quickly. */
const LARGE_STATE_BYTES = 33_554_432;
/** The rest of a state's memory, such as the path index, is not written. */
const WRITTEN_SHARE = 0.85;

/** A smaller snapshot is not worth replacing only because the state has shrunk. */
const SHRUNK_BYTES_MIN = 8_388_608;

/** Ends the writing of a snapshot that has been cancelled. */
class SnapshotCancelledError extends Error {}

/**
 * Decides when to write a snapshot: after enough log bytes, and at shutdown. One is written at a
 * time. Commands continue meanwhile, and the snapshot stays consistent with its slot.
 */
export class Snapshotter {
  private readonly state: State;
  private readonly storage: SnapshotStore;
  private readonly logger: Logger;
  private readonly clock: Clock;
  private readonly onFatal: (error: Error) => void;
  private readonly onBacklog: (() => void) | undefined;
  private readonly whenStored: (slot: number) => Promise<void> | null;
  private readonly beforeWrite: () => Promise<void> | null;
  private readonly logBytesMax: number;
  /** Log bytes at the last failure: the next try comes after as much log again. */
  private failedAtBytes = 0;
  /** Whether a snapshot has been requested, however little the log has grown. */
  private isWanted = false;
  /** Repairs requested, and how many of them a completed snapshot has covered. */
  private repairs = 0;
  private repaired = 0;
  /** When the shutdown began, or null before that. */
  private shutdownMs: number | null = null;
  private isCancelled = false;
  private retryAtMs = Number.NEGATIVE_INFINITY;
  private running: Promise<void> | null = null;
  private snapshotSlot: number;
  private snapshotZxid: number;
  /** The state's size when the last snapshot began, or at startup. */
  private snapshotStateBytes: number;
  /** True from a failed snapshot until one succeeds. */
  isFailing = false;
  /** Snapshots that could not be written, and how long the others took. */
  failed = 0;
  readonly tookMs: Summary = new Summary();

  constructor(options: {
    state: State;
    storage: SnapshotStore;
    logger: Logger;
    clock: Clock;
    /** A snapshot follows after this many bytes of log at the latest. */
    logBytesMax: number;
    /** Slot of the newest snapshot; 0 if there is none. */
    snapshotSlot: number;
    /** The disk can no longer be trusted: the process has to stop and recover. */
    onFatal: (error: Error) => void;
    /** So much was logged during a snapshot that the next may be due, even if no slot follows. */
    onBacklog?: () => void;
    /** See `StalledDiskRunAhead.whenStored`. Absent: the state is never ahead of the log. */
    whenStored?: (slot: number) => Promise<void> | null;
    /** Saves what must outlast the log, which is trimmed after the snapshot. */
    beforeWrite?: () => Promise<void> | null;
  }) {
    this.state = options.state;
    this.storage = options.storage;
    this.logger = options.logger;
    this.clock = options.clock;
    this.logBytesMax = options.logBytesMax;
    this.snapshotSlot = options.snapshotSlot;
    this.snapshotZxid = options.state.zxid;
    this.snapshotStateBytes = options.snapshotSlot === 0 ? 0 : options.state.bytesUsed;
    this.onFatal = options.onFatal;
    this.onBacklog = options.onBacklog;
    this.whenStored = options.whenStored ?? (() => null);
    this.beforeWrite = options.beforeWrite ?? (() => null);
  }

  /** Call it after each slot, because a snapshot is consistent only at a slot boundary. */
  applied(slot: number, hash: Uint8Array): void {
    // During shutdown `finish` decides about all but a repair.
    if (this.shutdownMs !== null && !this.owesRepair) return;
    if (this.running !== null || !this.isDue(slot)) return;
    const { isWanted } = this;
    this.isWanted = false;
    this.running = this.write(slot, hash, isWanted).finally(() => {
      this.running = null;
      if (this.snapshotSlot === slot && this.storage.bytesSinceSnapshot >= LOG_BYTES_MIN)
        this.onBacklog?.();
    });
  }

  /** Requests a snapshot at the next slot, however short the log is. */
  request(): void {
    this.isWanted = true;
  }

  /** As `request`, when memory may hold the only intact copy: a shutdown waits for this one. */
  requestRepair(): void {
    this.repairs++;
    this.request();
  }

  /** True from `requestRepair` until a snapshot that began later is durable. */
  get owesRepair(): boolean {
    return this.repaired !== this.repairs;
  }

  /** True if the state is less than half as large as in the last snapshot. */
  get hasShrunk(): boolean {
    const before = this.snapshotStateBytes;
    return before >= SHRUNK_BYTES_MIN && this.state.bytesUsed < before / 2;
  }

  get isWriting(): boolean {
    return this.running !== null;
  }

  /** Starts the time limit for snapshots. The log has every write, so cancelling loses nothing. */
  beginShutdown(): void {
    this.shutdownMs ??= this.clock.monotonicMs();
  }

  /** Resolves when the snapshot in progress, if any, has ended. */
  async settled(): Promise<void> {
    await this.running;
  }

  /**
   * Writes the final snapshot of a clean shutdown, so that the next start need not replay the log.
   * `now` is called only after any running snapshot has ended: entries are still applied until
   * then, and the snapshot must not label a later state with an earlier slot.
   */
  async finish(now: () => { slot: number; hash: Uint8Array } | null): Promise<void> {
    while (this.running !== null) await this.running;
    const point = now();
    if (point === null || (point.slot <= this.snapshotSlot && !this.owesRepair)) return;
    if (this.isOptional && (this.isCancelled || this.isReplayShort)) return;
    this.running = this.write(point.slot, point.hash).finally(() => {
      this.running = null;
    });
    await this.running;
  }

  private get isOptional(): boolean {
    return !this.owesRepair && this.state.bytesUsed >= LARGE_STATE_BYTES;
  }

  /** Replay would add less than a tenth to the next start, far less than a snapshot takes. */
  private get isReplayShort(): boolean {
    return this.storage.bytesSinceSnapshot * REPLAY_COST < this.state.bytesUsed / 10;
  }

  private isDue(slot: number): boolean {
    const stateBytes = this.state.bytesUsed;
    const isNew = slot > this.snapshotSlot;
    const isEarly = this.isWanted || (isNew && this.storage.isSnapshotDue(stateBytes));
    if (isEarly && this.clock.monotonicMs() >= this.retryAtMs) return true;
    const bytes = this.storage.bytesSinceSnapshot;
    const limit = this.logBytesLimit(stateBytes);
    return isNew && bytes >= limit && bytes - this.failedAtBytes >= limit;
  }

  /**
   * As much log as replays in the time that the snapshot takes to load: a large state may stop
   * without a last snapshot. The fixed minimum keeps a small tree from being written constantly.
   */
  private logBytesLimit(stateBytes: number): number {
    const usual = Math.max(LOG_BYTES_MIN, stateBytes / REPLAY_COST);
    const longer = this.hasLargeValues(stateBytes)
      ? LARGE_VALUE_SPEEDUP * Math.min(usual, stateBytes)
      : 0;
    return Math.min(this.logBytesMax, Math.max(usual, longer));
  }

  /** The log alone does not tell, since a long command may be a multi of many small writes. */
  private hasLargeValues(stateBytes: number): boolean {
    const { zxid, tree } = this.state;
    return (
      stateBytes >= LARGE_VALUE_BYTES * tree.count &&
      this.storage.bytesSinceSnapshot >= LARGE_VALUE_BYTES * (zxid - this.snapshotZxid)
    );
  }

  private sourceOf(snapshot: StateSnapshot): SnapshotSource {
    const expectedBytes = this.state.bytesUsed * WRITTEN_SHARE;
    let bytesLeft = expectedBytes;
    let deadline: SnapshotDeadline | undefined;
    return {
      expectedBytes,
      next: (maxBytes) => {
        const slice = snapshot.next(maxBytes);
        bytesLeft = slice === null ? 0 : Math.max(0, bytesLeft - slice.length);
        return slice;
      },
      throwIfCancelled: () => {
        if (this.shutdownMs === null || !this.isOptional) return;
        deadline ??= new SnapshotDeadline(this.clock, this.shutdownMs);
        if (deadline.isMissed(bytesLeft)) throw new SnapshotCancelledError();
      },
    };
  }

  private async write(slot: number, hash: Uint8Array, isWanted = false): Promise<void> {
    const startedMs = this.clock.monotonicMs();
    const { repairs } = this;
    const { zxid } = this.state;
    this.snapshotZxid = zxid;
    this.snapshotStateBytes = this.state.bytesUsed;
    const snapshot = this.state.beginSnapshot();
    try {
      // Recovery, adoption and trimming all need a log that reaches the newest snapshot.
      const stored = this.whenStored(slot);
      if (stored !== null) await stored;
      const saved = this.beforeWrite();
      if (saved !== null) await saved;
      await this.storage.writeSnapshot({ slot, hash, zxid }, this.sourceOf(snapshot));
      this.repaired = repairs;
      this.snapshotSlot = slot;
      this.failedAtBytes = 0;
      this.isFailing = false;
      const tookMs = this.clock.monotonicMs() - startedMs;
      this.tookMs.record(tookMs);
      this.logger.info({ slot, ms: Math.round(tookMs) }, 'snapshot written');
    } catch (error) {
      if (error instanceof SnapshotCancelledError) {
        this.isCancelled = true;
        const logBytes = this.storage.bytesSinceSnapshot;
        this.logger.info(
          { slot, logBytes },
          'snapshot cancelled to shut down in time; the next start replays the log',
        );
        return;
      }
      if (error instanceof SnapshotAbandonedError) {
        this.isWanted = true;
        this.logger.info({ slot }, 'snapshot postponed: a mass deletion needs its memory');
        return;
      }
      this.failed++;
      this.isFailing = true;
      this.failedAtBytes = this.storage.bytesSinceSnapshot;
      if (isDiskError(error, 'ENOSPC')) {
        this.isWanted ||= isWanted;
        this.retryAtMs = this.clock.monotonicMs() + REST_MS;
        this.logger.error(
          { slot },
          'disk full: cannot write a snapshot, so the log is not trimmed; free disk space',
        );
      } else {
        this.onFatal(errorOf(error));
      }
    } finally {
      snapshot.end();
    }
  }
}
