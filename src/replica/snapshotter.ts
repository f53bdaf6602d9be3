import { assert } from '../base/assert.ts';
import { errorOf } from '../base/error-of.ts';
import { Summary } from '../base/summary.ts';
import type { Clock } from '../io/clock.ts';
import { DiskError, isDiskError } from '../io/disk.ts';
import type { Logger } from '../io/logger.ts';
import { SnapshotAbandonedError, type StateSnapshot } from '../state/snapshot.ts';
import type { State } from '../state/state.ts';
import { SnapshotDeadline } from './snapshot-deadline.ts';
import { SnapshotInterval, type SnapshotIntervalOptions } from './snapshot-interval.ts';
import { type SnapshotCause, SnapshotPrecedence } from './snapshot-precedence.ts';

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

/**
 * The delay before a requested snapshot is retried after a full disk. Each attempt uses all free
 * space, including the reserve, and a peer may request one ten times a second.
 */
const REST_MS = 30_000;
/** The same after a missing file or directory. */
const MISSING_REST_MS = 1_000;
/** A smaller state always gets its last snapshot: any working disk writes it quickly. */
const LARGE_STATE_BYTES = 33_554_432;
/** The rest of a state's memory, such as the path index, is not written. */
const WRITTEN_SHARE = 0.85;

/** A smaller snapshot is not worth replacing only because the state has shrunk. */
const SHRUNK_BYTES_MIN = 8_388_608;

export interface SnapshotterOptions extends SnapshotIntervalOptions {
  readonly storage: SnapshotStore;
  readonly logger: Logger;
  readonly clock: Clock;
  /** The disk can no longer be trusted: the process has to stop and recover. */
  readonly onFatal: (error: Error) => void;
  /** A snapshot has found its file or directory missing. It is repeated. */
  readonly onMissing?: () => void;
  /** A snapshot has ended, and the next is due even if no slot follows. */
  readonly onBacklog?: () => void;
  /** See `StalledDiskRunAhead.whenStored`. Absent: the state is never ahead of the log. */
  readonly whenStored?: (slot: number) => Promise<void> | null;
  /** Saves what must outlast the log, which is trimmed after the snapshot. */
  readonly beforeWrite?: () => Promise<void> | null;
}

/** Ends the writing of a snapshot that has been cancelled. */
class SnapshotCancelledError extends Error {}

/** An I/O error in a snapshot's temporary file, on which no stored data depends. */
function isUnfinishedFileError(error: unknown): boolean {
  return error instanceof DiskError && error.code === 'EIO' && error.path.endsWith('.qsnap.tmp');
}

/**
 * Decides when to write a snapshot: after each interval, on request and at shutdown. One is written
 * at a time. Commands continue meanwhile, and the snapshot stays consistent with its slot.
 */
export class Snapshotter {
  private readonly state: State;
  private readonly storage: SnapshotStore;
  private readonly logger: Logger;
  private readonly clock: Clock;
  private readonly onFatal: (error: Error) => void;
  private readonly onMissing: (() => void) | undefined;
  private readonly onBacklog: (() => void) | undefined;
  private readonly whenStored: (slot: number) => Promise<void> | null;
  private readonly beforeWrite: () => Promise<void> | null;
  private readonly interval: SnapshotInterval;
  /** Whether a snapshot has been requested, however little the log has grown. */
  private isWanted = false;
  /** Repairs requested, and how many of them a completed snapshot has covered. */
  private repairs = 0;
  private repaired = 0;
  /** When the shutdown began, or null before that. */
  private shutdownMs: number | null = null;
  private isCancelled = false;
  /** The last snapshot was abandoned, and no further slot may follow that would start it again. */
  private wasAbandoned = false;
  private retryAtMs = Number.NEGATIVE_INFINITY;
  private running: Promise<void> | null = null;
  /** The state's size when the last snapshot began. */
  private snapshotStateBytes: number;
  /** True from a failed snapshot until one succeeds. */
  isFailing = false;
  /** Snapshots that could not be written, and how long the others took. */
  failed = 0;
  readonly tookMs: Summary = new Summary();
  readonly precedence: SnapshotPrecedence;

  constructor(options: SnapshotterOptions) {
    this.state = options.state;
    this.storage = options.storage;
    this.logger = options.logger;
    this.clock = options.clock;
    this.interval = new SnapshotInterval(options);
    this.snapshotStateBytes = options.base.stateBytes;
    this.onFatal = options.onFatal;
    this.onMissing = options.onMissing;
    this.onBacklog = options.onBacklog;
    this.precedence = new SnapshotPrecedence(this.state, this.clock, () => this.onBacklog?.());
    this.whenStored = options.whenStored ?? (() => null);
    this.beforeWrite = options.beforeWrite ?? (() => null);
  }

