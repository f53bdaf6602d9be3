import type { Anchor } from '../../common/base/anchor.ts';
import { assert } from '../../common/base/assert.ts';
import { Backoff } from '../../common/base/backoff.ts';
import { errorOf } from '../../common/base/error-of.ts';
import { Summary } from '../../common/base/summary.ts';
import type { Clock } from '../../common/io/clock.ts';
import { DiskError, isDiskError } from '../../common/io/disk.ts';
import type { Logger } from '../../common/io/logger.ts';
import { SnapshotAbandonedError, type StateSnapshot } from '../../core/state/snapshot.ts';
import type { State } from '../../core/state/state.ts';
import type { Storage } from '../storage/storage.ts';
import type { SliceSource } from '../storage/types.ts';
import { SnapshotDeadline } from './snapshot-deadline.ts';
import { SnapshotInterval, type SnapshotIntervalOptions } from './snapshot-interval.ts';
import { type SnapshotCause, SnapshotPrecedence } from './snapshot-precedence.ts';

export interface SnapshotRequest {
  /**
   * - `saves-time`: only if it fits beside the history for undo, and the last one has not failed.
   * - `saves-space`: only if it fits without the reserve.
   * - `requested`: it may use all space.
   * - `repair`: the same, and a shutdown waits for it, because memory may hold the only intact copy.
   */
  readonly need: 'saves-time' | 'saves-space' | 'requested' | 'repair';
  /** Any snapshot that includes this applied slot will do. Absent: only one that begins later. */
  readonly slot?: number;
}

/**
 * No request starts a snapshot this soon after a full disk. Each attempt uses all free space,
 * including the reserve, and a peer may request one ten times a second.
 */
const REST_MS = 30_000;
/** The same after a missing file or directory. */
const MISSING_REST_MS = 1_000;
/** After a failure, the space is measured this often. */
const SPACE_CHECK_MS = 5_000;
/** With a used-up quota the volume seems to have space, and each retry fills the quota again. */
const RETRY_PAUSE_MS_MIN = 60_000;
const RETRY_PAUSE_MS_MAX = 3_600_000;
/** A smaller state always gets its last snapshot: any working disk writes it quickly. */
const LARGE_STATE_BYTES = 33_554_432;
/** The rest of a state's memory, such as the path index, is not written. */
const WRITTEN_SHARE = 0.85;

/** A smaller snapshot is not worth replacing only because the state has shrunk. */
const SHRUNK_BYTES_MIN = 8_388_608;

export interface SnapshotterOptions extends SnapshotIntervalOptions {
  readonly storage: Storage;
  readonly logger: Logger;
  readonly clock: Clock;
  /** The disk can no longer be trusted: the process has to stop and recover. */
  readonly onFatal: (error: Error) => void;
  /** A snapshot has found its file or directory missing. It is repeated. */
  readonly onMissing: () => void;
  /** The last slot applied. Null in the middle of a slot: `applied` then follows. */
  readonly position: () => Anchor | null;
  /** False while snapshots have no directory. */
  readonly hasDirectory: () => boolean;
  /** See `StalledDiskRunAhead.whenStored`. */
  readonly whenStored: (slot: number) => Promise<void> | null;
  /** The size of the entries that wait for the disk. */
  readonly unwrittenBytes: () => number;
  /** Saves what must outlast the log, which is trimmed after the snapshot. */
  readonly beforeWrite: () => Promise<void>;
}

/**
 * Which snapshots may still begin. A phase never returns to an earlier one.
 * - `running`: all.
 * - `shutting-down`: a repair, and the one that `finish` writes.
 * - `out-of-time`: a snapshot has missed the shutdown's deadline, so only those that are exempt.
 * - `stopped`: none.
 */
type Phase = 'running' | 'shutting-down' | 'out-of-time' | 'stopped';

type Activity =
  | { readonly is: 'idle' }
  | { readonly is: 'writing'; readonly slot: number; readonly done: Promise<void> }
  /** See `writeLast`. It satisfies no request. */
  | { readonly is: 'writing-last'; readonly done: Promise<void> };

/** How an attempt has ended. */
type Outcome = 'written' | 'cancelled' | 'abandoned' | 'failed';

/** Ends the writing of a snapshot that has been cancelled. */
class SnapshotCancelledError extends Error {}

