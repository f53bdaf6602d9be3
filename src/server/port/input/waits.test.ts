import { expect, it } from 'vitest';
import { OUTSTANDING_REQUESTS_MAX } from '../../../common/base/limits.ts';
import { memoryBudget } from '../../../common/base/memory-budget.ts';
import type { InstantPeer } from '../../../common/io/memory/instant-network.ts';
import { Op } from '../../../common/protocol/constants.ts';
import { KeeperPath } from '../../../common/protocol/keeper.ts';
import type { Connection } from '../connection.ts';
import { createRequest, encoded } from '../keeper/keeper.test-helper.ts';
import { create, get, set } from '../output/large-replies.test-helper.ts';
import { A, B, READ, Shared, times, WRITE, watch } from '../policy/shared.test-helper.ts';
import { connectRequest, replies, request } from '../server.test-helper.ts';
import type { ConnectionWait } from './waits.ts';

const newest = ({ context }: Shared) => [...context.connections].at(-1) as Connection;

function loseLeader({ replica, context }: Shared): void {
  replica.liveness.setStandalone(false);
  for (const { attachment } of context.connections) attachment.confirmedUntilMs = -Infinity;
}

/** Runs until a multi of `peer` is paused between two of its changes. */
function pauseCommand(server: Shared, peer: InstantPeer): void {
  const paths = ['/a', '/b', '/c'];
  server.exchange(peer, ...paths.map(watch));
  server.replica.watches.matchesPerTurn = 0;
  const creates = paths.map((path) => ({ type: Op.create, request: createRequest(path) }));
  peer.send(encoded(Op.multi, creates));
  while (!server.replica.watches.isPaused) server.clock.runTurn();
}

function sending(server: Shared, ...frames: Uint8Array[]): Shared {
  server.use(A).send(Buffer.concat(frames));
  return server;
}

/** Each leaves the newest connection in that state. */
const CAUSES: Record<ConnectionWait, () => Shared> = {
  shutdown() {
    const server = sending(new Shared({}));
    server.port.quiesce();
    return server;
  },
  handshake() {
    const server = new Shared({});
    server.network.dial().send(Buffer.concat([connectRequest({}), READ]));
    return server;
  },
  authentication() {
    const server = new Shared({});
    const peer = server.use(A);
    newest(server).sasl = { isBusy: true, receive() {}, finish() {} };
    peer.send(READ);
    return server;
  },
  'unread-replies'() {
    const server = new Shared({});
    const peer = server.use(A);
    server.exchange(peer, set('/n', 'x'.repeat(700_000)));
    peer.reading = false;
    server.exchange(peer, times(12, get('/n')));
    return server;
  },
  leader() {
    const server = new Shared({});
    const peer = server.use(A);
    loseLeader(server);
    server.clock.advance(2_000);
    peer.send(READ);
    return server;
  },
  'earlier-requests'() {
    const server = new Shared({}, { outstandingMax: Infinity });
    const peer = server.use(A);
    server.log.automatic = false;
    server.exchange(peer, times(OUTSTANDING_REQUESTS_MAX + 1, WRITE));
    return server;
  },
  'server-limit': () => sending(new Shared({}, { outstandingMax: 1 }), WRITE, WRITE),
  'read-memory'() {
    const memory = { ...memoryBudget(), keeperRequestBytes: 30_000 };
    const server = new Shared({}, { frameBytesMax: 10_000, memory });
    const header = Buffer.from(request(1, Op.multiRead));
    header.writeInt32BE(20_000);
    for (const peer of [server.use(B), server.use(A)]) {
      server.exchange(peer, get(KeeperPath.featureFlags));
      server.exchange(peer, header);
    }
    return server;
  },
  'watch-events'() {
    const server = new Shared({});
    const writer = server.use(B);
    const peer = server.use(A);
    pauseCommand(server, writer);
    peer.send(watch('/n'));
    return server;
  },
  turn: () => sending(new Shared({}), times(2_000, READ)),
  'watch-restore'() {
    const server = new Shared({});
    const peer = server.use(A);
    server.context.restores.add([1_000].values());
    const watches = { dataWatches: [`/${'x'.repeat(600)}`], existWatches: [], childWatches: [] };
    peer.send(encoded(Op.setWatches, { relativeZxid: 0, ...watches }));
    return server;
  },
  'write-check'() {
    const server = new Shared({});
    server.apply({}, { '/n': { access: {} } });
    const peer = server.use(A);
    Object.defineProperty(server.replica.paxos.status, 'isAlone', { value: false });
    peer.send(set('/n', 'x'.repeat(5_000)));
    return server;
  },
  'tenant-sessions': () => sending(sending(new Shared({ sessions: 1 }))),
  'tenant-rate': () => sending(new Shared({ readsPerSecond: 1 }), READ, READ),
  'tenant-turn'() {
    const server = new Shared({});
    server.use(B);
    const peers = [server.use(A), server.use(A)];
    for (const peer of peers) peer.send(times(2_000, READ));
    return server;
  },
  'tenant-growth'() {
    const server = new Shared({});
    server.apply({}, { '/n': { znodes: 20, slowFrom: 0.5 } });
    server.exchange(server.use(A), ...Array.from({ length: 19 }, (_, i) => create(`/n/${i}`)));
    return server;
  },
};

