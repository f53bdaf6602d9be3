import { expect, vi } from 'vitest';
import {
  inSimulatedTime,
  pass,
  SimulatedRecipeTestbed,
} from '../../../../test/kit/recipes/simulated.test-helper.ts';
import { type Client, type Grant, Mutex, PartitionAssignment } from '../../../entry/client.ts';
import { SessionGuard } from './session-guard.ts';

let scene: SimulatedRecipeTestbed;
const it = inSimulatedTime(async () => {
  scene = await SimulatedRecipeTestbed.standalone();
});

const lock = (zk: Client, path: string): Promise<Grant> => new Mutex(zk, path).acquire();

/** Resolves with what is left of the session, at the moment when the signal fires. */
const leftAtSignal = (zk: Client, { signal }: Grant): Promise<number> =>
  new Promise((resolve) => signal.addEventListener('abort', () => resolve(zk.sessionSafeMs)));

it('20 idle partitions need one timer a second, and none after they are released', async () => {
  const [zk] = (await scene.crowd(1)) as [Client];
  const member = await new PartitionAssignment(zk, '/work', 20).join('me', ({ ended }) => ended);
  await pass(5_000);
  expect(member.owned.size).toBe(20);
  const timers = vi.spyOn(zk.clock, 'after');
  const checks = vi.spyOn(zk, 'sessionSafeMs', 'get');
  await pass(5_000);
  // The session's heartbeat needs one too.
  expect(timers.mock.calls.length).toBeLessThanOrEqual(7);
  expect(checks.mock.calls.length).toBeLessThanOrEqual(10);
  await member.leave();
  checks.mockClear();
  await pass(5_000);
  expect(checks).not.toHaveBeenCalled();
});

it('signals every grant of a client at 90% of the timeout, and none of another', async () => {
  const { zk, proxy } = await scene.cuttable();
  const bystander = await lock(await scene.client(), '/other');
  const [released, early] = [await lock(zk, '/a'), await lock(zk, '/b')];
  await pass(350);
  const late = await lock(zk, '/c');
  await released.release();
  proxy.refuse();
  for (const leftMs of await Promise.all([early, late].map((one) => leftAtSignal(zk, one))))
    expect(leftMs).toBeGreaterThanOrEqual(zk.sessionTimeoutMs / 10 - 1);
  expect([released.signal.aborted, bystander.signal.aborted]).toEqual([false, false]);
});

it('signals a grant that follows the release of all others', async () => {
  const { zk, proxy } = await scene.cuttable();
  await (await lock(zk, '/a')).release();
  const grant = await lock(zk, '/a');
  proxy.refuse();
  expect(await leftAtSignal(zk, grant)).toBeGreaterThanOrEqual(zk.sessionTimeoutMs / 10 - 1);
});

it('signals a new grant in time if the deadline has come closer, as after a sleep', async () => {
  const zk = await scene.client();
  await lock(zk, '/a');
  const endMs = zk.clock.monotonicMs() + zk.sessionTimeoutMs / 10 + 500;
  vi.spyOn(zk, 'sessionSafeMs', 'get').mockImplementation(() => endMs - zk.clock.monotonicMs());
  const grant = await lock(zk, '/b');
  expect(await leftAtSignal(zk, grant)).toBeGreaterThanOrEqual(zk.sessionTimeoutMs / 10 - 1);
});

it('sets no timer for a grant that is lost on arrival', async () => {
  const zk = await scene.client();
  const timers = vi.spyOn(zk.clock, 'after');
  expect(new SessionGuard(zk, '/a', zk.sessionId + 1n).loss).toBe('its session has ended');
  expect(timers).not.toHaveBeenCalled();
});

it('keeps one monitor for the client if a guard is stopped twice', async () => {
  const zk = await scene.client();
  const guard = () => new SessionGuard(zk, '/a', zk.sessionId);
  const first = guard();
  first.stop();
  guard();
  first.stop();
  const subscriptions = vi.spyOn(zk, 'onClosing');
  guard();
  expect(subscriptions).not.toHaveBeenCalled();
});

it('records the loss of a grant that is given up after the close has ended its session', async () => {
  const zk = await scene.client();
  const guard = new SessionGuard(zk, '/a', zk.sessionId);
  await zk.close();
  guard.stop();
  expect(guard.loss).not.toBeNull();
});
