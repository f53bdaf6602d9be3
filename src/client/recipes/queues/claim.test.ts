import { describe, expect } from 'vitest';
import { firing } from '../../../../test/kit/recipes/recipes.test-helper.ts';
import {
  type CuttableClient,
  expectWaiting,
  inSimulatedTime,
  SimulatedRecipeTestbed,
  soon,
  untilChildren,
} from '../../../../test/kit/recipes/simulated.test-helper.ts';
import type { Client } from '../../client.ts';
import { json } from '../../data.ts';
import { LockLostError } from '../locks/session-guard.ts';
import { Claim } from './claim.ts';
import { Queue } from './queue.ts';
import { type FreeItem, SortedItems } from './sorted-items.ts';

let scene: SimulatedRecipeTestbed;
let zk: Client;
let far: CuttableClient;
let near: Queue<string>;
let distant: Queue<string>;
const it = inSimulatedTime(async () => {
  scene = await SimulatedRecipeTestbed.start();
  zk = await scene.client();
  far = await scene.cuttable();
  near = new Queue(zk, '/jobs', json<string>());
  distant = new Queue(far.zk, '/jobs', json<string>());
  await near.put('x');
});

const ARRIVALS = [
  ['reply', true],
  ['request', false],
] as const;

async function childLike(pattern: RegExp, directory = '/jobs/items'): Promise<string> {
  return `${directory}/${(await zk.getChildren(directory)).find((name) => pattern.test(name))}`;
}

describe('a claim', () => {
  it.each(ARRIVALS)('is made once if its %s is lost', async (_, arrives) => {
    await near.put('y');
    await (await distant.take()).done();
    const [job] = await Promise.all([distant.take(), far.proxy.cutAfter(1, arrives)]);
    expect(job).toMatchObject({ data: 'y', attempt: 1 });
    await job.done();
    expect(await zk.getChildren('/jobs/items')).toEqual([]);
  });

  it('fails on every earlier state of its item, and on a claim that it has not heard of', async () => {
    const states: FreeItem[] = [];
    const note = async (): Promise<void> => {
      const names = await zk.getChildren('/jobs/items');
      states.push(...new SortedItems(names.filter((name) => !/^taken/.test(name))).freeItems());
    };
    await note();
    for (let i = 0; i < 3; i++) {
      const job = await near.take();
      await note();
      const created = await zk.createWithStat(`/place${i}`, '', { mode: 'ephemeral' });
      const place = { ...created, number: '0000000009' };
      const items = { zk, path: '/jobs/items', options: {} };
      for (const state of states)
        expect(await new Claim(items, place, state).make()).toBe('beaten');
      await job.release();
    }
    expect(states).toHaveLength(4);
  });

  it('costs no attempt and no place if its take gives up', async () => {
    await near.put('y');
    await near.put('z');
    await (await near.take()).done();
    const stop = new AbortController();
    const multi = zk.multi.bind(zk);
    zk.multi = () => {
      queueMicrotask(() => stop.abort('gave up'));
      return multi();
    };
    await expect(near.take({ signal: stop.signal })).rejects.toBe('gave up');
    expect(await near.take()).toMatchObject({ data: 'y', attempt: 1 });
  });

  it('is freed by deleting its znode, after which its holder cannot complete the job', async () => {
    const stuck = await distant.take();
    await zk.delete(await childLike(/^taken/));
    const job = await near.take();
    expect(await firing(stuck.signal)).toBeInstanceOf(LockLostError);
    await expect(stuck.done()).rejects.toThrow(LockLostError);
    await stuck.release();
    await expectWaiting(job.ended);
    await job.done();
  });

  it('is possible after an operator has deleted the place or a record', async () => {
    for (const [pattern, directory] of [[/lock/, '/jobs/locks'], [/^tried.*_/], [/^tried[^_]*$/]]) {
      await (await near.take()).release();
      await zk.delete(await childLike(pattern as RegExp, directory as string | undefined));
    }
    await (await near.take()).done();
    await untilChildren(zk, '/jobs/items', 0);
  });

  it('leaves no record of an item that something else has removed', async () => {
    await (await near.take()).release();
    await zk.delete(await childLike(/^item/));
    await expectWaiting(distant.take());
    expect(await zk.getChildren('/jobs/items')).toEqual([]);
  });
});

describe('done', () => {
  it.each(ARRIVALS)('succeeds if its %s is lost', async (_, arrives) => {
    const job = await distant.take();
    await Promise.all([far.proxy.cutAfter(1, arrives), job.done()]);
    expect(await zk.getChildren('/jobs/items')).toEqual([]);
  });

  it.each(ARRIVALS)('is in doubt if its %s and then its session are lost', async (_, arrives) => {
    const job = await distant.take();
    void far.proxy.cutAfter(1, arrives).then(() => far.proxy.refuse());
    const doubt = { name: 'SessionExpiredError', isOutcomeUnknown: true };
    await expect(job.done()).rejects.toMatchObject(doubt);
    await expect(job.done()).rejects.toMatchObject(doubt);
    expect(await near.size()).toBe(arrives ? 0 : 1);
  });

  it('fails for certain when the session ends before it was sent', async () => {
    const job = await distant.take();
    far.proxy.refuse();
    await soon(() => far.zk.state).toBe('suspended');
    await expect(job.done()).rejects.toThrow(LockLostError);
  });

  it('fails, and ends the claim, if an operator has removed the item', async () => {
    const job = await near.take();
    await zk.delete(await childLike(/^item/));
    await expect(job.done()).rejects.toThrow(LockLostError);
    expect(await childLike(/^taken/)).toBe('/jobs/items/undefined');
  });
});
