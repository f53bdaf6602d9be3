import { describe, expect } from 'vitest';
import { captureWarnings, firing } from '../../../../test/kit/recipes/recipes.test-helper.ts';
import {
  expectWaiting,
  inSimulatedTime,
  pass,
  replaceSession,
  SimulatedRecipeTestbed,
  soon,
  untilChildren,
} from '../../../../test/kit/recipes/simulated.test-helper.ts';
import type { Client } from '../../client.ts';
import { json } from '../../data.ts';
import { ClosedError } from '../../errors.ts';
import { LockLostError } from '../locks/session-guard.ts';
import { DelayQueue } from './delay-queue.ts';
import type { Job } from './job.ts';
import { PriorityQueue } from './priority-queue.ts';
import { Queue } from './queue.ts';

let scene: SimulatedRecipeTestbed;
let zk: Client;
let worker: Client;
let errors: Error[];
const it = inSimulatedTime(async () => {
  scene = await SimulatedRecipeTestbed.standalone();
  zk = await scene.client();
  worker = await scene.client();
  errors = [];
});

const onError = (error: Error): void => void errors.push(error);
const never = (): Promise<void> => new Promise(() => {});
const fail = (): never => {
  throw new Error('the database is down');
};
const queueOf = (client: Client): Queue<string> => new Queue(client, '/jobs', json<string>());

async function putAll(items: string): Promise<void> {
  for (const item of items) await queueOf(zk).put(item);
}

describe.each([Queue, PriorityQueue, DelayQueue])('run of a $name', (Kind) => {
  const open = (client: Client) => new Kind(client, '/jobs', json<string>());
  const put = (item: string): Promise<void> => {
    const queue = open(zk);
    return queue instanceof Queue ? queue.put(item) : queue.put(item, 0);
  };

  it('sends a failed job behind the others, and moves it after five attempts', async () => {
    for (const item of 'abc') await put(item);
    const seen: string[] = [];
    const task = ({ data, attempt }: Job<string>): void => {
      seen.push(`${data}${attempt}`);
      if (data === 'a') fail();
    };
    void open(worker).run(task, { onError });
    const job = await open(zk).failed.take();
    expect(seen).toEqual(['a1', 'b1', 'c1', 'a2', 'a3', 'a4', 'a5']);
    expect(job).toMatchObject({ data: 'a', attempt: 1 });
    expect(open(zk).failed).toBeInstanceOf(Kind);
    expect(await zk.getChildren('/jobs/items')).toEqual([]);
    await soon(() => errors.length).toBe(6);
    expect(errors[5]).toMatchObject({
      message: expect.stringContaining('has moved to /jobs/failed after 5 attempts'),
      cause: errors[4],
    });
  });
});

