// A server whose disk is full, stalled or gone still answers heartbeats, so no election replaces
// it, and its clients see no reason to leave. It has to refuse writes, hand over the leadership or
// disconnect its clients by itself. But each of these costs more than a short stall, and gains
// nothing if the other voters' disks have the same fault, as they often do.
//
// So the policy compares this disk with what the peers report or achieve, and takes each step only
// after the fault has lasted. It counts checks instead of reading the clock, so that a stall of the
// process is not blamed on the disk. The runtime README has a table of the reactions.

import type { Clock } from '../../../common/io/clock.ts';
import type { Logger } from '../../../common/io/logger.ts';
import { checksIn } from '../../../common/io/schedule.ts';
import type { VoterDisks } from '../../cluster/leadership/candidacy.ts';
import { ALERT_THRESHOLDS } from '../../health/alert-thresholds.ts';
import type { Condition } from '../../health/service-state.ts';
import type { DiskWriteQueue } from '../../replica/pipeline/writes.ts';
import type { Replica } from '../../replica/replica.ts';

/** An idle server makes no new measurement, so the last one must expire. */
const SLOW_MEMORY_MS = 30_000;

/** How often an operation that failed on a full disk is retried. */
export const DISK_FULL_RETRY_MS = 1_000;
/**
 * A shorter stall may only mean the slowest of several slow disks, where a failover costs more
 * than it saves. If the process itself stalled, the next check sees the write complete.
 */
const CHECKS_BEFORE_TRANSFER = checksIn('availability', 1_000);
/**
 * One write may fill all disks, and the followers report theirs only every 500 ms. A successor
 * whose disk is full could not store its ballot, and would stay without a leader.
 */
const FULL_CHECKS_BEFORE_TRANSFER = checksIn('availability', 700);
/** The wait is long, because disconnected clients lose their requests in flight. */
const CHECKS_BEFORE_DISCONNECT = checksIn('availability', 4_000);
/** By then, peers whose directories went at the same time have reported that. */
const DETACHED_CHECKS_BEFORE_DISCONNECT = checksIn('availability', 7_000);
/** A disk that has been stalled for `longStallMs` has had its time, so the checks count tenfold. */
const LONG_STALL_WEIGHT = 10;
/** A leader that has used this share of its memory for running ahead transfers at once. */
const UNWRITTEN_SHARE_MAX = 0.5;
/** A shorter write shows only that the followers were faster this time. */
const SHORT_STALL_MS = 200;

export interface DiskFaultPolicyOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly replica: Replica;
  /** `Timeouts.diskStallMs`. The checks above are counted from then on. */
  readonly stallMs: number;
  readonly longStallMs: number;
  readonly tickTimeMs: number;
  /** A disk is slow if three writes in a row take this long. */
  readonly slowWriteMs: number;
  /** False while the disk is full. */
  readonly hasDiskSpace: () => boolean;
  /** True while the log's reserve is used up too. */
  readonly isExhausted: () => boolean;
  /** True while the data directory is lost. */
  readonly isDetached: () => boolean;
  /** See `ReplicaStore.fullAtMs`. */
  readonly fullAtMs: () => number | null;
  /** True if another server leads and has disk space. */
  readonly leaderHasDiskSpace: () => boolean;
  /** Null on a standalone server. */
  readonly voters: () => VoterDisks | null;
}

/** Decides what a full or hung disk means for writes, leadership and clients. */
export class DiskFaultPolicy {
  private readonly options: DiskFaultPolicyOptions;
  private stalledChecks = 0;
  private heldUpChecks = 0;
  private fullChecks = 0;
  /** The consecutive checks at which this server was detached, and a quorum was not. */
  private detachedChecks = 0;
  private lastTick: number;
  /** Sampled by `check`, because every write asks for it. */
  private isQuorumFull = false;
  private lastFullDisk: DiskFaultPolicy['fullDisk'] = null;

  constructor(options: DiskFaultPolicyOptions) {
    this.options = options;
    this.lastTick = this.tick;
  }

