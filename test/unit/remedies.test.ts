// Follows the logged remedies that add memory or change the client. test/health/limits.mjs follows
// those that name a setting.

import { expect, it } from 'vitest';
import {
  ACLS_BYTES_MAX,
  GUARD_CLIENT_SHARE,
  GUARDS_MAX,
  LARGE_READ_HOLD_MS,
  TRACE_CONTEXT_BYTES_MAX,
} from '../../src/common/base/limits.ts';
import { memoryBudget } from '../../src/common/base/memory-budget.ts';
import type { InstantPeer } from '../../src/common/io/memory/instant-network.ts';
import {
  AdjustFlag,
  OP_ADJUST_SUBSCRIPTION,
  OP_SUBSCRIBE,
  Scope,
  SubscribeFlag,
} from '../../src/common/protocol/changes.ts';
import { CreateMode, Err, Op, Xid } from '../../src/common/protocol/constants.ts';
import { GuardAction } from '../../src/common/protocol/exact.ts';
import { KeeperPath } from '../../src/common/protocol/keeper.ts';
import {
  createRequest,
  encoded,
  keeperConnectRequest,
  reframe,
  Session,
  TRACE,
} from '../../src/server/port/keeper/keeper.test-helper.ts';
import {
  create,
  family,
  get,
  limitReplies,
  set,
  times,
} from '../../src/server/port/output/large-replies.test-helper.ts';
import { request } from '../../src/server/port/server.test-helper.ts';
import { TestServer } from '../../src/server/port/test-server.test-helper.ts';

const MIB = 2 ** 20;
const MEGABYTE = 'x'.repeat(1_000_000);

/** /a has one megabyte. */
function start(memoryMib = 512) {
  const memory = memoryBudget({ heapBytes: Number.POSITIVE_INFINITY, totalBytes: memoryMib * MIB });
  const server = new TestServer({ memory, frameBytesMax: 2 * MIB });
  limitReplies(server, memory.unreadBytes);
  const zk = new Session(server);
  zk.create('/a', { data: MEGABYTE });
  return { server, zk };
}

function expectRemedy({ warnings }: TestServer, remedy: RegExp): void {
  expect(warnings.map(({ message, reason = '' }) => `${message} ${reason}`).join('\n')).toMatch(
    remedy,
  );
}

/** The error of the next reply, whose body is not kept. */
function errorOf(server: TestServer, peer: InstantPeer, frame: Uint8Array): number | undefined {
  let error: number | undefined;
  peer.stream.write = (bytes) => {
    error ??= Buffer.from(bytes.subarray(0, 20)).readInt32BE(16);
    return true;
  };
  peer.send(frame);
  server.clock.settle();
  return error;
}

const reads = (count: number, path = '/a') =>
  encoded(Op.multiRead, Array(count).fill({ type: Op.getData, request: { path, watch: false } }));
const login = (user: string) =>
  request(Xid.auth, Op.auth, (writer) => {
    writer.i32(0);
    writer.ustring('digest');
    writer.ustring(`${user}:secret`);
  });
const useKeeper = (zk: Session) =>
  zk.call(Op.getData, { path: KeeperPath.featureFlags, watch: false });

interface Load {
  readonly name: string;
  readonly memoryMib: readonly [refused: number, served: number];
  /** Prepares the tree, and returns the request. */
  prepare(zk: Session): Uint8Array;
}

const LOADS: Load[] = [
  { name: 'a multiRead just below 64 MiB', memoryMib: [512, 1_024], prepare: () => reads(67) },
  {
    name: "a long request of Keeper's",
    memoryMib: [64, 128],
    prepare(zk) {
      useKeeper(zk);
      return reads(3, `/${MEGABYTE}`);
    },
  },
  {
    name: "a long reply of Keeper's",
    memoryMib: [512, 1_024],
    prepare(zk) {
      useKeeper(zk);
      return reads(70);
    },
  },
];

it.each(LOADS)('$name is served with more memory', ({ memoryMib, prepare }) => {
  const [small, large] = memoryMib.map((mib) => {
    const { server, zk } = start(mib);
    return { server, error: errorOf(server, zk.peer, prepare(zk)) };
  });
  expect([small.error === Err.ok, large.error]).toEqual([false, Err.ok]);
  expectRemedy(small.server, /rejected.*; .*add memory/);
});

it('getEphemerals above 64 MiB is served with more memory', () => {
  const { server, zk } = start(1_024);
  zk.create(`/${MEGABYTE}`);
  for (let i = 0; i < 68; i++) zk.create(`/${MEGABYTE}/${i}`, { flags: CreateMode.ephemeral });
  const read = encoded(Op.getEphemerals, { prefixPath: '/' });
  expect(errorOf(server, zk.peer, read)).toBe(Err.marshallingError);
  expectRemedy(server, /no memory for its reply; .*add memory/);
  const { replyBytesMax } = start(2_048).server.context.replyMemory;
  Object.assign(server.context.replyMemory, { replyBytesMax });
  expect(errorOf(server, zk.peer, read)).toBe(Err.ok);
});

