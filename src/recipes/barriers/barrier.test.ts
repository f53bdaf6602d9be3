import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Client } from '../../client/client.ts';
import { connect } from '../../entry/client.ts';
import { startEnsemble } from '../../entry/testing.ts';
import { entering, QUICK, Scene } from '../recipes.test-helper.ts';
import { Barrier } from './barrier.ts';

let scene: Scene;
let zk: Client;
beforeAll(async () => {
  scene = await Scene.start(QUICK);
  zk = await scene.client();
});
afterAll(() => scene.end());

describe('a barrier', () => {
  it('blocks waiters until it is removed, and none while it is not set', async () => {
    const barrier = new Barrier(zk, '/b/one');
    await barrier.wait();
    await barrier.set();
    await barrier.set();
    const others = [await scene.client(), await scene.client()];
    let passed = 0;
    const waiting = others.map((other) =>
      new Barrier(other, '/b/one').wait().then(() => {
        passed += 1;
      }),
    );
    // Writing the znode's data does not open the barrier.
    await zk.setData('/b/one', 'x');
    await expect(barrier.wait({ timeoutMs: 50 })).rejects.toThrow('wait /b/one');
    expect(passed).toBe(0);
    await barrier.remove();
    await Promise.all(waiting);
    await barrier.remove();
  });

  it('keeps waiting across session expiry', async () => {
    const { zk: far, proxy } = await scene.cuttable({ sessionTimeoutMs: 300 });
    const barrier = new Barrier(zk, '/b/two');
    await barrier.set();
    const waiting = new Barrier(far, '/b/two').wait();
    const lost = entering(far, 'lost');
    proxy.refuse();
    await lost;
    await barrier.remove();
    proxy.accept();
    await waiting;
  });

  it('blocks a waiter whose server has not applied the set yet', async () => {
    await using ensemble = await startEnsemble(3);
    const leader = await ensemble.leader();
    const [behind = 0, third = 0] = ensemble.ids.filter((id) => id !== leader);
    await using near = await connect(await ensemble.connectStringOf(leader));
    await using far = await connect(await ensemble.connectStringOf(behind));
    await far.sync('/');
    ensemble.partition([behind], [leader, third]);
    await new Barrier(near, '/late').set();
    const early = new Barrier(far, '/late').wait({ timeoutMs: 100 });
    await expect(early).rejects.toThrow('wait /late');
    ensemble.heal();
  });
});
