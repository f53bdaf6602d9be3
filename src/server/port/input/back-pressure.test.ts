import { describe, expect, it } from 'vitest';
import { OUTPUT_PART_BYTES } from '../../../common/base/limits.ts';
import type { InstantPeer } from '../../../common/io/memory/instant-network.ts';
import { Err, Op, Xid } from '../../../common/protocol/constants.ts';
import { ConnectionThrottle } from '../accept/connection-throttle.ts';
import {
  connectRequest,
  createBody,
  frame,
  pathBody,
  replies,
  request,
  setBody,
} from '../server.test-helper.ts';
import { THROTTLE_OFF } from '../test-context.test-helper.ts';
import { concat, TestServer } from '../test-server.test-helper.ts';

const set = (xid: number, bytes = 1): Uint8Array =>
  request(xid, Op.setData, setBody('/a', 'x'.repeat(bytes)));
const get = (xid: number): Uint8Array => request(xid, Op.getData, pathBody('/a', false));
const xids = (peer: InstantPeer): number[] => replies(peer).map((reply) => reply.xid);
const lengthOf = (bytes: Uint8Array): number => bytes.length - 4;

/** A server with the znode `/a` and clients with sessions. The test completes its log writes. */
function serverWith(
  limits: ConstructorParameters<typeof TestServer>[0],
  clients: number,
): { server: TestServer; peers: InstantPeer[] } {
  const server = new TestServer(limits);
  const peers = Array.from({ length: clients }, () => server.client());
  server.exchange(peers[0] as InstantPeer, request(1, Op.create, createBody('/a', '')));
  server.log.automatic = false;
  return { server, peers };
}

function finishAll(server: TestServer): void {
  server.log.automatic = true;
  server.log.finish();
  server.clock.settle();
}

describe('the limit of requests in flight', () => {
  it('stops reading a connection after a few kilobytes, among which it answers pings', () => {
    const { server, peers } = serverWith({ outstandingMax: 1 }, 1);
    const [peer] = peers as [InstantPeer];
    server.exchange(peer, set(2), get(3), request(Xid.ping, Op.ping));
    server.clock.advance(1_000);
    expect([peer.paused, xids(peer)]).toEqual([false, [1, Xid.ping]]);
    server.exchange(peer, ...new Array(300).fill(get(4)));
    expect(peer.paused).toBe(true);
    finishAll(server);
    expect([peer.paused, xids(peer).length]).toEqual([false, 304]);
  });

  it('stops only the clients that have pending requests', () => {
    const { server, peers } = serverWith({ outstandingMax: 3 }, 3);
    const [first, second, third] = peers as [InstantPeer, InstantPeer, InstantPeer];
    server.exchange(first, set(2), set(3), set(4), set(5), get(6));
    expect(server.context.inFlight.requests).toBe(3);
    const waits = () => [...server.context.connections].map(({ wait }) => wait);
    expect(waits()).toEqual(['server-limit', null, null]);
    server.exchange(second, get(1), set(2), get(3));
    expect(xids(second)).toEqual([1]);
    expect([server.context.inFlight.requests, waits()[1]]).toEqual([4, 'server-limit']);
    server.exchange(third, get(1));
    expect(xids(third)).toEqual([1]);
    finishAll(server);
    expect([xids(first), xids(second)]).toEqual([
      [1, 2, 3, 4, 5, 6],
      [1, 2, 3],
    ]);
    expect(server.context.inFlight.requests).toBe(0);
    expect([first.paused, second.paused]).toEqual([false, false]);
  });

  it('releases the pending requests of a closed connection', () => {
    const { server, peers } = serverWith({ outstandingMax: 3 }, 2);
    const [first, second] = peers as [InstantPeer, InstantPeer];
    server.exchange(first, set(2), set(3), get(4));
    first.hangUp();
    expect(server.context.inFlight.requests).toBe(0);
    server.exchange(second, set(1), set(2), set(3));
    expect(server.context.inFlight.requests).toBe(3);
    finishAll(server);
    expect(xids(second)).toEqual([1, 2, 3]);
    expect(server.context.inFlight.requests).toBe(0);
  });
});

