import { describe, expect, it, vi } from 'vitest';
import { OUTSTANDING_BYTES_MAX, TRACE_CONTEXT_BYTES_MAX } from '../../../common/base/limits.ts';
import { memoryBudget } from '../../../common/base/memory-budget.ts';
import { Reader } from '../../../common/base/reader.ts';
import { CreateMode, Err, Event, Op, Perm } from '../../../common/protocol/constants.ts';
import { KeeperPath, ListFilter } from '../../../common/protocol/keeper.ts';
import { parseServerLine } from '../../../common/protocol/server-line.ts';
import { recordingAudit } from '../audit/audit.test-helper.ts';
import { rawFrames, request } from '../server.test-helper.ts';
import { concat, TestServer } from '../test-server.test-helper.ts';
import {
  createRequest,
  encoded,
  type Framing,
  keeperConnectRequest,
  reframe,
  Session,
  TRACE,
} from './keeper.test-helper.ts';

const text = (bytes) => new TextDecoder().decode(bytes);
const get = (path, watch = false) => ({ path, watch });
const list = (path, more = {}) => ({
  ...get(path),
  filter: 0,
  withStat: false,
  withData: false,
  ...more,
});

function start(limits = {}, extra = {}) {
  const server = new TestServer(limits, extra);
  return { server, zk: new Session(server) };
}

function createMany(zk, parent, count, data = '') {
  zk.create(parent);
  const perMulti = Math.floor(9_000 / (80 + parent.length + data.length));
  for (let from = 0; from < count; from += perMulti) {
    const length = Math.min(perMulti, count - from);
    const paths = Array.from({ length }, (_, i) => `${parent}/${from + i}`);
    const ops = paths.map((path) => ({ type: Op.create, request: createRequest(path, { data }) }));
    expect(zk.call(Op.multi, ops).body[0].err).toBe(Err.ok);
  }
}

describe('discovery', () => {
  it('announces the writes', () => {
    const server = new TestServer();
    const zk = new Session(server);
    const flags = () => [...zk.call(Op.getData, get(KeeperPath.featureFlags)).body.data];
    const write = { type: Op.createIfNotExists, request: createRequest('/a') };
    expect(flags()).toEqual([0b1111_1111, 0b1111_1100]);
    expect(zk.call(write.type, write.request).body).toEqual({ path: '/a' });
  });

  it('has the API version and the request limit, and adds no znode', () => {
    const { zk } = start({ frameBytesMax: 4_000 });
    expect(text(zk.call(Op.getData, get(KeeperPath.apiVersion)).body.data)).toBe('2');
    const { data, stat } = zk.call(Op.getData, get(KeeperPath.maxRequestSize)).body;
    expect([text(data), stat.dataLength]).toEqual(['4000', 4]);
    expect(zk.call(Op.getChildren, get('/')).body.children).toEqual(['zookeeper']);
    expect(zk.call(Op.exists, get(KeeperPath.featureFlags)).err).toBe(Err.noNode);
    for (const path of ['/keeper', KeeperPath.availabilityZone]) {
      expect(zk.call(Op.getData, get(path)).err).toBe(Err.noNode);
    }
  });

  it('has the availability zone, and reading it does not select the form of multiRead', () => {
    const { server, zk } = start({ availabilityZone: 'eu-west-1a' });
    expect(text(zk.call(Op.getData, get(KeeperPath.availabilityZone)).body.data)).toBe(
      'eu-west-1a',
    );
    expect([...server.context.connections][0].hasReadKeeperFlags).toBe(false);
  });

  it("lists the members in Keeper's format, for a client that may read /zookeeper/config", () => {
    const { server, zk } = start();
    const config = () => zk.call(Op.getData, get(KeeperPath.config));
    expect(text(config().body.data)).toBe('');
    const members = ['a:2888:3888;2181', '[::1]:2889:3889:observer'].map((line, i) => ({
      id: i + 1,
      ...parseServerLine(line),
    }));
    vi.spyOn(server.state, 'membership', 'get').mockReturnValueOnce({ members });
    expect(text(config().body.data)).toBe(
      'server.1=a:2888;participant;1\nserver.2=[::1]:2889;learner;1',
    );
    zk.call(Op.auth, { type: 0, scheme: 'digest', auth: Buffer.from('super:admin') });
    const acl = [{ perms: Perm.read, id: { scheme: 'ip', id: '192.0.2.1' } }];
    expect(zk.call(Op.setACL, { path: '/zookeeper/config', acl, version: -1 }).err).toBe(Err.ok);
    expect(new Session(server).call(Op.getData, get(KeeperPath.config)).err).toBe(Err.noAuth);
  });

  it('prefers real znodes below /keeper, with their ACLs', () => {
    const { zk } = start();
    zk.create('/keeper', { data: 'mine' });
    zk.create(KeeperPath.apiVersion, { data: 'v9' });
    zk.create(KeeperPath.maxRequestSize, { perms: Perm.write });
    expect(text(zk.call(Op.getData, get('/keeper')).body.data)).toBe('mine');
    expect(text(zk.call(Op.getData, get(KeeperPath.apiVersion)).body.data)).toBe('v9');
    expect(zk.call(Op.getData, get(KeeperPath.maxRequestSize)).err).toBe(Err.noAuth);
    expect(zk.call(Op.getData, get(KeeperPath.featureFlags)).err).toBe(Err.ok);
  });

  it('answers like ZooKeeper when the extensions are off', () => {
    const { server, zk } = start({ keeperExtensions: false });
    for (const path of Object.values(KeeperPath)) {
      expect(zk.call(Op.getData, get(path)).err).toBe(Err.noNode);
    }
    const write = { type: Op.createIfNotExists, request: createRequest('/a') };
    expect(zk.call(Op.multi, [write]).err).toBe(Err.marshallingError);
    expect(zk.call(Op.exists, get('/a')).err).toBe(Err.noNode);
    for (let opcode = 500; opcode <= 507; opcode++) {
      const peer = server.client();
      expect(server.exchange(peer, request(1, opcode))).toMatchObject([{ err: Err.unimplemented }]);
      expect(peer.closed).toBe(true);
    }
  });
});