  /** A full follower accepts writes while its reserve lasts, if a quorum has space for them. */
  get acceptsWrites(): boolean {
    const { hasDiskSpace, isExhausted, leaderHasDiskSpace } = this.options;
    return !this.isQuorumFull && (hasDiskSpace() || (!isExhausted() && leaderHasDiskSpace()));
  }

  /** Whose disk makes this server refuse writes; null if it accepts them. */
  get fullDisk(): 'own' | 'quorum' | null {
    if (this.acceptsWrites) return null;
    return this.options.hasDiskSpace() ? 'quorum' : 'own';
  }

  /** The log's reserve is used up too. */
  get isExhausted(): boolean {
    return this.options.isExhausted();
  }

  /** The server may still serve from memory, but it adds nothing to a quorum. */
  get isBlocked(): boolean {
    const { runAhead, writes } = this.options.replica;
    return runAhead.waitedMs > this.options.stallMs && !this.isExhausted && !writes.isSuspended;
  }

  /** Blocked by the disk itself, and not by a lack of space or of CPU time. */
  get isStalled(): boolean {
    return this.isBlocked && !this.awaitsSpace && this.isDiskLate;
  }

  private get isDiskLate(): boolean {
    return this.options.replica.writes.diskWaitedMs > this.options.stallMs;
  }

  /** The write in flight keeps failing on a full disk. If a retry hangs, the disk is stalled. */
  private get awaitsSpace(): boolean {
    const { clock, fullAtMs, stallMs } = this.options;
    const failedMs = fullAtMs();
    return failedMs !== null && clock.monotonicMs() - failedMs <= DISK_FULL_RETRY_MS + stallMs;
  }

  get conditions(): Condition[] {
    const { hasDiskSpace } = this.options;
    const conditions: Condition[] = [];
    if (this.fullDisk === 'quorum') conditions.push({ code: 'quorum-disks-full' });
    if (this.isBlocked && this.awaitsSpace) conditions.push({ code: 'awaiting-disk-space' });
    if (!hasDiskSpace() && this.acceptsWrites) conditions.push({ code: 'reserve-in-use' });
    if (this.isExhausted) conditions.push({ code: 'disk-exhausted' });
    if (this.fullDisk === 'own') conditions.push({ code: 'disk-full' });
    if (this.isStalled) conditions.push({ code: 'disk-stalled' });
    return conditions;
  }

  get slowConditions(): Condition[] {
    const { clock, replica, slowWriteMs } = this.options;
    return slowDiskConditions(replica.writes, slowWriteMs, clock.monotonicMs());
  }

  /** A server that cannot apply would serve increasingly stale reads and no watch events. */
  get refusesClients(): boolean {
    return this.heldUpChecks >= CHECKS_BEFORE_DISCONNECT;
  }

  /** Its directory has been lost for seconds, while a quorum of the other voters can write. */
  get isDetachedAlone(): boolean {
    return this.detachedChecks >= DETACHED_CHECKS_BEFORE_DISCONNECT;
  }

  /** The last check has found no fault. */
  get isCalm(): boolean {
    const checks = this.stalledChecks + this.heldUpChecks + this.fullChecks;
    return checks === 0 && !this.isQuorumFull && !this.options.isDetached();
  }

  /** Call on a server that has peers to fail over to, and every 100 ms unless it `isCalm`. */
  check(): void {
    const { logger, replica, hasDiskSpace } = this.options;
    this.checkQuorum();
    const { stalledMs } = replica.runAhead;
    const isFull = !hasDiskSpace();
    this.stalledChecks = stalledMs > 0 && this.isDiskLate ? this.stalledChecks + 1 : 0;
    if (this.stalledChecks === CHECKS_BEFORE_TRANSFER && replica.heldUpMs === 0 && this.isStalled)
      logger.warn({ stalledMs }, 'disk stalled: keeping new log entries in memory');
    this.checkClients(isFull);
    this.checkDetached();
    this.checkLeadership(isFull);
  }

  /** Storage logs the changes of this server's own disk. */
  private checkQuorum(): void {
    const { logger, voters } = this.options;
    const before = this.lastFullDisk;
    this.isQuorumFull = voters()?.isQuorumFull === true;
    this.lastFullDisk = this.fullDisk;
    if (before === this.lastFullDisk) return;
    if (this.lastFullDisk === 'quorum')
      logger.error({}, 'disk full: rejecting writes, because too few other voters have space');
    else if (before === 'quorum' && this.lastFullDisk === null)
      logger.info({}, 'disk space available on a quorum: accepting writes');
  }

