import { expect, it } from 'vitest';
import type { InstantPeer } from '../../../common/io/memory/instant-network.ts';
import { Err, Op } from '../../../common/protocol/constants.ts';
import type { PathEntry } from '../../../common/protocol/policy.ts';
import { createRequest, encoded } from '../keeper/keeper.test-helper.ts';
import { createBody, request, setBody } from '../server.test-helper.ts';
import { A, answers, B, PING, READ, Shared, times } from './shared.test-helper.ts';
import { pathUsage } from './usage.ts';

const HOUR_MS = 3_600_000;
const ITEM = request(1, Op.create, createBody('/n/item-', '', 2));
const create = (path: string, data = '') => request(1, Op.create, createBody(path, data));
const remove = (path: string) => encoded(Op.delete, { path, version: -1 });
const item = (i: number) => `/n/item-${String(i).padStart(10, '0')}`;

class Braked extends Shared {
  constructor(entry: PathEntry) {
    super({});
    this.apply({}, { '/n': entry });
  }

  get usage() {
    return pathUsage(this.state.tree, '/n');
  }

  /** The peers ping meanwhile. */
  pass(ms: number, ...peers: InstantPeer[]): void {
    for (let left = ms; left > 0; left -= 5_000) {
      for (const peer of peers) peer.send(PING);
      this.clock.advance(Math.min(left, 5_000));
    }
  }

  /** A connection that has sent `count` creates at once. */
  runaway(count: number, address = A): InstantPeer {
    const peer = this.open(address, { timeoutMs: 20_000 });
    this.exchange(peer, times(count, ITEM));
    return peer;
  }
}

it('makes the rest last an hour, refuses nothing before, and keeps the limit exact', () => {
  const server = new Braked({ znodes: 100, slowFrom: 0.8 });
  const peer = server.runaway(105);
  expect(server.usage.znodes).toBe(85);
  server.pass(HOUR_MS, peer);
  expect(server.usage.znodes).toBe(93);
  server.pass(HOUR_MS, peer);
  const errors = answers(peer).map(({ err }) => err);
  expect(errors).toEqual([...Array(99).fill(Err.ok), ...Array(6).fill(Err.quotaExceeded)]);
  expect(server.context.accounts.throttles.all[0]?.delayedRequests).toBe(15);
});

it('lets other connections lock, write markers and delete while a runaway writer waits', () => {
  const server = new Braked({ znodes: 1_000, slowFrom: 0.8 });
  const runaway = server.runaway(2_000);
  const held = answers(runaway).length;
  const other = server.open(A);
  for (let i = 0; i < 50; i++) server.exchange(other, create('/n/lock'), remove('/n/lock'));
  server.exchange(other, create('/n/marker'), remove(item(0)), remove('/n/marker'));
  server.clock.advance(500);
  expect(answers(other).map(({ err }) => err)).toEqual(Array(103).fill(Err.ok));
  expect(answers(runaway)).toHaveLength(held);
  expect(server.context.policyMonitor.current).toEqual([
    expect.objectContaining({ tenant: 'a', entry: '/n', reason: 'slowFrom' }),
  ]);
});

it.each([
  ['as the subtree passes its threshold', 0, 1],
  ['later', 60_000, 8],
])('after writes that overshoot the allowance %s, a lock waits for its turn', (_, ms, turns) => {
  const server = new Braked({ znodes: 1_000, slowFrom: 0.8 });
  const runaway = server.runaway(2_000);
  server.pass(ms, runaway);
  // Like the writes of another server, these are not judged here.
  while (server.usage.znodes < 830) server.operate(ITEM);
  const other = server.open(A, { timeoutMs: 20_000 });
  server.exchange(other, create('/n/lock'));
  let waited = 0;
  // The allowance rises by one znode in 22.2 s.
  for (; answers(other).length === 0; waited++) server.pass(25_000, other, runaway);
  expect(waited).toBe(turns);
});

/** One session for each write, until one has to wait. Returns how many were answered. */
function oneWriteEach(server: Braked, frame: Uint8Array): number {
  for (let i = 0; i < 100; i++) {
    const peer = server.open(A, { timeoutMs: 20_000 });
    server.exchange(peer, frame, request(2, Op.closeSession));
    server.clock.advance(1);
    if (answers(peer).length === 0) return i;
  }
  return 100;
}

