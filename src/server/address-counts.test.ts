import { expect, it } from 'vitest';
import { AddressCounts } from './address-counts.ts';

it('counts connections, and does not collect the addresses that have left', () => {
  const counts = new AddressCounts();
  for (const address of ['stays', 'stays', 'returns']) counts.add(address);
  counts.remove('returns');
  expect([counts.of('returns'), counts.size]).toEqual([0, 2]);
  counts.add('returns');
  for (let i = 0; i < 1_000; i++) {
    counts.add(`${i}`);
    counts.remove(`${i}`);
  }
  expect(['stays', 'returns', '999'].map((address) => counts.of(address))).toEqual([2, 1, 0]);
  expect(counts.size).toBeLessThan(100);
});
