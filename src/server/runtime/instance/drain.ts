import { type Clock, inTime, sleep } from '../../../common/io/clock.ts';
import { checksIn } from '../../../common/io/schedule.ts';
import { startTask } from '../../../common/io/scheduler.ts';
import { TICK_MS } from '../../replica/consensus-timer.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Platform } from '../io.ts';

type DrainIo = Pick<Platform, 'clock' | 'logger'>;

/** How long a shutdown waits for writes in flight. */
const DRAIN_MS_MAX = 10_000;
const DRAIN_MS_MAX_WITHOUT_LEADER = 500;
/** Long enough for an election. A quorum that shuts down at the same time never holds one. */
const LEADER_LOST_MS_MAX = 2000;
/** How long a leader that shuts down waits for a successor. */
const TRANSFER_MS_MAX = 1_000;
const TRANSFER_EVERY_TICKS = checksIn('consensus', 100);

/** The waits of a graceful shutdown. Each has a timeout, because the disk may hang. */
export class ShutdownDrain {
  /** Null until `requests` waits. */
  private endWait: (() => void) | null = null;
  private readonly replica: Replica;
  private readonly io: DrainIo;

  constructor(replica: Replica, io: DrainIo) {
    this.replica = replica;
    this.io = io;
  }

  /** Waits for the accepted requests. False if the replica is stuck in the middle of a write. */
  async requests(): Promise<boolean> {
    const { replica } = this;
    const { clock, logger } = this.io;
    const startedMs = clock.monotonicMs();
    const limitMs = replica.hasLeader ? DRAIN_MS_MAX : DRAIN_MS_MAX_WITHOUT_LEADER;
    const { slot } = replica.state;
    let leaderSeenMs = startedMs;
    let isBusy = false;
    let isLeaderLost = false;
    let stopChecks = (): void => {};
    const isInTime = await isDoneWithin(clock, limitMs, (done) => {
      this.endWait = done;
      stopChecks = startTask(clock, 'shutdownDrain', () => {
        if (replica.hasLeader) leaderSeenMs = clock.monotonicMs();
        isLeaderLost = clock.monotonicMs() - leaderSeenMs >= LEADER_LOST_MS_MAX;
        // Writes through other servers may keep this one from ever becoming idle.
        isBusy = !replica.hasOwnCommands && replica.state.slot > slot;
        if (isBusy || isLeaderLost) done();
      });
      replica.whenIdle(done);
    });
    stopChecks();
    if (!isInTime || isLeaderLost) {
      const waitedMs = Math.round(clock.monotonicMs() - startedMs);
      if (replica.hasLeader)
        logger.warn({ waitedMs }, 'disk stalled: shutting down with writes in flight');
      else logger.warn({ waitedMs }, 'no leader: shutting down with writes in flight');
    }
    return isBusy || replica.isQuiet;
  }

  /** Ends the wait for writes in flight, when they can no longer complete. */
  cancel(): void {
    this.endWait?.();
  }

  /**
   * Resolves when the replica no longer leads, or after a timeout. Retries, so that a lost message
   * or a lagging successor does not cost an election timeout.
   */
  async leadership(): Promise<void> {
    const { replica } = this;
    const { clock } = this.io;
    const giveUpMs = clock.monotonicMs() + TRANSFER_MS_MAX;
    for (let ticks = 0; replica.isLeading && clock.monotonicMs() < giveUpMs; ticks++) {
      if (ticks % TRANSFER_EVERY_TICKS === 0) replica.handOver();
      await sleep(clock, TICK_MS);
    }
  }

  /** False if the disk does not answer. */
  diskWrites(): Promise<boolean> {
    const { clock } = this.io;
    return isDoneWithin(clock, DRAIN_MS_MAX, (done) => this.replica.whenWritten(done));
  }
}

/** False if `task` does not call back in time. */
async function isDoneWithin(
  clock: Clock,
  limitMs: number,
  task: (done: () => void) => void,
): Promise<boolean> {
  return (await inTime(clock, limitMs, new Promise<void>(task))) !== null;
}
