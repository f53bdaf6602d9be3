import { describe, expect, vi } from 'vitest';
import { captureWarnings } from '../../../../test/kit/recipes/recipes.test-helper.ts';
import {
  expectWaiting,
  inSimulatedTime,
  pass,
  REACTION_MS,
  SimulatedRecipeTestbed,
  untilChildren,
} from '../../../../test/kit/recipes/simulated.test-helper.ts';
import type { Client } from '../../client.ts';
import { json } from '../../data.ts';
import { DoubleBarrier } from '../barriers/double-barrier.ts';
import { LeaderLatch } from '../elections/leader-latch.ts';
import { PriorityQueue } from '../queues/priority-queue.ts';
import { Queue } from '../queues/queue.ts';
import { setCounter } from '../sequence.test-helper.ts';
import { ranksOf } from './arrival-order.ts';
import { Mutex } from './mutex.ts';
import { ReadWriteLock } from './read-write-lock.ts';
import { Semaphore } from './semaphore.ts';

const LAST = 2 ** 31 - 1;

let scene: SimulatedRecipeTestbed;
let clients: [Client, Client, Client];
let zk: Client;
let runs = 0;
const it = inSimulatedTime(async () => {
  scene = await SimulatedRecipeTestbed.standalone();
  clients = await Promise.all([scene.client(), scene.client(), scene.client()]);
  [zk] = clients;
});

describe.each([LAST - 2, LAST])('with the sequence counter at %i', (counter) => {
  const LOCKS = {
    mutex: (client: Client, path: string) => new Mutex(client, path),
    kazoo: (client: Client, path: string) => new Mutex(client, path, { names: 'kazoo' }),
    write: (client: Client, path: string) => new ReadWriteLock(client, path).write,
  };

  it.each(Object.entries(LOCKS))(
    'a %s lock has one holder, in arrival order',
    async (name, lockOf) => {
      // A process warns only once of each path, and the mutation tests repeat this test.
      const path = `/${name}-${++runs}`;
      const warnings = captureWarnings();
      await setCounter(zk, path, counter);
      const first = await lockOf(zk, path).acquire();
      const events: string[] = [];
      const tasks: Promise<void>[] = [];
      for (let i = 0; i < 6; i++) {
        const task = lockOf(clients[i % 3] as Client, path).run(async () => {
          events.push(`in ${i}`);
          await pass(100);
          events.push(`out ${i}`);
        });
        tasks.push(task);
        await untilChildren(zk, path, i + 2);
      }
      for (const client of clients) expect(await lockOf(client, path).tryAcquire()).toBeNull();
      await pass(REACTION_MS);
      expect(events).toEqual([]);
      await first.release();
      await Promise.all(tasks);
      expect(events).toEqual([0, 1, 2, 3, 4, 5].flatMap((i) => [`in ${i}`, `out ${i}`]));
      expect(warnings).toEqual([expect.stringContaining(`counter of ${path} has reached ${LAST}`)]);
    },
  );

  it('a latch has one leader, and the oldest candidate follows it', async () => {
    const path = `/latch-${counter}`;
    await setCounter(zk, path, counter);
    const latches: LeaderLatch[] = [];
    for (const client of clients) latches.push(await new LeaderLatch(client, path).start());
    for (const latch of latches) {
      await latch.leading();
      await pass(REACTION_MS);
      expect(latches.filter(({ isLeader }) => isLeader)).toEqual([latch]);
      await latch.close();
    }
  });

  it('a semaphore grants no more leases than it has', async () => {
    const path = `/semaphore-${counter}`;
    await setCounter(zk, `${path}/locks`, counter);
    await setCounter(zk, `${path}/leases`, counter);
    const [a, b, c] = clients.map((client) => new Semaphore(client, path, 2));
    const leases = [await a?.acquire(), await b?.acquire()];
    await expect(c?.acquire({ timeoutMs: REACTION_MS })).rejects.toThrow('acquire');
    const waiting = c?.acquire();
    await leases[1]?.release();
    expect((await waiting)?.isHeld).toBe(true);
  });

  it('a downgraded writer stays ahead of a waiting writer', async () => {
    const path = `/downgrade-${counter}`;
    await setCounter(zk, path, counter);
    const writer = await new ReadWriteLock(zk, path).write.acquire();
    const waiting = new ReadWriteLock(clients[1], path).write.acquire();
    await untilChildren(zk, path, 2);
    const reader = await writer.downgrade();
    await expectWaiting(waiting);
    await reader.release();
    await waiting;
  });
});

describe('at the end of the sequence counter', () => {
  it('a mutex waits for a holder with a negative number, as ZooKeeper gives them out', async () => {
    await setCounter(zk, '/negative', LAST);
    const holder = await zk.create('/negative/_c_other-lock--2147483648');
    const mutex = new Mutex(zk, '/negative');
    expect(await mutex.tryAcquire()).toBeNull();
    await zk.delete(holder);
    expect(await mutex.tryAcquire()).not.toBeNull();
  });

  it('a double barrier admits and releases its members', async () => {
    await setCounter(zk, '/barrier', LAST);
    const members = clients.map((client) => new DoubleBarrier(client, '/barrier', 3));
    await Promise.all(members.map((member) => member.enter()));
    await Promise.all(members.map((member) => member.leave()));
    expect(await zk.getChildren('/barrier')).toEqual([]);
  });

  it('a consumer does not ask for the czxid of every item', async () => {
    await setCounter(zk, '/priorities/items', LAST);
    const queue = new PriorityQueue(zk, '/priorities', json<number>());
    await Promise.all([3, 1, 2].map((priority) => queue.put(priority, priority)));
    const exists = vi.spyOn(zk, 'exists');
    const job = await queue.take();
    const asked = exists.mock.calls.filter(([path]) => path.includes('/item-'));
    exists.mockRestore();
    expect([job.data, asked.length]).toEqual([1, 1]);
  });

  it('a queue refuses an item that would get a used name, and delivers the others in order', async () => {
    await setCounter(zk, '/queue/items', LAST - 1);
    const queue = new Queue(zk, '/queue', json<number>());
    await queue.put(1);
    await queue.put(2);
    await zk.create('/queue/items/item-0000000000000000--2147483648', '3');
    await expect(queue.put(4)).rejects.toThrow('sequence counter of the queue has reached');
    for (const expected of [1, 2, 3]) {
      const job = await queue.take();
      expect(job.data).toBe(expected);
      await job.done();
    }
  });
});

it('a number that has wrapped around ranks behind the last unique one', async () => {
  const names = [LAST - 1, -LAST - 1].map((number) => `lock-${number}`);
  for (const path of ['/lock', ...names.map((name) => `/lock/${name}`)]) await zk.create(path);
  const ranks = await ranksOf(zk, '/lock', names, /^lock-(-?\d{10})$/);
  expect(ranks.get(names[1])).toBeGreaterThan(ranks.get(names[0]));
});
