import type { Clock } from '../../io/clock.ts';
import type { Logger } from '../../io/logger.ts';
import { HELD_UP_MS_MAX } from '../../replica/pipeline/writes.ts';
import type { Replica } from '../../replica/replica.ts';

/** How often an operation that failed on a full disk is retried. */
export const DISK_FULL_RETRY_MS = 1_000;
/**
 * One second. A shorter stall may only mean the slowest of several slow disks, where a failover
 * costs more than it saves. If the process itself stalled, the next check sees the write complete.
 */
const CHECKS_BEFORE_TRANSFER = 10;
/** Four seconds: disconnected clients lose their requests in flight. */
const CHECKS_BEFORE_DISCONNECT = 40;
/** A disk that has been stalled for this long has had its time, so the checks count tenfold. */
const LONG_STALL_MS = 10_000;
const LONG_STALL_WEIGHT = 10;
/** A leader that has used this share of its memory for running ahead transfers at once. */
const UNWRITTEN_SHARE_MAX = 0.5;
/** A shorter write shows only that the followers were faster this time. */
const SHORT_STALL_MS = 200;

export interface DiskPolicyOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly replica: Replica;
  readonly tickTimeMs: number;
  /** False while the disk is full. */
  readonly hasRoom: () => boolean;
  /** True while the log's reserve is used up too. */
  readonly isExhausted: () => boolean;
  /** True if another server leads and has disk space. */
  readonly leaderHasRoom: () => boolean;
}

/** Decides what a full or hung disk means for writes, leadership and clients. */
export class DiskPolicy {
  private readonly options: DiskPolicyOptions;
  private stalledChecks = 0;
  private heldUpChecks = 0;
  private lastTick: number;

  constructor(options: DiskPolicyOptions) {
    this.options = options;
    this.lastTick = this.tick;
  }

  /** A follower with a full disk accepts writes as long as its reserve can hold them. */
  get acceptsWrites(): boolean {
    const { hasRoom, isExhausted, leaderHasRoom } = this.options;
    return hasRoom() || (!isExhausted() && leaderHasRoom());
  }

  get isExhausted(): boolean {
    return this.options.isExhausted();
  }

  /** The server may still serve from memory, but it adds nothing to a quorum. */
  get isStalled(): boolean {
    return this.options.replica.runAhead.waitedMs > HELD_UP_MS_MAX && !this.isExhausted;
  }

  /** A server that cannot apply would serve increasingly stale reads and no watch events. */
  get refusesClients(): boolean {
    return this.heldUpChecks >= CHECKS_BEFORE_DISCONNECT;
  }

  /** Call every 100 ms on a server that has peers to fail over to. */
  check(): void {
    const { logger, replica, hasRoom } = this.options;
    const { stalledMs } = replica.runAhead;
    const isFull = !hasRoom();
    this.stalledChecks = stalledMs > HELD_UP_MS_MAX ? this.stalledChecks + 1 : 0;
    if (this.stalledChecks === CHECKS_BEFORE_TRANSFER && replica.heldUpMs === 0)
      logger.warn({ stalledMs }, 'disk stalled: keeping new log entries in memory');
    this.checkClients(isFull);
    this.checkLeadership(isFull);
  }

  private checkClients(isFull: boolean): void {
    const { logger, replica } = this.options;
    const { heldUpMs } = replica;
    const wasRefusing = this.refusesClients;
    // Without a leader no other server is better, and a full disk can still serve reads.
    const isLastResort = isFull && replica.paxos.leaderId === null;
    if (heldUpMs <= HELD_UP_MS_MAX || isLastResort) this.heldUpChecks = 0;
    else this.heldUpChecks += heldUpMs < LONG_STALL_MS ? 1 : LONG_STALL_WEIGHT;
    if (wasRefusing || !this.refusesClients) return;
    if (isFull)
      logger.warn({ heldUpMs }, 'disk full: disconnecting clients so that they fail over');
    else logger.warn({ heldUpMs }, 'disk stalled: disconnecting clients so that they fail over');
  }

  private checkLeadership(isFull: boolean): void {
    const { logger, replica } = this.options;
    const { tick } = this;
    const isDue = isFull ? tick !== this.lastTick : this.shouldLeaveStalledDisk;
    this.lastTick = tick;
    if (!isDue || !replica.isLeading || !replica.handOver()) return;
    const heldUpMs = replica.runAhead.stalledMs;
    if (isFull) logger.warn({}, 'disk full: transferring leadership');
    else logger.warn({ heldUpMs }, 'disk stalled: transferring leadership');
  }

  /** A stalled disk cannot promise, so the followers must be an election quorum by themselves. */
  private get shouldLeaveStalledDisk(): boolean {
    const { paxos, runAhead } = this.options.replica;
    const isShortOfMemory =
      runAhead.stalledMs > SHORT_STALL_MS && paxos.unwrittenShare >= UNWRITTEN_SHARE_MAX;
    const isDue = isShortOfMemory || this.stalledChecks >= CHECKS_BEFORE_TRANSFER;
    return isDue && paxos.canElectSuccessor(false);
  }

  private get tick(): number {
    return Math.floor(this.options.clock.monotonicMs() / this.options.tickTimeMs);
  }
}