/** An I/O error in a snapshot's temporary file, on which no stored data depends. */
function isUnfinishedFileError(error: unknown): boolean {
  return error instanceof DiskError && error.code === 'EIO' && error.path.endsWith('.qsnap.tmp');
}

/**
 * Writes all snapshots of the running state: after each interval, on request and at shutdown. One
 * is written at a time. Commands continue meanwhile, and the snapshot stays consistent with its
 * slot. The README lists the callers.
 */
export class Snapshotter {
  private readonly options: SnapshotterOptions;
  private readonly state: State;
  private readonly storage: Storage;
  private readonly clock: Clock;
  private readonly interval: SnapshotInterval;
  /**
   * Attempts are numbered from 1: the last that has begun, the last that is durable, and the first
   * that satisfies all requests, or all repairs. A request thus stays open if its attempt fails.
   */
  private readonly attempts = { begun: 0, written: 0, requested: 0, repair: 0 };
  private waiters: { readonly attempt: number; resolve(isWritten: boolean): void }[] = [];
  private phase: Phase = 'running';
  private activity: Activity = { is: 'idle' };
  /** When the shutdown began. Its deadline also holds for a snapshot that outlasts `stop`. */
  private shutdownMs: number | null = null;
  /** See `REST_MS`. The retry timer ends it, and the interval can start a snapshot meanwhile. */
  private isResting = false;
  private cancelRetry: (() => void) | null = null;
  /** Lasts until a snapshot succeeds. The pause delays only the retries that nobody waits for. */
  private failure: { readonly pause: Backoff; retryAtMs: number } | null = null;
  /** The state's size when the last snapshot began. */
  private snapshotStateBytes: number;
  /** Snapshots that could not be written, and how long the others took. */
  failed = 0;
  readonly tookMs: Summary = new Summary();
  readonly precedence: SnapshotPrecedence;

  constructor(options: SnapshotterOptions) {
    this.options = options;
    this.state = options.state;
    this.storage = options.storage;
    this.clock = options.clock;
    this.interval = new SnapshotInterval(options);
    this.snapshotStateBytes = options.base.stateBytes;
    this.precedence = new SnapshotPrecedence(options, this, () => this.resume());
  }

  /**
   * Resolves to true once such a snapshot is durable. False if it was skipped, an attempt has
   * failed, the directory is missing or the server stops. Never rejects.
   */
  async ensure({ need, slot = Number.POSITIVE_INFINITY }: SnapshotRequest): Promise<boolean> {
    if (this.storage.snapshots.newestSlot >= slot) return this.takesRequests;
    const mustFit = need === 'saves-time' || need === 'saves-space';
    // Another request may have started a snapshot during the measurement.
    if (mustFit && (!(await this.fits(need)) || this.isWriting)) return false;
    const { attempts, activity } = this;
    const isCovered = activity.is === 'writing' && activity.slot >= slot;
    const attempt = attempts.begun + (isCovered ? 0 : 1);
    attempts.requested = Math.max(attempts.requested, attempt);
    if (need === 'repair') attempts.repair = Math.max(attempts.repair, attempt);
    return new Promise((resolve) => {
      this.waiters.push({ attempt, resolve });
      this.resume();
    });
  }

  /** Call it after each slot, because a snapshot is consistent only at a slot boundary. */
  applied(slot: number, hash: Uint8Array): void {
    // During shutdown `finish` decides about all but a repair.
    if (this.phase !== 'running' && (this.phase === 'stopped' || !this.owesRepair)) return;
    const cause = this.isWriting ? null : this.causeAt(slot);
    if (cause === null || this.precedence.defers(cause)) return;
    if (!this.options.hasDirectory()) {
      this.answer(false);
      return;
    }
    void this.start(slot, hash);
  }

  /** As `applied`, for a snapshot that has become due or possible although no slot has followed. */
  startIfDue(): void {
    const position = this.options.position();
    if (position !== null && position.slot > 0) this.applied(position.slot, position.hash);
  }

  /** True from the request for a repair until its snapshot is durable. */
  get owesRepair(): boolean {
    return this.attempts.repair > this.attempts.written;
  }

  /** True if the state is less than half as large as in the last snapshot. */
  get hasShrunk(): boolean {
    const before = this.snapshotStateBytes;
    return before >= SHRUNK_BYTES_MIN && this.state.bytesUsed < before / 2;
  }

