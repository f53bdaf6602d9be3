import { describe, expect, vi } from 'vitest';
import {
  expectWaiting,
  inSimulatedTime,
  pass,
  SimulatedRecipeTestbed,
  soon,
} from '../../../../test/kit/recipes/simulated.test-helper.ts';
import { checkDelivery, checkOrder } from '../../../../test/lib/queue-model.mjs';
import { SEED } from '../../../../test/lib/seed.mjs';
import { Prng } from '../../../common/base/prng.ts';
import { Perm } from '../../../common/protocol/constants.ts';
import type { Client } from '../../client.ts';
import { json } from '../../data.ts';
import { LockLostError } from '../locks/session-guard.ts';
import { DelayQueue } from './delay-queue.ts';
import { PriorityQueue } from './priority-queue.ts';
import { Queue } from './queue.ts';

let scene: SimulatedRecipeTestbed;
let zk: Client;

describe('a long queue under faults', () => {
  const it = inSimulatedTime(async () => {
    scene = await SimulatedRecipeTestbed.start();
    zk = await scene.client();
  });

  /** One consumer on each server. After an outage it may come back to another. */
  async function world(): Promise<object> {
    const prng = new Prng(SEED);
    const hosts = scene.cluster.servers.map(({ name }) => name);
    const consumerAt = async (host: string): Promise<object> => {
      const { zk: client, proxy } = await scene.cuttable({}, host);
      const accept = (): void => {
        proxy.host = prng.pick(hosts);
        proxy.accept();
      };
      return { zk: client, cut: () => proxy.cut(), refuse: () => proxy.refuse(), accept };
    };
    return {
      library: { DelayQueue, LockLostError, Perm, PriorityQueue, json },
      zk,
      consumers: await Promise.all(hosts.map(consumerAt)),
      below: (limit: number) => prng.below(limit),
      pass,
    };
  }

  it('delivers in the order of a model', async () => {
    const size = { steps: 1_000, expiries: 3 };
    const { takes, listings } = await checkOrder(await world(), '/queue', size);
    // Otherwise the test has said little about the events.
    expect(listings).toBeLessThan(0.9 * takes);
  });

  it('loses no job, and gives none to two consumers', async () => {
    const size = { jobs: 150, expiries: 2 };
    const { takes, listings } = await checkDelivery(await world(), '/queue', size);
    expect(listings).toBeLessThan(takes);
  });
});

describe('a long queue', () => {
  const it = inSimulatedTime(async () => {
    scene = await SimulatedRecipeTestbed.standalone();
    zk = await scene.client();
  });

  const ITEMS = 250;
  const HOUR_MS = 3_600_000;

  async function fill(put: (item: number) => Promise<void>): Promise<void> {
    await put(0);
    await Promise.all(Array.from({ length: ITEMS - 1 }, (_, i) => put(i + 1)));
  }

  /** A queue that has been listed, in which nothing is due. */
  async function delayed(): Promise<DelayQueue<number>> {
    const queue = new DelayQueue(zk, '/queue', json<number>());
    await fill((item) => queue.put(item, HOUR_MS));
    for (let i = 0; i < 3; i++) {
      await queue.put(-1, 0);
      await (await queue.take()).done();
    }
    return queue;
  }

  it('is listed only at first, even with a new object for each take', async () => {
    const queue = (): Queue<number> => new Queue(zk, '/queue', json<number>());
    await fill((item) => queue().put(item));
    const listings = vi.spyOn(zk, 'getChildrenUnlimited');
    for (let item = 0; item < ITEMS; item++) {
      if (item === 10) await pass(10_000);
      const job = await queue().take();
      expect(job.data).toBe(item);
      await job.done();
    }
    expect(listings.mock.calls.filter(([path]) => path === '/queue/items')).toHaveLength(1);
  });

  it('can be counted and drained although its listing exceeds maxFrameBytes', async () => {
    const small = await scene.client({ maxFrameBytes: 4_096 });
    const queue = new Queue(small, '/queue', json<number>());
    await fill((item) => queue.put(item));
    await expect(small.getChildren('/queue/items')).rejects.toThrow('maxFrameBytes');
    expect(await queue.size()).toBe(ITEMS);
    expect((await queue.take()).data).toBe(0);
  });

  it('wakes its consumer when a new item is due, without a listing', async () => {
    const queue = await delayed();
    const listings = vi.spyOn(zk, 'getChildrenUnlimited');
    const taking = queue.take();
    await expectWaiting(taking);
    const startedAtMs = zk.clock.wallMs();
    await queue.put(7, 100);
    expect((await taking).data).toBe(7);
    expect(zk.clock.wallMs() - startedAtMs).toBeGreaterThanOrEqual(100);
    expect(zk.clock.wallMs() - startedAtMs).toBeLessThan(400);
    expect(listings).not.toHaveBeenCalled();
  });

  it('delivers a released item whose claim the waiting consumer may not read', async () => {
    const queue = await delayed();
    await queue.put(7, 0);
    const [name = ''] = (await zk.getChildren('/queue/items')).sort();
    const claim = await zk.create(`/queue/items/${name.replace('item', 'taken')}-other-`);
    const taking = queue.take();
    await expectWaiting(taking);
    await zk.setACL(claim, [{ scheme: 'world', id: 'anyone', perms: Perm.admin }]);
    await zk.delete(claim);
    expect((await taking).data).toBe(7);
  });

  it('skips an item that cannot be decoded', async () => {
    const queue = await delayed();
    await new DelayQueue(zk, '/queue', { encode: String, decode: String }).put('{', 0);
    await queue.put(7, 0);
    await expect(queue.take()).rejects.toThrow('cannot be decoded');
    expect((await queue.take()).data).toBe(7);
  });

  it('removes its watch when it is no longer used', async () => {
    await delayed();
    await pass(2_000);
    expect(await scene.figure('watch_count')).toBe(1);
    await pass(60_000);
    await soon(() => scene.figure('watch_count')).toBe(0);
  });
});
