import { existsSync } from 'node:fs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { connect } from '../entry/client.ts';
import {
  type ServerKeys,
  startServer,
  type TestOptions,
  type TestServer,
} from '../entry/testing.ts';

async function start(options: TestOptions = {}): Promise<TestServer> {
  const server = await startServer(options);
  onTestFinished(() => server.close());
  return server;
}

async function client(server: TestServer, sessionTimeoutMs = 10_000) {
  const zk = await connect(server.connectString, { sessionTimeoutMs, closeTimeoutMs: 100 });
  onTestFinished(() => zk.close());
  return zk;
}

describe.each(['memory', 'directory'] as const)('a server for tests, data in %s', (data) => {
  it('keeps acknowledged writes and its port across a kill', async () => {
    const server = await start({ data });
    const zk = await client(server);
    const { port } = server;
    await zk.create('/a', 'kept');
    await server.kill();
    await expect(connect(server.connectString, { connectTimeoutMs: 100 })).rejects.toThrow();
    await server.restart();
    expect(server.port).toBe(port);
    expect((await zk.getData('/a', { as: 'string' })).data).toBe('kept');
  });

  it('can be restarted repeatedly while it runs', async () => {
    const server = await start({ data });
    const zk = await client(server);
    await zk.create('/n', '0');
    for (let i = 1; i < 4; i++) {
      await server.restart();
      await zk.connected();
      await zk.setData('/n', String(i)).catch(() => zk.setData('/n', String(i)));
    }
    expect((await zk.getData('/n', { as: 'string' })).data).toBe('3');
  });
});

describe('a server for tests', () => {
  it('answers nothing while paused, and answers queued requests on resume', async () => {
    const server = await start();
    const zk = await client(server);
    server.pause();
    const answer = zk.exists('/');
    const late = new Promise((resolve) => setTimeout(resolve, 30, 'late'));
    expect(await Promise.race([answer, late])).toBe('late');
    server.resume();
    expect((await answer)?.numChildren).toBe(1);
  });

  it('expires a session, deletes its ephemerals and notifies its client', async () => {
    const server = await start();
    const [zk, other] = [await client(server), await client(server)];
    await zk.create('/e', '', { mode: 'ephemeral' });
    const states: string[] = [];
    zk.onState(({ state }) => states.push(state));
    await server.expire(zk);
    expect(await other.exists('/e')).toBe(null);
    await expect
      .poll(() => states, { timeout: 30_000 })
      .toEqual(['suspended', 'lost', 'connected']);
    await expect(server.expire(12_345n)).rejects.toThrow('session 0x3039 does not exist');
  });

  it('grants a 400 ms session timeout, and deletes ephemerals on close', async () => {
    const server = await start();
    expect((await client(server, 400)).sessionTimeoutMs).toBe(400);
    const gone = await connect(server.connectString);
    const other = await client(server);
    await gone.create('/e', '', { mode: 'ephemeral' });
    await gone.close();
    expect(await other.exists('/e')).toBe(null);
  });

  it("ignores the test's fake timers", async () => {
    vi.useFakeTimers({ now: 0 });
    onTestFinished(() => void vi.useRealTimers());
    const server = await start();
    const zk = await client(server);
    expect((await zk.createWithStat('/a')).stat.ctime).toBeGreaterThan(1_700_000_000_000);
  });

  it('accepts the keys of zoo.cfg, and rejects unknown keys and invalid values', async () => {
    const server = await start({ config: { 'jute.maxbuffer': 2_000 } });
    const zk = await client(server);
    await expect(zk.create('/a', 'x'.repeat(3_000))).rejects.toThrow();
    const config = { tickTimes: 5 } as ServerKeys;
    await expect(startServer({ config })).rejects.toThrow('did you mean tickTime?');
    await expect(startServer({ config: { tickTime: -5 } })).rejects.toThrow('options: tickTime');
  });

  it('passes its log lines to the log option', async () => {
    const lines: string[] = [];
    await start({ log: (line) => lines.push(line) });
    expect(lines.join('\n')).toMatch(/^server 1: info: recovered snapshotSlot=0/);
  });

  it('rejects kill and pause while it is stopped', async () => {
    const server = await start();
    await server.kill();
    await expect(server.kill()).rejects.toThrow('server 1 is stopped: restart it first');
    expect(() => server.pause()).toThrow('is stopped');
  });

  it.each(['memory', 'directory'] as const)(
    'serialises overlapping kill, restart and close calls, data in %s',
    async (data) => {
      const server = await startServer({ data });
      const zk = await client(server);
      await zk.create('/a');
      const killed = server.kill();
      await Promise.all([server.restart(), server.restart(), killed]);
      expect(await zk.exists('/a')).not.toBe(null);
      const restarted = server.restart();
      await Promise.all([server.close(), restarted]);
      await expect(connect(server.connectString, { connectTimeoutMs: 100 })).rejects.toThrow();
    },
  );

  it('leaves nothing open after a failed start', async () => {
    // A task of the current turn and a file operation end by themselves.
    const open = () =>
      process.getActiveResourcesInfo().filter((name) => !/^(Immediate|FSReq)/.test(name));
    const before = open();
    const first = await startServer();
    const config = { clientPort: first.port };
    await expect(startServer({ config, data: 'directory' })).rejects.toThrow('EADDRINUSE');
    await first.close();
    expect(open().length, `${before} became ${open()}`).toBeLessThanOrEqual(before.length);
  });

  it('leaves no directory behind', async () => {
    const server = await startServer({ data: 'directory' });
    const directory = server.dataDir ?? '';
    expect(existsSync(directory)).toBe(true);
    await server.close();
    expect(existsSync(directory)).toBe(false);
  });
});