describe('listings', () => {
  function tree() {
    const { zk } = start();
    zk.create('/p');
    zk.create('/p/kept', { data: 'k' });
    zk.create('/p/session', { data: 's', flags: CreateMode.ephemeral });
    zk.call(Op.createContainer, createRequest('/p/box', { flags: CreateMode.container }));
    zk.create('/p/kept/deep');
    return zk;
  }

  it('filter by kind, and set a child watch', () => {
    const zk = tree();
    const names = (filter) => zk.call(Op.filteredList, list('/p', { filter, watch: true }));
    expect(names(ListFilter.all).body.children).toEqual(['kept', 'session', 'box']);
    expect(names(ListFilter.persistent).body.children).toEqual(['kept', 'box']);
    expect(names(ListFilter.ephemeral).body).toMatchObject({
      children: ['session'],
      stat: { numChildren: 3 },
    });
    expect(names(3).err).toBe(Err.badArguments);
    zk.create('/p/new');
    expect(zk.events).toEqual([`${Event.nodeChildrenChanged} /p`]);
  });

  it('return only the Stats and data that were asked for', () => {
    const zk = tree();
    const { body } = zk.call(Op.listWithData, list('/p', { withStat: true }));
    expect([body.stats.map((stat) => stat.numChildren), body.data]).toEqual([[1, 0, 0], []]);
    const other = zk.call(Op.listWithData, list('/p', { withData: true })).body;
    expect([other.stats, other.data.map(text)]).toEqual([[], ['k', 's', '']]);
  });

  it('need READ on every child for more than its name', () => {
    const zk = tree();
    zk.create('/p/secret', { data: 'x', perms: Perm.create });
    zk.create('/p/secret/open');
    expect(zk.call(Op.listWithData, list('/p')).body.children).toContain('secret');
    for (const more of [{ filter: 2 }, { withStat: true }, { withData: true }]) {
      expect(zk.call(Op.listWithData, list('/p', { ...more, watch: true })).err).toBe(Err.noAuth);
    }
    zk.create('/p/new');
    expect(zk.events).toEqual([]);
    const paths = (limit) => zk.call(Op.listRecursive, { path: '/p', limit }).body.children;
    expect(paths(-1)).toEqual(['/p/new', '/p/box', '/p/session', '/p/kept', '/p/kept/deep']);
    expect([paths(2), paths(0)]).toEqual([['/p/new', '/p/box'], []]);
  });

  it('list the root recursively', () => {
    expect(start().zk.call(Op.listRecursive, { path: '/', limit: 2 }).body.children).toEqual([
      '/zookeeper',
      '/zookeeper/config',
    ]);
  });
});

