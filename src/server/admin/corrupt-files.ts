import type { Clock } from '../../common/io/clock.ts';
import type { Condition } from '../health/service-state.ts';

/** The repair takes seconds, but an operator must learn of it to replace the disk. */
const REPORTED_FOR_MS = 24 * 3_600_000;

/** The corrupt snapshots and log segments that this process has found, repaired or not. */
export class CorruptFiles {
  private readonly clock: Clock;
  private readonly files = new Set<string>();
  private foundMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** A segment that a snapshot covers stays corrupt until it is purged, and counts only once. */
  add(file: string): void {
    if (!this.files.has(file)) this.foundMs = this.clock.monotonicMs();
    this.files.add(file);
  }

  get count(): number {
    return this.files.size;
  }

  get conditions(): Condition[] {
    const isRecent = this.count > 0 && this.clock.monotonicMs() - this.foundMs < REPORTED_FOR_MS;
    return isRecent ? [{ code: 'corrupt-data' }] : [];
  }
}
