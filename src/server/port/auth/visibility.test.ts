// The rules of access that involve more than one request or more than one entry of the policy.
import { describe, expect, it } from 'vitest';
import type { Writer } from '../../../common/base/writer.ts';
import {
  encodeSubscribe,
  NO_CHECK,
  OP_ADJUST_SUBSCRIPTION,
  OP_SUBSCRIBE,
  PositionErr,
  Scope,
  SubscribeFlag,
} from '../../../common/protocol/changes.ts';
import { encodeRecord } from '../../../common/protocol/codec.ts';
import { CreateMode, Err, Op, Perm } from '../../../common/protocol/constants.ts';
import { EXACT_PATH, GuardAction } from '../../../common/protocol/exact.ts';
import { type PolicyDocument, RULES_PATH } from '../../../common/protocol/policy.ts';
import { encodeWrite, type Write } from '../../../core/state/commands.test-helper.ts';
import { Session } from '../keeper/keeper.test-helper.ts';
import { A, auth, B, Shared } from '../policy/shared.test-helper.ts';
import { connectRequest, pathBody, request } from '../server.test-helper.ts';

const ALL = 'cdrwa';
const world = (perms: number) => [{ perms, scheme: 'world', id: 'anyone' }];
const UNREADABLE = world(Perm.all & ~Perm.read);

function clientOf(server: Shared, address: string, ...login: Uint8Array[]) {
  const peer = server.open(address);
  const from = { zxid: server.state.zxid, check: NO_CHECK };
  let seen = server.exchange(peer, ...login).length;
  /** The text has the reply, and the events and pages since the previous call. */
  const call = (opcode: number, body?: (writer: Writer) => void) => {
    const frames = server.exchange(peer, request(1, opcode, body)).slice(seen);
    seen += frames.length;
    const text = Buffer.concat(frames.map((frame) => frame.body)).toString('latin1');
    return { err: frames.find(({ err }) => err !== Err.ok)?.err ?? Err.ok, text };
  };
  return {
    call,
    read: (opcode: number, path: string, watch = false) => call(opcode, pathBody(path, watch)),
    write: (opcode: number, path: string, fields: Partial<Write> = {}) =>
      call(opcode, (writer) => writer.raw(encodeWrite({ opcode, path, ...fields }))).err,
    subscribe(path: string, flags: number, credit = 1e6) {
      const fields = { id: 1, path, scope: Scope.subtree, flags, from, credit };
      return call(OP_SUBSCRIBE, (writer) => encodeSubscribe(writer, fields));
    },
  };
}

/** Null sets no policy. */
function start(paths: PolicyDocument['paths'] | null) {
  const server = new Shared({});
  server.apply(paths && {}, paths ?? {});
  const root = clientOf(server, '127.0.0.1', auth('digest', 'super:admin'));
  // They connect first, so that their streams replay these writes.
  const [a, b] = [clientOf(server, A), clientOf(server, B)];
  for (const name of ['own', 'vault', 'plain']) root.write(Op.create, `/n/${name}`);
  return { server, root, a, b };
}

const SPLIT = { '/n/own': { access: { a: ALL } }, '/n/vault': { access: { b: ALL } } };
const CLOSED = { ...SPLIT, '/': { access: {} } };
const namesIn = ({ text }: { text: string }) => [...new Set(text.match(/own|vault|plain/g))].sort();

describe.each([
  ['an open', SPLIT, ['own', 'plain']],
  ['a closed', CLOSED, ['own']],
])('below %s root, a tenant', (_, paths, visible) => {
  it('sees only its share of each list', () => {
    const { a } = start(paths);
    const fields = { path: '/n', watch: false, filter: 0, limit: 9 };
    const filtered = (filter: number) =>
      a.call(Op.filteredList, (out) =>
        encodeRecord(out, 'FilteredListRequest', { ...fields, filter }),
      );
    const recursive = a.call(Op.listRecursive, (out) =>
      encodeRecord(out, 'RecursiveRequest', fields),
    );
    for (const list of [
      a.read(Op.getChildren, '/n'),
      filtered(0),
      recursive,
      a.subscribe('/n', 0),
    ]) {
      expect(namesIn(list)).toEqual(visible);
    }
    expect(filtered(1).err).toBe(Err.noAuth);
    expect(namesIn(a.read(Op.getData, `${RULES_PATH}/n`))).toEqual(['own']);
    expect(a.read(Op.getData, `${RULES_PATH}/n/vault`).err).toBe(Err.noAuth);
    expect(a.subscribe('/n/vault', 0).err).toBe(Err.noAuth);
    expect(namesIn(a.subscribe('/n', SubscribeFlag.listing))).toEqual(
      paths === SPLIT ? visible : [],
    );
  });

  it('gets no event about a hidden child', () => {
    const { a, root } = start(paths);
    a.read(Op.getChildren, '/n', true);
    root.write(Op.delete, '/n/vault');
    expect(a.call(Op.whoAmI).text).not.toContain('/n');
    root.write(Op.delete, '/n/own');
    expect(a.call(Op.whoAmI).text).toContain('/n');
  });

  it("neither sees, guards nor deletes another tenant's part of a subtree", () => {
    const { a, b } = start(paths);
    for (const opcode of [Op.guard, Op.removeRecursive])
      expect(a.write(opcode, '/n')).toBe(Err.noAuth);
    b.write(Op.guard, '/n/vault');
    expect([a, b].map((one) => namesIn(one.read(Op.getData, EXACT_PATH)))).toEqual([[], ['vault']]);
  });
});

