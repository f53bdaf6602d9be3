// Seeded checks of long queues under faults, on simulated servers or ZooKeeper. A `world` has:
//   library    the exports of `quoll` that are used here
//   zk         a client without faults
//   consumers  each with a client `zk`, and `cut()`, `refuse()` and `accept()` for its connections
//   below(n)   a seeded whole number
//   pass(ms)   lets time pass
// The first two checks return how many jobs were taken, and how often a consumer listed the items.
import { deepEqual, equal, ok } from 'node:assert/strict';

/** Enough items for a consumer to keep its copy of their names between calls. */
const BACKLOG = 300;
const PRIORITIES = 5;
/** The time after which a consumer notices that an ACL has hidden an event. */
const VERIFY_MS = 2_000;
const DAY_MS = 86_400_000;

const times = (count, task) => Promise.all(Array.from({ length: count }, (_, i) => task(i)));
const pick = ({ below }, list) => list[below(list.length)];

function countListings({ consumers }, items) {
  const counts = { takes: 0, listings: 0 };
  for (const { zk } of consumers) {
    const list = zk.getChildrenUnlimited.bind(zk);
    zk.getChildrenUnlimited = (path, options) => {
      if (path === items) counts.listings += 1;
      return list(path, options);
    };
  }
  return counts;
}

async function disconnected({ pass }, consumer, during) {
  consumer.refuse();
  while (consumer.zk.state === 'connected') await pass(5);
  await during();
  consumer.accept();
  await consumer.zk.connected();
}

function expire(world, consumer) {
  const { sessionId } = consumer.zk;
  return disconnected(world, consumer, async () => {
    while (consumer.zk.sessionId === sessionId) await world.pass(50);
  });
}

/** One consumer takes one step at a time, so a list of the items tells exactly which one each `take` must return. */
export async function checkOrder(world, path, { steps, expiries }) {
  const { zk, below, library } = world;
  const { PriorityQueue, Perm, json } = library;
  const directory = `${path}/items`;
  const counts = countListings(world, directory);
  const anyone = (perms) => [{ scheme: 'world', id: 'anyone', perms }];
  /** In order of delivery. */
  let items = [];
  let puts = 0;

  const put = (priority, options) => {
    const item = { id: puts++, priority, claim: null };
    items.splice(items.findLastIndex((one) => one.priority <= priority) + 1, 0, item);
    return new PriorityQueue(zk, path, json(), options).put(item.id, priority).then(() => item);
  };
  const pathOf = async (item) => {
    const names = (await zk.getChildren(directory)).filter((name) => name.startsWith('item-'));
    return `${directory}/${names.sort()[items.indexOf(item)]}`;
  };
  const firstFree = () => items.find(({ claim }) => claim === null);
  const forget = (item) => {
    items = items.filter((one) => one !== item);
  };
  const take = async (consumer) => {
    const item = firstFree();
    const job = await new PriorityQueue(consumer.zk, path, json()).take();
    equal(job.data, item.id, `take ${++counts.takes}`);
    item.claim = { job, consumer };
  };
  const finish = async () => {
    const item = pick(
      world,
      items.filter(({ claim }) => claim !== null),
    );
    if (item === undefined) return;
    const { job } = item.claim;
    item.claim = null;
    if (below(3) === 0) return job.release();
    forget(item);
    await Promise.all([job.done(), put(below(PRIORITIES))]);
  };
  /** Keeps the number of children. An item that nobody may read causes no event. */
  const replaceFirst = async (perms) => {
    await zk.sync(path);
    const old = firstFree();
    const oldPath = await pathOf(old);
    await zk.setACL(oldPath, anyone(perms));
    await zk.delete(oldPath);
    forget(old);
    const item = await put(0, { acl: anyone(perms) });
    await zk.setACL(await pathOf(item), anyone(Perm.all));
    if (perms !== Perm.all) await world.pass(VERIFY_MS);
  };
  const loseSession = async (consumer) => {
    const owner = consumer.zk.sessionId;
    const lost = items.filter(({ claim }) => claim?.consumer === consumer);
    // The server may end the session later than the client gives it up.
    const mark = await consumer.zk.create(`${path}/session-${owner}`, '', { mode: 'ephemeral' });
    await zk.sync(path);
    await expire(world, consumer);
    while ((await zk.exists(mark)) !== null) await world.pass(50);
    for (const item of lost) item.claim = null;
  };

  await put(0);
  await times(BACKLOG, () => put(below(PRIORITIES)));
  const expiryPeriod = Math.ceil(steps / (expiries + 1));
  const [consumer] = world.consumers;
  for (let step = 1; step < steps; step++) {
    const roll = below(100);
    if (step % expiryPeriod === 0) await loseSession(consumer);
    else if (roll === 0) await replaceFirst(Perm.admin);
    else if (roll === 1) await disconnected(world, consumer, () => replaceFirst(Perm.all));
    else if (roll < 5) await replaceFirst(Perm.all);
    else if (roll < 50) await take(consumer);
    else await finish();
  }
  for (const { claim } of items) await claim?.job.release();
  await zk.sync(path);
  equal(await new PriorityQueue(zk, path, json()).size(), items.length);
  return counts;
}

