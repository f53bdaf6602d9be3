import { startTask } from '../io/scheduler.ts';
import type { Replica } from './replica.ts';

export interface ContainerAndTtlReaperOptions {
  readonly checkIntervalMs: number;
  readonly maxPerMinute: number;
  readonly maxNeverUsedIntervalMs: number;
}

const PENDING_BYTES_MAX = 1_048_576;

/**
 * Proposes to remove empty containers and expired TTL nodes, at a limited rate. Apply checks the
 * condition again, so a container that gains a child in the meantime is kept.
 */
export class ContainerAndTtlReaper {
  private readonly replica: Replica;
  private readonly options: ContainerAndTtlReaperOptions;
  private stopTimer: () => void = () => {};
  /** The remaining budget of removals. A fraction carries over to the next check. */
  private allowed = 0;

  constructor(replica: Replica, options: ContainerAndTtlReaperOptions) {
    this.replica = replica;
    this.options = options;
  }

  start(): void {
    const { checkIntervalMs } = this.options;
    this.stopTimer = startTask(
      this.replica.clock,
      'containerCheck',
      () => this.check(),
      checkIntervalMs,
    );
  }

  stop(): void {
    this.stopTimer();
  }

  private check(): void {
    const { state, clock } = this.replica;
    if (!this.replica.isLeading) return;
    // Do not add to a backlog of undecided proposals.
    if (this.replica.waitingBytes > PENDING_BYTES_MAX) return;
    const { checkIntervalMs, maxPerMinute, maxNeverUsedIntervalMs } = this.options;
    const perCheck = (maxPerMinute * checkIntervalMs) / 60_000;
    this.allowed = Math.min(this.allowed + perCheck, Math.max(1, perCheck));
    state.forEachReapable(clock.wallMs(), maxNeverUsedIntervalMs, (_row, path, from, to) => {
      if (this.allowed < 1) return false;
      this.allowed--;
      this.replica.submitReap(path.subarray(from, to));
      return true;
    });
  }
}
