import { describe, expect, it, vi } from 'vitest';
import { memoryBudget } from '../../common/base/memory-budget.ts';
import { silentLogger } from '../../common/io/logger.ts';
import type { InstantPeer } from '../../common/io/memory/instant-network.ts';
import { START_COST, TURN_COST } from '../../common/io/slices.ts';
import { AddWatchMode, Err, Op, Xid } from '../../common/protocol/constants.ts';
import { encodePolicy } from '../../common/protocol/policy.ts';
import { Policy, type Tenant } from '../../core/state/policy/policy.ts';
import { EnsembleActivity } from '../admin/activity/activity.ts';
import { ascii, received, wordServer } from '../admin/four-letter/words.test-helper.ts';
import { WatchMode } from '../replica/watches/watcher.ts';
import type { WordResponse } from './accept/handshake.ts';
import type { Connection } from './connection.ts';
import { encoded } from './keeper/keeper.test-helper.ts';
import { create, get, set, times } from './output/large-replies.test-helper.ts';
import { A, auth, B, READ, Shared, TIMEOUT_MS, watch } from './policy/shared.test-helper.ts';
import { connectRequest, replies, request } from './server.test-helper.ts';
import { TestServer } from './test-server.test-helper.ts';

const WRITES = 300;
const WATCHERS = 40;

const newest = ({ context }: TestServer): Connection =>
  [...context.connections].at(-1) as Connection;
const events = (peer: InstantPeer) => replies(peer).filter(({ xid }) => xid === Xid.notification);

function watchSubtree(server: TestServer, peer: InstantPeer, path: string): InstantPeer {
  const frame = request(1, Op.addWatch, (writer) => {
    writer.ustring(path);
    writer.i32(AddWatchMode.persistentRecursive);
  });
  server.exchange(peer, frame);
  return peer;
}

function withWatches(server: TestServer, count: number, peer = server.client()): InstantPeer {
  const connection = newest(server);
  for (let i = 0; i < count; i++) server.replica.watches.add(connection, `/w/${i}`, WatchMode.data);
  return peer;
}

/** Runs turns until the slices are done, and returns how many that took. */
function finishInSlices({ clock, replica: { slices } }: TestServer): number {
  let turns = 0;
  do {
    const before = slices.spent;
    clock.runTurn();
    expect(slices.spent - before).toBeLessThan(TURN_COST + START_COST + 200);
    turns++;
  } while (!slices.isIdle);
  clock.settle();
  return turns;
}

/** Stops after the turn that has applied the writes. All their events wait. */
function flood(server: Shared = new Shared({})) {
  const peers = times(WATCHERS, () => watchSubtree(server, server.open(A), '/n'));
  const [last, connection] = [peers.at(-1) as InstantPeer, newest(server)];
  const [writer, other] = [server.use(A), server.use(B)];
  server.exchange(other, watch('/other'));
  Object.assign(server.replica.watches, { directPerTurn: 0, fewWatchers: 0 });
  const zxid = server.state.zxid + WRITES + 1;
  writer.send(Buffer.concat([...times(WRITES, (i) => create(`/n/${i}`)), create('/other')]));
  while (server.state.zxid < zxid) server.clock.runTurn();
  return { server, peers, last, connection, writer, other };
}

