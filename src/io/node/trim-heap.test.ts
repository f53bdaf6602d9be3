import { expect, it } from 'vitest';
import { BLOCK_BYTES, STEP_BLOCKS, trimHeap } from './trim-heap.ts';

it.each([0, 100, 5_000])('returns %i free blocks, one step of them in each turn', async (count) => {
  const held = new Set<number | bigint>();
  let address = 0;
  let resident = count;
  let returnedInTurn = 0;
  let returnedMax = 0;
  const allocator = {
    malloc: () => {
      resident--;
      held.add(++address);
      return address;
    },
    free: (block: number | bigint) => {
      if (held.delete(block)) resident++;
    },
    trim: () => {
      returnedInTurn += resident;
      returnedMax = Math.max(returnedMax, returnedInTurn);
      resident = 0;
      setImmediate(() => {
        returnedInTurn = 0;
      });
    },
  };
  await trimHeap(allocator, count * BLOCK_BYTES);
  expect([held.size, resident]).toEqual([0, 0]);
  expect(returnedMax).toBe(Math.min(count, STEP_BLOCKS));
});
