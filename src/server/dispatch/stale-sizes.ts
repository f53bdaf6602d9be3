// Whether the sizes in the local tree predict the replies of deferred reads.
import type { Caller } from '../caller.ts';
import type { PendingRequests } from './pending.ts';

/** A healthy server stays below this lag, even a dynamic observer on another continent. */
const LAG_MS_MAX = 1_000;
/** Enough for a nearby client to send its next requests after a reply. */
const TRUSTED_MS_MIN = 20;

/**
 * True if this server is behind the ensemble, or hears too little to tell. Slow writes are no sign
 * of that: with slow disks or distant peers, every server waits for the same decisions.
 */
export function mayHaveStaleSizes({ context, nowMs }: Caller): boolean {
  const { status } = context.replica.paxos;
  if (status.role === 'leader') return false;
  const { lag } = context.replica.liveness;
  if (status.missesHeartbeats || lag.wasJustPaused(nowMs)) return true;
  return lag.awaitsSlotAfter(status.lastSlot) || lag.lagMs >= LAG_MS_MAX;
}

/**
 * The tree has everything that precedes an applied write. Its sizes are trusted for one more such
 * round trip, or a server that is always slightly behind would run only a few reads in each.
 */
export function noteApplied(pending: PendingRequests, tookMs: number, nowMs: number): void {
  pending.currentUntilMs = nowMs + Math.min(TRUSTED_MS_MIN + tookMs, LAG_MS_MAX);
}

/** See `noteApplied`. On a server that is far behind, many decided entries follow that write. */
export function trustsSizes({ nowMs, pending, context }: Caller): boolean {
  return nowMs < pending.currentUntilMs && context.replica.liveness.lag.lagMs < LAG_MS_MAX;
}
