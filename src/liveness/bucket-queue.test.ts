import { expect, it } from 'vitest';
import { BucketQueue } from './bucket-queue.ts';

it('returns each item once, in the earliest bucket that it was added to', () => {
  const queue = new BucketQueue<string>();
  const added = { late: [7], later: [9], kept: [2, 5], moved: [8, 2], first: [1], deleted: [4] };
  for (const [item, buckets] of Object.entries(added))
    for (const bucket of buckets) queue.add(item, bucket);
  queue.add('kept', 2);
  queue.delete('deleted');
  expect([queue.take(2), queue.firstBucket]).toEqual([['first', 'kept', 'moved'], 7]);
  expect([queue.has('kept'), queue.take(9)]).toEqual([false, ['late', 'later']]);
});
