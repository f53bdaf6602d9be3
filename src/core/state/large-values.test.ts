import { expect, it } from 'vitest';
import { crc32 } from '../../common/base/crc32.ts';
import { Op } from '../../common/protocol/constants.ts';
import { copyBySnapshot, Harness } from './harness.test-helper.ts';

it('digests large values natively, with the same result and a few megabytes at a time', () => {
  const [plain, native] = [new Harness(), new Harness()];
  let digested = 0;
  native.state.tree.useNativeCrc32({
    crc32: (bytes, from, to, seed) => {
      digested += to - from;
      return crc32(bytes, from, to, seed);
    },
  });
  for (const client of [plain.open(), native.open()]) {
    for (let i = 0; i < 6; i++) {
      client.create(`/${i}`);
      client.setData(`/${i}`, `${i}`.repeat(999_999));
    }
  }
  expect(digested).toBe(5_000_000);
  expect(native.digest).toBe(plain.digest);
  expect(digested).toBe(6_000_000);
});

it('reuses memory for a large value whose length varies, also after a rollback', () => {
  const harness = new Harness();
  const client = harness.open();
  const buffers = new Set<ArrayBufferLike>();
  client.create('/a');
  for (let i = 0; i < 40; i++) {
    const data = `${i % 10}`.repeat(40_000 + 25 * i);
    const set = { opcode: Op.setData, path: '/a', data, version: -1 };
    client.multi(set);
    client.multi({ ...set, data: 'x'.repeat(data.length) }, { ...set, path: '/missing' });
    expect(harness.data('/a') === data).toBe(true);
    for (const { buffer } of harness.state.tree.arena.chunks) buffers.add(buffer);
  }
  expect([...buffers].filter(({ byteLength: n }) => n > 0 && n < 50_000).length).toBeLessThan(5);
  expect(new Harness(copyBySnapshot(harness.state)).digest).toBe(harness.digest);
});
