import { expect, it } from 'vitest';
import { SimDisk } from '../io/memory/disk.ts';
import { append, recover } from './test-fixture.ts';

it('preallocates a segment in a few disk calls while the log is busy', async () => {
  const disk = new SimDisk((task) => void setImmediate(task));
  const { storage } = await recover(disk, {
    segmentBytesFirst: 262_144,
    segmentBytesMax: 8_388_608,
  });
  const calls = new Map<string, number>();
  disk.fault = (_, path) => {
    if (path.endsWith('.qlog.tmp')) calls.set(path, (calls.get(path) ?? 0) + 1);
    return null;
  };
  const body = new Uint8Array(250_000).fill(1);
  for (let i = 0; i < 30; i++) await append(storage, [body]);
  expect(storage.log.segments.at(-1)?.bytes).toBe(8_388_608);
  expect(Math.max(...calls.values())).toBeLessThanOrEqual(16);
  await storage.close();
}, 60_000);
