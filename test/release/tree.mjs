// Writes one znode of every kind, and reads a whole tree back for comparison.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { waitUnderLoad } from '../lib/waiting.mjs';
import { Connection, Fields, Flag, OpCode, Reader } from '../lib/wire.mjs';

export const owner = 'alice:secret';
export const sessionTimeoutMs = 600_000;
/** The largest TTL, about 34 years. */
const longTtlMs = 2 ** 40 - 1;

function privateAcl(address) {
  const digest = `alice:${createHash('sha1').update(owner).digest('base64')}`;
  const fields = new Fields().int(2).int(31).text('digest').text(digest);
  return fields.int(1).text('ip').text(address).done();
}

async function bodyOf(request) {
  const { err, body } = await request;
  assert.equal(err, 0);
  return new Reader(body);
}

function znodesUnder(root, acl) {
  const quota = `/zookeeper/quota${root}`;
  return [
    [root],
    [`${root}/null`, { data: null }],
    [`${root}/binary`, { data: Array.from({ length: 256 }, (_, byte) => byte) }],
    [`${root}/größe-名前`, { data: 'unicode' }],
    [`${root}/private`, { data: 'classified', acl }],
    [`${root}/changed`],
    [`${root}/ephemeral`, { flags: Flag.ephemeral }],
    [`${root}/ttl-long`, { ttlMs: longTtlMs }],
    [`${root}/ttl-short`, { ttlMs: 1 }],
    [`${root}/container`, { flags: Flag.container }],
    [`${root}/container/child`],
    [`${root}/queue`],
    [`${root}/queue/item-`, { flags: Flag.sequential }],
    [`${root}/queue/item-`, { flags: Flag.sequential }],
    [`${root}/limited`],
    [quota],
    [`${quota}/limited`],
    [`${quota}/limited/zookeeper_limits`, { data: 'count=-1,bytes=-1=;countHardLimit=2' }],
    [`${quota}/limited/zookeeper_stats`, { data: 'count=0,bytes=0' }],
    [`${root}/limited/only`, { data: 'counted' }],
  ];
}

/** Fills `root` and returns the session that owns its ephemeral znode, left open. */
export async function populate(port, root, isExtended = true) {
  // ZooKeeper 3.4 accepts no address ranges, TTL znodes or containers.
  const acl = privateAcl(isExtended ? '192.0.2.0/24' : '192.0.2.1');
  const connection = await Connection.open(port, null, 0, sessionTimeoutMs);
  for (const [path, options] of znodesUnder(root, acl)) {
    if (isExtended || !/\/(ttl|container)/.test(path))
      await bodyOf(connection.create(path, options));
  }
  const parts = [
    { kind: 'set', path: `${root}/changed`, data: 'second', version: 0 },
    { kind: 'delete', path: `${root}/queue/item-0000000001`, version: 0 },
  ];
  await bodyOf(connection.write({ kind: 'multi', parts }));
  const setAcl = new Fields().text(`${root}/changed`).raw(acl).int(0);
  await bodyOf(connection.call(OpCode.setAcl, setAcl.done()));
  connection.drop();
  return { id: String(connection.sessionId), password: connection.password.toString('hex') };
}

/** On a busy machine an election can begin at any time, and servers then reject new clients. */
async function openWhenServing(...args) {
  const open = () => Connection.open(...args).catch(() => null);
  // The last attempt reports the error.
  return (await waitUnderLoad(open, 60_000, 250)) || Connection.open(...args);
}

export function resume(port, { id, password }) {
  const session = { sessionId: BigInt(id), password: Buffer.from(password, 'hex') };
  return openWhenServing(port, session, 0, sessionTimeoutMs);
}

async function readSubtree(connection, path) {
  const request = () => new Fields().text(path);
  const node = await bodyOf(connection.call(OpCode.getData, request().flag(false).done()));
  const data = node.bytes()?.toString('base64') ?? null;
  const stat = node.stat();
  const list = await bodyOf(connection.call(OpCode.getAcl, request().done()));
  const acl = Array.from({ length: list.int() }, () => [list.int(), list.text(), list.text()]);
  const { names } = await connection.getChildren(path);
  const prefix = path === '/' ? '' : path;
  const below = names.sort().map((name) => readSubtree(connection, `${prefix}/${name}`));
  const own = { [path]: { data, acl, ...stat, owner: String(stat.owner) } };
  return Object.assign(own, ...(await Promise.all(below)));
}

/** Data, ACL and stat of every znode by path, read as the super user. */
export async function readTree(connection, root = '/') {
  await connection.authenticate('digest', 'super:admin');
  return readSubtree(connection, root);
}

/** The tree of the server at `port`, once it has every committed write. */
export async function syncedTree(port, root = '/') {
  const connection = await openWhenServing(port);
  await connection.sync();
  const tree = await readTree(connection, root);
  await connection.closeSession();
  return tree;
}