describe('many watch events', () => {
  it('are sent in slices, complete and in order', () => {
    const { server, peers } = flood();
    expect(finishInSlices(server)).toBeGreaterThan(2);
    const first = server.state.zxid - WRITES;
    for (const peer of peers)
      expect(events(peer).map(({ zxid }) => zxid - first)).toEqual(times(WRITES, (i) => i));
    expect(server.replica.watches.backlogBytes).toBe(0);
  });

  it.each([
    ['read', get('/n/299'), 3],
    ['write', set('/other'), 2],
    ['closeSession', request(9, Op.closeSession), 9],
  ])('hold a later %s, and precede its reply', (_, frame, xid) => {
    const { server, last, connection } = flood();
    last.send(frame);
    expect([last.paused, connection.watched.isBehind]).toEqual([true, true]);
    finishInSlices(server);
    const xids = replies(last).map((reply) => reply.xid);
    expect(xids).toEqual([1, ...times(WRITES, () => Xid.notification), xid]);
  });

  it('go first to a connection whose request waits for them', () => {
    const { server, peers, last } = flood();
    last.send(READ);
    while (last.paused) server.clock.runTurn();
    const behind = [...server.context.connections].filter(({ watched }) => watched.isBehind);
    expect(behind.length).toBeGreaterThan(WATCHERS / 2);
    finishInSlices(server);
    for (const peer of peers) expect(events(peer)).toHaveLength(WRITES);
  });

  it('precede the reply to a write that was in flight, and to the reads after it', () => {
    const server = new Shared({});
    const peer = watchSubtree(server, server.open(A), '/n');
    Object.assign(server.replica.watches, { directPerTurn: 0, fewWatchers: 0 });
    const frames = server.exchange(peer, set('/n'), get('/n'), set('/n'));
    expect(frames.map(({ xid }) => xid)).toEqual([1, -1, 2, 3, -1, 2]);
  });

  it('wait if a single one has more watchers than a turn may notify', () => {
    const server = new Shared({});
    const peers = times(WATCHERS, () => server.open(A));
    const connection = newest(server);
    for (const peer of peers) server.exchange(peer, watch('/n'));
    server.replica.watches.directPerTurn = WATCHERS - 1;
    const zxid = server.state.zxid + 1;
    peers[0]?.send(set('/n'));
    while (server.state.zxid < zxid) server.clock.runTurn();
    expect(connection.watched.isBehind).toBe(true);
    finishInSlices(server);
    expect(peers.map((peer) => events(peer).length)).toEqual(peers.map(() => 1));
  });

  it('use up one-shot watches at once, and release their memory in slices', () => {
    const server = new Shared({});
    const peer = server.open(A);
    const { watches } = server.replica;
    const paths = times(3_000, (i) => `/w/${i}`);
    const connection = newest(server);
    for (const path of paths) watches.add(connection, path, WatchMode.data);
    const { table } = watches;
    for (const path of paths.map(ascii))
      table.retire(table.firstOf(table.paths.find(path, 0, path.length)), WatchMode.data);
    expect([watches.count, connection.watched.size, table.bytes > 0]).toEqual([0, 0, true]);
    expect(watches.add(connection, '/w/0', WatchMode.child)).toBe(1);
    expect(watches.modesOf(connection, '/w/0')).toBe(WatchMode.child);
    server.exchange(peer, set('/n'));
    watches.remove(connection, '/w/0', WatchMode.child);
    expect([table.bytes, table.canRelease]).toEqual([0, false]);
  });

  it('do not fire a watch that was set after the change', () => {
    const { server, other } = flood();
    other.send(watch('/n/299'));
    finishInSlices(server);
    expect(events(other)).toHaveLength(1);
  });

  it('do not delay the events of another tenant', () => {
    const { server, last, other } = flood();
    for (let turn = 0; turn < 3; turn++) server.clock.runTurn();
    expect([events(other).length, events(last).length]).toEqual([1, 0]);
  });

  it('are checked against the identities that the client had at the change', () => {
    const server = new Shared({});
    const peer = watchSubtree(server, server.open(A), '/n');
    const connection = newest(server);
    const owner = server.open(B);
    server.exchange(owner, auth('digest', 'user:secret'));
    Object.assign(server.replica.watches, { directPerTurn: 0, fewWatchers: 0 });
    owner.send(
      request(1, Op.create, (writer) => {
        for (const text of ['/n/secret', '']) writer.ustring(text);
        for (const number of [1, 31]) writer.i32(number);
        for (const text of ['auth', '']) writer.ustring(text);
        writer.i32(0);
      }),
    );
    for (let turn = 0; turn < 10 && !connection.watched.isBehind; turn++) server.clock.runTurn();
    expect(connection.watched.isBehind).toBe(true);
    server.exchange(peer, auth('digest', 'user:secret'));
    expect(events(peer)).toHaveLength(0);
    server.exchange(owner, set('/n/secret'));
    expect(events(peer)).toHaveLength(1);
  });

  it('hold a request for a quarter of the session timeout at most', () => {
    const { server, last, connection } = flood();
    const timers: [number, () => void][] = [];
    server.clock.after = (delayMs, task) => {
      timers.push([delayMs, task]);
      return () => {};
    };
    last.send(READ);
    expect(timers.map(([delayMs]) => delayMs)).toEqual([TIMEOUT_MS / 4]);
    timers[0]?.[1]();
    server.clock.runTurn();
    expect([connection.watched.isBehind, server.replica.slices.isIdle]).toEqual([false, false]);
    server.clock.settle();
    expect(
      replies(last)
        .map(({ xid }) => xid)
        .lastIndexOf(1),
    ).toBe(WRITES + 1);
  });

  it('hold a request only once it is complete, so that its parts do not wait one by one', () => {
    const { server, last } = flood();
    last.send(READ.subarray(0, 8));
    expect(last.paused).toBe(false);
    last.send(READ.subarray(8));
    expect(last.paused).toBe(true);
    finishInSlices(server);
    expect(
      replies(last)
        .map(({ xid }) => xid)
        .lastIndexOf(1),
    ).toBe(WRITES + 1);
  });

  it('wait only within their memory limit', () => {
    const memory = { ...memoryBudget(), waitingEventBytes: 50_000 };
    const { server, peers } = flood(new Shared({}, { memory }));
    expect(server.replica.watches.backlogBytes).toBeLessThanOrEqual(50_000);
    server.clock.settle();
    expect(peers.map((peer) => events(peer).length)).toEqual(peers.map(() => WRITES));
  });

  it('are all sent when a shutdown begins', () => {
    const { server, last } = flood();
    server.port.quiesce();
    server.clock.runTurn();
    expect(events(last)).toHaveLength(WRITES);
  });

  it('reach a client that has closed its output', () => {
    const { server, last } = flood();
    last.handler?.onEnd?.();
    server.clock.settle();
    expect([events(last).length, last.closed]).toEqual([WRITES, true]);
  });
});

