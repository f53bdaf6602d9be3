// Clients that are neither prompt nor stalled: they share a link, and take a few bytes at a time.
import { describe, expect, it } from 'vitest';
import { OUTPUT_STALL_MS } from '../../../common/base/limits.ts';
import { Op, Xid } from '../../../common/protocol/constants.ts';
import { encoded } from '../keeper/keeper.test-helper.ts';
import { replies, request } from '../server.test-helper.ts';
import type { TestServer } from '../test-server.test-helper.ts';
import { ChildListCache } from './child-lists.ts';
import {
  create,
  family,
  get,
  limitReplies,
  list,
  remove,
  serverAfter,
  set,
  times,
} from './large-replies.test-helper.ts';

const LIMIT = 4 * 2 ** 20;
const STEP_MS = 100;
const text = (kilobytes: number) => 'x'.repeat(kilobytes * 1_000);
const copying = (kilobytes: number) =>
  encoded(
    Op.multiRead,
    times(kilobytes / 10, () => ({ type: Op.getData, request: { path: '/a', watch: false } })),
  );

/** A client whose socket is always full: a write ends when the link has carried all of it. */
class SlowReader {
  readonly peer;
  queuedBytes = 0;

  constructor(server: TestServer, timeoutMs: number) {
    this.peer = server.client(timeoutMs);
    const { stream } = this.peer;
    const { write } = stream;
    this.peer.reading = false;
    stream.write = (bytes) => {
      this.queuedBytes += bytes.length;
      return write(bytes);
    };
    stream.writev = (parts) => stream.write(Buffer.concat(parts));
    stream.queuedBytes = () => this.queuedBytes;
  }

  take(bytes: number): void {
    this.queuedBytes = Math.max(this.queuedBytes - bytes, 0);
    if (this.queuedBytes > 0) return;
    this.peer.resumeReading();
    this.peer.reading = false;
  }
}

function start(...writes: Uint8Array[]) {
  const server = serverAfter(create('/a', text(10)), ...writes);
  Object.assign(server.context.limits, { maxSessionTimeoutMs: 600_000 });
  const memory = limitReplies(server, LIMIT);
  const readers: SlowReader[] = [];
  const link = {
    peakBytes: 0,
    connect(requests: Uint8Array[], timeoutMs = 600_000) {
      const reader = new SlowReader(server, timeoutMs);
      readers.push(reader);
      server.exchange(reader.peer, ...requests);
      return reader.peer;
    },
    /** The clients that have output share the rate equally. */
    run(ms: number, kilobytesPerSecond: number, eachStep = () => {}) {
      for (let left = ms; left > 0; left -= STEP_MS) {
        const busy = readers.filter(({ queuedBytes, peer }) => queuedBytes > 0 && !peer.closed);
        for (const reader of busy) reader.take((kilobytesPerSecond * STEP_MS) / busy.length);
        server.clock.advance(STEP_MS);
        eachStep();
        link.peakBytes = Math.max(link.peakBytes, memory.bytes);
      }
    },
  };
  return { server, memory, link, local: server.client(600_000) };
}

const countsOf = (peers) => peers.map((peer) => (peer.closed ? 'closed' : replies(peer).length));