it('shows a tenant no ancestor of a path on which it has no permission', () => {
  const { a, b } = start({
    '/': { access: {} },
    '/n/own': { access: { a: 'w' } },
    '/zookeeper/config': { access: {} },
    '/n/vault': { access: { b: '' } },
  });
  expect([a, b].map((one) => one.read(Op.exists, '/').err)).toEqual([Err.ok, Err.noAuth]);
  expect(b.read(Op.getData, '/zookeeper/config').err).toBe(Err.ok);
});

it('answers NodeExists to a forbidden create only for a znode that the tenant can see', () => {
  const { a, root } = start({ ...CLOSED, '/n/own': { access: { a: 'r' } } });
  expect(a.write(Op.create, '/n')).toBe(Err.nodeExists);
  expect(a.write(Op.create, '/n/vault')).toBe(Err.noAuth);
  root.write(Op.create, '/n/own/x');
  expect(a.write(Op.create, '/n/own/x', { flags: CreateMode.persistentSequential })).toBe(
    Err.noAuth,
  );
  root.write(Op.setACL, '/n', { acl: UNREADABLE });
  expect(a.write(Op.create, '/n')).toBe(Err.noAuth);
});

it('hides hashes from a tenant without ADMIN, and its ephemerals from one without READ', () => {
  const { a, b, root } = start({ '/n': { access: { a: 'cdrw', b: 'cdwa' } } });
  root.write(Op.setACL, '/n', {
    acl: [...world(Perm.all), { perms: 1, scheme: 'digest', id: 'u:hash' }],
  });
  expect([a, b].map((one) => one.read(Op.getACL, '/n').text.includes('hash'))).toEqual([
    false,
    true,
  ]);
  for (const one of [a, b])
    one.write(Op.create, '/n/own/', { flags: CreateMode.ephemeralSequential });
  expect([a, b].map((one) => namesIn(one.read(Op.getEphemerals, '/')))).toEqual([['own'], []]);
});

it('counts a read that a dry run would refuse, and serves it', () => {
  const { a, b, server } = start({
    '/n': { access: { b: 'r' }, dryRun: true },
    '/x': { access: {} },
    '/x/y': { access: { b: 'r' }, dryRun: true },
  });
  expect([a, b].map((one) => one.read(Op.getData, '/n').err)).toEqual([Err.ok, Err.ok]);
  expect(b.read(Op.getData, '/x/y').err).toBe(Err.noAuth);
  expect(server.refusals).toMatchObject([
    { entry: '/n', count: 1, isDryRun: true },
    { entry: '/x', isDryRun: false },
  ]);
});

it('names the entry that protects a subtree only if the tenant may see it', () => {
  const { a, b } = start({ '/n/vault': { access: { a: 'd', b: ALL }, protect: true } });
  expect(a.read(Op.getData, `${RULES_PATH}/n`).text).toContain('"protectedBy":"/n"');
  expect(b.read(Op.getData, `${RULES_PATH}/n`).text).toContain('"protectedBy":"/n/vault"');
  expect(b.read(Op.getData, `${RULES_PATH}/n/own`).text).toContain('"protectedBy":null');
});

it('shows a guard to readers and the local user, and lets its owner or an administrator release it', () => {
  const { a, b, root, server } = start(null);
  const local = clientOf(server, B, auth('local', 'a token'));
  const release = { action: GuardAction.release };
  root.write(Op.setACL, '/n', { acl: UNREADABLE });
  a.write(Op.guard, '/n/own');
  a.write(Op.guard, '/n/vault');
  a.write(Op.setACL, '/n/vault', { acl: world(Perm.write | Perm.create | Perm.delete) });
  expect(namesIn(b.read(Op.getData, EXACT_PATH))).toEqual(['own']);
  expect(namesIn(local.read(Op.getData, EXACT_PATH))).toEqual(['own', 'vault']);
  expect([b, a].map((one) => one.write(Op.guard, '/n/vault', release))).toEqual([
    Err.noAuth,
    Err.ok,
  ]);
  expect(b.write(Op.guard, '/n/own', release)).toBe(Err.ok);
});