describe('multiRead', () => {
  const parts = [
    { type: Op.getData, request: get('/none', true) },
    { type: Op.getData, request: get('/a', true) },
  ];

  it("keeps ZooKeeper's form for a connection that has not read the flags", () => {
    const { server, zk } = start();
    new Session(server).call(Op.getData, get(KeeperPath.featureFlags));
    zk.create('/a');
    expect(zk.call(Op.multiRead, parts).body).toMatchObject([
      { type: Op.error, result: { err: Err.noNode } },
      { type: Op.getData },
    ]);
    const exists = [{ type: Op.exists, request: get('/a') }];
    expect(zk.call(Op.multiRead, exists).err).toBe(Err.marshallingError);
    zk.call(Op.delete, { path: '/a', version: -1 });
    expect(zk.events).toEqual([]);
  });

  it("has Keeper's form, reads and watches afterwards", () => {
    const { zk } = start();
    zk.call(Op.getData, get(KeeperPath.featureFlags));
    zk.create('/a');
    zk.create('/secret', { perms: Perm.write });
    const { body } = zk.call(Op.multiRead, [
      ...parts,
      { type: Op.exists, request: get('/later', true) },
      { type: Op.filteredList, request: list('/a', { watch: true }) },
      { type: Op.listWithData, request: list('/secret') },
      { type: Op.getData, request: get('/secret') },
    ]);
    expect(body.map(({ type, err, result }) => [type, err, result !== null])).toEqual([
      [Op.getData, Err.noNode, false],
      [Op.getData, Err.ok, true],
      [Op.exists, Err.noNode, false],
      [Op.getChildren2, Err.ok, true],
      [Op.listWithData, Err.noAuth, false],
      [Op.getData, Err.noAuth, false],
    ]);
    for (const path of ['/none', '/later', '/a/b']) zk.create(path);
    zk.call(Op.setData, { path: '/a', data: null, version: -1 });
    expect(zk.events).toEqual(['1 /later', '4 /a', '3 /a']);
  });

  it.each([
    ['returns too much', { withData: true }, 20],
    ['visits too many znodes, however few it returns', { filter: ListFilter.ephemeral }, 2_200],
  ])('fails whole and sets no watch if it %s', (_, options, count) => {
    const memory = { ...memoryBudget(), keeperReplyBytes: 67_108_864 };
    const { server, zk } = start({ frameBytesMax: 100_000, memory });
    zk.call(Op.getData, get(KeeperPath.featureFlags));
    createMany(zk, '/p', 2_000, 'withData' in options ? 'x'.repeat(2_000) : '');
    const part = { type: Op.listWithData, request: list('/p', { ...options, watch: true }) };
    expect(zk.call(Op.multiRead, Array(count).fill(part)).err).toBe(Err.marshallingError);
    expect(server.replica.watches.count).toBe(0);
  });
});

describe('writes', () => {
  it('send an event for each znode of a recursive delete, children first', () => {
    const { zk } = start();
    for (const path of ['/a', '/a/b', '/a/b/c']) zk.create(path);
    zk.call(Op.addWatch, { path: '/a', mode: 1 });
    expect(zk.call(Op.removeRecursive, { path: '/a', limit: 2 }).err).toBe(Err.notEmpty);
    expect(zk.events).toEqual([]);
    expect(zk.call(Op.removeRecursive, { path: '/a', limit: 3 }).err).toBe(Err.ok);
    expect(zk.events).toEqual(['2 /a/b/c', '2 /a/b', '2 /a']);
  });

  it('may only free memory while it is full', () => {
    const { server, zk } = start();
    zk.create('/a');
    server.memoryFull = true;
    const create = { type: Op.createIfNotExists, request: createRequest('/b') };
    expect(zk.call(create.type, create.request).err).toBe(Err.quotaExceeded);
    expect(zk.call(Op.multi, [create]).err).toBe(Err.quotaExceeded);
    expect(zk.call(Op.removeRecursive, { path: '/a', limit: 1 }).err).toBe(Err.ok);
    expect(zk.call(Op.tryRemove, { path: '/a', version: -1 }).err).toBe(Err.ok);
  });

  it('count a recursive delete by its subtree for back-pressure', () => {
    const { server, zk } = start();
    createMany(zk, '/p', 2_000);
    server.log.automatic = false;
    const frame = encoded(Op.removeRecursive, { path: '/p', limit: -1 });
    zk.peer.send(concat(Array(500).fill(frame)));
    server.clock.settle();
    const [{ pending }] = server.context.connections;
    expect(pending.writeBytes).toBeGreaterThanOrEqual(OUTSTANDING_BYTES_MAX);
    expect(pending.count).toBeLessThan(50);
  });
});

