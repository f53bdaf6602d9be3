import { describe, expect, it, onTestFinished } from 'vitest';
import { connect } from '../entry/client.ts';
import { startEnsemble, type TestEnsemble, type TestOptions } from '../entry/testing.ts';

/** Clients stay connected through the election that a pause of the process can cause. */
const config = { syncLimit: 150 };

async function start(size = 3, options: TestOptions = {}): Promise<TestEnsemble> {
  const ensemble = await startEnsemble(size, options);
  onTestFinished(() => ensemble.close());
  return ensemble;
}

async function client(connectString: string) {
  const zk = await connect(connectString, { closeTimeoutMs: 100 });
  onTestFinished(() => zk.close());
  return zk;
}

describe('an ensemble for tests', () => {
  it('fails over when its leader is killed, and the old leader rejoins', async () => {
    const ensemble = await start();
    const dead = await ensemble.kill('leader');
    const alive = ensemble.ids.filter((id) => id !== dead);
    const zk = await client(await ensemble.connectStringOf(alive[0] ?? 0));
    await zk.create('/a', 'b');
    expect(alive).toContain(await ensemble.leader());
    expect(await ensemble.restart(dead)).toBe(dead);
    const back = await client(await ensemble.connectStringOf(dead));
    await back.sync();
    expect((await back.getData('/a', { as: 'string' })).data).toBe('b');
  });

  it('elects another leader when one is paused, which rejoins on resume', async () => {
    const ensemble = await start();
    const paused = await ensemble.pause('leader');
    const next = await ensemble.leader();
    expect(next).not.toBe(paused);
    const zk = await client(await ensemble.connectStringOf(next));
    await zk.create('/a');
    ensemble.resume(paused);
    const old = await client(await ensemble.connectStringOf(paused));
    await old.sync();
    expect(await old.exists('/a')).not.toBe(null);
  });

  it('accepts writes only in the majority, until the partition heals', async () => {
    const ensemble = await start();
    const cutOff = await ensemble.leader();
    const others = ensemble.ids.filter((id) => id !== cutOff);
    const lonely = await client(await ensemble.connectStringOf(cutOff));
    ensemble.partition([cutOff], others);
    const write = lonely.create('/lonely', '', { timeoutMs: 60_000 });
    write.catch(() => {});
    const next = await ensemble.leader();
    expect(others).toContain(next);
    const zk = await client(await ensemble.connectStringOf(next));
    await zk.create('/a');
    expect(await zk.exists('/lonely')).toBe(null);
    ensemble.heal();
    await lonely.connected();
    await lonely.sync();
    expect(await lonely.exists('/a')).not.toBe(null);
  });

  it('resolves expire only when all servers have applied it', async () => {
    const ensemble = await start(3, { config });
    const zk = await client(ensemble.connectString);
    const all = await Promise.all(ensemble.ids.map((id) => ensemble.connectStringOf(id)));
    const others = await Promise.all(all.map(client));
    for (let i = 0; i < 5; i++) {
      await zk.connected();
      await zk.create('/e', '', { mode: 'ephemeral' });
      await ensemble.expire(zk);
      const found = await Promise.all(others.map((other) => other.exists('/e')));
      expect(found).toEqual([null, null, null]);
    }
  });

  it('is independent of other ensembles in the same process', async () => {
    const ensembles = await Promise.all([2, 3, 5].map((size) => start(size, { config })));
    const clients = await Promise.all(ensembles.map((one) => client(one.connectString)));
    await Promise.all(clients.map((zk, i) => zk.create('/who', String(i))));
    const data = clients.map(async (zk) => {
      await zk.sync();
      return (await zk.getData('/who', { as: 'string' })).data;
    });
    expect(await Promise.all(data)).toEqual(['0', '1', '2']);
  });

  it('lists its client ports in /zookeeper/config', async () => {
    const ensemble = await start();
    const zk = await client(ensemble.connectString);
    const { data } = await zk.getConfig();
    const ports = [...data.matchAll(/;127\.0\.0\.1:(\d+)/g)].map(([, port]) => `127.0.0.1:${port}`);
    expect(ports.join(',')).toBe(ensemble.connectString);
  });

  it('fails at once without a quorum, and rejects invalid ids and sizes', async () => {
    const ensemble = await start();
    await ensemble.kill(1);
    await ensemble.kill(2);
    const message = 'no quorum: server 1 is stopped, server 2 is stopped, server 3 is running';
    await expect(ensemble.leader()).rejects.toThrow(message);
    await expect(ensemble.kill(4)).rejects.toThrow('no server 4: valid ids are 1,2,3');
    await expect(startEnsemble(1)).rejects.toThrow(RangeError);
  });

  it('restarts servers without a quorum, after a full kill or during a partition', async () => {
    const ensemble = await start();
    const zk = await client(ensemble.connectString);
    await zk.create('/a');
    for (const id of ensemble.ids) await ensemble.kill(id);
    for (const id of ensemble.ids) await ensemble.restart(id);
    expect(await zk.exists('/a')).not.toBe(null);
    ensemble.partition([1], [2, 3]);
    expect(await ensemble.restart(1)).toBe(1);
  });

  it('keeps its data when all servers are killed at once', async () => {
    const ensemble = await start(3, { data: 'directory' });
    const zk = await client(ensemble.connectString);
    await zk.create('/a', 'kept');
    await Promise.all(ensemble.ids.map((id) => ensemble.kill(id)));
    await Promise.all(ensemble.ids.map((id) => ensemble.restart(id)));
    expect((await zk.getData('/a', { as: 'string' })).data).toBe('kept');
  });
});
