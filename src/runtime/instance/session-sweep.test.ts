import { expect, it } from 'vitest';
import { TestServer } from '../../server/test-server.test-helper.ts';
import { startSessionSweep } from './session-sweep.ts';

const SESSIONS = 200;

it('proposes no more expiries once it is stopped', () => {
  const server = new TestServer();
  const { clock, replica, context, state } = server;
  for (let i = 0; i < SESSIONS; i++) server.client(10_000, `10.0.0.${i}`);
  const { expiry } = replica;
  const stop = startSessionSweep(replica, clock, 60_000);
  for (const { high, low, timeoutMs } of expiry.values())
    expiry.start(high, low, timeoutMs, clock.monotonicMs() - 2 * timeoutMs);
  clock.advance(expiry.intervalMs);
  replica.sweepSessions();
  const left = context.connections.size;
  stop();
  clock.settle();
  expect(left).toBeGreaterThan(0);
  expect(left).toBeLessThan(SESSIONS);
  expect(state.sessions.size).toBe(left);
});
