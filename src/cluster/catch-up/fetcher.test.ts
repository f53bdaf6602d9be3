import { expect, test } from 'vitest';
import { Reader } from '../../base/reader.ts';
import { Writer } from '../../base/writer.ts';
import { silentLogger } from '../../io/logger.ts';
import { SimClock } from '../../io/memory/clock.ts';
import { EventLoopTurn } from '../../replica/turn.ts';
import { FrameType } from '../transport/frames.ts';
import { decodeHello, Purpose } from '../transport/hello.ts';
import { joined, NamedNetwork, NO_CHECKSUMS } from '../transport/named-network.test-helper.ts';
import { peerTime } from '../transport/peer-timeouts.test-helper.ts';
import { Fetcher } from './fetcher.ts';
import type { SnapshotSink } from './incoming-transfer.ts';

const IDENTITY = new Uint8Array(16).fill(3);

/** Fetches from servers 2, 3, … whose hosts are given; nothing listens anywhere yet. */
function fetcherOf(...hosts: readonly (readonly string[])[]) {
  return fetcherInto(null, ...hosts);
}

function fetcherInto(sink: SnapshotSink | null, ...hosts: readonly (readonly string[])[]) {
  const clock = new SimClock();
  const network = new NamedNetwork(clock);
  for (const host of hosts.flat()) network.names.set(host, host);
  const target = {
    learnFrom: { slot: 41, hash: new Uint8Array(32) },
    learn: () => false,
    hasBacklog: false,
    awaitsOwnSnapshot: false,
    beginInstall: async () => sink,
  };
  const history = { isKept: false, isUrgent: false };
  const fetcher = new Fetcher({
    io: {
      network,
      checksums: NO_CHECKSUMS,
      turn: new EventLoopTurn(clock),
      logger: silentLogger,
      ...peerTime(() => clock.monotonicMs()),
    },
    clock,
    hello: { clusterId: IDENTITY, serverId: 1, identity: IDENTITY, line: '' },
    peers: () =>
      hosts.map((names, i) => ({
        serverId: i + 2,
        addresses: names.map((host) => ({ host, port: 2888 })),
        identity: null,
      })),
    target,
    pin: null,
    replica: {
      prefersSnapshot: () => false,
      keepsUndoHistory: () => history.isKept,
      leaderDecidedSlot: () => 0,
      ownSnapshots: { makeRoom: () => !target.awaitsOwnSnapshot, setTransferring: () => {} },
    },
    quorum: {
      isUrgent: () => history.isUrgent,
      isNeededForWrites: () => history.isUrgent,
      isConnectedTo: () => true,
    },
  });
  return { clock, network, fetcher, target, history };
}

test('a peer is tried at each of its addresses, and asked for what is missing', () => {
  const { clock, network, fetcher } = fetcherOf(['a', 'b', 'c']);
  network.listening.add('c');
  fetcher.start(2);
  clock.settle();
  expect(network.reached).toEqual(['a', 'b', 'c']);
  const reader = new Reader(joined(network.sent));
  const length = reader.i32();
  const hello = new Reader(reader.bytes.subarray(8, 8 + length));
  reader.skip(4 + length);
  expect(hello.u8()).toBe(FrameType.hello);
  expect(decodeHello(hello)).toMatchObject({ purpose: Purpose.fetch, toServerId: 2 });
  reader.skip(8);
  expect([reader.u8(), reader.f64()]).toEqual([FrameType.fetch, 42]);
});

test('an address that drops all packets delays the next one by two seconds', () => {
  const { clock, network, fetcher } = fetcherOf(['a', 'b']);
  network.silent.add('a');
  network.listening.add('b');
  fetcher.start(2);
  clock.advance(1_900);
  expect(network.reached).toEqual(['a']);
  clock.advance(200);
  expect(network.reached).toEqual(['a', 'b']);
});

test('when no address answers, the next peer is asked, then the first with a new name lookup', () => {
  const { clock, network, fetcher } = fetcherOf(['a', 'b'], ['c']);
  fetcher.start(2);
  clock.settle();
  fetcher.start(2);
  clock.settle();
  network.names.set('a', '10.0.0.9');
  clock.advance(1_000);
  fetcher.start(2);
  clock.settle();
  expect(network.reached).toEqual(['a', 'b', 'c', '10.0.0.9', 'b']);
});

