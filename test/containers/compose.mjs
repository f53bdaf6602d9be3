// deploy/docker/compose.yaml, run by Docker Compose on Podman. run.mjs starts it.
import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../lib/builds.mjs';
import { launch, outputOf } from '../lib/commands.mjs';
import { fourLetterWord } from '../lib/servers.mjs';
import { step, test } from '../lib/testing.mjs';
import { checkSbom } from '../package/sbom.mjs';
import { environment, IMAGE, podman, scratch, tools, until, write } from './podman.mjs';
import { Writer, withClient } from './writer.mjs';

assert.equal(process.ppid, 1, 'this changes the network; use test/containers/run.mjs');

const IDS = [1, 2, 3];
const MEMORY_BYTES = 512 * 2 ** 20;
const socket = join(scratch(), 'podman.sock');
const nameOf = (id) => `quoll-zoo${id}-1`;
const addressOf = (id) => `127.0.0.1:${2180 + id}`;
const inspect = async (id) => JSON.parse(await podman('inspect', nameOf(id)))[0];
const inside = (id, ...command) => podman('exec', nameOf(id), ...command);

/** Server 1 runs as the file says. The other two have what hardened platforms add. */
const overrides = {
  zoo1: { image: IMAGE },
  zoo2: { image: IMAGE, read_only: true, tmpfs: ['/conf'], user: '1000:0' },
  zoo3: { image: IMAGE, user: '1000770000:0', mem_limit: MEMORY_BYTES },
};
const files = [
  join(projectRoot, 'deploy/docker/compose.yaml'),
  write('overrides.json', JSON.stringify({ services: overrides })),
];

/** Podman forwards the name of a stopped container to the host's name server, which must answer. */
async function startNameServer() {
  const address = '10.88.0.1';
  await outputOf('ip', ['address', 'add', address, 'dev', 'lo']);
  const config = write('resolv.conf', `nameserver ${address}\n`);
  await outputOf('mount', ['--bind', config, '/etc/resolv.conf']);
  const server = createSocket('udp4', (query, sender) => {
    const NO_SUCH_NAME = 0x8183;
    query.writeUInt16BE(NO_SUCH_NAME, 2);
    server.send(query, sender.port, sender.address);
  });
  server.bind(53, address).unref();
}

function compose(...args) {
  const env = { ...environment(), DOCKER_HOST: `unix://${socket}` };
  const options = files.map((file) => `--file=${file}`);
  return outputOf(`${tools}/compose/bin/docker-compose`, [...options, ...args], { env });
}

const up = (...args) => compose('up', '--detach', '--no-build', '--pull=never', ...args);

/** Without systemd, Podman runs a health check only on request. */
const isHealthy = (id) =>
  podman('healthcheck', 'run', nameOf(id)).then(
    () => true,
    () => false,
  );
const healthy = (id) => until(`server ${id} is healthy`, () => isHealthy(id));

function leader() {
  return until('a server leads', async () => {
    const replies = await Promise.all(IDS.map((id) => fourLetterWord(2180 + id, 'srvr')));
    return IDS.find((_, i) => /^Mode: leader$/m.test(replies[i]));
  });
}

async function checkStart() {
  await up();
  for (const id of IDS) await healthy(id);
  assert.match(await inside(1, 'zkServer.sh', 'status'), /^Mode: (leader|follower)$/m);
  await withClient(addressOf(2), (zk) => zk.create('/composed', ''));
  await withClient(addressOf(3), (zk) => zk.sync('/'));
  assert.match(await inside(1, 'zkCli.sh', '-server', 'zoo3:2181', 'ls', '/'), /composed/);
  assert.equal(await inside(1, 'sh', '-c', 'echo ruok | nc localhost 2181'), 'imok');
  assert.match(await (await fetch('http://127.0.0.1:8081/')).text(), /<title>Quoll/);
  await checkSbom((name) => inside(1, 'cat', `/opt/quoll/dist/${name}`));
}

async function checkOtherHealthChecks() {
  for (const check of [
    'curl -s -m 20 http://localhost:8080/commands/ruok | grep ruok',
    'ZOO_HC_TIMEOUT=20 /opt/bitnami/scripts/zookeeper/healthcheck.sh',
    '/opt/bitnami/zookeeper/bin/zkServer.sh status',
    'cub zk-ready localhost:2181 30',
    'zookeeper-shell localhost:2181 ls / | grep zookeeper',
  ]) {
    await inside(2, 'bash', '-ec', check);
  }
}

