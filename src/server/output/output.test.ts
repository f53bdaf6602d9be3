import { randomBytes } from 'node:crypto';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { OUTPUT_PART_BYTES } from '../../base/limits.ts';
import { InstantPeer } from '../../io/memory/instant-network.ts';
import { OutputQueue } from './output.ts';
import { OutputPool } from './output-pool.ts';

const MIB = 1_048_576;

function outputOf(pool: OutputPool): { output: OutputQueue; peer: InstantPeer } {
  const peer = new InstantPeer('127.0.0.1');
  return { output: new OutputQueue(pool, peer.stream), peer };
}

function say({ output }: { output: OutputQueue }, bytes: number): void {
  output.writer.raw(new Uint8Array(bytes));
  output.flush();
}

describe('unread output', () => {
  it('disconnects the clients with the most, once the total exceeds its limit', () => {
    const pool = new OutputPool(4 * MIB);
    const clients = Array.from({ length: 4 }, () => outputOf(pool));
    const [first, second, little, reader] = clients as [Client, Client, Client, Client];
    for (const { peer } of [first, second, little]) peer.reading = false;
    say(first, 2 * MIB);
    say(second, 1.5 * MIB);
    expect(clients.map(({ output }) => output.isTooMuch)).toEqual([false, false, false, false]);
    say(little, MIB);
    say(reader, 2 * MIB);
    expect(clients.map(({ output }) => output.isTooMuch)).toEqual([true, true, false, false]);
    first.output.discard();
    expect(second.output.isTooMuch).toBe(false);
    second.peer.resumeReading();
    second.output.drained();
    second.output.flush();
    expect(pool.unreadBytes).toBe(MIB);
  });
});

type Client = ReturnType<typeof outputOf>;

it('does not count a client as slow while its output waits for the send budget', () => {
  const { output, peer } = outputOf(new OutputPool(MIB));
  output.share(new Uint8Array(3 * MIB));
  output.flush(1);
  expect(output.isTooMuch).toBe(false);
  peer.reading = false;
  output.flush(1);
  expect(output.isTooMuch).toBe(true);
});

describe('shared bodies', () => {
  it('count once, however many clients have yet to read them', () => {
    const pool = new OutputPool(4 * MIB);
    const body = new Uint8Array(2 * MIB);
    const clients = Array.from({ length: 10 }, () => outputOf(pool));
    for (const client of clients) {
      client.peer.reading = false;
      client.peer.stream.writev = () => false;
      client.output.share(body);
      say(client, 10);
    }
    expect(pool.unreadBytes).toBe(2 * MIB + 100);
    for (const { output } of clients) output.discard();
    expect(pool.unreadBytes).toBe(0);
  });

  it('keep their place among copied bytes under any order of flushes and drains', () => {
    const step = fc.tuple(
      fc.constantFrom('copy', 'share', 'flush', 'block', 'drain'),
      fc.constantFrom(1, 20, 100_000, OUTPUT_PART_BYTES, 300_000),
    );
    const noise = randomBytes(MIB);
    const property = fc.property(fc.array(step, { minLength: 8, maxLength: 16 }), (steps) => {
      const pool = new OutputPool();
      const { output, peer } = outputOf(pool);
      const expected: Uint8Array[] = [];
      const next = (length: number) => {
        const bytes = noise.subarray(expected.length, expected.length + length);
        expected.push(bytes);
        return bytes;
      };
      const actions = {
        copy: (length: number) => output.writer.raw(next(length)),
        share: (length: number) => output.share(next(length)),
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
      expect([output.bytes, pool.unreadBytes]).toEqual([0, 0]);
    });
    fc.assert(property, { numRuns: 100 });
  });
});
