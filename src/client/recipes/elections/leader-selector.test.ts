import { once } from 'node:events';
import { describe, expect, vi } from 'vitest';
import { firing } from '../../../../test/kit/recipes/recipes.test-helper.ts';
import {
  inSimulatedTime,
  pass,
  REACTION_MS,
  replaceSession,
  SimulatedRecipeTestbed,
  soon,
} from '../../../../test/kit/recipes/simulated.test-helper.ts';
import { unlessAborted } from '../../../common/io/abort.ts';
import { Perm } from '../../../common/protocol/constants.ts';
import type { Client } from '../../client.ts';
import type { Holding } from '../locks/held-node.ts';
import { LeaderSelector } from './leader-selector.ts';

let scene: SimulatedRecipeTestbed;
let zk: Client;
const it = inSimulatedTime(async () => {
  scene = await SimulatedRecipeTestbed.start();
  zk = await scene.client();
});

describe('a leader selector', () => {
  it('runs one task at a time, and rotates when a task returns', async () => {
    const led: string[] = [];
    let inside = 0;
    let most = 0;
    let finish = (): void => {};
    const finished = new Promise<void>((resolve) => {
      finish = resolve;
    });
    const selectors = ['a', 'b', 'c'].map((id) => {
      const task = async (): Promise<void> => {
        inside += 1;
        most = Math.max(most, inside);
        led.push(id);
        await pass(REACTION_MS);
        inside -= 1;
        if (led.length === 9) finish();
      };
      return new LeaderSelector(zk, '/leader', task, { data: id });
    });
    for (const selector of selectors) await selector.start();
    await finished;
    for (const selector of selectors) await selector.close();
    expect(most).toBe(1);
    expect(new Set(led)).toEqual(new Set(['a', 'b', 'c']));
    expect(await zk.getChildren('/leader')).toEqual([]);
  });

  it('does not queue after its own znode when the release is refused for a while', async () => {
    const ids = { scheme: 'world', id: 'anyone' };
    let turns = 0;
    const selector = new LeaderSelector(zk, '/strict', async ({ signal }) => {
      turns += 1;
      if (turns > 1) await firing(signal);
      else await zk.setACL('/strict', [{ ...ids, perms: Perm.all & ~Perm.delete }]);
    });
    const deletions = vi.spyOn(zk, 'delete');
    await selector.start();
    await soon(() => deletions.mock.settledResults[0]?.type).toBe('rejected');
    await pass(REACTION_MS);
    expect(await zk.getChildren('/strict')).toHaveLength(1);
    await zk.setACL('/strict', [{ ...ids, perms: Perm.all }]);
    await soon(() => turns).toBe(2);
    await selector.close();
    deletions.mockRestore();
  });

  it('leads again after session loss, even without delete permission', async () => {
    const perms = Perm.all & ~Perm.delete;
    await zk.create('/strict', '', { acl: [{ scheme: 'world', id: 'anyone', perms }] });
    const { zk: leader, proxy } = await scene.cuttable();
    let turns = 0;
    let stop = (): void => {};
    const stopped = new Promise<void>((resolve) => {
      stop = resolve;
    });
    const selector = new LeaderSelector(leader, '/strict', async ({ signal }) => {
      turns += 1;
      await firing(signal);
      await stopped;
    });
    await selector.start();
    await soon(() => turns).toBe(1);
    await replaceSession(leader, proxy);
    // The task stops only after the client has a new session.
    stop();
    await soon(() => turns).toBe(2);
    await leader.close();
    await selector.close();
  });

  it('on close, fires the signal and waits for the task', async () => {
    let hasStopped = false;
    let begin = (_: Holding): void => {};
    const begun = new Promise<Holding>((resolve) => {
      begin = resolve;
    });
    const selector = new LeaderSelector(zk, '/other', async (leadership) => {
      begin(leadership);
      await firing(leadership.signal);
      await pass(REACTION_MS);
      hasStopped = true;
    });
    await selector.start();
    expect((await begun).isHeld).toBe(true);
    await selector.close();
    expect(hasStopped).toBe(true);
    expect(await zk.getChildren('/other')).toEqual([]);
  });

  it('reports an error of the task that it has stopped, except an abort', async () => {
    const onError = vi.fn();
    const failure = new Error('of the task');
    const calls: ((signal: AbortSignal) => Promise<unknown>)[] = [
      (signal) => unlessAborted(new Promise(() => {}), signal),
      (signal) => once(new EventTarget(), 'never', { signal }),
      async (signal) => {
        await firing(signal);
        throw failure;
      },
    ];
    for (const call of calls) {
      let begin = (): void => {};
      const begun = new Promise<void>((resolve) => {
        begin = resolve;
      });
      const task = async ({ signal }: Holding) => {
        begin();
        await call(signal);
      };
      const selector = new LeaderSelector(zk, '/calls', task, { onError });
      await selector.start();
      await begun;
      await selector.close();
    }
    expect(onError.mock.calls).toEqual([[failure, '/calls']]);
  });
});