it('a multiRead waits for the memory that others hold until the end of their replies', () => {
  const { server, zk } = start();
  const slow = times(2, () => server.client());
  for (const peer of slow) {
    let readBytes = 0;
    peer.stream.write = (bytes) => {
      readBytes += bytes.length;
      return readBytes < 29_500_000;
    };
    server.exchange(peer, reads(30));
  }
  const errors: number[] = [];
  zk.peer.stream.write = (bytes) =>
    errors.push(Buffer.from(bytes.subarray(0, 20)).readInt32BE(16)) > 0;
  zk.peer.send(reads(30));
  server.clock.settle();
  expect(errors).toEqual([]);
  for (const peer of slow) peer.hangUp();
  server.clock.settle();
  expect([errors[0], server.context.replyMemory.bytes]).toEqual([Err.ok, 0]);
});

it('a client with over 128 MiB of unread replies stays connected with more memory', () => {
  const [small, large] = [512, 1_024].map((mib) => {
    const { server, zk } = start(mib);
    zk.peer.reading = false;
    const outgrown = times(5, () => reads(28, '/b'));
    server.exchange(zk.peer, create('/b', MEGABYTE), ...outgrown, create('/c'));
    return { server, isClosed: zk.peer.closed };
  });
  expect([small.isClosed, large.isClosed]).toEqual([true, false]);
  expectRemedy(small.server, /output buffer limit.*add memory/);
});

it('the replies to reads that a write follows are limited for all clients together', () => {
  const { server } = start(512);
  const peers = times(8, () => server.client());
  const value = 'x'.repeat(30_000);
  server.log.automatic = false;
  for (const [i, peer] of peers.entries()) {
    peer.reading = false;
    server.exchange(peer, create(`/${i}`, value), reads(500, `/${i}`), set('/', ''));
  }
  server.log.automatic = true;
  server.log.finish();
  server.clock.settle();
  // Twice the limit of 32 MiB, and the reply that exceeds it.
  expect(peers.filter(({ closed }) => !closed)).toHaveLength(5);
  expectRemedy(server, /a write follows.*send the write after the replies/);
});

it('one connection may have over a million watches', () => {
  const { server, zk } = start(2_048);
  for (let part = 0; part < 10; part++) {
    const existWatches = times(100_001, (i) => `/${part}-${i}`);
    const watches = { relativeZxid: 0, dataWatches: [], existWatches, childWatches: [] };
    expect(zk.call(Op.setWatches, watches).err).toBe(Err.ok);
  }
  expect(zk.call(Op.exists, { path: '/a', watch: true }).err).toBe(Err.ok);
  expect(server.replica.watches.count).toBe(1_000_011);
});

