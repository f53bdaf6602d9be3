import { describe, expect, it } from 'vitest';
import { InstantPeer } from '../io/memory/instant-network.ts';
import { Output, OutputPool } from './output.ts';

const MIB = 1_048_576;

function outputOf(pool: OutputPool): { output: Output; peer: InstantPeer } {
  const peer = new InstantPeer('127.0.0.1');
  return { output: new Output(pool, peer.stream), peer };
}

function say({ output }: { output: Output }, bytes: number): void {
  output.writer.raw(new Uint8Array(bytes));
  output.flush();
}

describe('what clients do not read', () => {
  it('is too much once all of them together leave too much, for those that leave most', () => {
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
