// What `quoll status`, the stop guards and the log say about real servers in situations that look
// alike from outside. Usage: node test/health/status.mjs
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, QuotaExceededError, ThrottledError } from '../../dist/client.js';
import { outputOf, quoll, runQuoll } from '../lib/commands.mjs';
import { Ensemble } from '../lib/ensemble.mjs';
import { emulatedLimit } from '../lib/memory-limit.mjs';
import { fourLetterWord, freePort, startServer, writeConfig } from '../lib/servers.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';

const scratch = mkdtempSync(join(tmpdir(), 'quoll-status-'));
removeOnSuccess(scratch);

const at = (port) => ['--server', `127.0.0.1:${port}`];
const until = (what, condition) => eventually(what, condition, 60_000, 500);
const statusOf = async (port, ...args) =>
  JSON.parse((await runQuoll(['status', '--json', ...at(port), ...args])).stdout);
const codesOf = ({ findings }) => findings.map(({ code }) => code);

/** Waits until the server reports a reason, and returns the status. */
async function statusWith(port, code) {
  await until(code, async () => (await fourLetterWord(port, 'hlth'))?.includes(`"${code}"`));
  const status = await statusOf(port);
  assert.ok(codesOf(status).includes(code), JSON.stringify(status));
  return status;
}

async function serve(t, name, settings = {}, options = {}) {
  const port = options.port ?? (await freePort());
  const server = await startServer(
    'quoll',
    writeConfig(join(scratch, name), port, settings),
    port,
    options,
  );
  t.after(() => server.stop(0));
  return server;
}

async function client(t, { address }) {
  const zk = await connect(address, { sessionTimeoutMs: 40_000 });
  t.after(() => zk.close());
  return zk;
}

const logged = ({ logPath }, text) =>
  until(text, () => readFileSync(logPath, 'utf8').includes(text));

test('a full tree is degraded but ready, until znodes are deleted or the limit is raised', async (t) => {
  const http = {
    'admin.enableServer': true,
    'admin.serverAddress': '127.0.0.1',
    'admin.serverPort': await freePort(),
  };
  const server = await serve(t, 'tree', { ...http, 'quoll.maxTreeBytes': 2 ** 25 });
  const zk = await client(t, server);
  const data = Buffer.alloc(500_000);
  const fill = async (from) => {
    for (let i = from; ; i++) await zk.create(`/${i}`, data);
  };
  await assert.rejects(fill(0), QuotaExceededError);
  assert.equal((await statusWith(server.port, 'tree-full')).status, 'degraded');
  await logged(server, 'at the limit of memory for the tree');
  assert.equal((await fetch(`http://127.0.0.1:${http['admin.serverPort']}/readyz`)).status, 200);
  await zk.setData('/0', data);
  for (let i = 0; i < 20; i++) await zk.delete(`/${i}`);
  await until('a create succeeds', () => zk.create('/again').catch(() => false));
  await assert.rejects(fill(1_000), QuotaExceededError);
  await zk.close();
  await server.stop();
  const raised = await serve(t, 'tree', { 'quoll.maxTreeBytes': 2 ** 27 });
  await quoll(['create', '/raised', ...at(raised.port)]);
  assert.equal((await statusOf(raised.port)).status, 'healthy');
});

test('a watch leak is reported, and stops only its own client', async (t) => {
  const server = await serve(t, 'watches', {}, { wrapper: emulatedLimit(192).wrapper });
  const [hog, other] = [await client(t, server), await client(t, server)];
  const leak = async () => {
    for (let i = 0; ; i++) await hog.exists(`/${i}`.padEnd(100_000, 'x'), { watch: () => {} });
  };
  await assert.rejects(leak(), ThrottledError);
  await other.exists('/config', { watch: () => {} });
  assert.equal((await statusWith(server.port, 'watches-full')).status, 'degraded');
  assert.match(await fourLetterWord(server.port, 'mntr'), /^zk_quoll_limit_watches_refused\t1$/m);
  await logged(server, 'at the limit of memory for watches');
});

