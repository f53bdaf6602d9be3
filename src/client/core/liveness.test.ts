import { describe, expect, it } from 'vitest';
import { Prng } from '../../base/prng.ts';
import { SessionTimeouts } from './liveness.ts';

describe('liveness', () => {
  it('is always due at the time that nextCheckMs returned', () => {
    const prng = new Prng(1);
    for (let i = 0; i < 10_000; i++) {
      const liveness = new SessionTimeouts(prng.between(300, 40_000));
      liveness.connected(prng.fraction() * 1_000_000);
      // A third of the timeout is not exact, so adding and subtracting it can round differently.
      const pingAtMs = liveness.nextCheckMs(0);
      expect(liveness.check(pingAtMs)).toBe('ping');
      liveness.pinged(pingAtMs);
      const deadAtMs = liveness.nextCheckMs(pingAtMs);
      expect(liveness.check(deadAtMs)).toBe('fine');
      expect(liveness.check(liveness.nextCheckMs(deadAtMs))).toBe('dead');
    }
  });
});
