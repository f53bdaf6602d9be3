import type { Clock } from '../../io/clock.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Io } from '../io.ts';

/** How long a server that is told to stop waits for writes under way. */
const DRAIN_MS_MAX = 10_000;
const DRAIN_MS_MAX_WITHOUT_LEADER = 500;

/** The waits of a graceful shutdown. Each has a timeout, because the disk may hang. */
export class Drain {
  /** Ends the wait for writes in flight, when they can no longer complete. */
  cancel: () => void = () => {};
  private readonly replica: Replica;
  private readonly io: Io;

  constructor(replica: Replica, io: Io) {
    this.replica = replica;
    this.io = io;
  }

  async requests(): Promise<void> {
    const { clock, logger } = this.io;
    const { hasLeader } = this.replica;
    const waitedMs = hasLeader ? DRAIN_MS_MAX : DRAIN_MS_MAX_WITHOUT_LEADER;
    const isDrained = await isDoneWithin(clock, waitedMs, (done) => {
      this.cancel = done;
      this.replica.whenIdle(done);
    });
    if (isDrained) return;
    if (hasLeader) logger.warn({ waitedMs }, 'disk stalled: shutting down with writes in flight');
    else logger.warn({ waitedMs }, 'no leader: shutting down with writes in flight');
  }

  /** False if the disk does not answer. */
  diskWrites(): Promise<boolean> {
    const { clock } = this.io;
    return isDoneWithin(clock, DRAIN_MS_MAX, (done) => this.replica.whenWritten(done));
  }

  async snapshotInstall(install: Promise<void>): Promise<void> {
    await isDoneWithin(this.io.clock, DRAIN_MS_MAX, (done) => void install.then(done));
  }
}

/** False if `task` has not called back after so long. */
function isDoneWithin(
  clock: Clock,
  limitMs: number,
  task: (done: () => void) => void,
): Promise<boolean> {
  return new Promise((resolve) => {
    const giveUp = clock.after(limitMs, () => resolve(false));
    task(() => {
      giveUp();
      resolve(true);
    });
  });
}
