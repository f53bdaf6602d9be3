import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { expect, it, onTestFinished, vi } from 'vitest';
import {
  Client,
  freePorts,
  newDirectory,
  Said,
  TestRun,
} from '../../../test/kit/running-server.test-helper.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { NodeDatagrams } from '../../common/io/node/datagrams.ts';
import { NodeNetwork } from '../../common/io/node/network.ts';
import { connect } from '../../entry/client.ts';

const PATIENT = { timeout: 60_000 };
const SLOW = { timeout: 600_000 };
const RECONFIG = ['reconfigEnabled=true', 'standaloneEnabled=false', 'skipACL=yes'];

async function newLine(id: number) {
  const [quorum = 0, gossip = 0, client = 0] = await freePorts(3);
  const text = `server.${id}=127.0.0.1:${quorum}:${gossip}:participant;127.0.0.1:${client}`;
  return { id, quorum, gossip, client, text };
}

const threeLines = (a: number, b: number, c: number) =>
  Promise.all([newLine(a), newLine(b), newLine(c)]);

function scratch() {
  const directory = newDirectory();
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

/** Every host is bound on loopback. The name `late` resolves once `dns.isReady` is set. */
function start(
  id: number,
  lines: string[],
  { directory = scratch(), said = new Said(), dns = { isReady: true } } = {},
) {
  const network = new NodeNetwork();
  const listen = network.listen.bind(network);
  network.listen = (options, accept) =>
    options.host === 'late' && !dns.isReady
      ? Promise.reject(Object.assign(new Error('no such host'), { code: 'ENOTFOUND' }))
      : listen({ ...options, host: '127.0.0.1' }, accept);
  const stop = new AbortController();
  const files = { [`${directory}/data/myid`]: `${id}` };
  const all = ['clientPort=', '4lw.commands.whitelist=*', ...lines];
  const run = TestRun.start(all, { directory, files, network, said, stopped: stop.signal });
  onTestFinished(async () => {
    stop.abort();
    await (await run.catch(() => null))?.end(true);
  });
  return run;
}

async function clientOf({ server }: TestRun) {
  await server.serving();
  const zk = await connect(`127.0.0.1:${server.port}`, { closeTimeoutMs: 200 });
  onTestFinished(() => zk.close());
  return zk;
}

async function ruok(port: number) {
  return (await Client.connect('127.0.0.1', port)).ask('ruok');
}

function areOpen(...ports: number[]) {
  return Promise.all(
    ports.map(async (port) => {
      const client = await Client.connect('127.0.0.1', port).catch(() => null);
      client?.destroy();
      return client !== null;
    }),
  );
}

it('forms from servers that start in order, each with 0.0.0.0 in its own line', SLOW, async () => {
  const lines = await threeLines(1, 2, 3);
  const runs = [];
  for (const own of lines) {
    const file = lines.map((one) =>
      one === own ? one.text.replace('127.0.0.1', '0.0.0.0') : one.text,
    );
    runs.push(start(own.id, ['gossip.enabled=false', ...file]));
    await expect.poll(() => ruok(own.client), PATIENT).toBe('imok');
  }
  for (const run of runs) {
    const zk = await clientOf(await run);
    expect((await zk.getConfig()).data).toContain(lines.map(({ text }) => text).join('\n'));
  }
});

it('gossips a reachable address if its own line has 0.0.0.0', SLOW, async () => {
  const open = NodeDatagrams.prototype.open.bind(new NodeDatagrams());
  const onLoopback = vi
    .spyOn(NodeDatagrams.prototype, 'open')
    .mockImplementation((options, receive) => open({ ...options, host: '127.0.0.1' }, receive));
  onTestFinished(() => onLoopback.mockRestore());
  const lines = await threeLines(1, 2, 3);
  const runs = lines.map((own) =>
    start(
      own.id,
      lines.map((one) => (one === own ? one.text.replace('127.0.0.1', '0.0.0.0') : one.text)),
    ),
  );
  for (const run of await Promise.all(runs)) {
    for (const { gossip } of lines)
      await expect.poll(() => run.word('mbrs'), PATIENT).toContain(`127.0.0.1:${gossip}`);
  }
});

it('answers ruok while it waits for its own name to resolve', SLOW, async () => {
  const { text, client } = await newLine(1);
  const [dns, said] = [{ isReady: false }, new Said()];
  const lines = [
    'standaloneEnabled=false',
    'gossip.enabled=false',
    text.replace('127.0.0.1', 'late'),
  ];
  const run = start(1, lines, { dns, said });
  await said.times(1, "waiting for this server's host name to resolve to a local address");
  expect(await ruok(client)).toBe('imok');
  dns.isReady = true;
  expect(await (await (await run).client()).create('/a')).toBe(0);
});

it(
  'serves on ids 255 and 2^31-1, and on a dynamic observer, with server 0 as leader',
  SLOW,
  async () => {
    const lines = await threeLines(0, 255, 2 ** 31 - 1);
    const file = lines.map(({ id, text }) =>
      id === 0 ? text : text.replace('participant', 'observer'),
    );
    const members = lines.map(({ id }) => start(id, ['standaloneEnabled=false', ...file]));
    const observer = await start(0, ['clientPort=0', `gossip.join=127.0.0.1:${lines[0].quorum}`]);
    for (const run of [...(await Promise.all(members)), observer]) {
      await run.server.serving();
      expect(await (await run.client()).create(`/${run.server.port}`, '', 1)).toBe(0);
    }
    await expect
      .poll(() => observer.word('mbrs'), PATIENT)
      .toMatch(/leader\t0\t.*observer\t255\t.*observer\t2147483647\t.*observer\t-\t/s);
  },
);

it('rejoins after losing its data, although its file lists only itself', SLOW, async () => {
  const [one, two, three] = await threeLines(1, 2, 3);
  const first = await start(1, [...RECONFIG, one.text]);
  const zk = await clientOf(first);
  await zk.create('/kept', 'x');
  for (const { id, text } of [two, three]) {
    const run = await start(id, [...RECONFIG, one.text, text]);
    await expect.poll(() => zk.reconfig({ joining: [text] }), PATIENT).toBeDefined();
    await (await clientOf(run)).sync('/');
  }
  await zk.close();
  await first.end(true);
  const again = await clientOf(await start(1, [...RECONFIG, one.text]));
  expect(await again.exists('/kept')).not.toBeNull();
});

it('moves its listeners and rewrites the dynamic file after a reconfig', SLOW, async () => {
  const [old, next, second] = await threeLines(1, 1, 1);
  const directory = scratch();
  const file = `${directory}/zoo.cfg.dynamic`;
  const both = old.text.replace(':participant', `|127.0.0.1:${second.quorum}:${second.gossip}`);
  writeFileSync(file, `# members\n${both}\n`, { mode: 0o640 });
  const { mode } = statSync(file);
  const lines = [...RECONFIG, `clientPort=${old.client}`, `dynamicConfigFile=${escapePath(file)}`];
  const run = await start(1, lines, { directory });
  const zk = await clientOf(run);
  const connected = await run.client(40_000);
  expect(await areOpen(old.quorum, second.quorum)).toEqual([true, true]);
  await zk.reconfig({ joining: [next.text] });
  await expect
    .poll(() => areOpen(next.quorum, next.gossip, next.client), PATIENT)
    .not.toContain(false);
  expect(await areOpen(old.quorum, second.quorum, old.gossip, old.client)).not.toContain(true);
  expect(await connected.create('/still-connected')).toBe(0);
  expect([readFileSync(file, 'utf8'), statSync(file).mode]).toEqual([
    `# members\n${next.text}\n`,
    mode,
  ]);
  await zk.close();
  await run.end(true);

  const restarted = await start(1, lines, { directory });
  expect(restarted.server.port).toBe(next.client);
  await restarted.end(true);
  await start(1, [...RECONFIG, old.text], { directory });
  await expect.poll(() => areOpen(next.quorum, next.client), PATIENT).toEqual([true, true]);
});
