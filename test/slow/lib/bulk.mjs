// Large amounts of writes and events, which the stock clients could not produce cheaply.
import assert from 'node:assert/strict';
import { eventually } from '../../lib/waiting.mjs';
import { Connection, Fields, OpCode } from '../../lib/wire.mjs';

/** These connections send no pings. */
const SESSION_MS = 400_000;
const ZNODES_PER_MULTI = 1_000;
const LARGE_VALUE_BYTES = 500_000;
const PERSISTENT_RECURSIVE = 1;
/** An event's frame without its path. */
const EVENT_BYTES = 32;

const open = (member) => Connection.open(member, null, 0, SESSION_MS);
/** All paths of one parent have the same length. */
const pathOf = (parent, index) => `${parent}/${String(index).padStart(7, '0')}`;
const creation = (path) => ({ kind: 'create', path, data: 'x'.repeat(100), flags: 0 });

async function write(connection, request) {
  assert.equal((await connection.write(request)).err, 0, `a bulk ${request.kind} failed`);
}

async function createChildren(connection, parent, multis, size) {
  for (let multi = 0; multi < multis; multi++) {
    const paths = Array.from({ length: size }, (_, i) => pathOf(parent, multi * size + i));
    await write(connection, { kind: 'multi', parts: paths.map(creation) });
  }
}

/** Creates `znodes`, and then adds `logBytes` to the log without growing the tree. */
export async function fill(member, znodes, logBytes) {
  const connection = await open(member);
  await write(connection, creation('/fill'));
  await createChildren(connection, '/fill', znodes / ZNODES_PER_MULTI, ZNODES_PER_MULTI);
  const large = { kind: 'set', path: '/fill', data: 'x'.repeat(LARGE_VALUE_BYTES), version: -1 };
  for (let bytes = 0; bytes < logBytes; bytes += LARGE_VALUE_BYTES) await write(connection, large);
  await connection.closeSession();
}

/** Watchers of /import that only count their `bytes`, because decoding would take a core. */
export async function openWatchers(member, count) {
  const request = new Fields().text('/import').int(PERSISTENT_RECURSIVE).done();
  const watchers = [];
  while (watchers.length < count) {
    const connection = await open(member);
    assert.equal((await connection.call(OpCode.addWatch, request)).err, 0, 'addWatch failed');
    const watcher = { bytes: 0 };
    connection.socket.removeAllListeners('data').on('data', (chunk) => {
      watcher.bytes += chunk.length;
    });
    watchers.push(watcher);
  }
  return watchers;
}

/** Ends when every watcher has every event. */
export async function importZnodes(member, watchers, multis, size) {
  const connection = await open(member);
  await createChildren(connection, '/import', multis, size);
  await connection.closeSession();
  const total = multis * size * (EVENT_BYTES + pathOf('/import', 0).length);
  const isDelivered = () => watchers.every(({ bytes }) => bytes === total);
  await eventually('the watchers have all events', isDelivered, 300_000);
}