/** All consumers work at once, and faults hit them at any point, also while they wait. */
export async function checkDelivery(world, path, { jobs, expiries }) {
  const { zk, below, pass, library } = world;
  const { DelayQueue, LockLostError, json } = library;
  const counts = countListings(world, `${path}/items`);
  const queue = new DelayQueue(zk, path, json());
  const lastJobs = new Map();
  const done = new Set();
  const over = new AbortController();
  const { signal } = over;

  const work = async (job) => {
    const { id, dueAtMs } = job.data;
    counts.takes += 1;
    ok(id >= 0 && zk.clock.wallMs() >= dueAtMs, `job ${id} came early`);
    ok(!done.has(id), `job ${id} came again after it was done`);
    ok(lastJobs.get(id)?.isHeld !== true, `job ${id} has two consumers`);
    lastJobs.set(id, job);
    await pass(below(10));
    if (below(6) === 0) return job.release();
    await job.done();
    ok(!done.has(id), `job ${id} was done twice`);
    done.add(id);
  };
  const consume = async (consumer) => {
    const own = new DelayQueue(consumer.zk, path, json());
    while (!signal.aborted) {
      try {
        await work(await own.take({ signal }));
      } catch (error) {
        const isLost = error instanceof LockLostError || error.isOutcomeUnknown;
        if (error !== signal.reason && !isLost) throw error;
      }
    }
  };
  const produce = async () => {
    const expiryPeriod = Math.ceil(jobs / (expiries + 1));
    const faults = new Map();
    for (let id = 0; id < jobs; id++) {
      const delayMs = below(4) === 0 ? below(200) : 0;
      await queue.put({ id, dueAtMs: zk.clock.wallMs() + delayMs }, delayMs);
      await pass(below(20));
      const consumer = pick(world, world.consumers);
      if (below(25) === 0) consumer.cut();
      if ((id + 1) % expiryPeriod !== 0 || id + 1 === jobs) continue;
      await faults.get(consumer);
      faults.set(consumer, expire(world, consumer));
    }
    await Promise.all(faults.values());
    while (!signal.aborted && (await queue.size()) > BACKLOG) await pass(100);
    over.abort();
  };

  await queue.put({ id: -1 }, DAY_MS);
  await times(BACKLOG - 1, () => queue.put({ id: -1 }, DAY_MS));
  await Promise.all([produce(), ...world.consumers.map(consume)]).finally(() => over.abort());
  await zk.sync(path);
  deepEqual([lastJobs.size, await queue.size()], [jobs, BACKLOG]);
  return counts;
}

/** Workers finish the jobs that succeed, and move each of the others once, with its priority. */
export async function checkWorkers(world, path, { jobs }) {
  const { zk, pass, library, consumers } = world;
  const { PriorityQueue, json } = library;
  const queue = new PriorityQueue(zk, path, json());
  await queue.put('bad', 2);
  await queue.put('worse', 1);
  await times(jobs, (id) => queue.put(id, 0));
  const seen = [];
  const task = ({ data, attempt }) => {
    seen.push(`${data}:${attempt}`);
    if (typeof data === 'string') throw new Error(data);
  };
  const over = new AbortController();
  const options = { concurrency: 2, attempts: 2, onError: () => {}, signal: over.signal };
  const runs = consumers.map((one) => new PriorityQueue(one.zk, path, json()).run(task, options));
  while ((await queue.size()) > 0) await pass(100);
  over.abort();
  await Promise.all(runs);
  const good = await times(jobs, (id) => `${id}:1`);
  deepEqual(seen.sort(), [...good, 'bad:1', 'bad:2', 'worse:1', 'worse:2'].sort());
  for (const expected of ['worse', 'bad']) {
    const job = await queue.failed.take();
    equal(job.data, expected);
    await job.done();
  }
  equal(await queue.failed.size(), 0);
}
