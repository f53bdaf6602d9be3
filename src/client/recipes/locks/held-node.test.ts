import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { lead } from '../../../../test/kit/recipes/contract.test-helper.ts';
import { RecipeTestbed, soon, traces } from '../../../../test/kit/recipes/recipes.test-helper.ts';
import * as q from '../../../entry/client.ts';

let scene: RecipeTestbed;
beforeAll(async () => {
  scene = await RecipeTestbed.start(['forceSync=no']);
});
afterEach(() => vi.restoreAllMocks());
afterAll(() => scene.end());

const connect = (): Promise<q.Client> => scene.client({ sessionTimeoutMs: 40_000 });

/** Simulates a long pause of the process, just before the next grant checks its session. */
function pauseOnce(zk: q.Client): void {
  vi.spyOn(zk, 'sessionSafeMs', 'get').mockReturnValueOnce(0);
}

type Obtain = (zk: q.Client, path: string) => Promise<Pick<q.Holding, 'isHeld'> | null>;

const OBTAIN: Readonly<Record<string, Obtain>> = {
  'Mutex.acquire': (zk, path) => new q.Mutex(zk, path).acquire(),
  'Mutex.tryAcquire': (zk, path) => new q.Mutex(zk, path).tryAcquire(),
  'read.acquire': (zk, path) => new q.ReadWriteLock(zk, path).read.acquire(),
  'write.acquire': (zk, path) => new q.ReadWriteLock(zk, path).write.acquire(),
  'Semaphore.acquire': (zk, path) => new q.Semaphore(zk, path, 1).acquire(),
  'Semaphore.tryAcquire': (zk, path) => new q.Semaphore(zk, path, 1).tryAcquire(),
  'Queue.take': async (zk, path) => {
    const queue = new q.Queue(zk, path, q.json());
    await queue.put(1);
    return queue.take();
  },
  LeaderSelector: (zk, path) =>
    new Promise((resolve) => {
      const task = (leadership: q.Holding): Promise<void> => {
        resolve(leadership);
        return lead(leadership);
      };
      void new q.LeaderSelector(zk, path, task).start();
    }),
};

describe('a grant that is lost on arrival', () => {
  it.each(Object.entries(OBTAIN))('is replaced by %s', async (name, obtain) => {
    const zk = await connect();
    pauseOnce(zk);
    expect((await obtain(zk, `/${zk.newId()}`))?.isHeld).toBe(true);
    // A queue's consumer also has a place, and follows two directories.
    const [ephemerals, watches] = name === 'Queue.take' ? [2, 3] : [1, 1];
    await soon(async () => (await zk.getEphemerals('/')).length).toBe(ephemerals);
    await soon(() => traces(zk).watches).toBe(watches);
  });

  it('is not reported by a latch', async () => {
    const zk = await connect();
    const latch = new q.LeaderLatch(zk, '/latch');
    const changes: boolean[] = [];
    latch.onChange((isLeader) => changes.push(isLeader));
    pauseOnce(zk);
    await (await latch.start()).leading();
    expect(changes).toEqual([true]);
  });

  it('fails a downgrade, which leaves neither lock', async () => {
    const zk = await connect();
    const writer = await new q.ReadWriteLock(zk, '/files').write.acquire();
    const reader = writer.downgrade();
    pauseOnce(zk);
    await expect(reader).rejects.toThrow(q.LockLostError);
    await soon(() => zk.getChildren('/files')).toEqual([]);
  });

  it('fails the call if the client is closing', async () => {
    const zk = await connect();
    const ids = vi.spyOn(zk, 'newId');
    vi.spyOn(zk, 'sessionSafeMs', 'get').mockImplementationOnce(() => {
      void zk.close();
      ids.mockClear();
      return 0;
    });
    await expect(new q.Mutex(zk, '/closing').acquire()).rejects.toThrow(q.ClosedError);
    await zk.close();
    expect(ids, 'the name of another znode').not.toHaveBeenCalled();
  });
});

it('run does not start its task if the grant is lost after acquire has checked it', async () => {
  const zk = await connect();
  const mutex = new q.Mutex(zk, '/run');
  const grant = await mutex.acquire();
  vi.spyOn(mutex, 'acquire').mockResolvedValueOnce(grant);
  pauseOnce(zk);
  expect(await mutex.run(({ isHeld }) => isHeld)).toBe(true);
});

it('a lock watches its znode at once, and a job only if it lasts', async () => {
  const zk = await connect();
  const queue = new q.Queue(zk, '/short', q.json());
  await queue.put(1);
  const reads = vi.spyOn(zk, 'getData');
  const watched = () => reads.mock.calls.filter(([, how]) => how?.watch !== undefined).length;
  await (await queue.take()).done();
  expect(watched()).toBe(0);
  await new q.Mutex(zk, '/watched').acquire();
  expect(watched()).toBe(1);
});