describe('a command that fires many one-shot watches', () => {
  const PATHS = times(50, (i) => `/n/${i}`);

  function ownerOfPaths(server: Shared): InstantPeer {
    const owner = server.open(B);
    const acl = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }];
    const creates = PATHS.map((path) => encoded(Op.create, { path, data: null, acl, flags: 1 }));
    server.exchange(owner, ...creates);
    return owner;
  }

  /** Stops after the first turn of the command. */
  function closeSession(server: Shared, owner: InstantPeer): void {
    const zxid = server.state.zxid + 1;
    owner.send(request(9, Op.closeSession));
    while (server.state.zxid < zxid) server.clock.runTurn();
  }

  function paused() {
    const server = new Shared({});
    const owner = ownerOfPaths(server);
    const [idle, idleConnection] = [server.open(B), newest(server)];
    const peers = times(WATCHERS, () => server.open(A));
    const [last, connection] = [peers.at(-1) as InstantPeer, newest(server)];
    for (const peer of peers) server.exchange(peer, ...PATHS.map(watch));
    const { watches } = server.replica;
    watches.matchesPerTurn = 2 * WATCHERS;
    closeSession(server, owner);
    return { server, watches, owner, idle, idleConnection, peers, last, connection };
  }

  it('matches a bounded number in each turn, and is answered after the last', () => {
    const { server, watches, owner, peers } = paused();
    for (let before = PATHS.length * WATCHERS; before > 0; server.clock.runTurn()) {
      expect(before - watches.count).toBeLessThanOrEqual(3 * WATCHERS);
      before = watches.count;
      if (before > 0) expect(owner.closed).toBe(false);
    }
    server.clock.settle();
    expect(replies(owner).at(-1)).toMatchObject({ xid: 9, err: Err.ok });
    expect(peers.map((peer) => events(peer).length)).toEqual(peers.map(() => PATHS.length));
  });

  it('holds a request until all its events are sent, and does not fire a later watch', () => {
    const { server, watches, last } = paused();
    last.send(Buffer.concat(PATHS.map(watch)));
    expect([last.paused, watches.count > 0]).toEqual([true, true]);
    server.clock.settle();
    const errors = replies(last).map(({ xid, err }) => (xid === Xid.notification ? 'event' : err));
    expect(errors.slice(PATHS.length)).toEqual([
      ...PATHS.map(() => 'event'),
      ...PATHS.map(() => Err.noNode),
    ]);
    expect(watches.count).toBe(PATHS.length);
  });

  it('holds a write of a client without watches, but not its change streams', () => {
    const { server, idle, idleConnection } = paused();
    idle.send(set('/n'));
    expect([idle.paused, idleConnection.replies.askForRoom() > 0]).toEqual([true, true]);
    server.clock.settle();
    expect(replies(idle)).toMatchObject([{ xid: 2, err: Err.ok }]);
  });

  it('does not stop a client that connects meanwhile', () => {
    const peer = paused().server.open(B);
    expect([peer.paused, peer.closed]).toEqual([false, false]);
  });

  it('is not paused at each change for the same persistent watchers', () => {
    const server = new Shared({});
    const owner = ownerOfPaths(server);
    const peers = times(WATCHERS, () => watchSubtree(server, server.open(A), '/n'));
    Object.assign(server.replica.watches, { matchesPerTurn: WATCHERS / 2, directPerTurn: 0 });
    closeSession(server, owner);
    expect(server.replica.isApplying).toBe(false);
    server.clock.settle();
    expect(peers.map((peer) => events(peer).length)).toEqual(peers.map(() => PATHS.length));
  });

  it('is matched at once for a request that has waited for too long', () => {
    const { server, last } = paused();
    const timers: (() => void)[] = [];
    server.clock.after = (_, task) => {
      timers.push(task);
      return () => {};
    };
    last.send(READ);
    timers[0]?.();
    for (let turn = 0; turn < 3; turn++) server.clock.runTurn();
    expect([events(last).length, replies(last).at(-1)?.xid]).toEqual([PATHS.length, 1]);
  });

  it('leaves a watcher no room for change streams, and goes on when one leaves', () => {
    const { server, watches, peers, last, connection } = paused();
    expect(connection.replies.askForRoom()).toBe(0);
    peers[0]?.hangUp();
    expect(watches.count).toBeGreaterThan(0);
    server.clock.settle();
    expect([events(last).length, watches.table.bytes]).toEqual([PATHS.length, 0]);
  });
});

