import { json } from '../../client/data.ts';
import { LeaderLatch } from '../../client/recipes/elections/leader-latch.ts';
import type { Holding } from '../../client/recipes/locks/held-node.ts';
import { Mutex } from '../../client/recipes/locks/mutex.ts';
import { ReadWriteLock } from '../../client/recipes/locks/read-write-lock.ts';
import { Semaphore } from '../../client/recipes/locks/semaphore.ts';
import { DelayQueue } from '../../client/recipes/queues/delay-queue.ts';
import type { Job } from '../../client/recipes/queues/job.ts';
import { PriorityQueue } from '../../client/recipes/queues/priority-queue.ts';
import { Queue } from '../../client/recipes/queues/queue.ts';
import type { WorkQueue } from '../../client/recipes/queues/work-queue.ts';
import { setCounter } from '../../client/recipes/sequence.test-helper.ts';
import { type Exercise, type ReplicaInstance, type Turn, unlessLost } from './drill.test-helper.ts';

type Held = Pick<Holding, 'isHeld' | 'fencingToken'>;

/** Checks that no holder claims `isHeld` after one with a greater token has. */
export class Book {
  private readonly breaches: string[];
  private greatest = 0;

  constructor(breaches: string[]) {
    this.breaches = breaches;
  }

  async hold(life: ReplicaInstance, holding: Held): Promise<void> {
    const { fencingToken: token } = holding;
    for (let steps = life.prng.below(20); steps > 0 && holding.isHeld; steps--) {
      if (token < this.greatest) {
        const when = `at ${life.nowUs} µs, behind ${this.greatest}`;
        this.breaches.push(`${life.name} is sure with ${token} ${when}`);
      }
      this.greatest = Math.max(this.greatest, token);
      await life.pause(20);
    }
  }
}

/** A mutex has one holder at a time, and a latch one leader. */
export function locks(): Exercise {
  const breaches: string[] = [];
  const [held, led] = [new Book(breaches), new Book(breaches)];
  const begin = (life: ReplicaInstance): Turn => {
    const mutex = new Mutex(life.zk, '/lock');
    return async () => {
      await unlessLost(mutex.run((lock) => held.hold(life, lock)));
      const latch = await new LeaderLatch(life.zk, '/leader').start();
      await led.hold(life, await latch.leading());
      await latch.close();
    };
  };
  return { breaches, begin };
}

/** Never more leases than allowed. */
export function semaphore(): Exercise {
  const LEASES = 2;
  const breaches: string[] = [];
  const grants = new Map<Holding, ReplicaInstance>();
  const begin = (life: ReplicaInstance): Turn => {
    const leases = new Semaphore(life.zk, '/semaphore', LEASES);
    const work = async (grant: Holding): Promise<void> => {
      grants.set(grant, life);
      for (let steps = life.prng.below(10); steps > 0 && grant.isHeld; steps--) {
        const sure = [...grants].filter(([one, { isAlive }]) => isAlive && one.isHeld);
        const names = sure.map(([, { name }]) => name);
        if (sure.length > LEASES) breaches.push(`${names} hold leases at ${life.nowUs} µs`);
        await life.pause(20);
      }
      grants.delete(grant);
    };
    return async () => {
      await using tried = life.prng.chance(0.5) ? await leases.tryAcquire() : null;
      await (tried === null ? unlessLost(leases.run(work)) : work(tried));
    };
  };
  return { breaches, begin };
}

/** No writer runs together with another holder, also during a downgrade. */
export function readWriteLock(): Exercise {
  const breaches: string[] = [];
  const grants = new Map<Holding, { life: ReplicaInstance; isWriter: boolean }>();
  const hold = async (life: ReplicaInstance, grant: Holding, isWriter: boolean): Promise<void> => {
    grants.set(grant, { life, isWriter });
    for (const [one, holder] of grants) if (!holder.life.isAlive || !one.isHeld) grants.delete(one);
    const holders = [...grants.values()];
    if (holders.length > 1 && holders.some((holder) => holder.isWriter)) {
      breaches.push(`${holders.map((holder) => holder.life.name)} hold it at ${life.nowUs} µs`);
    }
    await life.pause(50);
  };
  const begin = (life: ReplicaInstance): Turn => {
    const { read, write } = new ReadWriteLock(life.zk, '/files');
    return async () => {
      await unlessLost(read.run((reader) => hold(life, reader, false)));
      await using writer = await write.acquire();
      await hold(life, writer, true);
      await using reader = await unlessLost(writer.downgrade());
      if (reader !== null) await hold(life, reader, false);
    };
  };
  return { breaches, begin };
}

const COUNTERS = ['/lock', '/leader', '/files', '/semaphore/locks', '/semaphore/leases'];

/**
 * The locks keep their guarantees when several tasks of a program wait together. With an even seed,
 * the sequence counters reach their end after a few turns.
 */
