import { type Clock, everyWithStalls } from '../../io/clock.ts';
import { SWEEPS_PER_TICK } from '../../liveness/expiry.ts';
import type { Replica } from '../../replica/replica.ts';

/** Expires silent sessions until the returned function is called. */
export function startSessionSweep(replica: Replica, clock: Clock, tickTimeMs: number): () => void {
  let isStopped = false;
  const stopTimer = everyWithStalls(clock, tickTimeMs / SWEEPS_PER_TICK, (stalledMs) =>
    // After the turn's input, so that pings queued during an event loop stall count first.
    clock.afterTurn(() => {
      if (!isStopped) replica.sweepSessions(stalledMs);
    }),
  );
  return () => {
    isStopped = true;
    stopTimer();
    replica.cancelExpiries();
  };
}
