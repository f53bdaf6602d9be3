export interface LagMonitorOptions {
  readonly lastSlot: () => number;
  readonly leaderDecidedSlot: () => number;
  readonly awaitsSnapshot: () => boolean;
  /** How long a decided entry may take to arrive at a follower that has caught up before. */
  readonly limitMs: number;
}

/**
 * Tells a follower or observer that must catch up from one that lags under load. A new session is
 * an entry after all that the leader has decided, so it cannot open before those have arrived. The
 * ballot does not show this: a follower that returns to the same leader has accepted it already.
 */
export class LagMonitor {
  private readonly options: LagMonitorOptions;
  /** It has reached `awaitedSlot` since it last had no leader or needed a snapshot. */
  private hasCaughtUp = false;
  /** The leader's decided slot at an earlier check. Under load, the latest may always be ahead. */
  private awaitedSlot: number | null = null;
  /** Counted in checks, so that a pause of this process is not taken for lag. */
  private waitedMs = 0;

  constructor(options: LagMonitorOptions) {
    this.options = options;
  }

  get isBehind(): boolean {
    const { lastSlot, leaderDecidedSlot, awaitsSnapshot, limitMs } = this.options;
    if (awaitsSnapshot()) return true;
    const lacksEntries = lastSlot() < leaderDecidedSlot();
    return lacksEntries && (!this.hasCaughtUp || this.waitedMs >= limitMs);
  }

  check(intervalMs: number): void {
    const { lastSlot, leaderDecidedSlot, awaitsSnapshot, limitMs } = this.options;
    // The slot is 0 until a leader has reported it.
    if (leaderDecidedSlot() === 0 || awaitsSnapshot()) {
      this.hasCaughtUp = false;
      this.awaitedSlot = null;
      this.waitedMs = 0;
      return;
    }
    // A new leader may have decided less than a leader with a conflicting log had reported.
    this.awaitedSlot = Math.min(this.awaitedSlot ?? Infinity, leaderDecidedSlot());
    if (lastSlot() < this.awaitedSlot) {
      this.waitedMs += intervalMs;
      return;
    }
    // After a long wait, the entries that were decided meanwhile must arrive in time too.
    this.hasCaughtUp = this.waitedMs < limitMs;
    this.awaitedSlot = leaderDecidedSlot();
    this.waitedMs = 0;
  }
}
