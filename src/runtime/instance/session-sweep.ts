import type { Clock } from '../../io/clock.ts';
import { GRID_MS } from '../../io/schedule.ts';
import { startTask } from '../../io/scheduler.ts';
import { SWEEPS_PER_TICK } from '../../liveness/expiry.ts';
import type { Replica } from '../../replica/replica.ts';

/** Expires silent sessions until the returned function is called. */
export function startSessionSweep(replica: Replica, clock: Clock, tickTimeMs: number): () => void {
  let isStopped = false;
  const longestMs = tickTimeMs / SWEEPS_PER_TICK;
  const periodMs = Math.floor(longestMs / GRID_MS) * GRID_MS || longestMs;
  const sweep = (stalledMs: number): void => {
    if (!replica.isLeading) return;
    // After the turn's input, so that pings queued during an event loop stall count first.
    clock.afterTurn(() => {
      if (!isStopped) replica.sweepSessions(stalledMs);
    });
  };
  const stopTimer = startTask(clock, 'sessionExpiry', sweep, periodMs);
  return () => {
    isStopped = true;
    stopTimer();
    replica.cancelExpiries();
  };
}
