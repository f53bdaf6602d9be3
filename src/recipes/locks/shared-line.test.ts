import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { CuttingProxy } from '../../client/client.test-helper.ts';
import type { Client } from '../../client/client.ts';
import { Barrier } from '../barriers/barrier.ts';
import { LeaderLatch } from '../elections/leader-latch.ts';
import { Scene, untilChildren } from '../recipes.test-helper.ts';
import { Mutex } from './mutex.ts';
import { ReadWriteLock } from './read-write-lock.ts';
import { Semaphore } from './semaphore.ts';

let scene: Scene;
let zk: Client;
let other: Client;
let proxy: CuttingProxy;
beforeAll(async () => {
  scene = await Scene.start(['forceSync=no']);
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

describe('contenders that share a listing', () => {
  it('still wait for the holder when the waiters between them give up', async () => {
    const lock = await new Mutex(other, '/gaps').acquire();
    const stop = new AbortController();
    const quitters: Promise<unknown>[] = [];
    for (const [i, client] of [zk, other, zk, other].entries()) {
      quitters.push(new Mutex(client, '/gaps').acquire({ signal: stop.signal }).catch(() => {}));
      await untilChildren(zk, '/gaps', i + 2);
    }
    const last = new Mutex(zk, '/gaps').run(() => lock.isHeld);
    await untilChildren(zk, '/gaps', 6);
    stop.abort();
    await Promise.all(quitters);
    await untilChildren(zk, '/gaps', 2);
    for (let i = 0; i < 10; i++) await zk.sync();
    await lock.release();
    expect(await last).toBe(false);
  });

  it('queue again if their znode was deleted while they waited', async () => {
    const mutex = new Mutex(zk, '/deleted');
    const lock = await new Mutex(other, '/deleted').acquire();
    const tasks = [1, 2, 3].map(() =>
      mutex.run(async ({ path }) => (await zk.exists(path)) !== null),
    );
    await untilChildren(zk, '/deleted', 4);
    await other.delete((await mutex.participants())[2]?.path ?? '');
    await lock.release();
    expect(await Promise.all(tasks)).toEqual([true, true, true]);
  });

  it.each(['the same', 'another'])('see the downgrade of a writer of %s client', async (whose) => {
    const path = `/${zk.newId()}`;
    const first = await new ReadWriteLock(other, path).write.acquire();
    const second = new ReadWriteLock(whose === 'another' ? other : zk, path).write.acquire();
    await untilChildren(zk, path, 2);
    let isReading = true;
    const third = new ReadWriteLock(zk, path).write.run(() => isReading);
    await untilChildren(zk, path, 3);
    await first.release();
    const reader = await (await second).downgrade();
    for (let i = 0; i < 10; i++) await zk.sync();
    isReading = false;
    await reader.release();
    expect(await third).toBe(false);
  });
});