describe('run', () => {
  it('runs as many jobs at once as its concurrency, until its signal fires', async () => {
    await putAll('abcdefg');
    const stop = new AbortController();
    const seen: string[] = [];
    const task = ({ data }: Job<string>): Promise<void> => pass(seen.push(data) && 1_000);
    const running = queueOf(worker).run(task, { concurrency: 3, signal: stop.signal });
    await pass(500);
    expect(seen).toEqual([...'abc']);
    await pass(1_000);
    stop.abort();
    await running;
    expect([seen.length, await queueOf(zk).size()]).toEqual([6, 1]);
  });

  it('keeps the priority of a failed job, also among the failed ones', async () => {
    const queue = new PriorityQueue(worker, '/jobs', json<string>());
    await queue.put('late', 9);
    const seen: string[] = [];
    const task = async ({ data }: Job<string>): Promise<void> => {
      if (seen.push(data) === 2) await Promise.all([queue.put('a', 1), queue.put('b', 1)]);
      if (data === 'a' && seen.length === 3) await queue.put('last', 5);
      if (data === 'a' || data === 'late') fail();
    };
    void queue.run(task, { attempts: 2, onError });
    await soon(() => seen).toEqual(['late', 'late', 'a', 'b', 'a', 'last']);
    expect((await queue.failed.take()).data).toBe('a');
  });

  it('pauses longer after each failure, with all its concurrency, until a job succeeds', async () => {
    await putAll('a');
    const moments: number[] = [];
    const task = (): void => {
      if (moments.push(zk.clock.monotonicMs()) !== 4) fail();
    };
    void queueOf(worker).run(task, { concurrency: 8, onError });
    await soon(() => queueOf(zk).size()).toBe(0);
    await putAll('b');
    await soon(() => moments.length).toBeGreaterThan(5);
    const seconds = (i: number): number =>
      Math.round(((moments[i] ?? 0) - (moments[i - 1] ?? 0)) / 1_000);
    expect([1, 2, 3, 5].map(seconds)).toEqual([1, 2, 4, 1]);
  });

  it('does not let idle workers use up the attempts during a short outage', async () => {
    const endMs = zk.clock.monotonicMs() + 3_000;
    const task = (): unknown => zk.clock.monotonicMs() < endMs && fail();
    for (const client of await scene.crowd(8)) void queueOf(client).run(task, { onError });
    await putAll('a');
    await soon(() => queueOf(zk).size()).toBe(0);
    expect(await queueOf(zk).failed.size()).toBe(0);
  });

  it('moves a job that has crashed its workers, without running it again', async () => {
    const warnings = captureWarnings();
    await putAll('a');
    const { zk: far, proxy } = await scene.cuttable();
    for (const attempt of [1, 2]) {
      expect(await queueOf(far).take()).toMatchObject({ attempt });
      await replaceSession(far, proxy);
    }
    void queueOf(worker).run(fail, { attempts: 2 });
    expect((await queueOf(zk).failed.take()).data).toBe('a');
    await soon(() => warnings).toEqual([expect.stringContaining('after 2 attempts')]);
  });

  it('does not complete a job that was lost while its task ran', async () => {
    await putAll('a');
    const { zk: far, proxy } = await scene.cuttable();
    const attempts: number[] = [];
    const task = (job: Job<string>): unknown => attempts.push(job.attempt) === 1 && job.ended;
    void queueOf(far).run(task, { onError });
    await soon(() => attempts).toEqual([1]);
    await replaceSession(far, proxy);
    await soon(() => queueOf(zk).size()).toBe(0);
    expect([attempts, errors]).toEqual([[1, 2], [expect.any(LockLostError)]]);
  });

  it('accepts a job that its task has ended, and skips one that cannot be decoded', async () => {
    await new Queue(zk, '/jobs', { encode: String, decode: String }).put('{');
    await putAll('a');
    const task = (job: Job<string>): unknown => (job.attempt === 1 ? job.release() : job.done());
    void queueOf(worker).run(task, { onError });
    await soon(() => queueOf(zk).size()).toBe(1);
    await pass(100);
    expect(errors).toEqual([expect.any(SyntaxError)]);
  });

  it("tells the queue's onError only of items that cannot be decoded", async () => {
    const warnings = captureWarnings();
    await new Queue(zk, '/jobs', { encode: String, decode: String }).put('{');
    await putAll('a');
    const discard = (_: Error, path: string): void => void zk.delete(path);
    const queue = new Queue(worker, '/jobs', json<string>(), { onError: discard });
    const attempts: number[] = [];
    void queue.run(({ attempt }) => attempts.push(attempt) > 1 || fail());
    await soon(() => queue.size()).toBe(0);
    expect([attempts, warnings]).toEqual([[1, 2], [expect.stringContaining('database is down')]]);
  });

  it('keeps a job that is too large to move', async () => {
    const small = await scene.client({ maxRequestBytes: 2_000 });
    await queueOf(small).put('x'.repeat(1_800));
    await putAll('b');
    void queueOf(small).run(({ data }) => data === 'b' || fail(), { attempts: 1, onError });
    await soon(() => String(errors)).toContain('maxRequestBytes');
    await soon(() => queueOf(zk).size()).toBe(1);
    await small.close();
    expect((await queueOf(zk).take()).data).toHaveLength(1_800);
  });

  it('refuses a task that is no function, and invalid options', async () => {
    const queue = queueOf(worker);
    await expect(queue.run(undefined as never)).rejects.toThrow('task must be');
    await expect(queue.run(never, { concurrency: 0 })).rejects.toThrow('concurrency');
    await expect(queue.run(never, { retries: 1 } as never)).rejects.toThrow('retries');
  });
});

describe('close', () => {
  it('completes the job in hand, and takes no other', async () => {
    await putAll('ab');
    const seen: string[] = [];
    const running = queueOf(worker).run(({ data }) => pass(seen.push(data) && 2_000), { onError });
    await soon(() => seen).toEqual(['a']);
    await Promise.all([worker.close(), running]);
    expect([seen, errors]).toEqual([['a'], []]);
    expect(await queueOf(zk).take()).toMatchObject({ data: 'b', attempt: 1 });
  });

  it.each([
    [
      'stops at its signal',
      async ({ signal }: Job<string>) => Promise.reject(await firing(signal)),
    ],
    ['fails after its signal', ({ ended }: Job<string>) => ended.then(fail)],
    ['outlives closeTimeoutMs', never],
  ])('gives back, in its place and without an attempt, a job whose task %s', async (_, task) => {
    captureWarnings();
    await putAll('ab');
    void queueOf(worker).run(task, { onError });
    await pass(500);
    await worker.close();
    expect(await queueOf(zk).take()).toMatchObject({ data: 'a', attempt: 1 });
  });

  it('costs no attempt at any moment of a take', async () => {
    await putAll('a');
    for (let delayMs = 0; delayMs < 20; delayMs += 0.5) {
      const client = await scene.client();
      void queueOf(client).run(({ ended }) => ended.then(fail), { onError });
      await pass(delayMs);
      await client.close();
    }
    expect(errors).not.toEqual([]);
    expect((await queueOf(zk).take()).attempt).toBe(1);
  });

  it('ends a pause, and sends the failed job behind', async () => {
    await putAll('ab');
    const running = queueOf(worker).run(fail, { onError });
    await soon(() => errors.length).toBe(1);
    const startedAtMs = zk.clock.monotonicMs();
    await Promise.all([worker.close(), running]);
    expect(zk.clock.monotonicMs() - startedAtMs).toBeLessThan(500);
    expect([await queueOf(zk).take(), await queueOf(zk).take()]).toMatchObject([
      { data: 'b', attempt: 1 },
      { data: 'a', attempt: 2 },
    ]);
  });

  it('waits for a job from take, and rejects a take that waits', async () => {
    await putAll('a');
    const job = await queueOf(worker).take();
    const taking = queueOf(worker).take();
    await expectWaiting(taking);
    const closed = worker.close();
    await expect(taking).rejects.toThrow(ClosedError);
    await expectWaiting(closed);
    await Promise.all([job.done(), closed]);
    await untilChildren(zk, '/jobs/items', 0);
  });
});
