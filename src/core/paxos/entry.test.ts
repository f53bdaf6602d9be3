import { expect, it } from 'vitest';
import { testChain, testCrc } from './chain.test-helper.ts';
import { chainEntries } from './entry.ts';
import { part } from './solo.test-helper.ts';

it('entries that leave a gap are refused, even if their hashes fit', () => {
  const { after, entries, hash } = part('ab', 'c');
  expect(chainEntries({ chain: testChain, crc: testCrc }, after, entries, hash)).toEqual(entries);
  expect(
    chainEntries({ chain: testChain, crc: testCrc }, { ...after, slot: 1 }, entries, hash),
  ).toBeNull();
});