  get isWriting(): boolean {
    return this.activity.is !== 'idle';
  }

  get isFailing(): boolean {
    return this.failure !== null;
  }

  /** Starts the time limit for snapshots. The log has every write, so cancelling loses nothing. */
  beginShutdown(): void {
    if (this.phase === 'running') this.phase = 'shutting-down';
    this.shutdownMs ??= this.clock.monotonicMs();
    this.answer(false);
  }

  /** Starts no further snapshot. The one in progress continues. */
  stop(): void {
    this.phase = 'stopped';
    this.cancelRetry?.();
    this.answer(false);
  }

  /** Resolves when the snapshot in progress, if any, has ended. */
  async settled(): Promise<void> {
    if (this.activity.is !== 'idle') await this.activity.done;
  }

  /**
   * Writes the final snapshot of a clean shutdown, so that the next start need not replay the log.
   * `now` is called only after any running snapshot has ended: entries are still applied until
   * then, and the snapshot must not label a later state with an earlier slot.
   */
  async finish(now: () => Anchor | null): Promise<void> {
    while (this.activity.is !== 'idle') await this.activity.done;
    const point = now();
    if (point === null || (point.slot <= this.interval.slot && !this.owesRepair)) return;
    const isReplayShort = this.interval.isReplayShort(point.slot, this.storage.bytesSinceSnapshot);
    if (this.isOptional && (this.phase === 'out-of-time' || isReplayShort)) return;
    await this.start(point.slot, point.hash);
  }

  /**
   * Passes the state to `write`, on a server that has lost its directory. Call it between two
   * slots. No shutdown cancels this snapshot, and its failure is left to the caller.
   */
  async writeLast(write: (source: SliceSource) => Promise<void>): Promise<void> {
    assert(!this.isWriting, 'a snapshot is in progress');
    const last = this.state.beginSnapshot();
    const written = write({ ...this.sourceOf(last), throwIfCancelled: () => {} }).finally(() => {
      last.end();
      this.activity = { is: 'idle' };
    });
    this.activity = { is: 'writing-last', done: written.catch(() => {}) };
    await written;
  }

  private get isOptional(): boolean {
    return !this.owesRepair && this.state.bytesUsed >= LARGE_STATE_BYTES;
  }

  private get takesRequests(): boolean {
    return this.phase === 'running' && this.options.hasDirectory();
  }

  private resume(): void {
    if (this.takesRequests) this.startIfDue();
    else this.answer(false);
  }

  /** Success answers those who waited for the last attempt; a failure answers everyone. */
  private answer(isWritten: boolean): void {
    const { waiters, attempts } = this;
    this.waiters = [];
    for (const waiter of waiters) {
      if (isWritten && waiter.attempt > attempts.written) this.waiters.push(waiter);
      else waiter.resolve(isWritten);
    }
  }

  private async fits(need: 'saves-time' | 'saves-space'): Promise<boolean> {
    if (this.isWriting || (need === 'saves-time' && this.isFailing)) return false;
    const spareBytes = await this.storage.spareBytes().catch(() => 0);
    const historyBytes = need === 'saves-time' ? this.storage.reclaimableBytes.snapshots : 0;
    return spareBytes - historyBytes >= this.state.bytesUsed;
  }

  private rest(restMs: number): void {
    this.isResting = true;
    this.retryAfter(restMs);
  }

  private retryAfter(delayMs: number): void {
    this.cancelRetry?.();
    if (this.phase !== 'stopped')
      this.cancelRetry = this.clock.after(delayMs, () => void this.retry());
  }

  /**
   * Serves those who have asked during the rest. Otherwise it repeats a failed snapshot once that
   * fits, or an idle server would report the failure until enough writes made the next one due.
   */
  private async retry(): Promise<void> {
    this.isResting = false;
    if (this.waiters.length > 0) this.resume();
    if (this.failure === null) return;
    this.retryAfter(SPACE_CHECK_MS);
    const nowMs = this.clock.monotonicMs();
    if (nowMs < this.failure.retryAtMs || !this.takesRequests) return;
    if (!(await this.fits('saves-space')) || !this.isFailing || this.isWriting) return;
    this.failure.retryAtMs = nowMs + this.failure.pause.next();
    await this.ensure({ need: 'requested' });
  }

