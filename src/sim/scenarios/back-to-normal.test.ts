import { expect, it } from 'vitest';
import { checkBackToNormal } from '../checkers/back-to-normal.ts';
import { DiskBench } from './disks.test-helper.ts';

it('after a leadership transfer, keepalives between the followers raise no timeout', async () => {
  const bench = await DiskBench.formed(3);
  const { leader, cluster, network } = bench;
  network.fragmentation = 0.5;
  expect(leader.status?.clients?.controls.transferLeadership(null)).toBe(true);
  await bench.wait(12);
  expect(bench.leader).not.toBe(leader);
  expect(checkBackToNormal(cluster.servers)).toEqual([]);
});
