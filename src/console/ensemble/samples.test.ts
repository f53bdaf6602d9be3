import { describe, expect, it } from 'vitest';
import { sampleBetween } from './samples.ts';

function stats(timeMs, count, sumMs) {
  const timing = { count, sumMs };
  return { timeMs, reads: timing, writes: timing, fsyncs: timing };
}

describe('chart samples', () => {
  it.each([
    ['a busy interval', stats(2000, 30, 110), 10, 3],
    ['an idle interval', stats(1000, 10, 50), 0, null],
    ['a counter reset', stats(1000, 2, 4), null, null],
    ['a long gap', stats(60_000, 30, 110), null, null],
  ])('derives rate and mean from %s', (_name, after, writes, writeMs) => {
    expect(sampleBetween(stats(0, 10, 50), after)).toMatchObject({ writes, writeMs });
  });
});