describe('a client that reads slowly', () => {
  const big = 700_000;

  /** A client that has requested more output than the server buffers, and has read none yet. */
  function slowClient(timeoutMs: number): { server: TestServer; peer: InstantPeer } {
    const server = new TestServer({ frameBytesMax: 2 * big });
    const peer = server.client(timeoutMs);
    peer.send(request(1, Op.create, createBody('/a', 'x'.repeat(big))));
    server.clock.settle();
    peer.reading = false;
    server.exchange(peer, ...Array.from({ length: 12 }, (_, i) => get(i + 2)));
    return { server, peer };
  }

  /** The reads are deferred until the write is applied. */
  function clientWithReadsBehindWrite(limits: ConstructorParameters<typeof TestServer>[0] = {}) {
    const server = new TestServer({ frameBytesMax: 2 * big, ...limits });
    const peer = server.client(4_000);
    server.exchange(peer, request(1, Op.create, createBody('/a', '')));
    server.log.automatic = false;
    peer.reading = false;
    server.exchange(peer, set(2, big), ...Array.from({ length: 12 }, (_, i) => get(i + 3)));
    return { server, peer };
  }

  /** Reads about two replies' worth of bytes, and returns the number of replies so far. */
  function readOn({ server, peer }: { server: TestServer; peer: InstantPeer }): number {
    for (let bytes = 0; bytes < 2 * big; bytes += OUTPUT_PART_BYTES) {
      peer.resumeReading();
      peer.reading = false;
      server.clock.settle();
    }
    return replies(peer).length;
  }

  it('keeps its session while it reads the replies to pipelined requests', () => {
    const slow = slowClient(4_000);
    for (let seconds = 0; seconds < 8; seconds += 2) {
      slow.server.clock.advance(2_000);
      expect(slow.peer.closed).toBe(false);
      readOn(slow);
    }
  });

  it('keeps its session while it reads deferred replies, which its ping overtakes', () => {
    const { server, peer } = clientWithReadsBehindWrite();
    finishAll(server);
    peer.send(request(Xid.ping, Op.ping));
    const counts = Array.from({ length: 7 }, () => {
      server.clock.advance(2_000);
      return readOn({ server, peer });
    });
    expect(counts).toEqual([4, 7, 9, 11, 13, 15, 15]);
    server.clock.advance(6_000);
    expect(peer.closed).toBe(true);
  });

  it('gets every reply to the requests before its closeSession', () => {
    const slow = clientWithReadsBehindWrite({ handshakeTimeoutMs: 5_000 });
    slow.peer.send(request(15, Op.closeSession));
    finishAll(slow.server);
    const counts = Array.from({ length: 6 }, () => {
      slow.server.clock.advance(2_000);
      return readOn(slow);
    });
    expect([counts.at(-1), slow.peer.closed]).toEqual([15, true]);
  });

  it('gets no answer once its session may have expired elsewhere', () => {
    const slow = slowClient(12_000);
    const { clock, replica } = slow.server;
    // Like a follower that no longer hears from the leader.
    replica.liveness.setStandalone(false);
    clock.advance(2_000);
    expect(readOn(slow)).toBe(3);
    clock.advance(5_000);
    expect([readOn(slow), readOn(slow)]).toEqual([3, 3]);
    replica.liveness.setStandalone(true);
    clock.settle();
    expect(readOn(slow)).toBe(5);
  });

  it('times out on a read-only server, even while it is sent events', () => {
    const { server, peers } = serverWith({ frameBytesMax: 2 * big }, 1);
    const [writer] = peers as [InstantPeer];
    server.log.automatic = true;
    writer.send(set(2, big));
    server.clock.settle();
    server.readOnly = true;
    const reader = server.network.dial();
    reader.send(connectRequest({ readOnly: true, timeoutMs: 4_000 }));
    server.clock.settle();
    reader.reading = false;
    const watch = request(1, Op.exists, pathBody('/a', true));
    server.exchange(reader, watch, get(2), get(3), get(4));
    server.clock.advance(3_000);
    server.exchange(writer, set(3));
    server.clock.advance(3_000);
    expect(reader.closed).toBe(true);
    expect(server.context.counters.sessionlessExpired).toBe(0);
  });
});

