// Runs examples/redis-cache on three servers and a real Redis. No read may be stale after a fault.
import { deepEqual, equal } from 'node:assert/strict';
import { once } from 'node:events';
import { join } from 'node:path';
import { createClient } from '@redis/client';
import { connect } from 'quoll';
import { launch } from '../lib/commands.mjs';
import { Ensemble } from '../lib/ensemble.mjs';
import { freePort, projectRoot } from '../lib/servers.mjs';
import { step, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';

const KEYS = ['apples', 'pears', 'plums', 'figs'];
const ROUNDS = 12;

const ensemble = await Ensemble.create('redis-cache', { size: 3 });
const { directory, connectString } = ensemble;
const redisPort = await freePort();
const url = `redis://127.0.0.1:${redisPort}`;
const children = [];
let written = 0;

function start(name, command) {
  const child = launch(command, { logPath: join(directory, `${name}.log`), cwd: directory });
  children.push(child);
  return child;
}

async function startService() {
  const port = await freePort();
  const program = join(projectRoot, 'examples/redis-cache/service.mjs');
  const child = start(`service-${port}`, [
    process.execPath,
    program,
    connectString,
    url,
    `${port}`,
  ]);
  return { port, child };
}

/** Repeats a request until the service can answer it. */
function ask({ port }, method, key, body) {
  const attempt = async () => {
    const response = await fetch(`http://127.0.0.1:${port}/${key}`, { method, body });
    const answer = { status: response.status, text: await response.text() };
    return answer.status !== 503 && answer;
  };
  return eventually(`${method} ${key}; see ${directory}`, () => attempt().catch(() => false));
}

/** Writes through one service and reads at once through the other. The fault comes midway. */
async function exercise(t, name, services, fault = () => {}) {
  const client = async (key, index) => {
    for (let round = 0; round < ROUNDS; round++) {
      const [writer, reader] = round % 2 === 0 ? services : services.toReversed();
      const value = round % 7 === 6 ? undefined : `${++written}`;
      equal((await ask(writer, value ? 'PUT' : 'DELETE', key, value)).status, 204);
      if (index === 0 && round === 3) await fault();
      deepEqual(await ask(reader, 'GET', key), { status: value ? 200 : 404, text: value ?? '' });
    }
  };
  await step(t, `${name}: no read is stale`, () => Promise.all(KEYS.map(client)));
}

async function checkHash(redis) {
  const zk = await connect(connectString);
  await zk.sync();
  const tree = await zk.readTree('/prices', { as: 'string' });
  await zk.close();
  const fields = Object.entries(await redis.hGetAll('quoll:/prices'));
  deepEqual(
    new Map(fields.filter(([field]) => field.startsWith('/'))),
    new Map([...tree].map(([path, { data }]) => [path, data])),
  );
}

test('the Redis cache example', { timeout: 900_000 }, async (t) => {
  const redis = createClient({ url }).on('error', () => {});
  try {
    await ensemble.startAll();
    start('redis', ['redis-server', '--bind', '127.0.0.1', '--port', `${redisPort}`, '--save', '']);
    await redis.connect();
    const leader = await ensemble.leader();
    const [a, b] = [await startService(), await startService()];
    await exercise(t, 'no fault', [a, b]);
    await exercise(t, 'leader killed', [a, b], () => ensemble.kill(leader));
    await exercise(t, 'Redis emptied', [a, b], () => redis.flushAll());
    a.child.kill('SIGKILL');
    await exercise(t, 'one service killed', [b, b]);
    await exercise(t, 'service replaced', [await startService(), b]);
    await step(t, 'Redis equals Quoll', () => checkHash(redis));
  } finally {
    if (redis.isOpen) redis.destroy();
    const running = children.filter((child) => child.kill('SIGKILL'));
    await Promise.all(running.map((child) => once(child, 'exit')));
    await ensemble.stopAll();
  }
  ensemble.removeFiles();
});
