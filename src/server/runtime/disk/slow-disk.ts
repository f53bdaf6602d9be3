import { ALERT_THRESHOLDS } from '../../health/alert-thresholds.ts';
import type { Condition } from '../../health/service-state.ts';
import type { DiskWriteQueue } from '../../replica/pipeline/writes.ts';

/** An idle server makes no new measurement, so the last one must expire. */
const SLOW_MEMORY_MS = 30_000;

/** A disk is slow if its recent mean is high, or if three writes in a row took `slowWriteMs`. */
export function slowDiskConditions(
  { recentAppends, fastestRecentMs, lastEndMs }: DiskWriteQueue,
  slowWriteMs: number,
  nowMs: number,
): Condition[] {
  if (nowMs - lastEndMs >= SLOW_MEMORY_MS) return [];
  // If writes are rare, the last three stand for the mean.
  const meanMs = recentAppends.trimmedMeanMs(nowMs) ?? fastestRecentMs;
  if (meanMs <= ALERT_THRESHOLDS.fsyncMeanMs && fastestRecentMs < slowWriteMs) return [];
  const tookMs = Math.round(Math.max(meanMs, fastestRecentMs));
  return [{ code: 'slow-disk', detail: `${tookMs} ms for a write` }];
}
