import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { connect, Mutex } from '../entry/client.ts';
import { startEnsemble, startServer } from '../entry/testing.ts';

/** Clients stay connected through the election that a pause of the process can cause. */
const config = { syncLimit: 150 };

describe.each([
  ['a test server', () => startServer()],
  ['a test ensemble', () => startEnsemble(3, { config })],
])('%s', (_, start) => {
  async function setUp(sessionTimeoutMs = 60_000) {
    const server = await start();
    const zk = await connect(server.connectString, { sessionTimeoutMs });
    const other = await connect(server.connectString, { sessionTimeoutMs: 60_000 });
    onTestFinished(async () => {
      await Promise.all([zk.close(), other.close()]);
      await server.close();
    });
    return { server, zk, other };
  }

  it('never has two lock holders when a session is expired, by client or by id', async () => {
    const { server, zk, other } = await setUp();
    for (let round = 0; round < 6; round++) {
      const lock = await new Mutex(zk, '/lock').acquire();
      const next = new Mutex(other, '/lock').run(() => [lock.isHeld, lock.signal.aborted]);
      await server.expire(round % 2 === 0 ? zk : zk.sessionId);
      expect(await next).toEqual([false, true]);
    }
  });

  it("delays a partitioned client's requests until heal", async () => {
    const { server, zk, other } = await setUp();
    server.partitionClient(zk);
    const created = zk.create('/late');
    await other.create('/early');
    expect(await other.exists('/late')).toBe(null);
    server.heal();
    expect(await created).toBe('/late');
  });

  it('keeps a client partitioned after its session has timed out', async () => {
    const { server, zk } = await setUp(1_000);
    await zk.connected();
    server.partitionClient(zk);
    await expect.poll(() => zk.state, { timeout: 30_000 }).toBe('lost');
    await expect(zk.connected({ timeoutMs: 100 })).rejects.toThrow('OperationTimeout');
    server.heal();
    await zk.connected();
  });

  it('works under fake timers, which still drive timeouts', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const { server, zk } = await setUp();
    await server.expire(zk);
    await server.restart(1);
    await zk.exists('/');
    vi.setSystemTime(Date.now() + 86_400_000);
    expect(zk.sessionSafeMs).toBeGreaterThan(0);
    const call = zk.exists('/', { timeoutMs: 5_000 });
    vi.advanceTimersByTime(5_010);
    await expect(call).rejects.toThrow('OperationTimeout');
  });
});

it('never has two lock holders when the expired client cannot reconnect', async () => {
  await using ensemble = await startEnsemble(3, { config });
  const [first = '', ...rest] = ensemble.connectString.split(',');
  // The session has to last until `expire`, which then waits for most of this timeout.
  await using zk = await connect(first, { sessionTimeoutMs: 10_000 });
  await using other = await connect(rest.join(), { sessionTimeoutMs: 60_000 });
  const lock = await new Mutex(zk, '/lock').acquire();
  await ensemble.kill(1);
  const next = new Mutex(other, '/lock').run(() => lock.isHeld);
  await ensemble.expire(zk);
  expect(await next).toBe(false);
});
