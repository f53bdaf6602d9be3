// Runs the queues beside the previous release's consumers: node test/release/queue.mjs
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import * as current from '../../dist/client.js';
import { Random } from '../durability/lib/random.mjs';
import { buildRelease, scratchDirectory } from '../lib/builds.mjs';
import { SEED } from '../lib/seed.mjs';
import { freePort, startServer, writeConfig } from '../lib/servers.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';
import { pauseMs } from '../lib/waiting.mjs';

const releasedClient = join(buildRelease().root, 'dist/client.js');
const released = await import(pathToFileURL(releasedClient));
const KINDS = ['Queue', 'PriorityQueue', 'DelayQueue'];
/** Their names take more than the 4 MB that a client accepts in a reply. */
const HUGE = 125_000;
const JOBS = 120;

const directory = scratchDirectory('release-queue');
removeOnSuccess(directory);

const times = (length, make) => Array.from({ length }, (_, i) => make(i));
const put = (queue, kind, item) => (kind === 'Queue' ? queue.put(item) : queue.put(item, 0));

function gate() {
  let resolve;
  const promise = new Promise((settle) => {
    resolve = settle;
  });
  return { promise, resolve };
}

async function drain(queue, count) {
  const items = [];
  while (items.length < count) {
    const job = await queue.take();
    items.push(job.data);
    await job.done();
  }
  return items;
}

/** Consumers of both versions come and go, so that the queue changes hands all the time. */
async function mix(open, kind) {
  const random = new Random(SEED);
  const producer = await open(released, kind, `/mix-${kind}`);
  const held = new Set();
  const done = [];
  const counts = new Map([current, released].map((library) => [library, 0]));
  const work = async (library, job) => {
    ok(!held.has(job.data) && !done.includes(job.data), `job ${job.data} has two consumers`);
    held.add(job.data);
    counts.set(library, counts.get(library) + 1);
    await pauseMs(random.between(0, 10));
    held.delete(job.data);
    if (random.between(0, 4) === 0) return job.release();
    done.push(job.data);
    await job.done();
  };
  const over = new AbortController();
  const { signal } = over;
  const consume = async (library, jobs) => {
    const queue = await open(library, kind, producer.path);
    for (let i = 0; i < jobs && !signal.aborted; i++) {
      const job = await queue.take({ signal }).catch((error) => equal(error, signal.reason));
      if (job !== undefined) await work(library, job);
      if (done.length === JOBS) over.abort();
    }
    await queue.zk.close();
  };
  const comeAndGo = async () => {
    while (!signal.aborted) {
      await Promise.all(times(2, () => consume(current, random.between(1, 4))));
      await pauseMs(random.between(0, 60));
    }
  };
  for (let item = 0; item < JOBS; item++) await put(producer, kind, item);
  const old = times(4, () => consume(released, Number.POSITIVE_INFINITY));
  await Promise.all([comeAndGo(), ...old]).finally(() => over.abort());
  deepEqual([new Set(done).size, await producer.size()], [JOBS, 0]);
  ok(Math.min(...counts.values()) > 0, `the versions took ${[...counts.values()]} jobs`);
}

/** The old consumer has chosen the item, and its claim arrives after that of a new one. */
async function overtake(open) {
  const [old, fresh] = [
    await open(released, 'Queue', '/late'),
    await open(current, 'Queue', '/late'),
  ];
  const [chosen, proceed] = [gate(), gate()];
  const create = old.zk.createWithStat.bind(old.zk);
  old.zk.createWithStat = async (path, ...rest) => {
    if (path.includes('/taken-')) await Promise.all([chosen.resolve(), proceed.promise]);
    return create(path, ...rest);
  };
  await old.put('first');
  const taking = old.take();
  await chosen.promise;
  const job = await fresh.take();
  proceed.resolve();
  equal(await Promise.race([taking, pauseMs(500).then(() => 'waits')]), 'waits');
  await old.put('second');
  await job.done();
  const other = await taking;
  deepEqual([job.data, other.data], ['first', 'second']);
  await old.put('third');
  deepEqual(await drain(fresh, 1), ['third']);
  await other.done();
}

/** The old version takes whatever the new one has left, and the new one tidies up after it. */
async function rollBack(open, kind) {
  const fresh = await open(current, kind, `/back-${kind}`);
  for (const item of ['given up', 'failed', 'released', 'new']) await put(fresh, kind, item);
  for (const attempts of [1, 2]) {
    const stop = new AbortController();
    const options = { attempts, onError: () => stop.abort(), signal: stop.signal };
    await fresh.run(() => Promise.reject(new Error('failed')), options);
  }
  await (await fresh.take()).release();
  await fresh.zk.close();
  const old = await open(released, kind, fresh.path);
  deepEqual(await drain(old, 3), ['failed', 'released', 'new']);
  deepEqual(await drain(await open(released, kind, fresh.failed.path), 1), ['given up']);
  await put(old, kind, 'last');
  const again = await open(current, kind, fresh.path);
  deepEqual(await drain(again, 1), ['last']);
  deepEqual(await again.zk.getChildren(`${fresh.path}/items`).catch(() => []), []);
}

async function huge(open) {
  const old = await open(released, 'Queue', '/huge');
  await old.put(0);
  for (let item = 1; item < HUGE; ) {
    const batch = old.zk.multi();
    while (batch.length < 1_000) {
      batch.create('/huge/items/item-0000000000000000-', String(item++), { sequential: true });
    }
    await batch.commit();
  }
  await rejects(old.take(), { name: 'MarshallingError' });
  const fresh = await open(current, 'Queue', '/huge');
  deepEqual(await drain(fresh, 3), [0, 1, 2]);
  equal(await fresh.size(), HUGE - 2);
}

for (const server of ['quoll', 'zookeeper-3.8']) {
  test(`consumers of two versions share a queue on ${server}`, { timeout: 600_000 }, async (t) => {
    const port = await freePort();
    const config = writeConfig(join(directory, server), port, { forceSync: 'no' });
    const running = await startServer(server, config, port);
    const clients = [];
    t.after(() => Promise.all(clients.map((zk) => zk.close())).finally(() => running.stop()));
    const open = async (library, kind, path) => {
      const zk = await library.connect(`127.0.0.1:${port}`, { sessionTimeoutMs: 40_000 });
      clients.push(zk);
      return new library[kind](zk, path, library.json());
    };
    await t.test('a late claim of the old version does not count', () => overtake(open));
    for (const kind of KINDS) {
      await t.test(`no item of a ${kind} has two consumers`, () => mix(open, kind));
      await t.test(`a ${kind} can be rolled back`, () => rollBack(open, kind));
    }
    await t.test('a queue that is too long for the old version is drained', () => huge(open));
  });
}
