import { describe, expect, it } from 'vitest';
import { Writer } from '../../../common/base/writer.ts';
import { SimClock } from '../../../common/io/memory/clock.ts';
import { Op } from '../../../common/protocol/constants.ts';
import type { Ballot } from '../../../core/paxos/ballot.ts';
import { CommandKind } from '../../../core/state/command.ts';
import { encodeCommand } from '../../../core/state/commands.test-helper.ts';
import { NO_PEERS } from '../peer-port.ts';
import { Forwarder, type ForwarderOptions } from './forwarder.ts';
import { Outbox } from './outbox.ts';
import { ReadIndexQueue } from './read-index-queue.ts';
import { ObserverRelay, type RelayedObserver } from './relay.ts';

const BALLOT: Ballot = { round: 7, replica: 1 };
const MEGABYTE = 1_048_576;
const SILENT = {
  sendRelayEpoch: () => {},
  marked: () => {},
  confirmReport: () => {},
  sendReadIndex: () => {},
};

function chunkOf(bytes: number): Uint8Array {
  const writer = new Writer();
  const write = { kind: CommandKind.write, opcode: Op.create, high: 1, low: 2, generation: 1 };
  writer.buffer(encodeCommand({ ...write, sequence: 1, body: new Uint8Array(bytes) }));
  return writer.written();
}

/** A voter that follows server 1, with two observers. */
function voter() {
  const relay = new ObserverRelay();
  const observers: RelayedObserver[] = [300, 301].map((origin) => ({ origin, ...SILENT }));
  for (const observer of observers) relay.add(observer);
  const sent: string[] = [];
  /** How many chunks the connection to the leader takes in a turn. */
  const link = { room: 100 };
  const forwarder = new Forwarder({
    serverId: 2,
    relay,
    outbox: new Outbox(0),
    readIndexes: new ReadIndexQueue(),
    clock: new SimClock(),
    peers: () => ({
      ...NO_PEERS,
      takesCommands: () => sent.length < link.room,
      relay: (_to, _ballot, origin, n) => void sent.push(`${origin}: ${n}`),
    }),
  } as Partial<ForwarderOptions> as ForwarderOptions);
  let relayEpoch = 0;
  const follow = (): void => {
    forwarder.leaderId = 1;
    relay.leaderIs(1, BALLOT);
    relayEpoch++;
  };
  follow();
  /** Relays these chunks, runs a turn, and returns what was sent to the leader. */
  const passedOn = (origin = 0, numbers: number[] = [], bytes = MEGABYTE): string[] => {
    for (const number of numbers) forwarder.relayChunk(origin, relayEpoch, number, chunkOf(bytes));
    forwarder.route();
    return sent.splice(0);
  };
  return { relay, observers, link, follow, passedOn };
}

describe('chunks from observers', () => {
  it('are sent only as earlier ones are applied, so that they do not delay votes', () => {
    const { relay, passedOn } = voter();
    expect(passedOn(300, [1, 2, 3, 4, 5])).toHaveLength(5);
    expect(passedOn(301, [1, 2, 3, 4])).toEqual(['301: 1', '301: 2']);
    expect([passedOn(), relay.chunks.isHeldBack]).toEqual([[], true]);
    relay.marked(300, 2, 9);
    expect(passedOn()).toEqual(['301: 3', '301: 4']);
    expect(relay.chunks.isHeldBack).toBe(false);
  });

  it('are sent only as fast as the connection to the leader accepts them', () => {
    const { link, passedOn } = voter();
    link.room = 1;
    expect([passedOn(300, [1, 2]), passedOn(), passedOn()]).toEqual([['300: 1'], ['300: 2'], []]);
  });

  it('are sent singly if they exceed the limit of bytes in flight', () => {
    const { relay, passedOn } = voter();
    expect(passedOn(300, [1, 2], 9 * MEGABYTE)).toEqual(['300: 1']);
    relay.marked(300, 1, 9);
    expect(passedOn()).toEqual(['300: 2']);
  });

  it('are dropped if the observer disconnects or must resend', () => {
    const { relay, observers, follow, passedOn } = voter();
    passedOn(300, [1, 2, 3, 4, 5, 6, 7, 8]);
    passedOn(301, [1]);
    relay.remove(observers[0] as RelayedObserver);
    relay.marked(300, 7, 9);
    expect(passedOn()).toEqual(['301: 1']);
    passedOn(301, [2, 3, 4, 5, 6, 7, 8]);
    follow();
    expect(passedOn()).toEqual([]);
    expect(passedOn(301, [1, 2])).toEqual(['301: 1', '301: 2']);
  });

  it('are released by one marker if the leader dropped a duplicate', () => {
    const { relay, passedOn } = voter();
    passedOn(300, [1, 2, 3]);
    passedOn(300, [1, 2, 3]);
    relay.marked(300, 3, 9);
    expect(passedOn(300, [4, 5, 6, 7, 8, 9, 10])).toHaveLength(7);
  });
});
