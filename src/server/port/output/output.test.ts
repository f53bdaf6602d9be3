import { randomBytes } from 'node:crypto';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { OUTPUT_PART_BYTES } from '../../../common/base/limits.ts';
import { InstantPeer } from '../../../common/io/memory/instant-network.ts';
import { SharedValue } from '../../../core/state/tree/large-blobs.ts';
import { TestServer } from '../test-server.test-helper.ts';
import { OutputQueue } from './output.ts';
import { OutputPool } from './output-pool.ts';
import { ReplyMemory } from './reply-memory.ts';

const MIB = 1_048_576;
const pool = new OutputPool();

const newMemory = () => new ReplyMemory(new TestServer().replica, 4 * MIB);

function outputOf(memory: ReplyMemory): { output: OutputQueue; peer: InstantPeer } {
  const peer = new InstantPeer('127.0.0.1');
  return { output: new OutputQueue(pool, memory, peer.stream, null), peer };
}

function say({ output }: { output: OutputQueue }, bytes: number): void {
  output.writer.raw(new Uint8Array(bytes));
  output.flush();
}

describe('shared bodies', () => {
  it('count only as orphans, and then once, however many clients have yet to read them', () => {
    const memory = newMemory();
    const body = new SharedValue(new Uint8Array(2 * MIB));
    const clients = Array.from({ length: 10 }, () => outputOf(memory));
    for (const client of clients) {
      client.peer.reading = false;
      client.peer.stream.writev = () => false;
      client.output.share(body, 1);
      say(client, 10);
    }
    expect(memory.bytes).toBe(0);
    body.orphan();
    expect(memory.bytes).toBe(2 * MIB);
    for (const { output } of clients) output.discard();
    expect(memory.bytes).toBe(0);
  });

  it('count as the largest reply before their frame ends, and close nobody else', () => {
    const memory = newMemory();
    const list = new SharedValue(new Uint8Array(10 * MIB));
    list.orphan();
    outputOf(memory).output.share(list, 1);
    const { output } = outputOf(memory);
    output.writer.raw(new Uint8Array(100_000));
    output.countFrame(100_000, 0, 0);
    expect([output.bytes, memory.spareBytes < 0]).toEqual([100_000, true]);
  });

  it('keep their place among copied bytes under any order of flushes and drains', () => {
    const step = fc.tuple(
      fc.constantFrom('copy', 'share', 'seal', 'flush', 'block', 'drain'),
      fc.constantFrom(1, 20, 100_000, OUTPUT_PART_BYTES, 300_000),
    );
    const noise = randomBytes(MIB);
    const property = fc.property(fc.array(step, { minLength: 8, maxLength: 16 }), (steps) => {
      const memory = newMemory();
      const { output, peer } = outputOf(memory);
      const expected: Uint8Array[] = [];
      const next = (length: number) => {
        const bytes = noise.subarray(expected.length, expected.length + length);
        expected.push(bytes);
        return bytes;
      };
      const actions = {
        copy: (length: number) => output.writer.raw(next(length)),
        share: (length: number) => output.share(new SharedValue(next(length)), 1),
        seal: (length: number) => {
          actions.copy(length);
          output.nextWriter();
        },
        flush: (budget: number) => output.flush(budget),
        block: () => Object.assign(peer, { reading: false }),
        drain: () => {
          peer.resumeReading();
          output.drained();
        },
      };
      for (const [name, length] of steps) actions[name](length);
      actions.drain();
      output.flush();
      expect(Buffer.concat(expected).equals(peer.received)).toBe(true);
      expect([output.bytes, memory.bytes]).toEqual([0, 0]);
    });
    fc.assert(property, { numRuns: 100 });
  });
});
