import { describe, expect, it } from 'vitest';
import { OUTPUT_STALL_MS } from '../../../common/base/limits.ts';
import { Err, Op } from '../../../common/protocol/constants.ts';
import { KeeperPath } from '../../../common/protocol/keeper.ts';
import { encoded } from '../keeper/keeper.test-helper.ts';
import { replies } from '../server.test-helper.ts';
import {
  create,
  family,
  get,
  limitReplies,
  list,
  serverAfter,
  set,
  times,
} from './large-replies.test-helper.ts';

const MIB = 2 ** 20;
const CLIENTS = 16;
const UNREAD_BYTES_MAX = 4 * MIB;
const WRITE = set('/');

const multiRead = (count: number, type: number, path: string) =>
  encoded(Op.multiRead, Array(count).fill({ type, request: { path, watch: false } }));
const VALUES = multiRead(200, Op.getData, '/small');

function start(...writes: Uint8Array[]) {
  const server = serverAfter(create('/small', 'x'.repeat(10_000)), ...writes);
  limitReplies(server, UNREAD_BYTES_MAX);
  return server;
}

/** All clients send their requests while the log is busy. Returns the peak of unread output. */
function burst(
  server: ReturnType<typeof start>,
  readsOf: (client: number) => Uint8Array[],
  withinMs = 0,
) {
  // These clients send no pings.
  const peers = times(CLIENTS, () => server.client(40_000));
  server.log.automatic = false;
  let peakBytes = 0;
  const sent = peers.map((peer, client) => {
    const { write } = peer.stream;
    peer.stream.write = (bytes) => {
      peakBytes = Math.max(peakBytes, server.context.replyMemory.bytes);
      return write.call(peer.stream, bytes);
    };
    const requests = [...readsOf(client), WRITE];
    server.exchange(peer, ...requests);
    return requests;
  });
  server.log.automatic = true;
  server.log.finish();
  server.clock.settle();
  server.clock.advance(withinMs);
  expect(peers.map((peer) => replies(peer).map(({ err }) => err))).toEqual(
    sent.map((requests) => requests.map(() => Err.ok)),
  );
  return peakBytes;
}

describe('clients that each send large reads between two writes are all answered', () => {
  it.each([
    ['a multiRead of values', [WRITE, VALUES]],
    ['a multiRead of lists', [WRITE, multiRead(100, Op.getChildren, '/wide')]],
    ["Keeper's multiRead", [get(KeeperPath.featureFlags), WRITE, VALUES]],
    ['values that are copied', [WRITE, ...times(60, () => get('/medium'))]],
  ])('with bounded memory: %s', (_, requests) => {
    const server = start(create('/medium', 'x'.repeat(30_000)), ...family('/wide', 200, 100));
    expect(burst(server, () => requests)).toBeLessThan(2 * UNREAD_BYTES_MAX);
  });

  it('for values that are shared', () => {
    const server = start(...times(2 * CLIENTS, (i) => create(`/${i}`, 'x'.repeat(700_000))));
    burst(server, (client) => [WRITE, get(`/${client}`), get(`/${CLIENTS + client}`)]);
  });

  it('for listings', () => {
    const server = start(...family('/wide', 3_000, 28));
    burst(server, () => [WRITE, ...times(20, () => list('/wide'))]);
  });

  it('if the replies are large only together with the unread output', () => {
    const half = multiRead(70, Op.getData, '/small');
    burst(start(), () => [WRITE, half, WRITE, half, WRITE, half]);
  });

  it('while stalled clients hold all memory for replies', () => {
    const server = start();
    for (const stalled of times(6, () => server.client())) {
      stalled.reading = false;
      server.exchange(stalled, VALUES);
    }
    expect(server.context.replyMemory.bytes).toBeGreaterThan(UNREAD_BYTES_MAX);
    burst(server, () => [WRITE, VALUES], 4 * OUTPUT_STALL_MS);
  });
});

describe('a write behind large reads', () => {
  /** The writes that reach the log before the first is applied. */
  function submitted(server: ReturnType<typeof start>, clients: number) {
    const peers = times(clients, () => server.client());
    server.log.automatic = false;
    for (const peer of peers) server.exchange(peer, WRITE, VALUES, WRITE);
    const counts = [...server.context.connections].map(({ pending }) => pending);
    const writes = counts.slice(-clients).map(({ count, requests }) => count - requests);
    server.log.automatic = true;
    server.log.finish();
    server.clock.settle();
    return writes;
  }

  it('shares an fsync with the earlier write while the server has memory for the replies', () => {
    const server = start();
    // Half of the memory holds one reply of 2 MB. It is free again after each round.
    for (let round = 0; round < 2; round++) expect(submitted(server, 3)).toEqual([2, 1, 1]);
  });
});

it('reads between two writes are answered although other clients have since filled the memory', () => {
  const server = start();
  const [peer, ...others] = times(7, () => server.client());
  const requests = [WRITE, VALUES, get('/'), get('/small'), WRITE];
  server.log.automatic = false;
  server.exchange(peer, ...requests);
  for (const other of others) {
    other.reading = false;
    server.exchange(other, VALUES);
  }
  expect(server.context.replyMemory.bytes).toBeGreaterThan(UNREAD_BYTES_MAX);
  server.log.automatic = true;
  server.log.finish();
  server.clock.settle();
  expect(replies(peer).map(({ err }) => err)).toEqual(requests.map(() => Err.ok));
});