describe('reads keep the pace of their own socket', () => {
  it('so a crowd that loads small values leaves memory to others', () => {
    const { server, link, local } = start();
    const reads = times(100, () => get('/a'));
    const peers = times(30, () => link.connect(reads));
    expect(server.context.inFlight.requests).toBeLessThanOrEqual(peers.length);
    expect(server.exchange(local, copying(500))).toHaveLength(1);
    link.run(120_000, 500);
    expect(countsOf(peers)).toEqual(times(30, () => 100));
    expect(link.peakBytes).toBeLessThan(0.8 * LIMIT);
  });

  it('and small replies never wait for the memory that others hold', () => {
    const { server, link, local } = start();
    times(10, () => link.connect([copying(1_500)]));
    expect(server.exchange(local, ...times(50, () => get('/a')))).toHaveLength(50);
  });

  it('while pings overtake them', () => {
    const { server, link } = start();
    times(3, () => link.connect([copying(1_500)]));
    const peer = link.connect([get('/a')], 4_000);
    server.exchange(peer, ...times(20, () => get('/a')), request(Xid.ping, Op.ping));
    server.clock.advance(500);
    link.run(1_500, 4_000);
    const xids = replies(peer).map(({ xid }) => xid);
    expect([xids.length, xids.indexOf(Xid.ping) < 10]).toEqual([22, true]);
  });

  it.each([0, 3])('and run beside an endless flow of events, and %i large replies', (large) => {
    const path = `/${text(40)}`;
    const { server, link, local } = start(create(path));
    for (const other of times(large, () => server.client())) {
      other.reading = false;
      server.exchange(other, copying(1_500));
    }
    const peer = link.connect([encoded(Op.addWatch, { path: '/', mode: 1 })]);
    const write = () => server.exchange(local, set(path));
    link.run(300, 350, write);
    server.exchange(peer, get('/a'));
    link.run(2_000, 350, write);
    expect(replies(peer).map(({ xid }) => xid)).toContain(3);
  });
});

describe('a client that takes a few bytes each second', () => {
  it('is not disconnected for the clients that wait, unlike one that takes none', () => {
    const { server, link, local } = start();
    const slow = times(3, () => link.connect([copying(1_500)]));
    server.exchange(local, copying(1_000));
    link.run(5 * OUTPUT_STALL_MS, 1);
    expect(countsOf([...slow, local])).toEqual([0, 0, 0, 0]);
    link.run(OUTPUT_STALL_MS + 1_000, 0);
    expect(countsOf([...slow, local])).toEqual(['closed', 0, 0, 1]);
  });

  it.each([
    ['small', get('/a')],
    ['large', get('/large')],
  ])('keeps its session while its pings wait behind reads of %s values', (_, read) => {
    const { link } = start(create('/large', text(900)));
    const reads = times(400, () => read);
    const peer = link.connect(reads, 4_000);
    link.run(20_000, 1);
    expect([peer.paused, peer.closed]).toEqual([true, false]);
    link.run(6_000, 0);
    expect(peer.closed).toBe(true);
  });
});

describe('200 slow readers of 100 large values', () => {
  const KILOBYTES = 150;
  const paths = times(100, (i) => `/v${i}`);

  function crowd() {
    const started = start(...paths.map((path) => create(path, text(KILOBYTES))));
    const peers = times(200, (i) => started.link.connect([get(paths[i % 100])]));
    started.link.run(1_000, 100);
    return { ...started, peers };
  }

  it('take no memory, and delay no other read', () => {
    const { server, memory, local } = crowd();
    expect(memory.bytes).toBe(0);
    expect(server.exchange(local, get('/v0'), copying(3_000))).toHaveLength(2);
  });

  it.each([
    ['overwritten', (path: string) => set(path, text(KILOBYTES))],
    ['deleted', remove],
  ])('are disconnected only as the bound requires if all are %s at once', (_, write) => {
    const { server, memory, link, local, peers } = crowd();
    expect(server.exchange(local, ...paths.map(write))).toHaveLength(100);
    const kept = Math.floor((2 * LIMIT) / (KILOBYTES * 1_000)) + 1;
    expect(memory.bytes).toBe(kept * KILOBYTES * 1_000);
    link.run(2_000, 20_000);
    expect(countsOf(peers).sort()).toEqual([
      ...times(2 * kept, () => 1),
      ...times(200 - 2 * kept, () => 'closed'),
    ]);
    expect(memory.bytes).toBe(0);
    expect(server.warnings.length).toBeGreaterThan(0);
    for (const { message } of server.warnings) expect(message).toContain('since been replaced');
  });
});