describe('the audit log', () => {
  function audited() {
    const { records, audit } = recordingAudit();
    return { records, ...start({}, { audit }) };
  }

  it('has what the writes changed, and no write that changed nothing', () => {
    const { records, zk } = audited();
    const create = (path) => ({ type: Op.createIfNotExists, request: createRequest(path) });
    const remove = (path) => ({ type: Op.tryRemove, request: { path, version: -1 } });
    const recursive = (path, limit) => ({ type: Op.removeRecursive, request: { path, limit } });
    const check = { type: Op.checkNotExists, request: { path: '/x', version: -1 } };
    const alone = [create('/a'), create('/a'), create('/a/b'), remove('/a'), check];
    for (const { type, request: body } of [...alone, recursive('/a', 1)]) zk.call(type, body);
    zk.call(Op.multi, [check, create('/a'), recursive('/a', 2), remove('/a'), create('/c')]);
    zk.call(Op.multi, [recursive('/a', 2), remove('/c')]);
    expect(records).toMatchObject([
      { operation: 'create', znode: '/a', znode_type: 'persistent', result: 'success' },
      { operation: 'create', znode: '/a/b' },
      { operation: 'deleteRecursive', znode: '/a', result: 'failure', error: Err.notEmpty },
      { operation: 'deleteRecursive', znode: '/a', count: 2, result: 'success' },
      { operation: 'create', znode: '/c' },
      { operation: 'delete', znode: '/c' },
    ]);
  });

  it('names an ephemeral whose parent has a long path', () => {
    const { records, zk } = audited();
    const parent = `/${'p'.repeat(1_100)}`;
    zk.create(parent);
    zk.create(`${parent}/e`, { flags: CreateMode.ephemeral });
    zk.call(Op.closeSession, null);
    expect(records.at(-1)).toMatchObject({ znode: `${parent}/e` });
  });
});

describe('handshakes', () => {
  function open(framing: Framing, limits = {}) {
    const server = new TestServer(limits);
    const peer = server.network.dial();
    const send = (bytes) => {
      for (const byte of bytes) if (!peer.closed) peer.send(Uint8Array.of(byte));
      server.clock.settle();
    };
    send(keeperConnectRequest(framing));
    return { server, peer, send };
  }

  it.each<Framing>([
    { version: 11 },
    { version: 12, xid64: true },
    { version: 12, xid64: true, trace: TRACE },
  ])('%j: replies and events have 64-bit xids, however the input is split', (framing) => {
    const { peer, send } = open(framing);
    expect(new Reader(rawFrames(peer)[0]).i32()).toBe(framing.version);
    const requests = [
      [0, encoded(Op.exists, get('/a', true), 7)],
      [1, encoded(Op.create, createRequest('/a'), -1)],
      [-1, encoded(Op.ping, null, -2)],
      [2, encoded(Op.getData, get('/a'), -2)],
      [0x7fff_ffff, encoded(Op.closeSession, null, -1)],
    ];
    send(concat(requests.map(([high, frame]) => reframe(frame, framing, high))));
    const headers = rawFrames(peer)
      .slice(1)
      .map((frame) => new DataView(frame.buffer));
    expect(headers.map((view) => [view.getBigInt64(0), view.getInt32(16)])).toEqual([
      [7n, Err.noNode],
      [-1n, Err.ok],
      [0x1_ffff_ffffn, Err.ok],
      [-2n, Err.ok],
      [0x2_ffff_fffen, Err.ok],
      [0x7fff_ffff_ffff_ffffn, Err.ok],
    ]);
  });

  it('12 may keep 32-bit xids', () => {
    const framing: Framing = { version: 12, trace: TRACE };
    const { server, peer } = open(framing);
    const frames = [5, 6].map((xid) => reframe(encoded(Op.exists, get('/'), xid), framing));
    expect(server.exchange(peer, ...frames)).toMatchObject([
      { xid: 5, err: Err.ok },
      { xid: 6, err: Err.ok },
    ]);
  });

  it('that ask for compression are closed without a session', () => {
    const { server, peer } = open({ version: 11, compression: true });
    expect([peer.closed, server.state.sessions.size]).toEqual([true, 0]);
  });

  it('close a connection whose trace context does not end', () => {
    const framing: Framing = { version: 12, trace: 'x'.repeat(TRACE_CONTEXT_BYTES_MAX) };
    const { server, peer } = open(framing);
    expect(server.exchange(peer, reframe(encoded(Op.ping, null), framing))).toEqual([]);
    expect(peer.closed).toBe(true);
  });

  it('are not accepted when the extensions are off', () => {
    const { peer } = open({ version: 11 }, { keeperExtensions: false });
    expect(rawFrames(peer).map((frame) => new Reader(frame).i32())).not.toContain(11);
  });
});