describe('large requests', () => {
  const large = lengthOf(set(1, 1_000));
  const limits = { largeRequestBytes: large - 1, largeRequestsBytesMax: 2 * large };

  it('in flight beyond the limit close the connection that brings one more', () => {
    const { server, peers } = serverWith(limits, 2);
    const [first, second] = peers as [InstantPeer, InstantPeer];
    server.exchange(first, set(2, 1_000), set(3, 999), set(4, 1_000));
    expect(server.context.inFlight.largeBytes).toBe(2 * large);
    server.exchange(second, set(1, 999));
    expect(second.closed).toBe(false);
    server.exchange(second, set(2, 1_000));
    expect([first.closed, second.closed]).toEqual([false, true]);
    expect(server.context.counters.largeRequestsRejected).toBe(1);
    finishAll(server);
    expect(xids(first)).toEqual([1, 2, 3, 4]);
    expect(server.context.inFlight.largeBytes).toBe(0);
  });

  it('are refused as soon as their length is known', () => {
    const { server, peers } = serverWith(limits, 2);
    const [first, second] = peers as [InstantPeer, InstantPeer];
    server.exchange(first, set(2, 1_000), set(3, 1_000));
    second.send(set(1, 1_000).subarray(0, 4));
    expect(second.closed).toBe(true);
  });

  it('are released on their outcome, on an error, and when their connection closes', () => {
    const { server, peers } = serverWith({ ...limits, largeRequestsBytesMax: 3 * large }, 3);
    const [first, second, third] = peers as [InstantPeer, InstantPeer, InstantPeer];
    server.exchange(first, set(2, 1_000), set(3, 1_000));
    server.log.finish();
    server.clock.settle();
    expect(server.context.inFlight.largeBytes).toBe(0);
    server.exchange(second, set(1, 1_000));
    const malformed = request(2, Op.create, (writer) => {
      for (let i = 0; i < 300; i++) writer.i32(-7);
    });
    server.exchange(second, malformed);
    expect(server.context.inFlight.largeBytes).toBe(large + lengthOf(malformed));
    second.hangUp();
    expect(server.context.inFlight.largeBytes).toBe(0);
    server.exchange(third, set(1, 1_000), set(2, 1_000));
    finishAll(server);
    expect([xids(third), server.context.inFlight.largeBytes]).toEqual([[1, 2], 0]);
  });

  it('that are answered at once hold no memory', () => {
    const { server, peers } = serverWith(limits, 1);
    const [first] = peers as [InstantPeer];
    const padded = request(2, Op.exists, (writer) => {
      pathBody('/a', false)(writer);
      writer.raw(new Uint8Array(2_000), 0, 2_000);
    });
    server.exchange(first, padded);
    expect([xids(first), server.context.inFlight.largeBytes]).toEqual([[1, 2], 0]);
  });

  it('wait for their turn like others, and count while they do', () => {
    const { server, peers } = serverWith(limits, 1);
    const [first] = peers as [InstantPeer];
    const padded = request(3, Op.exists, (writer) => {
      pathBody('/a', false)(writer);
      writer.raw(new Uint8Array(1_100), 0, 1_100);
    });
    server.exchange(first, set(2), padded);
    expect(server.context.inFlight.largeBytes).toBe(lengthOf(padded));
    finishAll(server);
    expect([xids(first), server.context.inFlight.largeBytes]).toEqual([[1, 2, 3], 0]);
  });
});

describe('the throttle of new connections', () => {
  it('closes the connection at its ConnectRequest, without reply, and counts it', () => {
    const options = { ...THROTTLE_OFF, tokens: 2, fillTimeMs: 1_000 };
    const server = new TestServer({}, { throttle: new ConnectionThrottle(options, 0, () => 1) });
    const peers = Array.from({ length: 3 }, () => server.client());
    expect(peers.map((peer) => [peer.closed, peer.received.length > 0])).toEqual([
      [false, true],
      [false, true],
      [true, false],
    ]);
    expect(server.context.counters).toMatchObject({
      connectionsRejected: 1,
      connectionsDropped: 0,
    });
    expect(server.state.sessions.size).toBe(2);
    server.clock.advance(1_000);
    expect(server.client().closed).toBe(false);
  });

  it('distinguishes new sessions from resumed ones', () => {
    const options = { ...THROTTLE_OFF, tokens: 3, fillTimeMs: 1e9, weightEnabled: true };
    const server = new TestServer({}, { throttle: new ConnectionThrottle(options, 0, () => 1) });
    const back = server.network.dial();
    back.send(connectRequest({ high: 1, low: 1 }));
    expect(server.context.throttle.deficit).toBe(2);
    expect(server.client().closed).toBe(true);
  });
});