  /** Null if no snapshot is due. */
  private causeAt(slot: number): SnapshotCause | null {
    const isNew = slot > this.interval.slot;
    const needsSpace = isNew && this.storage.isSnapshotDue(this.state.bytesUsed);
    const isRequested = this.attempts.requested > this.attempts.written;
    if ((needsSpace || isRequested) && !this.isResting) return 'request';
    return this.isIntervalOver(slot) ? 'interval' : null;
  }

  private isIntervalOver(slot: number): boolean {
    return slot > this.interval.slot && this.interval.isDue(slot, this.storage.bytesSinceSnapshot);
  }

  private sourceOf(snapshot: StateSnapshot): SliceSource {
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

  private start(slot: number, hash: Uint8Array): Promise<void> {
    const done = this.write(slot, hash).then((outcome) => {
      this.activity = { is: 'idle' };
      // No further slot may follow that would start the next snapshot.
      const isBehind = this.interval.slot === slot && this.isIntervalOver(this.state.slot);
      if (isBehind || outcome === 'abandoned' || this.waiters.length > 0) this.resume();
    });
    this.activity = { is: 'writing', slot, done };
    return done;
  }

  private async write(slot: number, hash: Uint8Array): Promise<Outcome> {
    const startedMs = this.clock.monotonicMs();
    const attempt = ++this.attempts.begun;
    const { zxid } = this.state;
    const startNextInterval = this.interval.begin(slot, this.storage.bytesSinceSnapshot);
    this.snapshotStateBytes = this.state.bytesUsed;
    const snapshot = this.state.beginSnapshot();
    try {
      // Recovery, adoption and trimming all need a log that reaches the newest snapshot.
      const stored = this.options.whenStored(slot);
      if (stored !== null) await stored;
      await this.options.beforeWrite();
      await this.storage.writeSnapshot({ slot, hash, zxid }, this.sourceOf(snapshot));
      this.attempts.written = attempt;
      startNextInterval();
      this.precedence.onWritten();
      this.failure = null;
      const tookMs = this.clock.monotonicMs() - startedMs;
      this.tookMs.record(tookMs);
      this.options.logger.info({ slot, ms: Math.round(tookMs) }, 'snapshot written');
      this.answer(true);
      return 'written';
    } catch (error) {
      return this.onError(slot, error);
    } finally {
      snapshot.end();
    }
  }

  private onError(slot: number, error: unknown): Outcome {
    const { logger } = this.options;
    const logBytes = this.storage.bytesSinceSnapshot;
    if (error instanceof SnapshotCancelledError) {
      if (this.phase === 'shutting-down') this.phase = 'out-of-time';
      logger.info(
        { slot, logBytes },
        'snapshot cancelled to shut down in time; the next start replays the log',
      );
      return 'cancelled';
    }
    if (error instanceof SnapshotAbandonedError) {
      logger.info({ slot }, 'snapshot postponed: its old values need too much memory');
      return 'abandoned';
    }
    this.failed++;
    this.answer(false);
    this.interval.postpone(this.state.slot, logBytes);
    this.onFailure(slot, error);
    return 'failed';
  }

  private onFailure(slot: number, error: unknown): void {
    const { attempts } = this;
    const { logger, onMissing, onFatal } = this.options;
    if (isDiskError(error, 'ENOENT')) {
      attempts.requested = attempts.begun + 1;
      this.rest(MISSING_REST_MS);
      logger.info({ slot, error }, 'snapshot postponed: its file or directory is missing');
      onMissing();
      return;
    }
    this.failure ??= {
      pause: new Backoff(RETRY_PAUSE_MS_MIN, RETRY_PAUSE_MS_MAX),
      retryAtMs: Number.NEGATIVE_INFINITY,
    };
    if (isDiskError(error, 'ENOSPC')) {
      this.rest(REST_MS);
      logger.error(
        { slot },
        'disk full: cannot write a snapshot, so the log is not trimmed; free disk space',
      );
    } else if (this.owesRepair && this.shutdownMs === null && isUnfinishedFileError(error)) {
      // An exit could lose the only intact copy, and the next attempt writes a new file. That is
      // left to the retry, because otherwise every slot would start one.
      if (attempts.requested <= attempts.begun) attempts.requested = 0;
      this.retryAfter(SPACE_CHECK_MS);
      logger.error({ slot, error }, 'cannot write the snapshot for a repair; trying again');
    } else {
      onFatal(errorOf(error));
    }
  }
}
