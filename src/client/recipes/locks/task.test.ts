import { once } from 'node:events';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { callsTaking } from '../../../../test/kit/public-calls.mjs';
import { entering } from '../../../../test/kit/recipes/recipes.test-helper.ts';
import {
  expectWaiting,
  inSimulatedTime,
  pass,
  REACTION_MS,
  replaceSession,
  SimulatedRecipeTestbed,
  soon,
} from '../../../../test/kit/recipes/simulated.test-helper.ts';
import type { SimulatedProxy } from '../../../../test/kit/recipes/simulated-proxy.test-helper.ts';
import { Err } from '../../../common/protocol/constants.ts';
import * as q from '../../../entry/client.ts';
import { errorOf } from '../../errors.ts';
import { isAbortOf } from './task.ts';

const CLOSE_TIMEOUT_MS = 3_000;

let zk: q.Client;
let proxy: SimulatedProxy;
let other: q.Client;
/** The background failures that `zk` has logged. */
let reports: string[];
const it = inSimulatedTime(async () => {
  const scene = await SimulatedRecipeTestbed.standalone();
  reports = [];
  const warn = (_: string, { code, error }: Record<string, string>) =>
    code !== undefined && reports.push(`${code} ${error}`);
  const logger = { info() {}, error() {}, warn };
  ({ zk, proxy } = await scene.cuttable({ logger, closeTimeoutMs: CLOSE_TIMEOUT_MS }));
  other = await scene.client();
  await other.create('/value', 'first');
});

type Task = (holding: q.Holding) => Promise<void>;
type Start = (zk: q.Client, task: Task, options?: { onError?: q.OnNodeError }) => Promise<unknown>;

const LOCKS: Record<string, (zk: q.Client) => Pick<q.Lock, 'run'>> = {
  Mutex: (client) => new q.Mutex(client, '/work'),
  ReadWriteLock: (client) => new q.ReadWriteLock(client, '/work').write,
  Semaphore: (client) => new q.Semaphore(client, '/work', 1),
};
const IN_BACKGROUND: Record<string, Start> = {
  LeaderSelector: (client, ...rest) => new q.LeaderSelector(client, '/work', ...rest).start(),
  PartitionAssignment: (client, task, options) =>
    new q.PartitionAssignment(client, '/work', 1, options).join(client === zk ? 'a' : 'b', task),
};
const QUEUES = { Queue: q.Queue, PriorityQueue: q.PriorityQueue, DelayQueue: q.DelayQueue };
/** The queue has one job, which its task gives back once the signal has fired. */
function working([name, Kind]: [string, typeof q.Queue | typeof q.DelayQueue]): [string, Start] {
  const start: Start = async (client, task) => {
    const queue = new Kind(client, '/work', q.json());
    if (client === zk) await (queue instanceof q.Queue ? queue.put(1) : queue.put(1, 0));
    const work = async ({ signal, ended, multi }: q.Job<unknown>) => {
      const [path] = await client.getEphemerals('/work/items/taken-');
      await task({ path, signal, ended, multi } as q.Holding);
      signal.throwIfAborted();
    };
    queue.run(work).catch(String);
  };
  return [name, start];
}
const EVERY: [string, Start][] = [
  ...Object.entries(LOCKS).map(([name, lockOf]): [string, Start] => [
    name,
    async (client, task) => void lockOf(client).run(task).catch(String),
  ]),
  ...Object.entries(IN_BACKGROUND),
  ...Object.entries(QUEUES).map(working),
];

const never = () => new Promise<void>(() => {});
/** Rejects as axios does, with an error that is neither the signal's reason nor an AbortError. */
const cancelled: Task = ({ ended }) => ended.then(() => Promise.reject(new Error('canceled')));
const WAITS: Record<string, () => Promise<unknown>> = {
  'a lock': () => new q.Mutex(zk, '/taken').acquire(),
  'the turn of a task': () => new q.Mutex(zk, '/taken').run(never),
  'a lease': () => new q.Semaphore(zk, '/none', 0).acquire(),
  'a leadership': async () => (await new q.LeaderLatch(zk, '/led').start()).leading(),
  'a job': () => new q.Queue(zk, '/empty', q.json()).take(),
};
const stored = async () => (await other.getData('/value', { as: 'string' })).data;

/** Resolves with the grant when the task has begun. */
async function begin(start: Start, task: Task, options = {}): Promise<q.Holding> {
  const spy = vi.fn(task);
  await start(zk, spy, options);
  await soon(() => spy.mock.calls.length).toBeGreaterThan(0);
  return spy.mock.calls[0][0];
}

