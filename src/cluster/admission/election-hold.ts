import type { Clock } from '../../io/clock.ts';
import type { Replica } from '../../replica/replica.ts';
import { SILENCE_MS_MAX } from '../transport/out-link.ts';
import type { FileQuorum } from './file-quorum.ts';

/** How long a starting voter waits for peers that neither answer nor refuse the connection. */
const GRACE_MS = 500;
/** After a power failure, peers take this long to drop the connections of the previous process. */
const DUPLICATE_GRACE_MS = SILENCE_MS_MAX + 1_500;

export interface ElectionHoldOptions {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly fileQuorum: FileQuorum;
  /** The server has answered, or cannot be reached. */
  readonly hasTried: (id: number) => boolean;
  /** The server takes this process for a duplicate, and so has not said what it remembers. */
  readonly isRefusedBy: (id: number) => boolean;
  readonly counts: (id: number) => boolean;
  /** Reasons of other modules. */
  readonly isHeldElsewhere: () => boolean;
}

/**
 * Keeps a starting voter out of elections until its peers have had the chance to say that it was
 * rolled back. It follows an existing leader meanwhile, so a restart is not delayed.
 */
export class ElectionHold {
  private readonly options: ElectionHoldOptions;
  private readonly startedMs: number;
  private hasHeardPeers = false;
  private isHeld = true;

  constructor(options: ElectionHoldOptions) {
    this.options = options;
    this.startedMs = options.clock.monotonicMs();
  }

  update(): void {
    const { replica, clock, fileQuorum, counts, isHeldElsewhere } = this.options;
    const { paxos } = replica;
    const isEarly = clock.monotonicMs() - this.startedMs < GRACE_MS;
    this.hasHeardPeers ||= !paxos.configuration.quorums.voters.some(({ id }) => this.awaits(id));
    fileQuorum.poll(counts, replica.hasLeader, isEarly);
    const isHeld = !this.hasHeardPeers || fileQuorum.isHolding || isHeldElsewhere();
    if (isHeld === this.isHeld) return;
    this.isHeld = isHeld;
    paxos.hold(isHeld);
    replica.turn.wake();
  }

  private awaits(id: number): boolean {
    const { clock, hasTried, isRefusedBy } = this.options;
    const waitedMs = clock.monotonicMs() - this.startedMs;
    if (isRefusedBy(id)) return waitedMs < DUPLICATE_GRACE_MS;
    return waitedMs < GRACE_MS && !hasTried(id);
  }
}