it("a client that was closed for another's watches stays connected with more memory", () => {
  const [small, large] = [64, 128].map((mib) => {
    const { server, zk } = start(mib);
    const restore = (session: Session, name: string, part: number) => {
      const existWatches = times(10, (i) => `/${name}${part}-${i}`.padEnd(10_000, 'x'));
      const watches = { relativeZxid: 0, dataWatches: [], existWatches, childWatches: [] };
      expect(session.call(Op.setWatches, watches).err).toBe(Err.ok);
    };
    const other = new Session(server);
    for (let i = 0; i < 75; i++) restore(zk, 'many', i);
    for (let i = 0; i < 30; i++) restore(other, 'few', i);
    return { server, isClosed: zk.peer.closed };
  });
  expect([small.isClosed, large.isClosed]).toEqual([true, false]);
  expectRemedy(small.server, /another client's need; .*add memory/);
});

it("a slow read of Keeper's keeps no other waiting with more memory", () => {
  const [small, large] = [128, 256].map((mib) => {
    const { server } = start(mib);
    const read = reads(3, `/${MEGABYTE}`);
    const [slow] = [read.subarray(0, 100), read].map((bytes) => {
      const peer = server.client(2 * LARGE_READ_HOLD_MS);
      server.exchange(peer, get(KeeperPath.featureFlags));
      server.exchange(peer, bytes);
      return peer;
    });
    server.clock.advance(LARGE_READ_HOLD_MS + 2_000);
    return { server, isClosed: slow.closed };
  });
  expect([small.isClosed, large.isClosed]).toEqual([true, false]);
  expectRemedy(small.server, /kept other large reads waiting; .*add memory/);
});

it('identities that are too long together fit on two connections', () => {
  const { server, zk } = start();
  const logins = ['a', 'b'].map((letter) => login(letter.repeat(40_000)));
  expect(logins.map((one) => errorOf(server, zk.peer, one))).toEqual([Err.ok, Err.authFailed]);
  expectRemedy(server, /several connections/);
  expect(logins.map((one) => errorOf(server, server.client(), one))).toEqual([Err.ok, Err.ok]);
});

it('an ACL that auth makes too large is accepted with fewer such entries', () => {
  const { server, zk } = start();
  server.exchange(zk.peer, login('a'.repeat(60_000)));
  const createWith = (entries: number) => {
    const acl = times(entries, (i) => ({ perms: i + 1, id: { scheme: 'auth', id: '' } }));
    return zk.call(Op.create, { ...createRequest('/b'), acl }).err;
  };
  expect([createWith(0), server.warnings]).toEqual([Err.invalidACL, []]);
  expect(createWith(9)).toBe(Err.invalidACL);
  expectRemedy(server, /fewer auth entries/);
  expect(createWith(8)).toBe(Err.ok);
});

it('at the fixed limit of ACLs, deleting a znode makes room for a new one', () => {
  const { server, zk } = start();
  zk.create('/own', { perms: 3 });
  server.state.acls.bytesUsed = ACLS_BYTES_MAX;
  expect(zk.create('/b', { perms: 2 })).toBe(Err.invalidACL);
  expectRemedy(server, /delete znodes that have their own, or use an existing ACL/);
  expect(zk.create('/c')).toBe(Err.ok);
  zk.call(Op.delete, { path: '/own', version: -1 });
  expect(zk.create('/b', { perms: 2 })).toBe(Err.ok);
});

it('a subtree that is too large for one delete can be deleted in parts', () => {
  const { server, zk } = start();
  const remove = (path: string, limit = 100) => zk.call(Op.removeRecursive, { path, limit }).err;
  server.exchange(zk.peer, ...family('/a/1', 9, 1_000_000), ...family('/a/2', 9, 1_000_000));
  expect([remove('/a', 1), server.warnings]).toEqual([Err.notEmpty, []]);
  expect(remove('/a')).toBe(Err.notEmpty);
  expectRemedy(server, /delete it in parts/);
  expect([remove('/a/1'), remove('/a')]).toEqual([Err.ok, Err.ok]);
});

it('a refused guard is accepted once another is released', () => {
  const { server, zk } = start();
  const guard = (i: number, action: number = GuardAction.blockWrites) =>
    zk.call(Op.guard, { path: `/a/${i}`, label: 'cp', action }).err;
  const most = GUARD_CLIENT_SHARE * GUARDS_MAX;
  expect(times(most + 1, (i) => guard(i)).slice(-2)).toEqual([Err.ok, Err.quotaExceeded]);
  expectRemedy(server, /release the abandoned guards/);
  expect([guard(0, GuardAction.release), guard(most)]).toEqual([Err.ok, Err.ok]);
});

it('a request with a long trace context is served with a shorter one', () => {
  const { server } = start();
  const isServed = (trace: string) => {
    const peer = server.network.dial();
    for (const frame of [
      keeperConnectRequest({ version: 12 }),
      reframe(get('/'), { version: 12, trace }),
    ]) {
      peer.send(frame);
      server.clock.settle();
    }
    return !peer.closed;
  };
  expect(isServed(TRACE.replace('vendor', 'v'.repeat(TRACE_CONTEXT_BYTES_MAX)))).toBe(false);
  expectRemedy(server, /shorten the trace state/);
  expect(isServed(TRACE)).toBe(true);
});

it("a read of Keeper's that outgrows its estimate is served if no write follows", () => {
  const { server, zk } = start(1_024);
  zk.create('/b');
  useKeeper(zk);
  const replies = server.exchange(zk.peer, set('/b', MEGABYTE), reads(70, '/b'), create('/c'));
  expect(replies.at(-2)?.err).toBe(Err.marshallingError);
  expectRemedy(server, /send the next write after the reply/);
  expect(errorOf(server, zk.peer, reads(70, '/b'))).toBe(Err.ok);
});

it('a refused change stream is accepted once another is closed', () => {
  const { server, zk } = start(8);
  const subscribe = (id: number) =>
    request(7, OP_SUBSCRIBE, (writer) => {
      writer.i32(id);
      writer.ustring('/');
      for (const field of [Scope.node, SubscribeFlag.listing, 0, 0, 0, 0]) writer.i32(field);
    });
  const cancelFirst = request(8, OP_ADJUST_SUBSCRIPTION, (writer) => {
    for (const field of [0, 0, AdjustFlag.cancel]) writer.i32(field);
  });
  const lastError = (...frames: Uint8Array[]) =>
    server.exchange(zk.peer, ...frames).findLast(({ xid }) => xid === 7)?.err;
  expect(lastError(...times(600, subscribe))).toBe(Err.throttledOp);
  expectRemedy(server, /too many change streams; close some/);
  expect(lastError(cancelFirst, subscribe(600))).toBe(Err.ok);
});

it('with more memory, such a read is served although a write follows', () => {
  const { server, zk } = start(1_536);
  zk.create('/b');
  useKeeper(zk);
  const outgrown = times(3, () => reads(70, '/b'));
  const replies = server.exchange(zk.peer, set('/b', MEGABYTE), ...outgrown, create('/c'));
  // The third would exceed twice the memory for replies.
  const codes = [Err.ok, Err.ok, Err.ok, Err.marshallingError, Err.ok];
  expect(replies.slice(-5).map(({ err }) => err)).toEqual(codes);
});