function captureUncaught(): unknown[] {
  const uncaught: unknown[] = [];
  const others = process.listeners('uncaughtException');
  process.removeAllListeners('uncaughtException').on('uncaughtException', (e) => uncaught.push(e));
  onTestFinished(() => {
    process.removeAllListeners('uncaughtException');
    for (const listener of others) process.on('uncaughtException', listener);
  });
  return uncaught;
}

test('the tests cover every recipe that runs a task', () => {
  const owners = callsTaking('task')
    .filter(({ owner }) => owner !== 'Clock' && owner !== 'WorkQueue')
    .map(({ owner }) => owner.replace(/^Lock$/, 'ReadWriteLock'));
  expect(new Set(owners)).toEqual(new Set(EVERY.map(([name]) => name)));
});

describe.each(EVERY)('a task of a %s', (name, start) => {
  it('can use its client during close, and returns before the next holder starts', async () => {
    const events: string[] = [];
    await begin(start, async ({ ended, multi }) => {
      await ended;
      await pass(REACTION_MS);
      await multi().setData('/value', 'last').commit();
      events.push('returned');
    });
    await start(other, async ({ ended }) => {
      events.push(`next sees ${await stored()}`);
      await ended;
    });
    const startedAtMs = zk.clock.monotonicMs();
    await zk.close();
    expect(zk.clock.monotonicMs() - startedAtMs).toBeLessThan(CLOSE_TIMEOUT_MS);
    await soon(() => events).toEqual(['returned', 'next sees last']);
    expect(reports).toEqual([]);
  });

  it('is reported once if it awaits close itself, which then ends the session', async () => {
    let waitedMs = 0;
    await begin(start, async () => {
      await pass(REACTION_MS);
      const startedAtMs = zk.clock.monotonicMs();
      await zk.close();
      waitedMs = zk.clock.monotonicMs() - startedAtMs;
    });
    await soon(() => waitedMs).toBeGreaterThanOrEqual(CLOSE_TIMEOUT_MS);
    await pass(zk.sessionTimeoutMs);
    expect(zk.state).toBe('closed');
    const lostJob = name.endsWith('Queue') ? [expect.stringContaining('delivered again')] : [];
    const running = expect.stringMatching(/^QUOLL_TASK_RUNNING close: .*\/work/);
    expect(reports).toEqual([running, ...lostJob]);
  });

  it('does not start while the client closes', async () => {
    await begin(EVERY[0][1], ({ ended }) => ended.then(() => pass(REACTION_MS)));
    const task = vi.fn(never);
    const closed = zk.close();
    const acquired = new q.Mutex(zk, '/free').acquire({ timeoutMs: 10 });
    await expect(acquired).rejects.toThrow(q.ClosedError);
    await start(zk, task).catch(String);
    await closed;
    expect([task.mock.calls, reports]).toEqual([[], []]);
  });

  it.each(Object.entries(WAITS))('does not delay close by waiting for %s', async (_, wait) => {
    await new q.Mutex(other, '/taken').acquire();
    await new q.LeaderLatch(other, '/led').start();
    const errors: unknown[] = [];
    await begin(start, async () => {
      // The second call begins while the client closes.
      for (const _ of [1, 2]) await wait().catch((error) => errors.push(error));
    });
    await pass(REACTION_MS);
    const startedAtMs = zk.clock.monotonicMs();
    await zk.close();
    expect(zk.clock.monotonicMs() - startedAtMs).toBeLessThan(REACTION_MS);
    expect([errors, reports]).toEqual([[expect.any(q.ClosedError), expect.any(q.ClosedError)], []]);
  });

  it('can pass a barrier while the client closes', async () => {
    const barrier = new q.Barrier(other, '/barrier');
    await barrier.set();
    const passed = vi.fn();
    await begin(start, () => new q.Barrier(zk, '/barrier').wait().then(passed));
    const closed = zk.close();
    await expectWaiting(closed);
    await barrier.remove();
    await closed;
    expect([passed.mock.calls.length, reports]).toEqual([1, []]);
  });

  it.each(['close', 'a loss'])('may throw any error once %s has fired its signal', async (end) => {
    const uncaught = captureUncaught();
    const { path } = await begin(start, cancelled);
    await (end === 'close' ? zk.close() : other.delete(path));
    await pass(REACTION_MS);
    expect(uncaught).toEqual([]);
  });

  it('is reported when it has ignored its signal for a session timeout', async () => {
    const { path, ended } = await begin(start, never);
    await pass(2 * zk.sessionTimeoutMs);
    await other.delete(path);
    await ended;
    await pass(zk.sessionTimeoutMs - 100);
    expect(reports).toEqual([]);
    await pass(200);
    expect(reports).toEqual([expect.stringMatching(/^QUOLL_TASK_RUNNING the task of \/work/)]);
  });

  it('cannot write through its grant in a later session', async () => {
    const { multi, ended } = await begin(start, never);
    await replaceSession(zk, proxy);
    await ended;
    await expect(multi().setData('/value', 'stale').commit()).rejects.toThrow(q.LockLostError);
    expect(await stored()).toBe('first');
  });
});

