import type { Clock } from './clock.ts';

/** Rate-limits a warning that others can trigger at will. */
export class Seldom {
  private readonly clock: Clock;
  private readonly everyMs: number;
  private saidMs = Number.NEGATIVE_INFINITY;
  private unsaid = 0;

  constructor(clock: Clock, everyMs: number) {
    this.clock = clock;
    this.everyMs = everyMs;
  }

  /** The number of suppressed warnings since the last one; null if this one is suppressed too. */
  ask(): number | null {
    const nowMs = this.clock.monotonicMs();
    if (nowMs - this.saidMs < this.everyMs) {
      this.unsaid++;
      return null;
    }
    this.saidMs = nowMs;
    const { unsaid } = this;
    this.unsaid = 0;
    return unsaid;
  }
}
