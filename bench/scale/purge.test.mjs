import { expect, it } from 'vitest';
import { obsoleteAmong } from './purge.mjs';

it('keeps three snapshots and the logs that continue them', () => {
  const snapshots = ['snapshot.0', 'snapshot.9f', 'snapshot.100', 'snapshot.200000000'];
  const others = ['log.1', 'log.90', 'log.a1', 'log.102', 'currentEpoch'];
  expect(obsoleteAmong([...snapshots, ...others])).toEqual(['snapshot.0', 'log.1']);
  expect(obsoleteAmong([...snapshots.slice(2), ...others])).toEqual([]);
});
