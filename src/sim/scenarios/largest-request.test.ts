import { expect, it } from 'vitest';
import { SimulatedEnsemble } from '../real-clients.test-helper.ts';

/** The maximum of `jute.maxbuffer`. It exceeds the caches and gossip's limit on unread output. */
const REQUEST_BYTES_MAX = 63_963_136;

it('replicates the largest request from a dynamic observer, once, to every server', async () => {
  const ensemble = new SimulatedEnsemble(1, {
    servers: 2,
    joined: 1,
    gossip: true,
    lines: [`jute.maxbuffer=${REQUEST_BYTES_MAX}`],
    retainBytes: 16_777_216,
    chunkBytes: 1_048_576,
  });
  const { everyone, decided } = ensemble.cluster;
  await ensemble.pass(15_000);
  const zk = ensemble.client('writer', { maxRequestBytes: REQUEST_BYTES_MAX }, 1, ['o1']);
  const data = new Uint8Array(REQUEST_BYTES_MAX - 200);
  await ensemble.until(zk.create('/large', data));
  await ensemble.until(zk.create('/next'));
  const { lastSlot } = decided;
  await ensemble.pass(1_000);
  expect(everyone.filter(({ id }) => decided.reachedBy(id) < lastSlot).map(({ id }) => id)).toEqual(
    [],
  );
  expect(decided.entries.filter(({ body }) => body.length > data.length).length).toBe(1);
  expect(decided.breaches).toEqual([]);
}, 180_000);