async function checkRestrictions() {
  assert.equal(await inside(1, 'id', '-u'), '1000');
  assert.match(await inside(1, 'cat', '/proc/1/status'), /^CapBnd:\s+0+$/m);
  await assert.rejects(inside(2, 'touch', '/logs/a'), /Read-only file system/);
  assert.equal(await inside(3, 'stat', '-c', '%u', '/data/myid'), '1000770000');
}

async function checkMemoryLimit() {
  const value = Buffer.alloc(1_000_000, 1);
  const before = await inspect(3);
  let bytes = 0;
  await withClient(addressOf(3), async (zk) => {
    const fill = async () => {
      for (; bytes < MEMORY_BYTES; bytes += value.length) await zk.create(`/large-${bytes}`, value);
    };
    await assert.rejects(fill(), { name: 'QuotaExceededError' });
    assert.equal((await zk.getData('/large-0')).data.length, value.length);
  });
  assert(bytes > MEMORY_BYTES / 8 && bytes <= MEMORY_BYTES / 2, `it took ${bytes} bytes`);
  const { State } = await inspect(3);
  assert.deepEqual([State.Running, State.StartedAt], [true, before.State.StartedAt]);
}

async function checkLeaderLoss(writer, command, exitCode) {
  const id = await leader();
  await compose(command, `zoo${id}`);
  await until('the container has ended', async () => !(await inspect(id)).State.Running);
  assert.equal((await inspect(id)).State.ExitCode, exitCode);
  await writer.progress();
  await compose('start', `zoo${id}`);
  await healthy(id);
  await writer.assertOn(addressOf(id));
}

async function checkRecreation(writer) {
  const id = await leader();
  const before = await inspect(id);
  await up('--force-recreate', '--no-deps', `zoo${id}`);
  assert.notEqual((await inspect(id)).Id, before.Id);
  await healthy(id);
  await writer.assertOn(addressOf(id));
  // Writes now need its vote.
  const other = IDS.find((one) => one !== id);
  await compose('stop', `zoo${other}`);
  await writer.progress();
  await compose('start', `zoo${other}`);
  await healthy(other);
}

async function checkWithoutQuorum() {
  await compose('stop', 'zoo2', 'zoo3');
  await until('the health check fails', async () => !(await isHealthy(1)));
  assert.equal((await inspect(1)).State.Running, true);
}

async function checkDownAndUp(writer) {
  await compose('stop');
  for (const id of IDS) assert.equal((await inspect(id)).State.ExitCode, 0);
  await compose('down');
  await up();
  for (const id of IDS) await writer.assertOn(addressOf(id));
}

async function checkAll(t) {
  await step(t, 'three servers become healthy, and serve clients and the console', checkStart);
  await step(t, "they pass the checks of Bitnami's and Confluent's images", checkOtherHealthChecks);
  await step(t, 'they run with a read-only root, any uid and no capability', checkRestrictions);
  const writer = await Writer.start(IDS.map(addressOf).join());
  t.after(() => writer.stop());
  await writer.progress();
  await step(t, 'writes continue when the leader stops', () => checkLeaderLoss(writer, 'stop', 0));
  await step(t, 'and when it is killed', () => checkLeaderLoss(writer, 'kill', 137));
  await step(t, 'a new container votes with the old volumes', () => checkRecreation(writer));
  await writer.stop();
  await step(t, 'the health check fails without a quorum', checkWithoutQuorum);
  await step(t, 'every write outlives all containers', () => checkDownAndUp(writer));
  await step(t, 'a full tree does not exceed the memory limit', checkMemoryLimit);
}

test('the Compose file', { timeout: 900_000 }, async (t) => {
  await startNameServer();
  const service = ['podman', 'system', 'service', '--time=0', `unix://${socket}`];
  launch(service, { env: environment(), logPath: join(scratch(), 'podman.log') });
  await until('Podman listens', () => existsSync(socket));
  try {
    await checkAll(t);
  } catch (error) {
    console.error(await compose('logs', '--tail=25'));
    throw error;
  } finally {
    await compose('down', '--volumes', '--timeout=0');
  }
});
