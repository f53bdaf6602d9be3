import { describe, expect, it } from 'vitest';
import { OUTPUT_POOL_BUFFER_MAX_BYTES, OUTPUT_STALL_MS } from '../../../common/base/limits.ts';
import type { InstantPeer } from '../../../common/io/memory/instant-network.ts';
import { Err, Op, Xid } from '../../../common/protocol/constants.ts';
import { encoded } from '../keeper/keeper.test-helper.ts';
import { connectRequest, pathBody, replies, request } from '../server.test-helper.ts';
import type { TestServer } from '../test-server.test-helper.ts';
import {
  create,
  get,
  limitReplies,
  list,
  remove,
  serverAfter,
  set,
  times,
} from './large-replies.test-helper.ts';

const LIMIT = 4 * 2 ** 20;
const WRITE = set('/');
/** A stall is noticed at the next check. */
const STALL_MS = OUTPUT_STALL_MS + 500;

/** A request whose reply copies that many kilobytes. */
const read = (kilobytes: number) =>
  encoded(
    Op.multiRead,
    times(kilobytes / 10, () => ({ type: Op.getData, request: { path: '/a', watch: false } })),
  );
const errorsOf = (peer: InstantPeer) => replies(peer).map(({ err }) => err);

function start() {
  const server = serverAfter(create('/a', 'x'.repeat(10_000)));
  return { server, memory: limitReplies(server, LIMIT) };
}

function stall(server: TestServer, count: number, ...requests: Uint8Array[]): InstantPeer[] {
  return times(count, () => {
    const peer = server.client(600_000);
    peer.reading = false;
    server.exchange(peer, ...requests);
    return peer;
  });
}

describe('stalled clients that have filled the memory', () => {
  it('stay connected while nobody needs it, and delay no small read', () => {
    const { server } = start();
    const stalled = stall(server, 3, read(1_500));
    server.clock.advance(2 * STALL_MS);
    expect(server.exchange(server.client(), get('/a'), WRITE, get('/a'), WRITE)).toHaveLength(4);
    expect(stalled.map(({ closed }) => closed)).toEqual([false, false, false]);
  });

  it('are disconnected for a large read, but no more of them than it needs', () => {
    const { server } = start();
    const stalled = stall(server, 3, read(1_500));
    const peer = server.client();
    server.exchange(peer, read(1_000), WRITE);
    server.clock.advance(OUTPUT_STALL_MS);
    expect([errorsOf(peer), stalled[0].closed]).toEqual([[], false]);
    server.clock.advance(STALL_MS - OUTPUT_STALL_MS);
    expect(errorsOf(peer)).toEqual([Err.ok, Err.ok]);
    expect(stalled.map(({ closed }) => closed)).toEqual([true, false, false]);
    expect(server.warnings.at(-1)?.message).toContain('not reading');
  });

  it('do not delay a later client by their number', () => {
    const { server } = start();
    stall(server, 60, read(1_500));
    const peer = server.client();
    server.exchange(peer, read(1_500));
    server.clock.advance(STALL_MS);
    expect(errorsOf(peer)).toEqual([Err.ok]);
  });

  it('delay no further read of the same size once the first of them are disconnected', () => {
    const { server } = start();
    const stalled = stall(server, 60, read(900), read(900));
    const peer = server.client(600_000);
    server.clock.advance(STALL_MS);
    // The kernel can take a whole reply for a frozen client, whose next read then asks for memory.
    for (const one of stalled) {
      one.resumeReading();
      one.reading = false;
    }
    server.clock.settle();
    for (let count = 1; count < 9; count++) {
      expect(server.exchange(peer, read(900))).toHaveLength(count);
      server.clock.advance(1_000);
    }
  });

  it('do not delay a smaller read at all, even if more of them keep coming', () => {
    const { server } = start();
    stall(server, 60, read(1_500));
    expect(server.exchange(server.client(), read(100))).toHaveLength(1);
    server.clock.advance(STALL_MS);
    stall(server, 10, read(250));
    expect(server.exchange(server.client(), read(150))).toHaveLength(1);
  });

  it('delay no read of a large value, which adds no memory', () => {
    const { server } = start();
    server.exchange(server.client(), create('/large', 'x'.repeat(1_000_000)));
    stall(server, 60, read(1_500));
    expect(server.exchange(server.client(), get('/large'), get('/large'))).toHaveLength(2);
  });

  it('do not delay ordinary reads if their own replies are very large', () => {
    const { server } = start();
    stall(server, 2, read(3_000));
    expect(server.exchange(server.client(), read(300))).toHaveLength(1);
  });

  it('do not keep the pings of a waiting client from being answered', () => {
    const { server } = start();
    stall(server, 3, read(1_500));
    const peer = server.client(4_000);
    server.exchange(peer, read(1_000), request(Xid.ping, Op.ping));
    server.clock.advance(500);
    expect(replies(peer).map(({ xid }) => xid)).toEqual([Xid.ping]);
  });

  it('do not make a rejection pass the read of a read-only session', () => {
    const { server } = start();
    const stalled = stall(server, 3, read(1_500));
    server.readOnly = true;
    const peer = server.network.dial();
    peer.send(connectRequest({ readOnly: true }));
    server.exchange(peer, read(1_000), request(9, Op.sync, pathBody('/')));
    stalled[0].hangUp();
    server.clock.settle();
    expect(errorsOf(peer)).toEqual([Err.ok, Err.notReadOnly]);
  });
});