test('a connection limit is not taken for TLS trouble, or the reverse', async (t) => {
  await quoll(['certs', '--dir', scratch]);
  const secureClientPort = await freePort();
  const server = await serve(t, 'limit', {
    maxClientCnxns: 5,
    secureClientPort,
    secureClientPortAddress: '127.0.0.1',
    'ssl.keyStore.location': join(scratch, 'server-1.pem'),
    'ssl.trustStore.location': join(scratch, 'ca.pem'),
  });
  const tls = [
    '--tls-ca',
    join(scratch, 'ca.pem'),
    '--tls-cert',
    join(scratch, 'client-admin.pem'),
  ];
  assert.deepEqual(codesOf(await statusOf(secureClientPort)), ['no-service', 'tls-mismatch']);
  assert.deepEqual(codesOf(await statusOf(server.port, ...tls)), ['no-service', 'tls-mismatch']);
  for (let i = 0; i < 5; i++) await client(t, server);
  for (const status of [await statusOf(server.port), await statusOf(secureClientPort, ...tls)]) {
    assert.deepEqual(codesOf(status), ['no-service', 'connection-limit']);
    assert.doesNotMatch(JSON.stringify(status.findings), /TLS/);
  }
});

test('a hard quota without enforceQuota gets a warning', async (t) => {
  for (const enforceQuota of [false, true]) {
    const { port } = await serve(t, `quota-${enforceQuota}`, { enforceQuota });
    const input = 'create /a\nsetquota -n 5 /a\nlistquota /a\nsetquota -N 9 /a\nlistquota /a\n';
    const { stderr } = await runQuoll(['shell', ...at(port)], { input });
    assert.equal(stderr.match(/enforceQuota=true/g)?.length ?? 0, enforceQuota ? 0 : 2, stderr);
    if (!enforceQuota)
      assert.equal((await statusWith(port, 'quota-not-enforced')).status, 'healthy');
  }
});

test('an ensemble with leaderServes=no, and a server of another ensemble in it', async (t) => {
  const settings = { leaderServes: 'no', 'quoll.electionTimeoutMs': 3_000 };
  const ensemble = await Ensemble.create('status', { size: 3, settings });
  t.after(() => ensemble.stopAll());
  await Promise.all(ensemble.ids.map((id) => ensemble.start(id, { wait: false })));
  const healthy = await until('it is healthy', async () => {
    const status = await statusOf(ensemble.port(1));
    return status.status === 'healthy' && status;
  });
  assert.deepEqual([healthy.failuresTolerated, codesOf(healthy)], [1, ['leader-serves-no']]);
  for (const id of ensemble.ids)
    await quoll(['safe-to-stop', '--timeout', '30', ...at(ensemble.port(id))]);

  const [gone, left] = healthy.members
    .filter(({ role }) => role === 'follower')
    .map(({ id }) => id);
  await ensemble.kill(gone);
  assert.ok(codesOf(await statusOf(ensemble.port(left))).includes('unreachable'));
  // It has the id and the client port of the missing server.
  const line = `127.0.0.1:${await freePort()}:${await freePort()}`;
  const other = { standaloneEnabled: false, [`server.${gone}`]: line };
  const config = writeConfig(join(scratch, 'other'), ensemble.port(gone), other);
  writeFileSync(join(scratch, 'other/data/myid'), `${gone}\n`);
  const server = await startServer('quoll', config, ensemble.port(gone));
  t.after(() => server.stop(0));
  const status = await statusOf(ensemble.port(left));
  assert.deepEqual(codesOf(status).sort(), ['leader-serves-no', 'other-ensemble']);
  assert.equal(status.failuresTolerated, 0);
  assert.equal((await runQuoll(['safe-to-stop', ...at(ensemble.port(left))])).code, 4);
  await ensemble.stopAll();
  ensemble.removeFiles();
});

const WATCHER = `
import sys
from kazoo.client import KazooClient
from kazoo.exceptions import SystemZookeeperError
zk = KazooClient(sys.argv[1], timeout=30)
zk.start(30)
states = []
zk.add_listener(states.append)
try:
    for i in range(100000):
        zk.exists_async("/%d-%s" % (i, "x" * 50000), watch=print).get(timeout=30)
except SystemZookeeperError:
    zk.create("/after", ephemeral=True)
    print("refused", zk.get_children("/"), states)
zk.stop()
`;

test('kazoo keeps its connection when its watch is refused', async (t) => {
  const { wrapper } = emulatedLimit(256);
  const server = await serve(t, 'kazoo', {}, { wrapper });
  const output = await outputOf('/usr/bin/python3', ['-c', WATCHER, server.address]);
  assert.match(output, /^refused \[.*'after'.*\] \[\]$/m);
});