describe('closed connections', () => {
  it('lose their watches at once, and release the memory in slices', () => {
    const server = new TestServer();
    withWatches(server, 30_000).hangUp();
    const { watches } = server.replica;
    expect([watches.count, watches.table.paths.size > 25_000]).toEqual([0, true]);
    expect(finishInSlices(server)).toBeGreaterThan(2);
    expect(watches.table.bytes).toBe(0);
  });

  it('do not keep memory from a client that needs it', () => {
    const server = new TestServer({ memory: { ...memoryBudget(), watchBytes: 112 * 5_000 } });
    const peer = server.client();
    withWatches(server, 10_000).hangUp();
    expect(server.exchange(peer, watch('/x'))).toMatchObject([{ err: Err.noNode }]);
  });

  it('are ended in slices when many clients leave at once', () => {
    const server = new TestServer({ connectionsPerAddressMax: 0 });
    for (const peer of times(200, () => server.client())) peer.handler?.onEnd?.();
    expect(server.context.connections.size).toBeGreaterThan(100);
    finishInSlices(server);
    expect(server.context.connections.size).toBe(0);
  });

  it('are not served from the moment that all are dropped, and close in slices', () => {
    const server = new TestServer({ connectionsPerAddressMax: 0 });
    const peers = times(200, () => server.client());
    const last = peers.at(-1) as InstantPeer;
    server.port.drop('all');
    expect([server.context.connections.size, last.closed]).toEqual([0, false]);
    last.send(READ);
    expect(finishInSlices(server)).toBeGreaterThan(1);
    expect([replies(last), peers.every(({ closed }) => closed)]).toEqual([[], true]);
  });

  it('are released in slices when all are dropped, also one whose session opens meanwhile', () => {
    const server = new TestServer({ connectionsPerAddressMax: 0 });
    for (let i = 0; i < 2_000; i++) withWatches(server, 1);
    server.network.dial().send(connectRequest({ timeoutMs: TIMEOUT_MS }));
    const opening = newest(server);
    const detach = vi.spyOn(server.replica, 'detach');
    server.port.drop('all');
    expect(server.replica.watches.count).toBeGreaterThan(1_000);
    finishInSlices(server);
    expect(server.replica.watches.count).toBe(0);
    expect(detach.mock.lastCall?.[0] === opening).toBe(true);
    expect(detach.mock.lastCall?.[1]).not.toBe(null);
  });
});

