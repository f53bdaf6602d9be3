import { describe, expect, it } from 'vitest';
import { Reader } from '../base/reader.ts';
import { Op } from '../protocol/constants.ts';
import type { AttachedClient } from '../replica/sessions/attachment.ts';
import {
  connectRequest,
  createBody,
  pathBody,
  replies,
  request,
  setBody,
} from './server.test-helper.ts';
import { concat, TestServer } from './test-server.test-helper.ts';

/** A server whose barriers the test completes, as if a remote leader had to be asked. */
function serverWithBarriers() {
  const server = new TestServer();
  const peer = server.client();
  const { readIndexes } = server.replica;
  const barriers: AttachedClient[] = readIndexes.gathering;
  // Set only now, because a standalone server becomes leader without an election.
  Object.defineProperty(server.replica.paxos, 'isAlone', { value: false });
  readIndexes.takeIndexRequest = () => null;
  return { server, peer, barriers };
}

describe('requests after a sync', () => {
  it('are answered in order, each from the state at its position, if the leader is slow', () => {
    const { server, peer, barriers } = serverWithBarriers();
    server.exchange(peer, request(1, Op.create, createBody('/a', 'old')));
    peer.send(
      concat([
        request(2, Op.sync, pathBody('/a')),
        request(3, Op.getData, pathBody('/a', false)),
        request(4, Op.setData, setBody('/a', 'new')),
        request(5, Op.getData, pathBody('/a', false)),
      ]),
    );
    server.clock.settle();
    expect(replies(peer).map(({ xid }) => xid)).toEqual([1]);
    barriers.shift()?.onBarrier();
    server.clock.settle();
    const told = replies(peer).slice(1);
    const dataOf = (body: Uint8Array): string | null => new Reader(body).ustring();
    expect(told.map(({ xid }) => xid)).toEqual([2, 3, 4, 5]);
    expect([1, 3].map((i) => dataOf(told[i]?.body as Uint8Array))).toEqual(['old', 'new']);
  });

  it('wait for each of several barriers', () => {
    const { server, peer, barriers } = serverWithBarriers();
    const [one, two] = [request(1, Op.sync, pathBody('/')), request(2, Op.sync, pathBody('/'))];
    peer.send(concat([one, two, request(3, Op.create, createBody('/b', ''))]));
    server.clock.settle();
    barriers.shift()?.onBarrier();
    server.clock.settle();
    expect(replies(peer).map(({ xid }) => xid)).toEqual([1]);
    barriers.shift()?.onBarrier();
    server.clock.settle();
    expect(replies(peer).map(({ xid }) => xid)).toEqual([1, 2, 3]);
  });
});

describe('a delayed read', () => {
  const get = (xid: number) => request(xid, Op.getData, pathBody('/a', false));

  function serverWithDelay(data = '') {
    const server = new TestServer({ frameBytesMax: 1_000_000 });
    const peer = server.client();
    peer.send(request(1, Op.create, createBody('/a', data)));
    server.clock.settle();
    const delayed: AttachedClient[] = [];
    server.replica.delayRead = (client) =>
      delayed.push(client) === 1 && server.replica.readDelay.begin(client, Infinity, Infinity);
    return { server, peer, delayed };
  }

  it('keeps back-pressure and order for the requests after it', () => {
    const { server, peer, delayed } = serverWithDelay('x'.repeat(600_000));
    const xids = [2, 3, 4, 5, 6, 7, 8, 9];
    peer.reading = false;
    server.exchange(peer, ...xids.map(get), request(10, Op.setData, setBody('/a', '')));
    delayed[0]?.onBarrier();
    server.clock.settle();
    expect([...server.context.connections][0]?.heldBytes).toBeLessThan(2_000_000);
    peer.resumeReading();
    server.clock.settle();
    expect(replies(peer).map(({ xid }) => xid)).toEqual([1, ...xids, 10]);
    expect(replies(peer).filter(({ body }) => body.length > 600_000)).toHaveLength(xids.length);
  });

  it('does not undo later activity of its session on another server', () => {
    const { server, peer, delayed } = serverWithDelay();
    server.exchange(peer, get(2));
    server.clock.advance(20);
    const leases = [...server.replica.expiry.values()];
    const nowMs = server.clock.monotonicMs();
    for (const lease of leases) lease.heardMs = nowMs;
    delayed[0]?.onBarrier();
    expect(leases.map(({ heardMs }) => heardMs)).toEqual([nowMs]);
  });

  it('is not overtaken by a rejection in a read-only session', () => {
    const { server } = serverWithDelay();
    server.readOnly = true;
    const peer = server.network.dial();
    peer.send(connectRequest({ readOnly: true }));
    const answers = server.exchange(peer, get(1), request(2, Op.sync, pathBody('/')));
    expect(answers.map(({ xid }) => xid)).toEqual([1, 2]);
  });
});
