import type { Clock } from '../../io/clock.ts';

/** Signing takes about a millisecond, during which no established connection is served. */
const STARTS_PER_TURN = 4;
export const HANDSHAKE_MS_MAX = 10_000;

/** Limits, paces and counts the incoming TLS handshakes of one service. */
export class Handshakes {
  outstanding = 0;
  failed = 0;
  exceeded = 0;
  private readonly clock: Clock;
  private readonly limit: number;
  private readonly waiting = new Set<() => void>();
  private isScheduled = false;

  constructor(clock: Clock, limit: number) {
    this.clock = clock;
    this.limit = limit;
  }

  /** Queues `start`. Call the result once, when the handshake ends. Null: the limit is reached. */
  admit(start: () => void): (() => void) | null {
    if (this.outstanding >= this.limit) {
      this.exceeded++;
      return null;
    }
    this.outstanding++;
    this.waiting.add(start);
    this.schedule();
    return () => {
      this.outstanding--;
      this.waiting.delete(start);
    };
  }

  private schedule(): void {
    if (this.isScheduled || this.waiting.size === 0) return;
    this.isScheduled = true;
    this.clock.after(0, () => {
      this.isScheduled = false;
      let left = STARTS_PER_TURN;
      for (const start of this.waiting) {
        if (left-- === 0) break;
        this.waiting.delete(start);
        start();
      }
      this.schedule();
    });
  }
}
