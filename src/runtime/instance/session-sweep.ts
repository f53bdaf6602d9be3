import type { Clock } from '../../io/clock.ts';
import type { Replica } from '../../replica/replica.ts';

/**
 * Expires sessions at each tick boundary; any later, and a silent session could last a tick longer.
 * Returns a function that stops the sweep.
 */
export function startSessionSweep(replica: Replica, clock: Clock, tickTimeMs: number): () => void {
  const schedule = (): (() => void) =>
    clock.after(tickTimeMs - (clock.monotonicMs() % tickTimeMs), () => {
      cancel = schedule();
      // After the turn's input, so that pings queued during an event loop stall count first.
      clock.afterTurn(() => replica.sweepSessions());
    });
  let cancel = schedule();
  return () => cancel();
}
