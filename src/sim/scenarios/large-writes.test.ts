import { afterEach, expect, it, vi } from 'vitest';
import { writeBuffers } from '../../base/buffer-pool.ts';
import type { Writer } from '../../base/writer.ts';
import { NodeChecksums } from '../../io/node/checksums.ts';
import { PeerInbox } from '../../replica/peer-inbox.ts';
import { SimulatedEnsemble } from '../real-clients.test-helper.ts';

const VALUE_BYTES = 50_000;
const WRITERS = 4;

afterEach(() => vi.restoreAllMocks());

async function setUp(seed: number) {
  const ensemble = new SimulatedEnsemble(seed, { retainBytes: 200_000, chunkBytes: 1_048_576 });
  const clients = Array.from({ length: WRITERS }, (_, i) => ensemble.client(`c${i}`));
  await ensemble.pass(3_000);
  await ensemble.until(Promise.all(clients.map((zk, i) => zk.create(`/n${i}`))));
  const write = (rounds: number) =>
    Promise.all(
      clients.map(async (zk, i) => {
        for (let round = 0; round < rounds; round++)
          await zk.setData(`/n${i}`, new Uint8Array(VALUE_BYTES).fill(i + round + 1));
      }),
    );
  return { ensemble, write };
}

it('three servers return the buffers of large writes, and never read a returned one', async () => {
  const { ensemble, write } = await setUp(1);
  const taken = new Set<Writer>();
  const [take, release] = [writeBuffers.take, writeBuffers.release];
  vi.spyOn(writeBuffers, 'take').mockImplementation((capacity) => {
    const writer = take.call(writeBuffers, capacity);
    if (capacity >= VALUE_BYTES) taken.add(writer);
    return writer;
  });
  // The simulator compares the logs and states of the servers, so it would notice this pattern.
  vi.spyOn(writeBuffers, 'release').mockImplementation((writer) => {
    taken.delete(writer);
    writer.bytes.fill(0xdb);
    release.call(writeBuffers, writer);
  });
  await ensemble.until(write(10));
  const warm = taken.size;
  const frames = vi.spyOn(PeerInbox.prototype, 'onMessage');
  await ensemble.until(write(20));
  expect(taken.size).toBeLessThan(warm + 12);
  const pooled = frames.mock.calls.filter(([, , buffer]) => buffer !== undefined);
  expect(pooled.length).toBeGreaterThanOrEqual(2 * 20);
});

it('each of three servers hashes a value once', async () => {
  const { ensemble, write } = await setUp(2);
  const hashes = vi.spyOn(NodeChecksums.prototype, 'sha256Joined');
  await ensemble.until(write(5));
  await ensemble.pass(500);
  const hashed = hashes.mock.calls.reduce((sum, [, body]) => sum + body.length, 0);
  expect(hashed / (5 * WRITERS * VALUE_BYTES)).toBeCloseTo(3, 1);
});