  private checkClients(isFull: boolean): void {
    const { logger, replica } = this.options;
    const { heldUpMs } = replica;
    const wasRefusing = this.refusesClients;
    // Without a leader no other server is better, and a full disk can still serve reads.
    const isLastResort = isFull && replica.paxos.status.leaderId === null;
    if (heldUpMs <= this.options.stallMs || isLastResort) this.heldUpChecks = 0;
    else this.heldUpChecks += heldUpMs < this.options.longStallMs ? 1 : LONG_STALL_WEIGHT;
    if (wasRefusing || !this.refusesClients) return;
    if (isFull || this.awaitsSpace)
      logger.warn({ heldUpMs }, 'disk full: disconnecting clients so that they fail over');
    else logger.warn({ heldUpMs }, 'disk stalled: disconnecting clients so that they fail over');
  }

  private checkDetached(): void {
    const { logger, isDetached, voters } = this.options;
    const hasBetterServer = isDetached() && voters()?.hasHealthyQuorum === true;
    this.detachedChecks = hasBetterServer ? this.detachedChecks + 1 : 0;
    if (this.detachedChecks === DETACHED_CHECKS_BEFORE_DISCONNECT)
      logger.info({}, 'data directory lost: disconnecting clients so that they fail over');
  }

  private checkLeadership(isFull: boolean): void {
    const { logger, replica, voters } = this.options;
    const { tick } = this;
    const isNewTick = tick !== this.lastTick;
    this.lastTick = tick;
    this.fullChecks = isFull ? this.fullChecks + 1 : 0;
    if (!replica.isLeading) return;
    const overdueChecks = this.fullChecks - FULL_CHECKS_BEFORE_TRANSFER;
    const seeksSpace = overdueChecks === 0 || (overdueChecks > 0 && isNewTick);
    const withSpace = seeksSpace ? (voters()?.successorWithSpace ?? null) : null;
    const isDue = withSpace !== null || this.shouldLeaveStalledDisk;
    if (!isDue || !replica.handOver(withSpace ?? undefined)) return;
    const heldUpMs = replica.runAhead.stalledMs;
    if (isFull || this.awaitsSpace) logger.warn({}, 'disk full: transferring leadership');
    else logger.warn({ heldUpMs }, 'disk stalled: transferring leadership');
  }

  /**
   * Followers that decide without this leader are better than it, even with full disks: its own
   * reserve may be used up. It cannot promise, so they must be an election quorum by themselves.
   */
  private get shouldLeaveStalledDisk(): boolean {
    const { paxos, runAhead } = this.options.replica;
    const isShortOfMemory =
      runAhead.stalledMs > SHORT_STALL_MS && paxos.status.unwrittenShare >= UNWRITTEN_SHARE_MAX;
    const isDue = isShortOfMemory || this.stalledChecks >= CHECKS_BEFORE_TRANSFER;
    return isDue && paxos.status.canElectSuccessor(false);
  }

  private get tick(): number {
    return Math.floor(this.options.clock.monotonicMs() / this.options.tickTimeMs);
  }
}

/** A disk is slow if its recent mean is high, or if three writes in a row took `slowWriteMs`. */
export function slowDiskConditions(
  { recentAppends, fastestRecentMs, lastEndMs }: DiskWriteQueue,
  slowWriteMs: number,
  nowMs: number,
): Condition[] {
  if (nowMs - lastEndMs >= SLOW_MEMORY_MS) return [];
  // If writes are rare, the last three stand for the mean.
  const meanMs = recentAppends.trimmedMeanMs(nowMs) ?? fastestRecentMs;
  if (meanMs <= ALERT_THRESHOLDS.fsyncMeanMs && fastestRecentMs < slowWriteMs) return [];
  const tookMs = Math.round(Math.max(meanMs, fastestRecentMs));
  return [{ code: 'slow-disk', detail: `${tookMs} ms for a write` }];
}
