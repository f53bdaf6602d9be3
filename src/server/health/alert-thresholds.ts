/**
 * The thresholds that a reason shares with an alert, so that an operator who is paged finds the
 * cause in `quoll status`. The alerts are YAML, so a test compares them with these values.
 */
export const ALERT_THRESHOLDS = {
  elections: 5,
  electionsWindowMinutes: 15,
  descriptorsShare: 0.85,
  certificateDays: 7,
  fsyncMeanMs: 100,
  /** Free space beyond that for two snapshots. */
  snapshotMarginMiB: 256,
  /** Also the share of most other limits from which they are nearly full. */
  treeShare: 0.85,
  tenantShare: 0.8,
} as const;