it.each(Object.entries(CAUSES))('a connection reports that it waits for %s', (wait, cause) => {
  expect(newest(cause()).wait).toBe(wait);
});

it('a connection that is woken while another condition holds reports that one, and then none', () => {
  const server = new Shared({}, { outstandingMax: 1 });
  const peer = server.use(A);
  const connection = newest(server);
  server.log.automatic = false;
  server.exchange(peer, WRITE, READ);
  expect(connection.wait).toBe('server-limit');
  server.replica.liveness.setStandalone(false);
  connection.attachment.confirmedUntilMs = server.clock.monotonicMs();
  server.log.finish();
  server.clock.settle();
  expect([connection.wait, peer.paused, replies(peer).length]).toEqual(['leader', false, 2]);
  server.replica.liveness.setStandalone(true);
  server.clock.settle();
  expect([connection.wait, peer.paused, replies(peer).length]).toEqual([null, false, 3]);
});

it.each([
  ['leader', ({ replica }: Shared) => replica.leases.held],
  ['watch-events', ({ replica }: Shared) => replica.watches.waiters],
] as const)('the checks notice when nothing will end a wait for %s', (wait, waitersOf) => {
  const server = CAUSES[wait]();
  waitersOf(server).clear();
  expect(() => server.clock.advance(1_000)).toThrow(`wake a connection that waits for ${wait}`);
});

it('a deferred read runs although its wait for events ended while the leader was silent', () => {
  const server = new Shared({});
  const peer = server.use(A);
  const writer = server.use(B);
  const { readDelay } = server.replica;
  server.replica.delayRead = (client, id) => readDelay.begin(client, id, Infinity, Infinity);
  server.exchange(peer, watch('/n'));
  server.replica.delayRead = () => false;
  pauseCommand(server, writer);
  readDelay.applied(Infinity, 0);
  loseLeader(server);
  server.clock.settle();
  expect(replies(peer).map(({ xid }) => xid)).toEqual([1]);
  server.replica.liveness.setStandalone(true);
  server.clock.settle();
  expect(replies(peer).map(({ xid }) => xid)).toEqual([1, 1]);
});

it('a half-closed connection ends although it read its last reply while the leader was silent', () => {
  const server = new Shared({});
  const peer = server.use(A);
  peer.reading = false;
  server.exchange(peer, READ);
  peer.handler?.onEnd?.();
  loseLeader(server);
  peer.resumeReading();
  server.clock.settle();
  server.replica.liveness.setStandalone(true);
  server.clock.settle();
  expect(peer.closed).toBe(true);
});

it('a connection whose replies are withheld for a silent leader does not blame its client', () => {
  const server = new Shared({});
  const peer = server.use(A);
  const connection = newest(server);
  server.exchange(peer, set('/n', 'x'.repeat(700_000)));
  peer.reading = false;
  server.exchange(peer, times(12, get('/n')));
  loseLeader(server);
  peer.resumeReading();
  server.clock.settle();
  expect(connection.wait).toBe('leader');
  server.replica.liveness.setStandalone(true);
  server.clock.settle();
  expect(connection.wait).toBe(null);
});

it('a held connection that is shed discards the requests that still arrive', () => {
  const server = new Shared({ readsPerSecond: 1 });
  const peer = server.use(A);
  const connection = newest(server);
  server.exchange(peer, READ, READ);
  expect(connection.wait).toBe('tenant-rate');
  const { packetsReceived } = connection.traffic;
  connection.stopReading();
  connection.finish();
  connection.stream.resume();
  peer.send(READ);
  peer.send(READ);
  expect([connection.traffic.packetsReceived, connection.wait]).toEqual([packetsReceived, null]);
});
