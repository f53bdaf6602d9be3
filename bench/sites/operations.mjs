// The time of each operation for a client that has only pinged for a while.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Connection, Flag, OpCode } from '../../test/lib/wire.mjs';
import { PING_AFTER_MS } from '../lib/open-loop.mjs';
import { sleep } from '../lib/processes.mjs';

const SESSION_MS = 30_000;
/** The operations take turns in this time, between the first ping and the second. */
const TURNS_MS = 8_000;
/** The pings are spread over this time, so that those of other sessions do not add to one's time. */
const PINGS_MS = 500;
/** Not the root, because a write to it makes ZooKeeper report a digest mismatch. */
export const VALUE = '/value';
let locks = 0;

export async function write(connection, request) {
  assert.equal((await connection.write(request)).err, 0, `${request.kind} ${request.path} failed`);
}

const onSession = (operation) => async (open) => {
  const connection = await open();
  return () => operation(connection);
};

/** Each opens its sessions, and returns the function to time. */
const OPERATIONS = {
  read: onSession((connection) => connection.getData('/')),
  auth: onSession((connection) => connection.authenticate('digest', 'user:password')),
  sync: onSession((connection) => connection.sync()),
  write: onSession((one) => write(one, { kind: 'set', path: VALUE, data: 'value', version: -1 })),
  session: async (open) => open,
  close: onSession((connection) => connection.call(OpCode.closeSession)),
  lock: async (open) => {
    const [holder, waiter] = await Promise.all([open(), open()]);
    const path = `/lock-${locks++}`;
    await write(holder, { kind: 'create', path, data: '', flags: Flag.ephemeral });
    await waiter.addPersistentWatch(path);
    const released = new Promise((resolve, reject) => {
      waiter.onEvent = resolve;
      waiter.closed.then(() => reject(new Error('the waiter for a lock was disconnected')));
    });
    const acquired = released.then(() => waiter.getChildren('/'));
    return () => Promise.all([write(holder, { kind: 'delete', path, version: -1 }), acquired]);
  },
};

async function timeOf(operation) {
  const startedMs = performance.now();
  await operation();
  return performance.now() - startedMs;
}

function ping(connection) {
  connection.ping();
  return once(connection.socket, 'data', { signal: AbortSignal.timeout(SESSION_MS) });
}

/** Milliseconds by operation. Each sample has sessions of its own. */
export async function timeOperations(server, samples) {
  const connections = [];
  const open = async () => {
    const connection = await Connection.open(server, null, 0, SESSION_MS);
    connections.push(connection);
    return connection;
  };
  // Another server's client may have created it, and a later write reports any other failure.
  await (await open()).write({ kind: 'create', path: VALUE, data: '', flags: Flag.persistent });
  // Once without a measurement, so that the servers have loaded their code.
  await Promise.all(Object.values(OPERATIONS).map(async (prepare) => (await prepare(open))()));
  const names = Object.keys(OPERATIONS).flatMap((name) => Array(samples).fill(name));
  const prepared = await Promise.all(names.map((name) => OPERATIONS[name](open)));
  const live = () => connections.filter(({ isClosed }) => !isClosed);
  const pingsMs = [];
  // A client pings on time, however long the other sessions took to open.
  const pings = live().map(async (one, i, { length }) => {
    const dueAtMs = one.heardMs + PING_AFTER_MS - (i * PINGS_MS) / length;
    await sleep(Math.max(0, dueAtMs - performance.now()));
    if (!one.isClosed) pingsMs.push(await timeOf(() => ping(one)));
  });
  await Promise.all(pings);
  await sleep(500);
  const times = { ping: pingsMs };
  const turns = names.map(async (name, i) => {
    await sleep((i * TURNS_MS) / names.length);
    times[name] ??= [];
    times[name].push(await timeOf(prepared[i]));
  });
  await Promise.all(turns);
  await Promise.allSettled(live().map((connection) => connection.closeSession()));
  return times;
}
