import type { Clock } from './clock.ts';

/** Rate-limits a warning that others can trigger at will. */
export class LogRateLimiter {
  private readonly clock: Pick<Clock, 'monotonicMs'>;
  private readonly everyMs: number;
  private loggedAtMs = Number.NEGATIVE_INFINITY;
  private suppressed = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>, everyMs: number) {
    this.clock = clock;
    this.everyMs = everyMs;
  }

  /** The number of suppressed warnings since the last one; null if this one is suppressed too. */
  ask(): number | null {
    const nowMs = this.clock.monotonicMs();
    if (nowMs - this.loggedAtMs < this.everyMs) {
      this.suppressed++;
      return null;
    }
    this.loggedAtMs = nowMs;
    const { suppressed } = this;
    this.suppressed = 0;
    return suppressed;
  }
}
