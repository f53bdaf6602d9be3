import { expect, it } from 'vitest';
import { excessiveLag } from './lag-limits.ts';

it.each([
  [{ lagMs: 3_000, lagSlots: 1_000, transactions: 50_000 }, null],
  [{ lagMs: 4_200, lagSlots: 20 }, '4 s'],
  [{ lagMs: 0, lagSlots: 1_001 }, '1001 log entries'],
  [{ transactions: 10_000 }, null],
  [{ transactions: 10_001 }, '10001 transactions'],
])('a member with %j is too far behind by %s', (facts, expected) => {
  expect(excessiveLag(facts)).toBe(expected);
});