  /** Call it after each slot, because a snapshot is consistent only at a slot boundary. */
  applied(slot: number, hash: Uint8Array): void {
    // During shutdown `finish` decides about all but a repair.
    if (this.shutdownMs !== null && !this.owesRepair) return;
    const cause = this.running === null ? this.causeAt(slot) : null;
    if (cause === null || this.precedence.defers(cause)) return;
    this.precedence.onBegun(cause);
    const { isWanted } = this;
    this.isWanted = false;
    this.running = this.write(slot, hash, isWanted).finally(() => {
      this.running = null;
      const isBehind = this.interval.slot === slot && this.isIntervalOver(this.state.slot);
      if (isBehind || this.wasAbandoned) this.onBacklog?.();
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
    if (point === null || (point.slot <= this.interval.slot && !this.owesRepair)) return;
    const isReplayShort = this.interval.isReplayShort(point.slot, this.storage.bytesSinceSnapshot);
    if (this.isOptional && (this.isCancelled || isReplayShort)) return;
    this.running = this.write(point.slot, point.hash).finally(() => {
      this.running = null;
    });
    await this.running;
  }

  /**
   * Passes the state to `write`, on a server that has lost its directory. Call it between two
   * slots. No shutdown cancels this snapshot, and its failure is left to the caller.
   */
  async writeLast(write: (source: SnapshotSource) => Promise<void>): Promise<void> {
    assert(this.running === null, 'a snapshot is in progress');
    const last = this.state.beginSnapshot();
    const written = write({ ...this.sourceOf(last), throwIfCancelled: () => {} }).finally(() => {
      last.end();
      this.running = null;
    });
    this.running = written.catch(() => {});
    await written;
  }

  private get isOptional(): boolean {
    return !this.owesRepair && this.state.bytesUsed >= LARGE_STATE_BYTES;
  }

  /** Null if no snapshot is due. */
  private causeAt(slot: number): SnapshotCause | null {
    const isNew = slot > this.interval.slot;
    const needsSpace = isNew && this.storage.isSnapshotDue(this.state.bytesUsed);
    if ((needsSpace || this.isWanted) && this.clock.monotonicMs() >= this.retryAtMs)
      return needsSpace ? 'space' : 'request';
    return this.isIntervalOver(slot) ? 'interval' : null;
  }

  private isIntervalOver(slot: number): boolean {
    return slot > this.interval.slot && this.interval.isDue(slot, this.storage.bytesSinceSnapshot);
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
    const startNextInterval = this.interval.begin(slot, this.storage.bytesSinceSnapshot);
    this.snapshotStateBytes = this.state.bytesUsed;
    this.wasAbandoned = false;
    const snapshot = this.state.beginSnapshot();
    try {
      // Recovery, adoption and trimming all need a log that reaches the newest snapshot.
      const stored = this.whenStored(slot);
      if (stored !== null) await stored;
      const saved = this.beforeWrite();
      if (saved !== null) await saved;
      await this.storage.writeSnapshot({ slot, hash, zxid }, this.sourceOf(snapshot));
      this.repaired = repairs;
      startNextInterval();
      this.precedence.onWritten();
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
        this.wasAbandoned = true;
        this.isWanted ||= isWanted;
        this.logger.info({ slot }, 'snapshot postponed: its old values need too much memory');
        return;
      }
      this.failed++;
      if (this.onMissing !== undefined && isDiskError(error, 'ENOENT')) {
        this.interval.postpone(this.state.slot, this.storage.bytesSinceSnapshot);
        this.isWanted = true;
        this.retryAtMs = this.clock.monotonicMs() + MISSING_REST_MS;
        this.logger.info({ slot, error }, 'snapshot postponed: its file or directory is missing');
        this.onMissing();
        return;
      }
      this.isFailing = true;
      this.interval.postpone(this.state.slot, this.storage.bytesSinceSnapshot);
      if (isDiskError(error, 'ENOSPC')) {
        this.isWanted ||= isWanted;
        this.retryAtMs = this.clock.monotonicMs() + REST_MS;
        this.logger.error(
          { slot },
          'disk full: cannot write a snapshot, so the log is not trimmed; free disk space',
        );
      } else if (this.owesRepair && this.shutdownMs === null && isUnfinishedFileError(error)) {
        // An exit could lose the only intact copy, and the next attempt writes a new file.
        this.logger.error({ slot, error }, 'cannot write the snapshot for a repair; trying again');
      } else {
        this.onFatal(errorOf(error));
      }
    } finally {
      snapshot.end();
    }
  }
}