describe.each(Object.entries(LOCKS))('%s.run', (_, lockOf) => {
  it('rejects if the lock was lost, although the task has succeeded', async () => {
    const error = await lockOf(zk)
      .run(() => replaceSession(zk, proxy))
      .catch((thrown) => thrown);
    expect(error).toBeInstanceOf(q.LockLostError);
    expect(error).not.toHaveProperty('cause');
  });

  it("gives the task's error as the cause of the loss", async () => {
    const cause = new Error('of the task');
    const run = lockOf(zk).run(async ({ path, ended }) => {
      await other.delete(path);
      await ended;
      throw cause;
    });
    await expect(run).rejects.toMatchObject({ name: 'LockLostError', cause });
  });

  it('notices a loss for which no timer has run yet', async () => {
    const run = lockOf(zk).run(() => void vi.spyOn(zk, 'sessionSafeMs', 'get').mockReturnValue(0));
    await expect(run).rejects.toThrow('no server has confirmed');
  });

  it('keeps the outcome of a task that released its lock, or that close has stopped', async () => {
    expect(await lockOf(zk).run((grant) => grant.release().then(() => 'early'))).toBe('early');
    const run = lockOf(zk).run(async ({ signal }) => {
      void zk.close();
      return signal.aborted;
    });
    expect(await run).toBe(true);
  });

  it.each([
    ['returns', async () => {}],
    ['releases its grant', (grant: q.Grant) => grant.release()],
  ])('rejects if close ends the session before the task %s', async (_, finish) => {
    const run = lockOf(zk).run(async (grant) => {
      void zk.close();
      await pass(CLOSE_TIMEOUT_MS + REACTION_MS);
      await finish(grant);
    });
    await expect(run).rejects.toThrow('no longer held: the client has closed');
  });

  it('rejects if its znode is deleted while the client closes', async () => {
    const run = lockOf(zk).run(async ({ path }) => {
      void zk.close();
      await other.delete(path);
      await pass(REACTION_MS);
    });
    await expect(run).rejects.toThrow('its znode was deleted');
  });

  it('keeps the outcome of a task that released its grant before close gave up', async () => {
    const run = lockOf(zk).run(async (grant) => {
      void zk.close();
      await grant.release();
      await pass(CLOSE_TIMEOUT_MS + REACTION_MS);
      return 'done';
    });
    expect(await run).toBe('done');
  });

  it('rejects a waiter of the closing client, without running its task', async () => {
    await begin(
      async (client, task) => void lockOf(client).run(task),
      ({ ended }) => ended,
    );
    const waiter = lockOf(zk)
      .run(() => 'ran')
      .catch((error) => error);
    await expectWaiting(waiter);
    await zk.close();
    expect(await waiter).toBeInstanceOf(q.ClosedError);
  });
});

describe.each(Object.entries(IN_BACKGROUND))('a %s', (_, start) => {
  const failure = (code: number) => errorOf({ code, operation: 'setData', path: '/value' });
  /** A task that throws once. */
  const throwing = (error: unknown) =>
    vi.fn<Task>(({ ended }) => ended).mockRejectedValueOnce(error);

  it.each([
    ['a lost connection', failure(Err.connectionLoss)],
    ['an expired session', failure(Err.sessionExpired)],
    ['a timeout', failure(Err.operationTimeout)],
    ['a lost lock', new q.LockLostError('/work', 'it is a test')],
    ['a wrapped lost connection', new Error('no report', { cause: failure(Err.connectionLoss) })],
  ])('logs %s, and runs its task again', async (_, error) => {
    const uncaught = captureUncaught();
    const task = throwing(error);
    await start(zk, task);
    await soon(() => task.mock.calls).toHaveLength(2);
    expect([uncaught, reports]).toEqual([[], [expect.stringContaining(String(error))]]);
  });

  it.each([[new Error('a bug')], [failure(Err.noNode)]])('leaves %s uncaught', async (error) => {
    const uncaught = captureUncaught();
    await start(zk, throwing(error));
    await soon(() => uncaught).toEqual([error]);
  });

  it('reports an error after its signal has fired, unless it is the abort itself', async () => {
    const task = vi.fn<Task>(({ ended, signal }) => ended.then(() => signal.throwIfAborted()));
    await other.delete((await begin(start, task.mockImplementationOnce(cancelled))).path);
    await soon(() => task.mock.calls).toHaveLength(2);
    await zk.close();
    expect(reports).toEqual([expect.stringMatching(/^QUOLL_TASK_FAILED \/work.*: canceled$/)]);
  });

  it('reports a new kind of error after the signal, but not one that repeats', async () => {
    const messages = ['canceled request 17', 'canceled request 4f2a', 'the last write failed'];
    const task = vi.fn<Task>(async ({ ended, path }) => {
      const message = messages.shift();
      if (message !== undefined) await other.delete(path);
      await ended;
      if (message !== undefined) throw new Error(message);
    });
    await start(zk, task);
    await soon(() => task.mock.calls).toHaveLength(2);
    await soon(() => task.mock.calls).toHaveLength(3);
    await soon(() => task.mock.calls).toHaveLength(4);
    expect(reports).toEqual([
      expect.stringContaining('canceled request 17'),
      expect.stringContaining('the last write failed'),
    ]);
  });

  it('gives onError an Error, and pauses before the next attempt', async () => {
    const onError = vi.fn();
    await start(zk, () => Promise.reject('text'), { onError });
    await pass(REACTION_MS);
    const call = [new Error('text'), expect.stringMatching(/^\/work/)];
    expect([onError.mock.calls, reports]).toEqual([[call, call], []]);
  });

  it('tells onError of a task that listens for its signal too late', async () => {
    const onError = vi.fn();
    const task: Task = async ({ ended, signal }) => {
      await ended;
      await once(signal, 'abort');
    };
    await other.delete((await begin(start, task, { onError })).path);
    await soon(() => onError.mock.calls[0]?.[0].message).toContain('after its signal fired');
  });
});

