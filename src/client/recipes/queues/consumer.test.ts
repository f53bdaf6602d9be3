import { describe, expect } from 'vitest';
import {
  inSimulatedTime,
  pass,
  SimulatedRecipeTestbed,
  soon,
  untilChildren,
} from '../../../../test/kit/recipes/simulated.test-helper.ts';
import type { Client } from '../../client.ts';
import { json } from '../../data.ts';
import { DelayQueue } from './delay-queue.ts';
import type { Job } from './job.ts';
import { PriorityQueue } from './priority-queue.ts';
import { Queue } from './queue.ts';
import type { WorkQueue } from './work-queue.ts';

let scene: SimulatedRecipeTestbed;
let zk: Client;
const it = inSimulatedTime(async () => {
  scene = await SimulatedRecipeTestbed.standalone(['maxClientCnxns=0', 'enforceQuota=true']);
  zk = await scene.client({ sessionTimeoutMs: 40_000 });
});

type Open = (client: Client) => [WorkQueue<number>, (item: number) => Promise<void>];

const KINDS: Readonly<Record<string, Open>> = {
  Queue: (client) => {
    const queue = new Queue(client, '/jobs', json<number>());
    return [queue, (item) => queue.put(item)];
  },
  PriorityQueue: (client) => {
    const queue = new PriorityQueue(client, '/jobs', json<number>());
    return [queue, (item) => queue.put(item, item)];
  },
  DelayQueue: (client) => {
    const queue = new DelayQueue(client, '/jobs', json<number>());
    return [queue, (item) => queue.put(item, 20)];
  },
};

const upTo = (length: number): number[] => Array.from({ length }, (_, i) => i);

describe.each(Object.entries(KINDS))('the consumers of a %s', (_, open) => {
  const put = (item: number): Promise<void> => open(zk)[1](item);

  /** Returns the items in the order in which their tasks began. */
  function work(clients: readonly Client[], task: () => unknown = () => {}, concurrency = 1) {
    const seen: number[] = [];
    for (const client of clients) {
      void open(client)[0].run(({ data }) => seen.push(data) && task(), { concurrency });
    }
    return seen;
  }

  it('drain a backlog with at most five requests for each job', async () => {
    const items = upTo(320);
    for (const item of items) await put(item);
    const clients = await scene.crowd(16);
    let seen: number[] = [];
    const requests = await scene.requestsOf(async () => {
      seen = work(clients);
      await soon(() => seen.length).toBe(items.length);
    });
    expect(seen.toSorted((a, b) => a - b)).toEqual(items);
    expect(requests / items.length).toBeLessThanOrEqual(5);
  });

  it.each([
    ['short jobs', () => {}, 1, 10],
    ['long jobs', () => new Promise(() => {}), 1, 30],
    ['long jobs, several each', () => new Promise(() => {}), 2, 45],
  ])('wake without a storm of requests: %s', async (_, task, concurrency, count) => {
    const seen = work(await scene.crowd(30), task, concurrency);
    await untilChildren(zk, '/jobs/locks', 30);
    await pass(100);
    const requests = await scene.requestsOf(async () => {
      for (const item of upTo(count)) await put(item).then(() => pass(60));
    });
    expect(seen).toEqual(upTo(count));
    expect(requests / count).toBeLessThan(7);
  });

  it('need at most seven round trips for a first job, and five after a pause', async () => {
    for (const item of upTo(2)) await put(item);
    const far = await scene.cuttable();
    far.proxy.delayMs = 300;
    for (const roundTrips of [7, 5]) {
      await pass(2_000);
      await (await open(far.zk)[0].take({ timeoutMs: 300 * (roundTrips + 0.5) })).done();
    }
  });

  it('are not held up by those that have stopped', async () => {
    const options = { sessionTimeoutMs: 40_000 };
    const stopped = await Promise.all(upTo(8).map(() => scene.cuttable(options)));
    work(stopped.map((one) => one.zk));
    await untilChildren(zk, '/jobs/locks', 8);
    const seen = work([zk]);
    await untilChildren(zk, '/jobs/locks', 9);
    for (const { proxy } of stopped) proxy.refuse();
    for (const item of upTo(5)) await put(item);
    await pass(500);
    expect(seen.toSorted()).toEqual(upTo(5));
  });

  it('leave the items in order to one that replaces a crashed one', async () => {
    const crashed = await scene.cuttable({ sessionTimeoutMs: 40_000 });
    work([crashed.zk]);
    await untilChildren(zk, '/jobs/locks', 1);
    crashed.proxy.refuse();
    const seen = work([zk]);
    await pass(500);
    await Promise.all(upTo(5).map(put));
    await soon(() => seen.length).toBe(5);
    expect(seen).toEqual(upTo(5));
  });

  it.each(['/jobs', '/jobs/items'])(
    'drain it when their records of attempts have used up a quota on %s',
    async (path) => {
      for (const item of upTo(6)) await put(item);
      await pass(100);
      await zk.setQuota(path, { hardCount: 12 });
      const [queue] = open(zk);
      const failed = new Set<number>();
      const done: number[] = [];
      const task = ({ data }: Job<number>): void => {
        if (failed.size < failed.add(data).size) throw new Error('the database is down');
        done.push(data);
      };
      // A new client for each job needs room for its place too.
      for (let i = 0; i < 12; i++) {
        const client = await scene.client();
        const stop = new AbortController();
        const once = (job: Job<number>): void => {
          stop.abort();
          task(job);
        };
        await open(client)[0].run(once, { signal: stop.signal, onError: () => stop.abort() });
        await client.close();
      }
      expect([done.toSorted(), await queue.size()]).toEqual([upTo(6), 0]);
    },
  );

  it('leave the last one the items in order', async () => {
    const others = await scene.crowd(4);
    work(others);
    await untilChildren(zk, '/jobs/locks', 4);
    const seen = work([zk]);
    await untilChildren(zk, '/jobs/locks', 5);
    await Promise.all(others.map((client) => client.close()));
    await Promise.all(upTo(20).map(put));
    await soon(() => seen).toEqual(upTo(20));
  });
});
