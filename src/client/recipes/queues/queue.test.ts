import { describe, expect } from 'vitest';
import { firing } from '../../../../test/kit/recipes/recipes.test-helper.ts';
import {
  expectWaiting,
  inSimulatedTime,
  pass,
  REACTION_MS,
  replaceSession,
  SimulatedRecipeTestbed,
  untilChildren,
} from '../../../../test/kit/recipes/simulated.test-helper.ts';
import { Perm } from '../../../common/protocol/constants.ts';
import type { Client } from '../../client.ts';
import { json } from '../../data.ts';
import { LockLostError } from '../locks/session-guard.ts';
import { DelayQueue } from './delay-queue.ts';
import { PriorityQueue } from './priority-queue.ts';
import { Queue } from './queue.ts';
import type { WorkQueue } from './work-queue.ts';

let scene: SimulatedRecipeTestbed;
let zk: Client;
const it = inSimulatedTime(async () => {
  scene = await SimulatedRecipeTestbed.start();
  zk = await scene.client();
});

async function drain<T>(queue: WorkQueue<T>, count: number, workMs = 0): Promise<T[]> {
  const taken: T[] = [];
  for (let i = 0; i < count; i++) {
    const job = await queue.take();
    taken.push(job.data);
    await pass(workMs);
    await job.done();
  }
  return taken;
}

describe('a queue', () => {
  it('gives each item to one consumer, the oldest first', async () => {
    const queue = new Queue(zk, '/queue', json<number>());
    for (let i = 0; i < 12; i++) await queue.put(i);
    expect(await queue.size()).toBe(12);
    expect(await drain(queue, 2)).toEqual([0, 1]);
    const clients = [zk, await scene.client()];
    const queues = clients.map((client) => new Queue(client, '/queue', json<number>()));
    // Each consumer must look for an item while the other is still working on one.
    const rest = await Promise.all(queues.map((one) => drain(one, 5, 100)));
    expect(rest.flat().sort((a, b) => a - b)).toEqual([2, 3, 4, 5, 6, 7, 8, 9, 10, 11]);
    expect(await queue.size()).toBe(0);
  });

  it('wakes a waiting consumer, and delivers a released item again', async () => {
    const queue = new Queue(zk, '/waiting', json<string>());
    const taking = queue.take();
    await untilChildren(zk, '/waiting/locks', 1);
    await queue.put('x');
    const job = await taking;
    await expect(queue.take({ timeoutMs: REACTION_MS })).rejects.toThrow('take /waiting');
    await job.release();
    const again = await queue.take();
    expect([job.attempt, again.attempt, again.data]).toEqual([1, 2, 'x']);
    await again.done();
    await untilChildren(zk, '/waiting/items', 0);
    await untilChildren(zk, '/waiting/locks', 0);
  });

  it('skips an item that cannot be decoded, and reports its path', async () => {
    const texts = new Queue(zk, '/mixed', { encode: String, decode: String });
    for (const text of ['{', '1', '{', '2']) await texts.put(text);
    const bad = (await zk.getChildren('/mixed/items')).sort().filter((_, i) => i % 2 === 0);
    const told: string[] = [];
    const onError = (_: unknown, path: string): void => {
      told.push(path);
    };
    expect(await drain(new Queue(zk, '/mixed', json<number>(), { onError }), 2)).toEqual([1, 2]);
    expect(told).toEqual(bad.map((name) => `/mixed/items/${name}`));
    const strict = new Queue(zk, '/mixed', json<number>());
    for (const path of told) await expect(strict.take()).rejects.toThrow(path);
    await texts.put('3');
    expect(await drain(strict, 1)).toEqual([3]);
    expect(await texts.take()).toMatchObject({ attempt: 1 });
  });

  it('keeps apart the consumers of two paths, and of two ACLs', async () => {
    const acl = [{ scheme: 'world', id: 'anyone', perms: Perm.all - Perm.write }];
    for (const [path, options] of [
      ['/a', {}],
      ['/b', {}],
      ['/b', { acl }],
    ] as const) {
      const queue = new Queue(zk, path, json<string>(), options);
      await queue.put(path);
      expect((await queue.take()).data).toBe(path);
    }
    const claims = (await zk.getChildren('/b/items')).filter((name) => /^taken/.test(name)).sort();
    expect((await zk.getACL(`/b/items/${claims[1]}`)).acl).toEqual(acl);
  });

  it('keeps waiting for an item across session expiry', async () => {
    const { zk: far, proxy } = await scene.cuttable();
    const taking = new Queue(far, '/patient', json<string>()).take();
    await untilChildren(zk, '/patient/locks', 1);
    await expectWaiting(taking);
    await replaceSession(far, proxy);
    await expectWaiting(taking);
    await new Queue(zk, '/patient', json<string>()).put('x');
    await (await taking).done();
  });

  it('delivers an item again when its consumer loses its session', async () => {
    const { zk: far, proxy } = await scene.cuttable();
    const queue = new Queue(zk, '/dying', json<string>());
    await queue.put('x');
    const lost = await new Queue(far, '/dying', json<string>()).take();
    proxy.refuse();
    const job = await queue.take();
    expect(await firing(lost.signal)).toBeInstanceOf(LockLostError);
    proxy.accept();
    // Waits for the new session, because a call sent in the old one would fail.
    await far.connected();
    await expect(lost.done()).rejects.toBeInstanceOf(LockLostError);
    await lost.release();
    expect([await queue.size(), job.signal.aborted, job.attempt]).toEqual([1, false, 2]);
    await job.done();
    await expect(lost.done()).rejects.toBeInstanceOf(LockLostError);
    expect(await queue.size()).toBe(0);
  });
});

describe('a priority queue', () => {
  it('delivers by priority, then by age', async () => {
    const queue = new PriorityQueue(zk, '/priority', json<string>());
    await queue.put('c', 10);
    await queue.put('a', 2);
    await queue.put('b', 2);
    expect(await drain(queue, 3)).toEqual(['a', 'b', 'c']);
    await expect(queue.put('d', -1)).rejects.toThrow(RangeError);
  });
});

describe('an urgent item', () => {
  it('is delivered first, although the consumer has chosen before it heard of it', async () => {
    const queue = new PriorityQueue(zk, '/priority', json<string>());
    for (const item of ['a', 'c']) await queue.put(item, 5);
    expect(await drain(queue, 1)).toEqual(['a']);
    const [, job] = await Promise.all([queue.put('b', 1), queue.take()]);
    expect(job.data).toBe('b');
    expect(await queue.take()).toMatchObject({ data: 'c', attempt: 1 });
  });
});

describe('a delay queue', () => {
  it('delivers no item before it is due', async () => {
    const queue = new DelayQueue(zk, '/delay', json<string>());
    const startedMs = zk.clock.wallMs();
    await queue.put('late', 2_000);
    await queue.put('soon', 100);
    expect(await drain(queue, 1)).toEqual(['soon']);
    expect(zk.clock.wallMs() - startedMs).toBeGreaterThanOrEqual(100);
    expect(await drain(queue, 1)).toEqual(['late']);
    expect(zk.clock.wallMs() - startedMs).toBeGreaterThanOrEqual(2_000);
  });
});