it('slow clients that each read a large value and then delete it all get their value', () => {
  const paths = times(40, (i) => `/q${i}`);
  const { link } = start(...paths.map((path) => create(path, text(500))));
  const peers = paths.map((path) => link.connect([get(path), remove(path)], 4_000));
  link.run(30_000, 1_000, () => {
    for (const peer of peers) if (!peer.paused) peer.send(request(Xid.ping, Op.ping));
  });
  const answersOf = (peer) => replies(peer).filter(({ xid }) => xid !== Xid.ping).length;
  expect(peers.map((peer) => !peer.closed && answersOf(peer))).toEqual(times(40, () => 2));
});

it.each([
  ['a larger read', [copying(2_000)]],
  ['a read whose later requests pause the input', [copying(500), set('/a', text(10))]],
])('%s is served soon, although a crowd keeps the memory full', (_, requests) => {
  const { server, link, local } = start();
  times(16, () => link.connect(times(30, () => copying(500))));
  link.run(1_000, 3_000);
  server.exchange(local, ...requests);
  link.run(5_000, 3_000);
  expect(countsOf([local])).toEqual([requests.length]);
});

it('reads that pass the waiting ones do not starve them', () => {
  const { server, link, local } = start(create('/large', text(900)));
  link.connect([get('/large')]);
  times(75, () => link.connect(times(20, () => copying(100))));
  link.run(1_000, 3_000);
  server.exchange(local, copying(200));
  link.run(5_000, 3_000);
  expect(countsOf([local])).toEqual([1]);
});

it.each([
  ['a write', [get('/0'), set('/a')]],
  ['more reads', [get('/0'), get('/1'), get('/2')]],
])('pings are answered, and keep the session, while %s must wait for the socket', (_, requests) => {
  const { server, link } = start(...times(3, (i) => create(`/${i}`, text(900))));
  for (const path of ['/1', '/2']) link.connect([get(path)]);
  const peer = link.connect(requests, 4_000);
  for (let i = 0; i < 10; i++) {
    server.exchange(peer, request(Xid.ping, Op.ping));
    server.clock.advance(1_000);
  }
  link.run(2_000, 20_000);
  const xids = replies(peer).map(({ xid }) => xid);
  expect([xids.length, xids.at(-1)]).toEqual([10 + requests.length, expect.toBeOneOf([2, 3])]);
});

describe('slow readers that each get another version wait, and are not disconnected', () => {
  it.each([
    ['a value', [create('/n', text(500))], get('/n'), () => set('/n', text(500))],
    ['a list', family('/n', 100, 5_000), list('/n'), (i: number) => create(`/n/${i}`)],
  ])('%s', (_, writes, read, change) => {
    const { server, link, local } = start(...writes);
    const peers = times(40, (i) => {
      server.exchange(local, change(i));
      return link.connect([read]);
    });
    expect(server.exchange(local, get('/a'))).toHaveLength(41);
    link.run(15_000, 5_000);
    expect(countsOf(peers)).toEqual(times(40, () => 1));
  });

  it.each([
    ['that the cache evicts', 1_200_000],
    ['that are too long for the cache', 100_000],
  ])('lists %s', (_, cacheBytes) => {
    const { server, memory, link } = start(...times(24, (i) => family(`/${i}`, 50, 10_000)).flat());
    Object.assign(server.context, { childLists: new ChildListCache(server.state, cacheBytes) });
    const peers = times(24, (i) => link.connect([list(`/${i}`)]));
    expect(memory.bytes).toBeGreaterThan(LIMIT / 2);
    link.run(15_000, 5_000);
    expect(countsOf(peers)).toEqual(times(24, () => 1));
  });
});

it('stalled readers of a changing list delay a later reader by one stall, however many they are', () => {
  const { server, link, local } = start(...family('/n', 100, 5_000));
  for (let i = 0; i < 100; i++) {
    server.exchange(local, create(`/n/${i}`));
    link.connect([list('/n')]);
  }
  const reader = server.client();
  server.exchange(reader, list('/n'));
  link.run(OUTPUT_STALL_MS + 1_000, 0);
  expect(countsOf([reader])).toEqual([1]);
});