test('a replica that keeps failing to store what it lacks asks each peer once a second', () => {
  const { clock, network, fetcher } = fetcherOf(['a'], ['b'], ['c']);
  for (let i = 0; i < 25; i++) {
    fetcher.start(3);
    clock.advance(100);
  }
  expect(network.reached.join('')).toBe('bcabcabca');
});

test('a stopped fetcher dials no more', () => {
  const { clock, network, fetcher } = fetcherOf(['a', 'b']);
  fetcher.start(2);
  fetcher.stop();
  clock.advance(10_000);
  expect(network.reached).toEqual([]);
});

test('a snapshot transfer continues after a long stall of the local disk', async () => {
  const nothing = async (): Promise<void> => {};
  const sink = { write: () => new Promise<void>(() => {}), finish: nothing, abort: nothing };
  const { clock, network, fetcher } = fetcherInto(sink, ['a']);
  network.listening.add('a');
  fetcher.start(2);
  clock.settle();
  const announced = new Writer();
  announced.f64(50);
  announced.raw(new Uint8Array(32));
  announced.f64(1);
  announced.f64(1_000);
  network.say(FrameType.snapshot, announced.written());
  network.say(FrameType.snapshotChunk, new Uint8Array(100));
  await settled();
  clock.advance(20_000);
  expect([fetcher.isBusy, network.isCut]).toEqual([true, false]);
  network.say(FrameType.snapshotChunk, new Uint8Array(100));
  await settled();
  clock.advance(1_000);
  expect(network.isPaused).toBe(true);
});

test('reading pauses while the replica has a backlog of fetched entries', () => {
  const { clock, network, fetcher, target } = fetcherOf(['a']);
  target.learn = () => true;
  network.listening.add('a');
  fetcher.start(2);
  clock.settle();
  // An anchor, a hash and no entries.
  const send = () => network.say(FrameType.entries, new Uint8Array(76));
  send();
  expect(network.isPaused).toBe(false);
  target.hasBacklog = true;
  send();
  expect(network.isPaused).toBe(true);
  clock.advance(500);
  expect(network.isPaused).toBe(true);
  target.hasBacklog = false;
  clock.advance(500);
  expect(network.isPaused).toBe(false);
});

async function settled(): Promise<void> {
  for (let i = 0; i < 10; i++) await Promise.resolve();
}

test.each([
  ['its peer has reconnected', 2, false, false],
  ['its peer has reconnected, and has sent bytes since', 2, true, true],
  ['another peer has reconnected', 3, false, true],
])('a silent transfer after %s', async (_, doubted, sends, isBusy) => {
  const { clock, network, fetcher } = fetcherOf(['a'], ['b']);
  network.listening.add('a');
  fetcher.start(2);
  clock.advance(500);
  fetcher.doubt(doubted);
  clock.advance(100);
  // An anchor, a hash and no entries.
  if (sends) network.say(FrameType.entries, new Uint8Array(76));
  clock.advance(1_500);
  await settled();
  expect(fetcher.isBusy).toBe(isBusy);
});

test.each([
  [20_000, 1, false],
  [2_500, 60, false],
  [1_000, 1, true],
])('waits of %i ms for a local snapshot keep the history', async (waitMs, count, isUrgent) => {
  const { clock, network, fetcher, target, history } = fetcherOf(['a']);
  Object.assign(history, { isKept: true, isUrgent });
  target.learn = () => true;
  network.listening.add('a');
  fetcher.start(2);
  clock.settle();
  let backlogBytes = 200e6;
  const send = () => {
    const backlog = new Writer();
    backlogBytes -= 1e6;
    backlog.f64(backlogBytes);
    network.say(FrameType.backlog, backlog.written());
    network.say(FrameType.entries, new Uint8Array(76));
  };
  for (let i = 0; i < count; i++) {
    target.hasBacklog = target.awaitsOwnSnapshot = true;
    send();
    clock.advance(waitMs);
    target.hasBacklog = target.awaitsOwnSnapshot = false;
    clock.advance(100);
    await settled();
  }
  send();
  expect([fetcher.isBusy, network.isCut]).toEqual([true, false]);
});

test('a wait for a local snapshot does not remove the doubt about a peer', async () => {
  const { clock, network, fetcher, target } = fetcherOf(['a']);
  network.listening.add('a');
  fetcher.start(2);
  clock.settle();
  target.hasBacklog = target.awaitsOwnSnapshot = true;
  clock.advance(550);
  fetcher.doubt(2);
  clock.advance(1_500);
  await settled();
  expect(fetcher.isBusy).toBe(false);
});