describe('a connection that ends', () => {
  it('gets the replies to all requests before its closeSession, in order', () => {
    const { server, peers } = serverWith({}, 1);
    const [first] = peers as [InstantPeer];
    server.exchange(first, set(2), get(3), get(4), set(5), get(6), request(7, Op.closeSession));
    finishAll(server);
    expect(xids(first)).toEqual([1, 2, 3, 4, 5, 6, 7]);
    expect(first.closed).toBe(true);
  });

  it('gets no reply after its last one, although outcomes still arrive', () => {
    const { server, peers } = serverWith({}, 1);
    const [first] = peers as [InstantPeer];
    server.exchange(first, set(2), request(3, 999), set(4), set(5));
    first.reading = false;
    finishAll(server);
    first.resumeReading();
    server.clock.settle();
    expect(replies(first).map(({ xid, err }) => [xid, err])).toEqual([
      [1, 0],
      [2, 0],
      [3, Err.unimplemented],
    ]);
    expect([first.closed, server.context.inFlight.requests]).toEqual([true, 0]);
  });

  it('has the handshake timeout to read its last reply', () => {
    const server = new TestServer({ handshakeTimeoutMs: 5_000 });
    const peer = server.client(20_000);
    server.clock.advance(6_000);
    peer.reading = false;
    server.exchange(peer, request(1, Op.closeSession));
    server.clock.advance(4_000);
    expect(peer.closed).toBe(false);
    server.clock.advance(2_000);
    expect(peer.closed).toBe(true);
    expect(server.context.counters.sessionlessExpired).toBe(0);
  });
});

it('a client whose session has expired has the same time to read that reply', () => {
  const server = new TestServer({ handshakeTimeoutMs: 5_000 });
  server.clock.advance(60_500);
  const peer = server.network.dial();
  peer.reading = false;
  peer.send(connectRequest({ high: 1, low: 1 }));
  server.clock.advance(4_000);
  expect(peer.closed).toBe(false);
  server.clock.advance(2_000);
  expect(peer.closed).toBe(true);
});

it('identities may not make commands longer than a record of the log', () => {
  const server = new TestServer({ frameBytesMax: 50_000 });
  const peer = server.client();
  const auth = (user: string): Uint8Array =>
    frame((writer) => {
      writer.i32(Xid.auth);
      writer.i32(Op.auth);
      writer.i32(0);
      writer.ustring('digest');
      writer.ustring(`${user}:secret`);
    });
  server.exchange(peer, auth('a'.repeat(40_000)));
  expect(peer.closed).toBe(false);
  peer.send(concat([auth('b'.repeat(40_000))]));
  server.clock.settle();
  expect(replies(peer).map(({ err }) => err)).toEqual([0, Err.authFailed]);
  expect(peer.closed).toBe(true);
});

it('a client gets no outcome or event while its session may have expired', () => {
  const { server, peers } = serverWith({}, 2);
  const [writer, watcher] = peers as [InstantPeer, InstantPeer];
  server.exchange(watcher, request(1, Op.getData, pathBody('/a', true)));
  server.exchange(writer, set(2));
  // As on a follower that is partitioned from the leader, and whose disk is slow.
  const { replica, clock } = server;
  replica.liveness.setStandalone(false);
  clock.advance(6_000);
  finishAll(server);
  expect([xids(writer), xids(watcher)]).toEqual([[1], [1]]);
  replica.liveness.setStandalone(true);
  clock.settle();
  expect([xids(writer), xids(watcher)]).toEqual([
    [1, 2],
    [1, Xid.notification],
  ]);
});

it('a slow client gets none either, after it has read the earlier output', () => {
  const { server, peers } = serverWith({}, 1);
  const [peer] = peers as [InstantPeer];
  peer.reading = false;
  server.exchange(peer, get(2), set(3));
  const { replica, clock } = server;
  replica.liveness.setStandalone(false);
  clock.advance(6_000);
  finishAll(server);
  peer.resumeReading();
  clock.settle();
  expect(xids(peer)).toEqual([1, 2]);
  replica.liveness.setStandalone(true);
  clock.settle();
  expect(xids(peer)).toEqual([1, 2, 3]);
});