it('keeps the reserve from a runaway writer that opens a session for each write', () => {
  const server = new Braked({ znodes: 1_000, slowFrom: 0.8 });
  const older = server.use(A);
  server.clock.advance(1);
  server.runaway(799);
  expect(oneWriteEach(server, ITEM)).toBeLessThan(13);
  for (const peer of [older, server.open(B)]) {
    const before = answers(peer).length;
    server.exchange(peer, create('/n/lock'), remove('/n/lock'));
    expect(answers(peer).slice(before)).toMatchObject([{ err: Err.ok }, { err: Err.ok }]);
  }
});

it('holds neither ephemeral znodes nor one runaway session against later sessions', () => {
  const server = new Braked({ znodes: 1_000, slowFrom: 0.8 });
  server.runaway(2_000).hangUp();
  server.clock.advance(1);
  expect(oneWriteEach(server, request(1, Op.create, createBody('/n/lock-', '', 3)))).toBe(100);
});

it('refunds a delete to its own connection, even if that has grown much', () => {
  const server = new Braked({ znodes: 1_000, slowFrom: 0.8 });
  const heavy = server.runaway(850);
  server.pass(1_000_000, heavy);
  const waiting = server.runaway(100);
  for (let i = 0; i < 30; i++) server.exchange(heavy, remove(item(i)));
  server.clock.advance(500);
  server.exchange(heavy, times(30, ITEM));
  expect(answers(heavy)).toHaveLength(910);
  // It gets its half of the burst, and none of the freed room.
  expect(answers(waiting)).toHaveLength(10);
});

it('serves the connection that has grown least first', () => {
  const server = new Braked({ znodes: 1_000, slowFrom: 0.8 });
  const first = server.runaway(2_000);
  server.pass(600_000, first);
  const second = server.runaway(2_000, B);
  const before = [first, second].map((peer) => answers(peer).length);
  server.pass(300_000, first, second);
  expect(answers(first)).toHaveLength(before[0] as number);
  expect(answers(second).length).toBeGreaterThan(before[1] as number);
});

it('holds the requests behind a delayed write, and remembers a session that reconnects', () => {
  const server = new Braked({ znodes: 100, slowFrom: 0.8 });
  const peer = server.runaway(84);
  server.exchange(peer, ITEM, READ);
  expect(answers(peer)).toHaveLength(84);
  const resumed = server.resume(peer);
  expect(server.exchange(resumed, ITEM)).toHaveLength(0);
  server.apply({}, { '/n': { znodes: 100, slowFrom: 0.8 } });
  expect(answers(resumed)).toHaveLength(0);
  server.apply({}, { '/n': { znodes: 200, slowFrom: 0.8 } });
  expect(answers(resumed)).toHaveLength(1);
});

it('delays no write without net growth', () => {
  const server = new Braked({ znodes: 100, slowFrom: 0.8 });
  const peer = server.runaway(84);
  const swap = encoded(Op.multi, [
    { type: Op.create, request: createRequest('/n/marker') },
    { type: Op.delete, request: { path: item(0), version: -1 } },
  ]);
  const set = request(1, Op.setData, setBody(item(1), 'data'));
  server.exchange(peer, swap, set, create(item(1)), create('/n/no/parent'), create('/elsewhere'));
  const errors = answers(peer).map(({ err }) => err);
  expect(errors.slice(84)).toEqual([Err.ok, Err.ok, Err.nodeExists, Err.noNode, Err.ok]);
});

it('saves up for a write that is larger than the burst', () => {
  const server = new Braked({ bytes: 400_000, slowFrom: 0.5 });
  const peer = server.open(A, { timeoutMs: 20_000 });
  server.exchange(peer, create('/n/a', 'x'.repeat(199_000)), create('/n/b', 'x'.repeat(50_000)));
  server.pass(600_000, peer);
  expect(answers(peer)).toHaveLength(1);
  server.pass(100_000, peer);
  expect(answers(peer)).toMatchObject([{ err: Err.ok }, { err: Err.ok }]);
});

it('only counts in a dry run', () => {
  const server = new Braked({ znodes: 100, slowFrom: 0.8, dryRun: true });
  expect(answers(server.runaway(95))).toHaveLength(95);
  expect(server.context.policyMonitor.current).toEqual([
    expect.objectContaining({ reason: 'slowFrom', isDryRun: true }),
  ]);
});
