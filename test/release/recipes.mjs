// Leaves the znodes of every recipe with one build's client, and continues with another's.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { eventually } from '../lib/waiting.mjs';
import { sessionTimeoutMs } from './tree.mjs';

const anyDocument = {
  '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) },
};
const CENTURY_MS = 100 * 365 * 86_400_000;
const PARTITIONS = ['a', 'b', 'größe'];
const untilAborted = ({ signal }) => once(signal, 'abort');

/** The client library of a build, and a session on the server at `port`. */
export async function connectWith({ root }, port) {
  const library = await import(pathToFileURL(join(root, 'dist/client.js')).href);
  return [library, await library.connect(`127.0.0.1:${port}`, { sessionTimeoutMs })];
}

/** The session stays open, so its locks and registrations are part of the result. */
export async function leaveRecipes(q, zk) {
  await new q.Counter(zk, '/counter').add(41);
  await new q.AtomicValue(zk, '/atomic', q.json(), { users: 0 }).update(() => ({ users: 5 }));
  await (await new q.SharedCount(zk, '/shared-count', 1).start()).set(2);
  await (await new q.SharedMap(zk, '/map').start()).set('requests/s', 100);
  const options = { history: 5, fallback: null };
  const config = await new q.LiveConfig(zk, '/config', anyDocument, options).start();
  for (const retries of [1, 2, 3]) await config.set({ retries });

  const queue = new q.Queue(zk, '/queue', q.json());
  for (const item of ['taken', 'waiting']) await queue.put(item);
  await queue.take();
  const urgent = new q.PriorityQueue(zk, '/priority-queue', q.json());
  await urgent.put('later', 9);
  await urgent.put('now', 1);
  const delayed = new q.DelayQueue(zk, '/delay-queue', q.json());
  await delayed.put('hidden', CENTURY_MS);
  await delayed.put('due', 0);

  await new q.Barrier(zk, '/barrier').set();
  await new q.Mutex(zk, '/mutex', { data: 'holder' }).acquire();
  await new q.ReadWriteLock(zk, '/read-write-lock').read.acquire();
  await new q.Semaphore(zk, '/semaphore', 2).acquire();
  await (await new q.LeaderLatch(zk, '/latch', { data: 'leader' }).start()).leading();
  await (await new q.Group(zk, '/group', { as: 'json' }).start()).join('worker', { queue: 'mail' });
  const cluster = await new q.Cluster(zk, '/cluster', { as: 'json' }).start();
  await (await cluster.join('node', { zone: 'a' })).election.leading();
  await (await new q.Service(zk, '/service').start()).register({ address: '192.0.2.1', port: 80 });
  const shards = new q.PartitionAssignment(zk, '/partitions', PARTITIONS);
  const member = await shards.join('first', untilAborted);
  await eventually('every partition is owned', () => member.owned.size === PARTITIONS.length);
}

async function continueValues(q, zk) {
  assert.equal(await new q.Counter(zk, '/counter').increment(), 42);
  const atomic = new q.AtomicValue(zk, '/atomic', q.json(), { users: 0 });
  assert.deepEqual((await atomic.get()).value, { users: 5 });
  assert.equal((await new q.SharedCount(zk, '/shared-count', 1).start()).value, 2);
  assert.deepEqual([...(await new q.SharedMap(zk, '/map').start())], [['requests/s', 100]]);
  const config = await new q.LiveConfig(zk, '/config', anyDocument, { history: 5 }).start();
  const retries = async () => (await config.history()).map(({ document }) => document.retries);
  assert.deepEqual(await retries(), [3, 2, 1]);
  await config.rollback();
  assert.deepEqual(await retries(), [2, 3, 2, 1]);
}

async function continueQueues(q, zk) {
  const next = async (Queue, path) => {
    const job = await new Queue(zk, path, q.json()).take();
    await job.done();
    return job.data;
  };
  assert.equal(await next(q.Queue, '/queue'), 'waiting');
  assert.equal(await next(q.PriorityQueue, '/priority-queue'), 'now');
  assert.equal(await next(q.DelayQueue, '/delay-queue'), 'due');
}

async function continueLocks(q, zk) {
  await assert.rejects(new q.Barrier(zk, '/barrier').wait({ timeoutMs: 50 }));
  const mutex = new q.Mutex(zk, '/mutex');
  assert.equal(await mutex.tryAcquire(), null);
  assert.equal((await mutex.participants())[0].data, 'holder');
  const files = new q.ReadWriteLock(zk, '/read-write-lock');
  assert.equal(await files.write.tryAcquire(), null);
  assert.notEqual(await files.read.tryAcquire(), null);
  const pool = new q.Semaphore(zk, '/semaphore', 2);
  assert.notEqual(await pool.tryAcquire(), null);
  assert.equal(await pool.tryAcquire(), null);
  const latch = await new q.LeaderLatch(zk, '/latch', { data: 'second' }).start();
  assert.equal((await latch.participants())[0].data, 'leader');
  assert.equal(latch.isLeader, false);
}

async function continueMembers(q, zk) {
  const group = await new q.Group(zk, '/group', { as: 'json' }).start();
  assert.deepEqual([...group], [['worker', { queue: 'mail' }]]);
  const cluster = await new q.Cluster(zk, '/cluster', { as: 'json' }).start();
  await eventually('the leader is known', () => cluster.leader === 'node');
  const [instance] = (await new q.Service(zk, '/service').start()).values();
  assert.deepEqual([instance.address, instance.port], ['192.0.2.1', 80]);
  const owners = await new q.PartitionAssignment(zk, '/partitions', PARTITIONS).owners();
  const ids = PARTITIONS.map((partition) => owners.get(partition)?.id);
  assert.deepEqual(ids, ['first', 'first', 'first']);
}

/** Asserts that the recipes find what `leaveRecipes` left, and respect its locks. */
export async function continueRecipes(q, zk) {
  for (const part of [continueValues, continueQueues, continueLocks, continueMembers]) {
    await part(q, zk);
  }
}
