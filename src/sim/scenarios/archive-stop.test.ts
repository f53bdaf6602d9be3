import { expect, test } from 'vitest';
import type { ProcessStatus } from '../../admin/process-status.ts';
import { lagging, runLateUpload, runStopAll } from '../archive/stop-all.test-helper.ts';

test.each([1, 2, 3, 4, 5, 6, 7, 8, 24, 64])(
  'a stop of all voters leaves a lagging archive with one history (seed %i)',
  (seed) => runStopAll(seed),
);

test('an object that is stored after the stop has been linked in advance', () => runLateUpload(1));

test('a trimmed voter that stops leaves no gap if the uploader catches up in time', async () => {
  const { site, ensemble, trimmed } = await lagging(3, 0.3);
  const firstSlot = (trimmed.status as ProcessStatus).clients?.storage.log.firstSlot ?? 0;
  const lackingSlots = async () => firstSlot - 1 - (await site.read()).choose().head.slot;
  site.bucket.logSeconds = 0.1;
  while ((await lackingSlots()) > 12) await site.wait(0.2);
  expect(await lackingSlots()).toBeGreaterThan(0);
  trimmed.shutDown();
  await site.wait(4);
  site.bucket.logSeconds = 0;
  await site.wait(10);
  expect([...site.bucket.objects.keys()].filter((key) => key.endsWith('.gap'))).toEqual([]);
  expect(await ensemble.ranges()).toEqual([{ from: 0, to: ensemble.lastSlot }]);
});

test('a dead uploader neither blocks the gap nor prolongs the stop', async () => {
  const { site, ensemble, trimmed } = await lagging(1, 0.3);
  await site.wait(0.2);
  for (const server of ensemble.servers) if (server !== trimmed) server.kill();
  site.bucket.logSeconds = 0;
  trimmed.shutDown();
  await site.wait(2);
  expect(trimmed.process === null).toBe(true);
  expect((await site.read()).histories).toHaveLength(1);
  expect(await ensemble.archivedSlot()).toBe(ensemble.lastSlot);
});

test.each([100, 160])('a dead uploader blocks no gap if requests take %i ms', async (ms) => {
  const { site, ensemble, trimmed } = await lagging(1, 0.3, false, ms * 1_000);
  const uploads = () =>
    [...site.bucket.objects.keys()].filter((key) => key.endsWith('.log')).length;
  const before = uploads();
  await site.world.run(2_000_000, () => uploads() > before);
  // The uploader dies before it announces that object.
  await site.wait(0.001);
  for (const server of ensemble.servers) if (server !== trimmed) server.kill();
  site.bucket.logSeconds = 0;
  trimmed.shutDown();
  await site.wait(3);
  expect(trimmed.process === null).toBe(true);
  expect((await site.read()).histories).toHaveLength(1);
  expect(await ensemble.archivedSlot()).toBe(ensemble.lastSlot);
});

test.each([1, 3, 4, 8])(
  'a stop of all voters leaves one history in a distant store (seed %i)',
  (seed) => runStopAll(seed, 100_000),
);

test.each([
  ['kill', 0.6],
  ['kill', 1.2],
  ['shutDown', 0],
] as const)(
  'the last write is archived if a slow uploader ends during the flush (%s at %f s)',
  async (end, seconds) => {
    const { site, ensemble, trimmed } = await lagging(1, 0.3);
    await site.wait(0.2);
    trimmed.shutDown();
    await site.wait(seconds);
    for (const server of ensemble.servers) if (server !== trimmed) server[end]();
    await site.wait(5);
    expect((await site.read()).histories).toHaveLength(1);
    expect(await ensemble.archivedSlot()).toBe(ensemble.lastSlot);
  },
);

test("the writer of a gap links a dead uploader's object that is stored later", async () => {
  const { site, ensemble, trimmed } = await lagging(1, 10, true);
  await site.wait(0.2);
  for (const server of ensemble.servers) if (server !== trimmed) server.kill();
  site.bucket.logSeconds = 0;
  trimmed.shutDown();
  await site.wait(15);
  expect((await site.read()).histories).toHaveLength(1);
  expect(await ensemble.archivedSlot()).toBe(ensemble.lastSlot);
});
