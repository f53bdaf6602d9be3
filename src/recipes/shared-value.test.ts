import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Client } from '../client/client.ts';
import { json } from '../client/data.ts';
import { QUICK, Scene } from './recipes.test-helper.ts';
import { SharedCount, SharedValue } from './shared-value.ts';

let scene: Scene;
let zk: Client;
beforeAll(async () => {
  scene = await Scene.start(QUICK);
  zk = await scene.client();
});
afterAll(() => scene.end());

/** Waits until the local copy has this value. */
function becoming<T>(shared: SharedValue<T>, value: T): Promise<void> {
  return expect.poll(() => shared.value, { timeout: 10_000, interval: 5 }).toEqual(value);
}

describe('a shared value', () => {
  it("follows other clients' writes across disconnections and deletions", async () => {
    const { zk: far, proxy } = await scene.cuttable();
    const mine = await new SharedValue(zk, '/value', json<string[]>(), []).start();
    const theirs = await new SharedValue(far, '/value', json<string[]>(), []).start();
    const heard: string[][] = [];
    theirs.onChange((value) => heard.push(value));
    expect([theirs.value, theirs.version]).toEqual([[], -1]);
    await mine.set(['a']);
    await becoming(theirs, ['a']);
    proxy.refuse();
    await mine.set(['b']);
    proxy.accept();
    await becoming(theirs, ['b']);
    expect(await theirs.compareAndSet(theirs.version, ['c'])).toMatchObject({ version: 2 });
    await becoming(mine, ['c']);
    await zk.delete('/value');
    await becoming(theirs, []);
    await mine.set(['d']);
    await becoming(theirs, ['d']);
    expect(heard.at(-1)).toEqual(['d']);
    await theirs.close();
    await mine.close();
  });

  it('keeps the last good value after a write that it cannot decode', async () => {
    const count = await new SharedCount(zk, '/count', 5).start();
    await count.set(7);
    await becoming(count, 7);
    await zk.setData('/count', 'not a number');
    await zk.sync();
    expect(count.value).toBe(7);
    await new SharedCount(zk, '/count').set(8);
    await becoming(count, 8);
    await count.close();
    await zk.sync();
    expect(await scene.run.figure('watch_count')).toBe(0);
  });
});
