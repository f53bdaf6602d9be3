// Servers whose own lines say 0.0.0.0 form an ensemble over IPv6, although one file omits a client
// port. They listen on every address, so the test runs in a network namespace of its own.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { scratchDirectory } from '../lib/builds.mjs';
import { outputOf, quoll } from '../lib/commands.mjs';
import { fourLetterWord, startServer, writeConfig } from '../lib/servers.mjs';
import { eventually } from '../lib/waiting.mjs';

const ISOLATED = '--isolated';
if (!process.argv.includes(ISOLATED)) {
  const command = [process.execPath, ...process.execArgv, process.argv[1], ISOLATED];
  process.exit(spawnSync('unshare', ['--net', ...command], { stdio: 'inherit' }).status ?? 1);
}
await outputOf('ip', ['link', 'set', 'lo', 'up']);

const IDS = [1, 2, 3];
const clientPort = (id) => 2180 + id;

function configOf(directory, owner) {
  const lines = IDS.map((id) => {
    const client = owner === 2 && id === 3 ? '' : `;${clientPort(id)}`;
    return [`server.${id}`, `${id === owner ? '0.0.0.0' : '[::1]'}:288${id}:388${id}${client}`];
  });
  const home = join(directory, String(owner));
  const config = writeConfig(home, clientPort(owner), {
    ...Object.fromEntries(lines),
    clientPortAddress: '0.0.0.0',
    'metricsProvider.httpPort': 7000 + owner,
    'quoll.ioThreads': owner === 1 ? 1 : 0,
  });
  writeFileSync(join(home, 'data/myid'), `${owner}\n`);
  return config;
}

test('0.0.0.0 includes IPv6 on the quorum, gossip, client and HTTP ports', async (t) => {
  const directory = scratchDirectory('wildcards');
  const servers = await Promise.all(
    IDS.map((id) => startServer('quoll', configOf(directory, id), clientPort(id))),
  );
  t.after(async () => {
    await Promise.all(servers.map((server) => server.stop(0)));
    rmSync(directory, { recursive: true });
  });
  for (const id of IDS) {
    for (const host of ['127.0.0.1', '[::1]']) {
      await quoll(['create', '-s', '/n', '--server', `${host}:${clientPort(id)}`]);
      assert.equal((await fetch(`http://${host}:${7000 + id}/metrics`)).status, 200);
    }
    await eventually(`server ${id} gossips, and its lines match`, async () => {
      const text = (await fourLetterWord(clientPort(id), 'mntr', '::1')) ?? '';
      const wanted = [/members_alive\t3$/m, /gossip_packets_received\t[1-9]/, /mismatch\t0$/m];
      return wanted.every((pattern) => pattern.test(text));
    });
  }
  const config = await quoll(['get', '/zookeeper/config', '--server', '[::1]:2181']);
  assert.match(config, /^server\.3=\[::1\]:2883:3883:participant;0\.0\.0\.0:2183$/m);
});

test('java.net.preferIPv4Stack keeps every port to IPv4', async (t) => {
  const directory = scratchDirectory('wildcards');
  const env = { ...process.env, JVMFLAGS: '-Djava.net.preferIPv4Stack=true' };
  const options = { env, wait: false };
  const server = await startServer('quoll', configOf(directory, 1), clientPort(1), options);
  t.after(async () => {
    await server.stop(0);
    rmSync(directory, { recursive: true });
  });
  const listening = () => outputOf('ss', ['--no-header', '-lntu']);
  await eventually('the client, quorum and HTTP ports listen', async () => {
    const text = await listening();
    return [2181, 2881, 7001].every((port) => text.includes(`:${port} `));
  });
  const addresses = (await listening()).match(/\S+:\d+(?= )/g);
  for (const address of addresses) assert.match(address, /^(0\.0\.0\.0|127\.0\.0\.1):/);
});
