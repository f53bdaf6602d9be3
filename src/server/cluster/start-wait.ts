import type { Timeouts } from '../config/timeouts.ts';

/**
 * The time for which a starting server waits for silent peers. Checks that run one after the other
 * share it. Loading the data between them does not count, because no peer could answer them then.
 */
export class StartWait {
  private readonly timeouts: Timeouts;
  private readonly nowMs: () => number;
  /** By the checks that have ended. */
  spentMs: number;
  /** When the running check began; null between checks. */
  private begunAtMs: number | null = null;

  constructor(timeouts: Timeouts, nowMs: () => number, spentMs = 0) {
    this.spentMs = spentMs;
    this.timeouts = timeouts;
    this.nowMs = nowMs;
  }

  /** The running check may go on without the peers that are still silent. */
  get isOver(): boolean {
    const { startGraceMs, startCheckMs } = this.timeouts;
    return this.runningMs >= Math.max(startGraceMs - this.spentMs, startCheckMs);
  }

  begin(): void {
    this.begunAtMs = this.nowMs();
  }

  end(): void {
    this.spentMs += this.runningMs;
    this.begunAtMs = null;
  }

  during<T>(check: () => Promise<T>): Promise<T> {
    this.begin();
    return check().finally(() => this.end());
  }

  private get runningMs(): number {
    return this.begunAtMs === null ? 0 : this.nowMs() - this.begunAtMs;
  }
}

/**
 * Only the wait for silent peers keeps a starting member from having a leader: it hears one that it
 * may not follow yet, or reaches a quorum with which it may not elect one yet.
 */
export type StartWaitState = 'hears-leader' | 'reaches-quorum';
