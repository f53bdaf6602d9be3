import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  entering,
  RecipeTestbed,
  soon,
  untilChildren,
} from '../../../../test/kit/recipes/recipes.test-helper.ts';
import type { TcpProxy } from '../../../../test/kit/tcp-proxy.test-helper.ts';
import { unlessAborted } from '../../../common/io/abort.ts';
import type { Client } from '../../client.ts';
import type { CallOptions } from '../../options.ts';
import { Barrier } from '../barriers/barrier.ts';
import { withinLimits } from '../common/deadline.ts';
import { LeaderLatch } from '../elections/leader-latch.ts';
import { LeaderSelector } from '../elections/leader-selector.ts';
import type { Lock } from './lock.ts';
import { Mutex } from './mutex.ts';
import { ReadWriteLock } from './read-write-lock.ts';
import { Semaphore } from './semaphore.ts';

let scene: RecipeTestbed;
let zk: Client;
let other: Client;
let proxy: TcpProxy;
beforeAll(async () => {
  scene = await RecipeTestbed.start(['forceSync=no']);
  ({ zk, proxy } = await scene.cuttable({ sessionTimeoutMs: 40_000 }));
  other = await scene.client({ sessionTimeoutMs: 40_000 });
});
afterAll(() => scene.end());

type Load = (path: string, count: number) => Promise<unknown>;

function burst(task: (path: string) => Promise<unknown>): Load {
  return (path, count) => Promise.all(Array.from({ length: count }, () => task(path)));
}

const LOADS: Readonly<Record<string, Load>> = {
  'a burst on a mutex': burst((path) => new Mutex(zk, path).run(() => {})),
  'a burst of tryAcquire': burst(async (path) =>
    (await new Mutex(zk, path).tryAcquire())?.release(),
  ),
  'a burst of readers': burst((path) => new ReadWriteLock(zk, path).read.run(() => {})),
  'a burst of writers': burst((path) => new ReadWriteLock(zk, path).write.run(() => {})),
  'a burst of writers on an existing path': async (path, count) => {
    await zk.create(path);
    const lock = await new ReadWriteLock(other, path).write.acquire();
    // The replies to the first listing and to the later creates arrive together.
    const tasks = burst(() => new ReadWriteLock(zk, path).write.run(() => {}))(path, count);
    await untilChildren(other, path, count + 1);
    await lock.release();
    await tasks;
  },
  'readers behind the writers of another client': async (path, count) => {
    const lock = await new ReadWriteLock(other, path).write.acquire();
    const writers = burst(() => new ReadWriteLock(other, path).write.run(() => {}))(
      path,
      count / 4,
    );
    await untilChildren(other, path, count / 4 + 1);
    const readers = burst(() => new ReadWriteLock(zk, path).read.run(() => {}))(path, count);
    await untilChildren(other, path, count / 4 + 1 + count);
    await zk.sync();
    await lock.release();
    await Promise.all([writers, readers]);
  },
  'a burst of tryAcquire on a semaphore': burst(async (path) =>
    (await new Semaphore(zk, path, 2).tryAcquire())?.release(),
  ),
  'a burst on a semaphore': burst((path) => new Semaphore(zk, path, 2).run(() => {})),
  'a burst on a barrier': burst((path) => new Barrier(zk, path).wait()),
  'a burst of candidates': burst(async (path) => {
    await using latch = await new LeaderLatch(zk, path).start();
    await latch.leading();
  }),
  'tasks that arrive one by one, between those of another client': async (path, count) => {
    const lock = await new Mutex(other, path).acquire();
    const tasks: Promise<void>[] = [];
    for (let i = 0; i < count; i++) {
      for (const client of [zk, other]) {
        tasks.push(new Mutex(client, path).run(() => {}));
        await client.sync();
      }
    }
    await lock.release();
    await Promise.all(tasks);
  },
  'tasks that give up in turn, after as many of another client': async (path, count) => {
    const lock = await new Mutex(other, path).acquire();
    const ahead = burst(() => new Mutex(other, path).run(() => {}))(path, count);
    await untilChildren(other, path, count + 1);
    const stops = Array.from({ length: count }, () => new AbortController());
    const tasks = stops.map(({ signal }) =>
      new Mutex(zk, path).acquire({ signal }).catch(() => {}),
    );
    await untilChildren(other, path, 2 * count + 1);
    for (const stop of stops) {
      stop.abort();
      for (let i = 0; i < 2; i++) await zk.sync();
    }
    await lock.release();
    await Promise.all([ahead, ...tasks]);
  },
  'tasks of two clients that give up in turn, behind others that stay': async (path, count) => {
    const lock = await new Mutex(other, path).acquire();
    const ahead = burst(() => new Mutex(other, path).run(() => {}))(path, count);
    await untilChildren(other, path, count + 1);
    const stops = Array.from({ length: count }, () => new AbortController());
    for (const [i, { signal }] of stops.entries()) {
      const client = i % 2 === 0 ? other : zk;
      new Mutex(client, path).acquire({ signal }).catch(() => {});
      await client.sync();
    }
    for (const stop of stops) {
      stop.abort();
      for (const client of [other, zk, zk]) await client.sync();
    }
    await lock.release();
    await ahead;
  },
};

describe('the bytes that a task reads do not grow with the number of tasks', () => {
  it.each(Object.entries(LOADS))('for %s', async (_, load) => {
    const bytesPerTask = async (count: number): Promise<number> => {
      const before = proxy.replyBytes;
      await load(`/${zk.newId()}`, count);
      return (proxy.replyBytes - before) / count;
    };
    // A listing for each task would add over 4,000 bytes.
    expect((await bytesPerTask(160)) - (await bytesPerTask(16))).toBeLessThan(600);
  });
});

