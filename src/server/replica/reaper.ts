import { startTask } from '../../common/io/scheduler.ts';
import type { ContainerConfig } from '../config/server-config.ts';
import type { Replica } from './replica.ts';

const PENDING_BYTES_MAX = 1_048_576;
/**
 * Each proposal has a full path, while the tree stores a long parent path only once. So a check
 * proposes this much at a time, and continues after a pause in which those proposals are applied.
 */
const PORTION_BYTES = 4_194_304;
const PORTION_PAUSE_MS = 1_000;

/**
 * Proposes to remove empty containers and expired TTL nodes, at a limited rate. Apply checks the
 * condition again, so a container that gains a child in the meantime is kept.
 */
export class ContainerAndTtlReaper {
  private readonly replica: Replica;
  private readonly options: ContainerConfig;
  private cancelPortion: (() => void) | null = null;
  /** The remaining budget of removals. A fraction carries over to the next check. */
  private allowed = 0;

  constructor(replica: Replica, options: ContainerConfig) {
    this.replica = replica;
    this.options = options;
  }

  /** Returns the function that stops it. */
  start(): () => void {
    const { replica, options } = this;
    const stop = startTask(
      replica.clock,
      'containerCheck',
      () => this.check(),
      options.checkIntervalMs,
    );
    return () => {
      stop();
      this.cancelPortion?.();
    };
  }

  private get mayPropose(): boolean {
    // Do not add to a backlog of undecided proposals.
    return this.replica.isLeading && this.replica.waitingBytes <= PENDING_BYTES_MAX;
  }

  private check(): void {
    if (!this.mayPropose) return;
    const { checkIntervalMs, maxPerMinute } = this.options;
    const perCheck = (maxPerMinute * checkIntervalMs) / 60_000;
    this.allowed = Math.min(this.allowed + perCheck, Math.max(1, perCheck));
    this.proposePortion();
  }

  private proposePortion(): void {
    const { state, clock } = this.replica;
    const { maxNeverUsedIntervalMs } = this.options;
    this.cancelPortion?.();
    let bytes = 0;
    state.forEachReapable(clock.wallMs(), maxNeverUsedIntervalMs, (_row, path, from, to) => {
      if (this.allowed < 1) return false;
      this.allowed--;
      this.replica.submitReap(path.subarray(from, to));
      bytes += to - from;
      return bytes < PORTION_BYTES;
    });
    if (bytes < PORTION_BYTES) return;
    this.cancelPortion = clock.after(PORTION_PAUSE_MS, () => {
      if (this.mayPropose) this.proposePortion();
    });
  }
}