it('clients whose sockets take output only every 5 s get their replies while others wait', () => {
  const { server } = start();
  const peers = stall(server, 6, read(1_500));
  for (let round = 0; round < 3; round++) {
    server.clock.advance(5_000);
    for (const peer of peers) peer.resumeReading();
    for (const peer of peers) peer.reading = false;
    server.clock.settle();
  }
  for (const peer of peers) peer.resumeReading();
  server.clock.settle();
  expect(peers.map(errorsOf)).toEqual(times(6, () => [Err.ok]));
});

it("a stalled client's waiting reads take nothing from what others are promised", () => {
  const { server } = start();
  stall(server, 1, WRITE, ...times(10, () => read(1_500)));
  const peer = server.client();
  server.log.automatic = false;
  server.exchange(peer, WRITE, read(1_000), WRITE);
  expect(peer.handler.outstanding).toBe(3);
});

it('writes do not wait for reads of unknown size, however many clients send them', () => {
  const { server } = start();
  const peers = times(20, () => server.client());
  const requests = times(30, () => [WRITE, list('/'), get('/missing')]).flat();
  server.log.automatic = false;
  for (const peer of peers) server.exchange(peer, ...requests);
  expect(server.context.inFlight.requests).toBe(peers.length * requests.length);
});

it('events close the watchers that do not read them, and not one that does', () => {
  const { server, memory } = start();
  const path = `/${'x'.repeat(100_000)}`;
  const watch = encoded(Op.addWatch, { path: '/', mode: 1 });
  const [writer, reader] = [server.client(), server.client()];
  server.exchange(reader, watch);
  const stalled = stall(server, 20, watch);
  const [slow] = stall(server, 1, read(1_900));
  for (let i = 0; i < 40; i++) {
    server.exchange(writer, i % 2 === 0 ? create(path) : remove(path));
    expect(memory.bytes).toBeLessThan(2 * LIMIT + 2_000_000);
  }
  expect([replies(reader).length, slow.closed]).toEqual([41, false]);
  expect(stalled.filter(({ closed }) => closed).length).toBeGreaterThan(15);
});

it('lets a reply end whose connection is closed for memory meanwhile', () => {
  const { server } = start();
  server.client(600_000);
  const [connection] = [...server.context.connections].slice(-1);
  const { replies: writer } = connection;
  writer.begin().raw(new Uint8Array(OUTPUT_POOL_BUFFER_MAX_BYTES - 30));
  writer.end(1, 0, Err.ok);
  writer.begin();
  // A read that sets a watch can send events to other clients, for which connections are closed.
  connection.dropForMemory('stalled');
  writer.end(2, 0, Err.ok);
  server.clock.advance(1);
  expect(connection.phase).toBe('closed');
  expect(connection.unsentBytes).toBe(0);
});
