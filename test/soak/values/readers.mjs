// The ways to read values from a running server. Each gets `{ client, member, paths, check }`, and
// calls `check(path, data, version)` for each value.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get } from 'node:http';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import { connect } from '../../../dist/client.js';
import { Fields, OpCode, Reader } from '../../lib/wire.mjs';

/** The parent of the znodes that change. */
export const ROOT = '/changing';
export const NO_NODE = -101;
const LIST_WITH_DATA = 506;
const GET_EXACT = 633;
/** So many reads of every value exceed the kernel's socket buffers. */
const STALLED_REPEATS = 8;
const LIMIT_MS = 120_000;

export const bytesOf = (base64, text) =>
  base64 === undefined ? Buffer.from(text ?? '') : Buffer.from(base64, 'base64');

function checkNext(reader, path, check) {
  const data = reader.bytes();
  const { version } = reader.stat();
  check(path, data, version);
  return version;
}

/** Returns the znode's version, or null if it does not exist. */
export async function readValue({ client, check }, path, opcode = OpCode.getData) {
  const { err, body } = await client.read(opcode, path);
  if (err === NO_NODE) return null;
  assert.equal(err, 0, `opcode ${opcode} on ${path} failed with ${err}`);
  return checkNext(new Reader(body), path, check);
}

export const readValues = (visit, paths = visit.paths, opcode = OpCode.getData) =>
  Promise.all(paths.map((path) => readValue(visit, path, opcode)));

async function multiRead({ client, paths, check }) {
  const request = new Fields();
  for (const path of paths) request.int(OpCode.getData).flag(false).int(-1).text(path).flag(false);
  request.int(-1).flag(true).int(-1);
  const { err, body } = await client.call(OpCode.multiRead, request.done());
  assert.equal(err, 0);
  const reader = new Reader(body);
  for (const path of paths) {
    const [type, , error] = [reader.int(), reader.flag(), reader.int()];
    if (type === -1) assert.equal(reader.int(), NO_NODE);
    else if (error === 0) checkNext(reader, path, check);
  }
}

export async function listWithData({ client, check }, parent = ROOT) {
  // No watch, no filter, with stats, with data.
  const request = new Fields().text(parent).flag(false).flag(false).flag(true).flag(true);
  const { err, body } = await client.call(LIST_WITH_DATA, request.done());
  assert.equal(err, 0);
  const reader = new Reader(body);
  const vector = (read) => Array.from({ length: reader.int() }, read);
  const names = vector(() => reader.text());
  reader.stat();
  const stats = vector(() => reader.stat());
  const values = vector(() => reader.bytes());
  for (const [i, name] of names.entries()) check(`${parent}/${name}`, values[i], stats[i].version);
}

async function request({ host, httpPort }, route) {
  const options = { agent: false, signal: AbortSignal.timeout(LIMIT_MS) };
  const sent = get(`http://${host}:${httpPort}/api/v1/${route}`, options).on('error', () => {});
  const [response] = await once(sent, 'response');
  if (response.statusCode === 200) return response;
  response.destroy();
  throw new Error(`${route} answered ${response.statusCode}`);
}

/** The client's and the JSON API's changes have no value for a deletion. */
function checkChange(check, { type, path, data, stat }) {
  if (type === 'deleted' || path === ROOT) return;
  check(path, typeof data === 'string' ? bytesOf(data) : data, stat.version);
}

export const promptReaders = {
  getData: readValues,
  getExact: (visit) => readValues(visit, visit.paths, GET_EXACT),
  multiRead,
  async "Keeper's multiRead"(visit) {
    await visit.client.getData('/keeper/feature_flags');
    await multiRead(visit);
  },
  listWithData,
  async 'GET /node'({ member, paths: [path], check }) {
    checkChange(check, { ...(await json(await request(member, `node?path=${path}`))), path });
  },
  async 'GET /history'({ member, paths: [path], check }) {
    const { items } = await json(await request(member, `history?path=${path}`));
    for (const item of items) checkChange(check, { ...item, path });
  },
  async 'GET /subtree/export'({ member, check }) {
    const { znodes } = await json(await request(member, `subtree/export?path=${ROOT}`));
    for (const { path, base64, text } of znodes.slice(1)) check(path, bytesOf(base64, text));
  },
  async 'disconnecting reader'(visit) {
    await Promise.race(repeated(visit.paths).map((path) => readValue(visit, path)));
    visit.client.drop();
  },
};

const repeated = (paths) => Array(STALLED_REPEATS).fill(paths).flat();

async function stall(visit, replaced, { isHalfClosed = false } = {}) {
  const { socket } = visit.client;
  socket.pause();
  const replies = readValues(visit, repeated(visit.paths));
  if (isHalfClosed) socket.end();
  await Promise.all([replies, replaced().then(() => socket.resume())]);
}

/** Changes the root, which tells a stream's reader that it has seen all earlier changes. */
const markEnd = (client) => client.set(ROOT, '');
const isEnd = ({ type, path }) => type === 'dataChanged' && path === ROOT;

/** These request values, and read them only after `replaced()`: when all have been overwritten. */
export const lateReaders = {
  'stalled reader': stall,
  'half-closed reader': (visit, replaced) => stall(visit, replaced, { isHalfClosed: true }),

  async 'change stream'({ client, member, check }, replaced) {
    const zk = await connect(member.address, { sessionTimeoutMs: 40_000 });
    try {
      const stream = zk.changes(ROOT, { initial: true, signal: AbortSignal.timeout(LIMIT_MS) });
      for await (const change of stream) {
        if (isEnd(change)) break;
        checkChange(check, change);
        // A listing absorbs the changes that happen before its end.
        if (change.type === 'existing' && change.isLast)
          await replaced().then(() => markEnd(client));
      }
    } finally {
      await zk.close();
    }
  },

  async 'GET /watch'({ client, member, check }, replaced) {
    const response = await request(member, `watch?path=${ROOT}&scope=subtree&data=true`);
    try {
      await replaced();
      await markEnd(client);
      if (response.destroyed) return;
      for await (const line of createInterface({ input: response })) {
        const change = line.startsWith('data:') ? JSON.parse(line.slice('data:'.length)) : {};
        if (isEnd(change)) break;
        if (change.stat) checkChange(check, change);
      }
    } finally {
      response.destroy();
    }
  },
};
