import { expect, it } from 'vitest';
import { CLEAN_AFTER_MS, checkBackToNormal } from '../checkers/back-to-normal.ts';
import { DiskBench, reasonsOf } from './disks.test-helper.ts';

it('after a leadership transfer, keepalives between the followers raise no timeout', async () => {
  const bench = await DiskBench.formed(3);
  const { leader, cluster, network } = bench;
  network.fragmentation = 0.5;
  expect(leader.status?.clients?.controls.transferLeadership(null)).toBe(true);
  await bench.wait(12);
  expect(bench.leader).not.toBe(leader);
  expect(checkBackToNormal(cluster.servers)).toEqual([]);
});

it('the report of an oversized request outlasts the clean-up, and ends by itself', async () => {
  const bench = await DiskBench.formed(1, ['jute.maxbuffer=2000']);
  await bench.answer(bench.connect(bench.leader).create('/a', 'x'.repeat(3_000)));
  await bench.wait(CLEAN_AFTER_MS / 1_000);
  expect(reasonsOf(bench.leader)).toEqual(['large-request']);
  expect(checkBackToNormal(bench.cluster.servers)).toEqual([]);
  await bench.wait(180);
  expect(reasonsOf(bench.leader)).toEqual([]);
});
