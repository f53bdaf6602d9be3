export interface LagMonitorOptions {
  readonly lastSlot: () => number;
  readonly leaderDecidedSlot: () => number;
  readonly awaitsSnapshot: () => boolean;
  /** See `LagMeter`. */
  readonly lagMs: () => number;
  /** The lag that a follower may have once it has caught up. */
  readonly limitMs: number;
}

/**
 * Tells a follower or observer that must catch up from one that lags under load. A new session is
 * an entry after all that the leader has decided, so it cannot open before those have arrived. The
 * ballot does not show this: a follower that returns to the same leader has accepted it already.
 */
export class LagMonitor {
  private readonly options: LagMonitorOptions;
  /** The leader's decided slot when this server found it, or after a snapshot or a long lag. */
  private awaitedSlot = Number.POSITIVE_INFINITY;

  constructor(options: LagMonitorOptions) {
    this.options = options;
  }

  get isBehind(): boolean {
    const { lastSlot, leaderDecidedSlot, awaitsSnapshot, lagMs, limitMs } = this.options;
    if (awaitsSnapshot() || lagMs() > limitMs) return true;
    return lastSlot() < Math.min(this.awaitedSlot, leaderDecidedSlot());
  }

  check(): void {
    const { leaderDecidedSlot, awaitsSnapshot, lagMs, limitMs } = this.options;
    const slot = leaderDecidedSlot();
    // The slot is 0 until a leader has reported it.
    const startsOver = slot === 0 || awaitsSnapshot() || lagMs() > limitMs;
    // A new leader may have decided less than a leader with a conflicting log had reported.
    this.awaitedSlot = startsOver ? Number.POSITIVE_INFINITY : Math.min(this.awaitedSlot, slot);
  }
}