interface Waiting {
  /** Makes tasks wait, and returns a function that ends that. */
  block(path: string): Promise<() => Promise<unknown>>;
  wait(client: Client, path: string, limits: CallOptions): Promise<unknown>;
  /** The child in which only waiters have znodes. Default: the path itself, with the holder. */
  readonly door?: string;
}

type LockAt = (client: Client, path: string) => Pick<Lock, 'acquire' | 'run'>;

function locking(lockAt: LockAt, blockerAt: LockAt = lockAt): Waiting {
  return {
    block: async (path) => {
      const grant = await blockerAt(other, path).acquire();
      return () => grant.release();
    },
    wait: (client, path, limits) => lockAt(client, path).run(() => {}, limits),
  };
}

const mutexAt: LockAt = (client, path) => new Mutex(client, path);
const writerAt: LockAt = (client, path) => new ReadWriteLock(client, path).write;

const WAITING: Readonly<Record<string, Waiting>> = {
  'a mutex': locking(mutexAt),
  'a write lock': locking(writerAt),
  'a read lock': locking((client, path) => new ReadWriteLock(client, path).read, writerAt),
  'a semaphore': { ...locking((client, path) => new Semaphore(client, path, 1)), door: '/locks' },
  'a latch': {
    block: async (path) => {
      const latch = await new LeaderLatch(other, path).start();
      return () => latch.close();
    },
    wait: async (client, path, limits) => {
      await using latch = await new LeaderLatch(client, path).start();
      await latch.leading(limits);
    },
  },
  // The locks of partitions are held in the same way.
  'a selector': {
    ...locking(mutexAt),
    wait: async (client, path, limits) => {
      let lead = async (): Promise<void> => {};
      const led = new Promise<void>((resolve) => {
        lead = async () => resolve();
      });
      await using _ = await new LeaderSelector(client, path, lead).start();
      await withinLimits(
        client,
        limits,
        () => new Error('late'),
        (signal) => unlessAborted(led, signal),
      );
    },
  },
};

/** Marks the timers that a test fires itself. */
const TIMEOUT_MS = 3_600_000;

/** Each way gives the client and the limits of the waiters that leave, and makes them leave. */
type Way = () => Promise<{
  readonly client: Client;
  readonly limits: CallOptions;
  leave(count: number): unknown;
}>;

const WAYS: Readonly<Record<string, Way>> = {
  'are aborted': async () => {
    const stop = new AbortController();
    return { client: zk, limits: { signal: stop.signal }, leave: () => stop.abort() };
  },
  'time out': async () => {
    const timers: (() => void)[] = [];
    vi.restoreAllMocks();
    const after = zk.clock.after.bind(zk.clock);
    const spy = vi.spyOn(zk.clock, 'after').mockImplementation((delayMs, task) => {
      if (delayMs > TIMEOUT_MS / 2) timers.push(task);
      return after(delayMs, task);
    });
    onTestFinished(() => spy.mockRestore());
    const leave = (): void => {
      for (const fire of timers) fire();
    };
    return { client: zk, limits: { timeoutMs: TIMEOUT_MS }, leave };
  },
  'lose their session, queue again and are aborted': async () => {
    const stop = new AbortController();
    const leave = async (count: number): Promise<void> => {
      const lost = entering(zk, 'lost');
      const high = Number(BigInt.asIntN(32, zk.sessionId >> 32n));
      scene.run.server.expireSession(high, Number(BigInt.asIntN(32, zk.sessionId)));
      await lost;
      await zk.connected();
      await soon(async () => (await zk.getEphemerals('/')).length).toBeGreaterThan(count);
      stop.abort();
    };
    return { client: zk, limits: { signal: stop.signal }, leave };
  },
  "end with another client's session": async () => {
    const client = await scene.client({ sessionTimeoutMs: 40_000 });
    const stop = new AbortController();
    const leave = (): Promise<void> => client.close().then(() => stop.abort());
    return { client, limits: { signal: stop.signal }, leave };
  },
};

describe.each(Object.entries(WAITING))('the last waiter for %s', (_, { block, wait, door }) => {
  it.each(Object.entries(WAYS))('stays cheap when those ahead %s', async (_, way) => {
    const costAfter = async (count: number): Promise<{ roundTrips: number; bytes: number }> => {
      const path = `/${zk.newId()}`;
      const untilWaiting = (waiters: number): Promise<void> =>
        untilChildren(other, path + (door ?? ''), waiters + (door === undefined ? 1 : 0));
      const unblock = await block(path);
      const { client, limits, leave } = await way();
      const crowd = burst(() => wait(client, path, limits).catch(() => {}))(path, count);
      await untilWaiting(count);
      const last = wait(zk, path, {});
      await untilWaiting(count + 1);
      await zk.sync();
      const { roundTrips, replyBytes } = proxy;
      await leave(count);
      await crowd;
      await untilWaiting(1);
      await unblock();
      await last;
      const bytes = (proxy.replyBytes - replyBytes) / count;
      return { roundTrips: proxy.roundTrips - roundTrips, bytes };
    };
    const few = await costAfter(16);
    const many = await costAfter(160);
    // A request in turn for each waiter that left would add 144 round trips.
    expect(many.roundTrips - few.roundTrips).toBeLessThan(72);
    expect(many.bytes - few.bytes).toBeLessThan(600);
  });
});
