import type { Clock } from '../../common/io/clock.ts';
import { LOOP_SATURATED, type LoopLoad } from '../../common/io/loop-load.ts';
import type { ConditionSource } from '../health/service-state.ts';

/** Long enough for an operator to see it after the peak. */
const SHOWN_MS = 300_000;
/** Socket calls take 40 % of a TLS read and more of a plain one. Pipelined work stays far below. */
const KERNEL_SHARE_MIN = 0.3;
/** With fewer, the kernel's time is that of the disk or the peers. */
const REQUESTS_PER_SECOND_MIN = 5_000;

/**
 * Suggests `quoll.ioThreads` while clients' sockets saturate the event loop and a core is free.
 * Each call judges the time since the previous one.
 */
export function ioSaturation(
  clock: Pick<Clock, 'monotonicMs'>,
  measure: () => LoopLoad,
  requestsReceived: () => number,
): ConditionSource {
  let checkedMs = clock.monotonicMs();
  let requests = requestsReceived();
  let seenMs = Number.NEGATIVE_INFINITY;
  return () => {
    const nowMs = clock.monotonicMs();
    const { busy, kernel, freeCores } = measure();
    const perSecond = (1000 * (requestsReceived() - requests)) / (nowMs - checkedMs);
    const isIo = kernel >= KERNEL_SHARE_MIN && perSecond >= REQUESTS_PER_SECOND_MIN;
    if (busy >= LOOP_SATURATED && isIo && freeCores >= 1) seenMs = nowMs;
    checkedMs = nowMs;
    requests = requestsReceived();
    return nowMs - seenMs < SHOWN_MS ? [{ code: 'io-saturated' }] : [];
  };
}