describe("a grant's transaction", () => {
  it("has the results and the indexes of the caller's operations", async () => {
    const { multi } = await new q.Mutex(zk, '/work').acquire();
    const results = await multi().create('/new').setData('/value', 'second').commit();
    expect(results).toMatchObject(['/new', { version: 1 }]);
    await expect(multi().delete('/new').delete('/none').commit()).rejects.toMatchObject({
      name: 'NoNodeError',
      failedPart: { index: 1, codes: [Err.ok, Err.noNode] },
    });
  });

  it('is refused after the release, also if the client holds the lock again', async () => {
    const mutex = new q.Mutex(zk, '/work');
    const former = await mutex.acquire();
    await expectWaiting(former.ended);
    await former.release();
    await former.ended;
    await mutex.acquire();
    await expect(former.multi().delete('/none').commit()).rejects.toThrow(q.LockLostError);
  });

  it('is that of the claim for a job', async () => {
    const queue = new q.Queue(zk, '/jobs', q.json());
    await queue.put(1);
    const job = await queue.take();
    await job.multi().setData('/value', 'second').commit();
    await job.done();
    await job.ended;
    await expect(job.multi().delete('/value').commit()).rejects.toThrow(q.LockLostError);
  });
});

it('close does not wait for a grant without a task', async () => {
  const { signal } = await new q.Mutex(zk, '/work').acquire();
  const closed = zk.close();
  expect([signal.aborted, zk.sessionSafeMs]).toEqual([true, 0]);
  await closed;
});

it('a release does not fire the signal, even if the session is in doubt', async () => {
  const grant = await new q.Mutex(zk, '/work').acquire();
  vi.spyOn(zk, 'sessionSafeMs', 'get').mockReturnValue(0);
  await grant.release();
  expect([grant.isHeld, grant.signal.aborted]).toEqual([false, false]);
});

it('close waits no longer than its limit during an outage', async () => {
  await begin(EVERY[0][1], never);
  proxy.refuse();
  await entering(zk, 'suspended');
  const startedAtMs = zk.clock.monotonicMs();
  await zk.close();
  expect(zk.clock.monotonicMs() - startedAtMs).toBeCloseTo(CLOSE_TIMEOUT_MS, -2);
});

it('close hands each partition over as soon as its own task has returned', async () => {
  const join = (client: q.Client, id: string, task: q.PartitionTask) =>
    new q.PartitionAssignment(client, '/work', 4).join(id, task);
  const a = await join(zk, 'a', ({ partition, ended }) => (partition === '0' ? never() : ended));
  await soon(() => a.owned.size).toBe(4);
  const b = await join(other, 'b', () => {});
  await soon(() => b.owned.size).toBe(2);
  void zk.close();
  await pass(REACTION_MS);
  expect([...b.owned.keys()].sort()).toEqual(['1', '2', '3']);
});

test('an error is taken for an abort only if the signal has fired', () => {
  const [fired, quiet] = [AbortSignal.abort('reason'), new AbortController().signal];
  const errors = ['reason', new DOMException('', 'AbortError'), new Error('other'), null];
  expect(errors.map((error) => isAbortOf(fired, error))).toEqual([true, true, false, false]);
  expect(errors.map((error) => isAbortOf(quiet, error))).toEqual([false, false, false, false]);
});