it('does not reveal the size of a subtree to a client that may not delete it', () => {
  const { a, root } = start(null);
  root.write(Op.setACL, '/n', { acl: world(Perm.all & ~Perm.delete) });
  expect(a.write(Op.removeRecursive, '/n', { limit: 1 })).toBe(Err.noAuth);
});

it('needs no permission to learn that a znode is missing', () => {
  const { a, root } = start(null);
  root.write(Op.setACL, '/n', { acl: world(0) });
  const path = '/n/missing';
  expect(
    a.call(Op.listRecursive, (out) => encodeRecord(out, 'RecursiveRequest', { path, limit: 9 }))
      .err,
  ).toBe(Err.noNode);
  const watches = { relativeZxid: 0, dataWatches: [path], existWatches: [], childWatches: [] };
  expect(a.call(Op.setWatches, (out) => encodeRecord(out, 'SetWatches', watches)).text).toContain(
    path,
  );
});

it('gives /keeper/config the ACL of /zookeeper/config', () => {
  const { a, root } = start(null);
  expect(a.read(Op.getData, '/keeper/config').err).toBe(Err.ok);
  root.write(Op.setACL, '/zookeeper/config', { acl: UNREADABLE });
  expect(a.read(Op.getData, '/keeper/config').err).toBe(Err.noAuth);
  expect(a.read(Op.getData, '/keeper/api_version').err).toBe(Err.ok);
});

it("reports the caller's own permissions with getExact", () => {
  const session = new Session(start({ '/n': { access: { a: 'rwa' } } }).server, A);
  session.create('/x', { perms: Perm.read | Perm.create });
  const permsOf = (path: string) =>
    session.call(Op.getExact, { path, withChildren: false }).body.details.perms;
  expect(['/x', '/n'].map(permsOf)).toEqual([
    Perm.read | Perm.create,
    Perm.read | Perm.write | Perm.admin,
  ]);
});

it('sends no new stat of a hidden znode during a listing', () => {
  const { a, root } = start(SPLIT);
  a.subscribe('/n', SubscribeFlag.listing, 1);
  root.write(Op.create, '/n/vault/child');
  const rest = a.call(OP_ADJUST_SUBSCRIPTION, (writer) => {
    for (const field of [1, 1e6, 0]) writer.i32(field);
  });
  expect(namesIn(rest)).toEqual(['own', 'plain']);
});

it('leaves the system paths open to the default tenant, without events about a closed root', () => {
  const { server, root } = start(CLOSED);
  const other = clientOf(server, '192.0.2.1');
  expect(other.write(Op.create, '/zookeeper/x')).toBe(Err.ok);
  const watches = { relativeZxid: 0, dataWatches: [], existWatches: [], childWatches: ['/'] };
  other.call(Op.setWatches, (out) => encodeRecord(out, 'SetWatches', watches));
  expect(root.write(Op.create, '/keeper')).toBe(Err.ok);
  expect(other.call(Op.whoAmI).text).not.toContain('/');
});

it('shows the ancestors of its quota only to a tenant that may read quotas', () => {
  const { a, b, root } = start({ ...CLOSED, '/zookeeper/quota': { access: { a: 'r' } } });
  root.write(Op.create, '/zookeeper/quota/n');
  expect([a, b].map((one) => one.read(Op.exists, '/zookeeper/quota/n').err)).toEqual([
    Err.ok,
    Err.noAuth,
  ]);
});

// A server that is catching up accepts a socket long before it can open the session.
it('withholds what the server applied before its handshake from a stream with a bare zxid', () => {
  const { server, root } = start(null);
  const from = { zxid: server.state.zxid, check: NO_CHECK };
  const peer = server.network.dial(A);
  root.write(Op.delete, '/n/vault');
  server.exchange(peer, connectRequest());
  const fields = { id: 1, path: '/n', scope: Scope.subtree, flags: 0, from, credit: 1e6 };
  const subscribe = request(1, OP_SUBSCRIBE, (writer) => encodeSubscribe(writer, fields));
  expect(server.exchange(peer, subscribe).map(({ err }) => err)).toContain(PositionErr.tooOld);
});
