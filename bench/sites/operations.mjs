// The time of each operation for a client that has only pinged for a while.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Connection, Flag, OpCode } from '../../test/lib/wire.mjs';
import { PING_AFTER_MS } from '../open-loop.mjs';
import { sleep } from '../processes.mjs';

const SESSION_MS = 30_000;
/** The operations take turns in this time, between the first ping and the second. */
const TURNS_MS = 9_000;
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
  write: onSession((one) => write(one, { kind: 'set', path: '/', data: 'value', version: -1 })),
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
  // Once without a measurement, so that the servers have loaded their code.
  await Promise.all(Object.values(OPERATIONS).map(async (prepare) => (await prepare(open))()));
  const names = Object.keys(OPERATIONS).flatMap((name) => Array(samples).fill(name));
  const prepared = await Promise.all(names.map((name) => OPERATIONS[name](open)));
  const live = () => connections.filter(({ isClosed }) => !isClosed);
  await sleep(PING_AFTER_MS);
  const pingsMs = [];
  // One after the other, so that the pings of other sessions do not add to a ping's time.
  const inTurns = (items, ms, work) =>
    Promise.all(items.map((one, i) => sleep((i * ms) / items.length).then(() => work(one, i))));
  await inTurns(live(), 500, async (one) => pingsMs.push(await timeOf(() => ping(one))));
  await sleep(500);
  const times = { ping: pingsMs };
  await inTurns(names, TURNS_MS, async (name, i) => {
    times[name] ??= [];
    times[name].push(await timeOf(prepared[i]));
  });
  await Promise.allSettled(live().map((connection) => connection.closeSession()));
  return times;
}
