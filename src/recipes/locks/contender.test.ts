import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { CuttingProxy } from '../../client/client.test-helper.ts';
import type { Client } from '../../client/client.ts';
import { QUICK, Scene, untilChildren } from '../recipes.test-helper.ts';
import { Mutex } from './mutex.ts';

let scene: Scene;
let zk: Client;
let far: Client;
let proxy: CuttingProxy;
beforeAll(async () => {
  scene = await Scene.start(QUICK);
  zk = await scene.client();
  ({ zk: far, proxy } = await scene.cuttable());
});
afterAll(() => scene.end());

/** The byte counts after which the connection is cut: in each request of a lock, and later. */
const STEPS = Array.from({ length: 12 }, (_, i) => 1 + i * 40);

describe.each([true, false])(
  'a contender whose last request before the cut arrives: %s',
  (arrives) => {
    it.each(STEPS)('creates one znode and removes it, when cut after %i bytes', async (bytes) => {
      const cut = proxy.cutAfter(bytes, arrives);
      const lock = await new Mutex(far, '/alone').acquire();
      expect(await zk.getChildren('/alone')).toEqual([lock.path.slice('/alone/'.length)]);
      expect((await zk.exists(lock.path))?.czxid).toBe(lock.fencingToken);
      await lock.release();
      expect(await zk.getChildren('/alone')).toEqual([]);
      await far.exists('/');
      await Promise.race([cut, far.getData('/', { timeoutMs: 1_000 })]);
    });

    it.each(STEPS)('still gets the lock, when cut after %i bytes', async (bytes) => {
      const lock = await new Mutex(zk, '/behind').acquire();
      const cut = proxy.cutAfter(bytes, arrives);
      const waiting = new Mutex(far, '/behind').acquire();
      await untilChildren(zk, '/behind', 2);
      await lock.release();
      await (await waiting).release();
      expect(await zk.getChildren('/behind')).toEqual([]);
      await Promise.race([cut, far.getData('/', { timeoutMs: 1_000 })]);
    });

    it.each(STEPS)('leaves no znode after a timeout, when cut after %i bytes', async (bytes) => {
      const lock = await new Mutex(zk, '/late').acquire();
      const cut = proxy.cutAfter(bytes, arrives);
      await expect(new Mutex(far, '/late').acquire({ timeoutMs: 5 })).rejects.toThrow('acquire');
      await lock.release();
      await far.exists('/');
      await untilChildren(zk, '/late', 0);
      await Promise.race([cut, far.getData('/', { timeoutMs: 1_000 })]);
    });
  },
);
