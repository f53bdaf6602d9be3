/** Once a quorum needs a follower, writes pause until it has caught up. */
const LAG_MS_MAX = 3_000;
/** Far more than a leader has in flight to a healthy follower. */
const UNSTORED_SLOTS_MAX = 1_000;
const TRANSACTIONS_MAX = 10_000;

/** What is known of a member's distance from the leader. */
export interface LagFacts {
  /** The member's own measure. ZooKeeper reports none. */
  readonly lagMs?: number | undefined;
  /** The entries that it has not acknowledged. It may have applied them ahead of a slow disk. */
  readonly lagSlots?: number | undefined;
  /** The difference of the zxids, which stands in for a missing `lagMs`. */
  readonly transactions?: number | undefined;
}

/** How far a member is behind, such as `4 s`. Null if `status` and `safe-to-stop` accept that. */
export function excessiveLag({ lagMs, lagSlots = 0, transactions = 0 }: LagFacts): string | null {
  if (lagMs !== undefined && lagMs > LAG_MS_MAX) return `${Math.round(lagMs / 1_000)} s`;
  if (lagMs === undefined && transactions > TRANSACTIONS_MAX) return `${transactions} transactions`;
  return lagSlots > UNSTORED_SLOTS_MAX ? `${lagSlots} log entries` : null;
}