it.each([
  ['wchc', 3_001],
  ['wchp', 6_000],
])('%s is written in slices, also for a client that has closed its output', (word, lines) => {
  const server = wordServer();
  withWatches(server, 3_000);
  const peer = server.network.dial();
  peer.send(ascii(word));
  peer.handler?.onEnd?.();
  expect(finishInSlices(server)).toBeGreaterThan(1);
  expect([received(peer).trimEnd().split('\n').length, peer.closed]).toEqual([lines, true]);
});

it('dump lists the ephemerals of one session in slices, while some are deleted', () => {
  const server = wordServer();
  const owner = server.client();
  const acl = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }];
  const paths = times(2_000, (i) => `/e${i}`);
  const creates = paths.map((path) => encoded(Op.create, { path, data: null, acl, flags: 1 }));
  server.exchange(owner, ...creates);
  const { tree } = server.state;
  const peer = server.network.dial();
  peer.send(ascii('dump'));
  expect(tree.pausedScans).toBe(1);
  const deleted = ascii(paths.pop() as string);
  const [session] = server.state.sessions.values();
  const row = tree.find(deleted, 0, deleted.length);
  tree.listRemove(session?.list ?? 0, row);
  tree.remove(row);
  finishInSlices(server);
  expect([received(peer).match(/\/e\d+/g), tree.pausedScans]).toEqual([paths, 0]);
});

it('dump lists every ephemeral although shrinking aborts its scan and moves them', () => {
  const server = wordServer();
  const { tree } = server.state;
  const acl = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }];
  const own = (paths: string[]): InstantPeer => {
    const owner = server.client();
    const creates = paths.map((path) => encoded(Op.create, { path, data: null, acl, flags: 1 }));
    server.exchange(owner, ...creates);
    return owner;
  };
  const gone = own(times(1_000, (i) => `/gone${i}`));
  const paths = times(1_000, (i) => `/e${i}`);
  own(paths);
  server.exchange(gone, request(1, Op.closeSession));
  const peer = server.network.dial();
  peer.send(ascii('dump'));
  expect(tree.pausedScans).toBe(1);
  tree.abortScans();
  for (const shrinker = server.state.createShrinker(); shrinker.step(); );
  expect(tree.rowMoves).toBeGreaterThan(0);
  finishInSlices(server);
  expect([received(peer).match(/\/e\d+/g), tree.pausedScans]).toEqual([paths, 0]);
});