export function bursts(seed: number): Exercise {
  const exercises = [locks(), readWriteLock(), semaphore()];
  let mustAge = seed % 2 === 0;
  const age = async (life: ReplicaInstance): Promise<void> => {
    const raised = COUNTERS.map((path) => setCounter(life.zk, path, 2 ** 31 - 5));
    if ((await unlessLost(Promise.all(raised))) !== null) mustAge = false;
  };
  const begin = (life: ReplicaInstance): Turn => {
    const turns = exercises.map((exercise) => exercise.begin(life));
    return async () => {
      while (mustAge) await age(life);
      await Promise.all(turns.flatMap((turn) => [turn(), turn()]));
    };
  };
  return {
    get breaches() {
      return exercises.flatMap(({ breaches }) => breaches);
    },
    begin,
  };
}

interface Item {
  readonly id: string;
  /** The wall time before which the item must not be delivered. */
  readonly dueMs: number;
}

type Put = (id: string) => Promise<void>;

/** Opens one kind of queue, with a function that adds an item to it. */
type OpenQueue = (life: ReplicaInstance) => { readonly queue: WorkQueue<Item>; readonly put: Put };

const inOrder: OpenQueue = ({ zk }) => {
  const queue = new Queue(zk, '/queue', json<Item>());
  return { queue, put: (id) => queue.put({ id, dueMs: 0 }) };
};

const byPriority: OpenQueue = ({ zk, prng }) => {
  const queue = new PriorityQueue(zk, '/queue', json<Item>());
  return { queue, put: (id) => queue.put({ id, dueMs: 0 }, prng.below(3)) };
};

const delayed: OpenQueue = ({ zk, prng }) => {
  const queue = new DelayQueue(zk, '/queue', json<Item>());
  const put: Put = (id) => {
    const delayMs = prng.below(200);
    return queue.put({ id, dueMs: zk.clock.wallMs() + delayMs }, delayMs);
  };
  return { queue, put };
};

const QUEUES = [inOrder, byPriority, delayed];

/**
 * Every item is delivered at least once, to one consumer at a time, and never after `done`. With
 * `runs`, the consumers use `run`, and an item that they give up must be among the failed ones, once.
 */
export function queue(seed: number, runs = false): Exercise {
  const open = QUEUES[seed % QUEUES.length] as OpenQueue;
  const breaches: string[] = [];
  const books = new Map<string, Book>();
  /** The items whose `put` succeeded. */
  const there = new Set<string>();
  /** The items for which a consumer has done the work, and so may have removed. */
  const worked = new Set<string>();
  const done = new Set<string>();
  const attempts = new Map<string, number>();
  const hold = async (life: ReplicaInstance, job: Job<Item>): Promise<void> => {
    const { id, dueMs } = job.data;
    if (done.has(id)) breaches.push(`${life.name} gets ${id}, which is done`);
    if (life.zk.clock.wallMs() < dueMs) breaches.push(`${life.name} gets ${id} too early`);
    if (job.attempt <= (attempts.get(id) ?? 0)) breaches.push(`${id} has lost an attempt`);
    attempts.set(id, job.attempt);
    await books.get(id)?.hold(life, job);
  };
  const consume = async (life: ReplicaInstance, from: WorkQueue<Item>): Promise<void> => {
    const job = await from.take();
    const { id } = job.data;
    await hold(life, job);
    if (life.prng.chance(0.1)) return job.release();
    worked.add(id);
    if ((await unlessLost(job.done().then(() => true))) === null) return;
    if (done.has(id)) breaches.push(`${id} is done twice`);
    done.add(id);
  };
  const runOnce = (life: ReplicaInstance, from: WorkQueue<Item>): Promise<void> => {
    const stop = new AbortController();
    const task = async (job: Job<Item>): Promise<void> => {
      await hold(life, job);
      stop.abort();
      if (life.prng.chance(0.3)) throw new Error('failed');
      worked.add(job.data.id);
    };
    // A job that has used up its attempts moves without a task.
    const onError = (): void => stop.abort();
    return from.run(task, { concurrency: 2, attempts: 2, onError, signal: stop.signal });
  };
  const produce = async (life: ReplicaInstance, put: Put): Promise<boolean> => {
    const id = `${life.name}:${books.size}`;
    books.set(id, new Book(breaches));
    if ((await unlessLost(put(id).then(() => true))) === null) return false;
    there.add(id);
    return true;
  };
  const begin = (life: ReplicaInstance): Turn => {
    const { queue: from, put } = open(life);
    return async () => {
      // Every consumer first produces as many items as it may take, so none waits forever.
      for (let i = runs ? 2 : 1; i > 0; i--) while (!(await produce(life, put)));
      await (runs ? runOnce : consume)(life, from);
    };
  };
  const end = async ([life]: readonly ReplicaInstance[]): Promise<void> => {
    const { queue: from } = open(life as ReplicaInstance);
    while ((await from.size()) > 0) await consume(life as ReplicaInstance, from);
    const failed = new Set<string>();
    while ((await from.failed.size()) > 0) {
      const job = await from.failed.take();
      const { id } = job.data;
      if (failed.has(id) || done.has(id)) breaches.push(`${id} has ended twice`);
      failed.add(id);
      await job.done();
    }
    const missing = [...there].filter((id) => !worked.has(id) && !failed.has(id));
    if (missing.length > 0) breaches.push(`${missing} were lost`);
  };
  return { breaches, begin, end };
}
