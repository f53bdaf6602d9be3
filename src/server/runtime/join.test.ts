import { rmSync, writeFileSync } from 'node:fs';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { TestEnsemble } from '../../../test/kit/ensemble.test-helper.ts';
import { freePort, newDirectory, TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { until } from '../../../test/kit/waiting.test-helper.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { Err, Op } from '../../common/protocol/constants.ts';
import { pathBody } from '../port/server.test-helper.ts';

const running: TestEnsemble[] = [];

async function ensembleOf(...args: Parameters<typeof TestEnsemble.start>): Promise<TestEnsemble> {
  const ensemble = await TestEnsemble.start(...args);
  running.push(ensemble);
  return ensemble;
}

afterEach(async () => {
  for (const ensemble of running.splice(0)) await ensemble.end();
});

describe('a dynamic observer', () => {
  it('serves existing data, and accepts writes', async () => {
    const ensemble = await ensembleOf();
    const before = await ensemble.run(1).client();
    expect(await before.create('/before', 'x')).toBe(Err.ok);
    const observer = await ensemble.join();
    await observer.server.serving();
    const client = await observer.client();
    expect(await client.call(Op.sync, pathBody('/'))).toBe(Err.ok);
    expect(await client.call(Op.exists, pathBody('/before', false))).toBe(Err.ok);
    expect(await client.create('/here', 'y')).toBe(Err.ok);
    expect(await before.call(Op.sync, pathBody('/'))).toBe(Err.ok);
    expect(await before.call(Op.exists, pathBody('/here', false))).toBe(Err.ok);
    expect(await observer.word('srvr')).toContain('Mode: observer');
  });

  it('appears in gossip without a configured address, and announces its departure', async () => {
    const ensemble = await ensembleOf();
    const observer = await ensemble.join();
    await observer.server.serving();
    const statusesAt = async (run: TestRun): Promise<string[]> => {
      const [, ...lines] = (await run.word('mbrs')).trimEnd().split('\n');
      return lines.map((line) => line.split('\t').slice(0, 3).join(' '));
    };
    const all = ['alive observer -', 'alive voter 1', 'alive voter 2', 'alive voter 3'];
    for (const run of [observer, ...ensemble.ids.map((id) => ensemble.run(id))]) {
      await until(async () => {
        const known = await statusesAt(run);
        return (
          known
            .map((one) => one.replace('leader', 'voter'))
            .sort()
            .join() === all.join()
        );
      });
    }
    await ensemble.part(observer);
    await until(async () => (await statusesAt(ensemble.run(1))).includes('left observer -'));
  });

  it('keeps its clients, their ephemerals and their writes when the leader dies', async () => {
    const ensemble = await ensembleOf();
    const observer = await ensemble.join();
    await observer.server.serving();
    const client = await observer.client();
    expect(await client.create('/e', '', 1)).toBe(Err.ok);
    const leader = await ensemble.leader();
    const write = client.create('/1');
    await ensemble.stopServer(leader);
    expect(await write).toBe(Err.ok);
    expect(await client.create('/4')).toBe(Err.ok);
    const [other = 0] = await ensemble.followers();
    const reader = await ensemble.run(other).client();
    await reader.call(Op.sync, pathBody('/'));
    for (const path of ['/e', '/1', '/4']) {
      expect(await reader.call(Op.exists, pathBody(path, false))).toBe(Err.ok);
    }
  });

  it('switches to another voter when its upstream stops', async () => {
    const ensemble = await ensembleOf();
    const observer = await ensemble.join();
    await observer.server.serving();
    const client = await observer.client();
    // Stop each voter once, since any may be the upstream.
    for (const id of ensemble.ids) {
      await ensemble.stopServer(id);
      expect(await client.create(`/without-${id}`)).toBe(Err.ok);
      await ensemble.startServer(id);
      await ensemble.run(id).server.serving();
    }
  });

  it('restarts with its data, and remembers its ensemble', async () => {
    const ensemble = await ensembleOf();
    const observer = await ensemble.join();
    await observer.server.serving();
    const client = await observer.client();
    expect(await client.create('/mine')).toBe(Err.ok);
    const directory = await ensemble.part(observer);
    const back = await ensemble.join(['gossip.join='], directory);
    await back.server.serving();
    const again = await back.client();
    expect(await again.call(Op.sync, pathBody('/'))).toBe(Err.ok);
    expect(await again.call(Op.exists, pathBody('/mine', false))).toBe(Err.ok);
    expect(back.said.count('empty data directory: contacting the join addresses')).toBe(0);
  });

  it('has sessions whose ids differ from those of all others', async () => {
    const ensemble = await ensembleOf();
    const [one, two] = [await ensemble.join(), await ensemble.join()];
    await Promise.all([one.server.serving(), two.server.serving()]);
    const ids = new Set<string>();
    for (const run of [one, two, one, two]) {
      const client = await run.connect();
      const session = await client.openSession({ timeoutMs: 10_000 });
      ids.add(`${session?.high}:${session?.low}`);
    }
    expect(ids.size).toBe(4);
  });

  it('is rejected without the cluster key, and admitted with it', async () => {
    const directory = newDirectory();
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const keyFile = `${directory}/keys`;
    writeFileSync(keyFile, Buffer.alloc(32, 7).toString('base64'));
    const ensemble = await ensembleOf([`gossip.keyFile=${escapePath(keyFile)}`]);
    const stop = new AbortController();
    const lines = [`gossip.join=${ensemble.joinAddress(1)}`];
    const start = TestRun.start(lines, { directory, stopped: stop.signal });
    const refused = 'rejected unencrypted connection: peer has no gossip.keyFile';
    await ensemble.run(1).said.times(1, refused);
    stop.abort(new Error('enough'));
    await expect(start).rejects.toThrow('enough');
    const observer = await ensemble.join([`gossip.keyFile=${escapePath(keyFile)}`]);
    await observer.server.serving();
    expect(await (await observer.client()).create('/a')).toBe(Err.ok);
  });

  it('refuses the data directory of a configured server', async () => {
    const ensemble = await ensembleOf();
    await ensemble.stopServer(3);
    await expect(ensemble.join([], ensemble.directory(3))).rejects.toThrow(
      'A dynamic observer needs an empty directory',
    );
  });

  it('never serves data from another ensemble', async () => {
    const [first, second] = [await TestEnsemble.start(), await ensembleOf()];
    const observer = await first.join();
    await observer.server.serving();
    const directory = await first.part(observer);
    await first.end();
    const moved = await second.join([], directory);
    await moved.said.times(1, 'cluster id mismatch: the join addresses belong to another ensemble');
    expect(await moved.word('srvr')).toContain('not currently serving');
  });
});

describe('a standalone server', () => {
  it('can be joined once it has an address, and keeps its data', async () => {
    const alone = await TestRun.start([]);
    expect(await (await alone.client()).create('/before')).toBe(Err.ok);
    await alone.end(true);
    const port = await freePort();
    const { directory } = alone;
    const open = await TestRun.start([`gossip.joinable=127.0.0.1:${port}`], { directory });
    onTestFinished(() => open.end());
    const observer = await TestRun.start([`gossip.join=127.0.0.1:${port}`]);
    onTestFinished(() => observer.end());
    await observer.server.serving();
    const client = await observer.client();
    expect(await client.create('/through-it')).toBe(Err.ok);
    const there = await open.client();
    for (const path of ['/before', '/through-it']) {
      expect(await client.call(Op.exists, pathBody(path, false))).toBe(Err.ok);
      expect(await there.call(Op.exists, pathBody(path, false))).toBe(Err.ok);
    }
  });
});
