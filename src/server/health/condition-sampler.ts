import { CHECKS, check } from '../../common/base/check.ts';
import type { Clock } from '../../common/io/clock.ts';
import { onlyInforms } from './reasons.ts';
import type { Condition, ConditionSource } from './service-state.ts';

interface Sample {
  readonly maxAgeMs: number;
  expiresAtMs: number;
  conditions: readonly Condition[];
}

/**
 * Computes the conditions that only inform. It has no timer: it samples when a report or the log
 * needs the service state, and never for a handshake.
 */
export class ConditionSampler {
  private readonly clock: Pick<Clock, 'monotonicMs'>;
  private readonly samples = new Map<ConditionSource, Sample>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.clock = clock;
  }

  /**
   * Anyone may ask for a report, so give a costly source the time for which its result is reused.
   * Returns the function that removes the source.
   */
  add(source: ConditionSource, maxAgeMs = 0): () => void {
    this.samples.set(source, { maxAgeMs, expiresAtMs: -Infinity, conditions: [] });
    return () => this.samples.delete(source);
  }

  /** The next report asks every source again. */
  expire(): void {
    for (const sample of this.samples.values()) sample.expiresAtMs = -Infinity;
  }

  current(): Condition[] {
    const nowMs = this.clock.monotonicMs();
    const all: Condition[] = [];
    for (const [source, sample] of this.samples) {
      if (nowMs >= sample.expiresAtMs) {
        sample.conditions = source();
        sample.expiresAtMs = nowMs + sample.maxAgeMs;
      }
      all.push(...sample.conditions);
    }
    if (CHECKS) for (const { code } of all) check(onlyInforms(code), `${code} only informs`);
    return all;
  }
}
