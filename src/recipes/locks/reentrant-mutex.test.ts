import { describe, expect, vi } from 'vitest';
import type { Client } from '../../client/client.ts';
import { firing } from '../../test-kit/recipes/recipes.test-helper.ts';
import {
  expectWaiting,
  inSimulatedTime,
  SimulatedRecipeTestbed,
} from '../../test-kit/recipes/simulated.test-helper.ts';
import { Mutex } from './mutex.ts';
import { ReentrantMutex } from './reentrant-mutex.ts';
import { LockLostError } from './session-guard.ts';

let scene: SimulatedRecipeTestbed;
let zk: Client;
const it = inSimulatedTime(async () => {
  scene = await SimulatedRecipeTestbed.standalone();
  zk = await scene.client();
});

describe('a reentrant mutex', () => {
  it('can be acquired again by its holder, and is free after the last release', async () => {
    const mutex = new ReentrantMutex(zk, '/lock');
    const other = new Mutex(zk, '/lock');
    await mutex.run(async (outer) => {
      await mutex.run(async (inner) => {
        expect(inner.fencingToken).toBe(outer.fencingToken);
      });
      expect(outer.isHeld).toBe(true);
      expect(await other.tryAcquire()).toBeNull();
    });
    await other.run(() => {});
    expect(await zk.getChildren('/lock')).toEqual([]);
  });

  it('creates one znode for concurrent callers', async () => {
    const mutex = new ReentrantMutex(zk, '/lock');
    const held = await new Mutex(zk, '/lock').acquire();
    const controller = new AbortController();
    const first = mutex.acquire({ signal: controller.signal });
    const second = mutex.acquire();
    await expectWaiting(first, second);
    expect(await zk.getChildren('/lock')).toHaveLength(2);
    controller.abort('no more');
    await expect(first).rejects.toBe('no more');
    await held.release();
    const shares = [await second, await mutex.acquire()];
    for (const share of shares) {
      await share.release();
      await share.release();
      expect(share.isHeld).toBe(false);
    }
    expect(await zk.getChildren('/lock')).toEqual([]);
  });

  it('stays held when an acquire coincides with the last release', async () => {
    const mutex = new ReentrantMutex(zk, '/lock');
    const last = await mutex.acquire();
    const acquiring = mutex.acquire();
    const releasing = last.release();
    const share = await acquiring;
    await releasing;
    expect([share.isHeld, await new Mutex(zk, '/lock').tryAcquire()]).toEqual([true, null]);
    await share.release();
    expect(await zk.getChildren('/lock')).toEqual([]);
  });

  it('rejects acquire while shares of a lost lock remain', async () => {
    const mutex = new ReentrantMutex(zk, '/lock');
    const share = await mutex.acquire();
    await zk.delete(share.path);
    await firing(share.signal);
    await expect(mutex.acquire()).rejects.toBeInstanceOf(LockLostError);
    await share.release();
    await mutex.run(() => {});
  });

  it('acquires again if the grant is already lost when it arrives', async () => {
    const mutex = new ReentrantMutex(zk, '/lock');
    // Simulates an event loop stall between the request and its reply.
    const safeMs = vi.spyOn(zk, 'sessionSafeMs', 'get').mockReturnValueOnce(0);
    const share = await mutex.acquire();
    safeMs.mockRestore();
    expect(share.isHeld).toBe(true);
    await share.release();
    expect(await zk.getChildren('/lock')).toEqual([]);
  });
});