it('the preview of a policy looks for lost watches in slices', async () => {
  const server = new Shared({});
  server.operate(create('/b'));
  server.exchange(withWatches(server, 10_000, server.open(A)), watch('/b/x'));
  const { context, replica } = server;
  const options = { context, rpc: null, gossip: null, logger: silentLogger };
  const tenants = [{ name: 'b', members: [`ip:${B}`] }];
  const document = encodePolicy({ tenants, paths: { '/b': { access: { b: 'cdrwa' } } } });
  const survey = new EnsembleActivity(options).check(new Policy(0, document));
  expect(replica.slices.isIdle).toBe(false);
  expect(finishInSlices(server)).toBeGreaterThan(2);
  expect((await survey).impacts).toMatchObject([{ clients: [{ uses: '/b/x' }] }]);
});

it('a listing reads nothing more once its connection is closed', () => {
  const server = new TestServer();
  let pieces = 0;
  function* fourLetterWord(): WordResponse {
    for (;;) yield `${++pieces}\n`;
  }
  Object.assign(server.context, { fourLetterWord });
  server.network.dial().send(ascii('dump'));
  server.port.close();
  const before = pieces;
  finishInSlices(server);
  expect([before > 0, pieces]).toEqual([true, before]);
});

describe('a new policy', () => {
  /** Stops after the turn that has applied a policy, in which address A belongs to `moved`. */
  function changed(limits: object) {
    const server = new Shared({}, { connectionsPerAddressMax: 0 });
    const peers = times(1_500, () => server.use(A));
    const last = peers.at(-1) as InstantPeer;
    server.exchange(last, ...times(5, (i) => watch(`/w${i}`)));
    const other = server.use(B);
    const operator = server.client();
    server.exchange(operator, auth('local', 'a token'));
    const tenants = [
      { name: 'a', members: [`ip:${B}`], watches: 1 },
      { name: 'moved', members: [`ip:${A}`], ...limits },
    ];
    const before = server.state.policy;
    operator.send(
      encoded(Op.setPolicy, { policy: encodePolicy({ tenants, paths: {} }), version: -1 }),
    );
    while (server.state.policy === before) server.clock.runTurn();
    const moved = server.context.accounts.of(server.state.policy?.tenants[1] as Tenant);
    return { server, last, other, moved };
  }

  it('moves connections to their accounts in slices, and counts each all the time', () => {
    const { server, moved } = changed({});
    expect([server.account.sessions + moved.sessions, moved.sessions < 1_000]).toEqual([
      1_500,
      true,
    ]);
    finishInSlices(server);
    expect([server.account.sessions, moved.sessions]).toEqual([1, 1_500]);
  });

  it('refuses no watch because of connections that have left the tenant', () => {
    const { server, other } = changed({});
    expect(server.exchange(other, watch('/n')).at(-1)?.err).toBe(Err.ok);
  });

  it('limits a connection that has not had its slice yet', () => {
    const { server, last, moved } = changed({ watches: 0 });
    last.send(watch('/n'));
    finishInSlices(server);
    expect([replies(last).at(-1)?.err, moved.sessions]).toEqual([moved.tenant.limitError, 1_500]);
  });
});

it('a new policy looks for revoked watches in slices', () => {
  const server = new Shared({});
  const stays = withWatches(server, 10_000, server.open(A));
  const loses = withWatches(server, 10_000, server.open(A));
  server.exchange(loses, watch('/b/x'));
  const before = server.replica.slices.spent;
  server.apply({}, { '/b': { access: { b: 'cdrwa' } } });
  expect(server.replica.slices.spent - before).toBeGreaterThan(20_000);
  expect([stays.closed, loses.closed]).toEqual([false, true]);
});
