// Exceeds each limit that has a setting, raises the setting that the log names, and repeats the
// load. Then does the same for a Java client's ConnectionLoss. Usage: node test/health/limits.mjs
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync } from 'node:fs';
import { createConnection } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execute, quoll } from '../lib/commands.mjs';
import { Ensemble } from '../lib/ensemble.mjs';
import { zookeeperClassPath } from '../lib/jars.mjs';
import { compileJava, javaCommand } from '../lib/java-peer.mjs';
import { emulatedLimit } from '../lib/memory-limit.mjs';
import { freePort, projectRoot, startServer, writeConfig } from '../lib/servers.mjs';
import { removeOnSuccess, step, test } from '../lib/testing.mjs';
import { eventually, pauseMs } from '../lib/waiting.mjs';
import { Connection, Fields, Flag, OpCode } from '../lib/wire.mjs';

const scratch = mkdtempSync(join(tmpdir(), 'quoll-limits-'));
removeOnSuccess(scratch);

const HEAP = '--max-old-space-size';
/** No setting: the memory of the container, in MiB. */
const MEMORY = 'memory';
const MULTI_READ = 22;

const succeeds = async (reply) => assert.equal((await reply).err, 0);
const create = (client, path, bytes = 0) =>
  succeeds(client.create(path, { data: 'x'.repeat(bytes) }));

/** A load that makes `count` calls on one connection. */
const repeated = (count, call) => async (port) => {
  const client = await Connection.open(port);
  for (let i = 0; i < count; i++) await call(client, i);
};

async function openSessions(port) {
  for (let i = 0; i < 6; i++) await Connection.open(port);
}

/** The delay is the load: a client that sends its first bytes late. */
async function greetLate(port, isRaised) {
  const socket = createConnection(port, '127.0.0.1').resume();
  await (isRaised ? pauseMs(2_500) : once(socket, 'close'));
  assert.ok(socket.writable);
  socket.write('srvr');
  await once(socket, 'data');
}

const batch = (count, bytes) =>
  repeated(1, async (client) => {
    await create(client, '/a', bytes);
    const reads = new Fields();
    for (let i = 0; i < count; i++)
      reads.int(OpCode.getData).flag(false).int(-1).text('/a').flag(false);
    await succeeds(client.call(MULTI_READ, reads.int(-1).flag(true).int(-1).done()));
  });

function watchLongPath(client, i) {
  const body = new Fields().text(`/${i}`.padEnd(100_000, 'x')).int(0);
  return succeeds(client.call(OpCode.addWatch, body.done()));
}

function createWithLongAcl(client, i) {
  const body = new Fields().text(`/${i}`).text('').int(1).int(31).text('digest');
  body.text(`${`${i}`.padEnd(100_000, 'x')}:hash`).int(Flag.persistent);
  return succeeds(client.call(OpCode.create, body.done()));
}

/** Without `low`, the setting's default refuses the load. */
const LIMITS = {
  'connections per address': { key: 'maxClientCnxns', low: 4, high: 20, load: openSessions },
  connections: { key: 'maxCnxns', low: 4, high: 20, load: openSessions },
  'handshake time': { key: 'nio.sessionlessCnxnTimeout', low: 500, high: 60_000, load: greetLate },
  'session rate': {
    key: 'connection_throttle_tokens',
    low: 4,
    high: 20,
    others: { connection_throttle_fill_time: 600_000 },
    load: openSessions,
  },
  identities: {
    key: 'quoll.maxIdentities',
    high: 1_000,
    load: repeated(640, (client, i) => client.authenticate('digest', `user-${i}:secret`)),
  },
  'large requests': {
    key: 'largeRequestMaxBytes',
    low: 2_000,
    high: 20_000,
    others: { largeRequestThreshold: 1_000 },
    load: repeated(1, (client) => create(client, '/a', 5_000)),
  },
  'reads of a multiRead': { key: 'multiRead.maxOps', low: 2, high: 3, load: batch(3, 0) },
  'results of a multiRead': {
    key: 'multiRead.maxResponseBytes',
    low: 2_000,
    high: 3_000,
    load: batch(3, 1_000),
  },
  watches: { key: MEMORY, low: 192, high: 1024, load: repeated(400, watchLongPath) },
  'distinct ACLs': { key: HEAP, low: 96, high: 512, load: repeated(150, createWithLongAcl) },
};

const WRAPPERS = {
  [HEAP]: (mib) => ['env', `NODE_OPTIONS=${HEAP}=${mib}`],
  [MEMORY]: (mib) => emulatedLimit(mib).wrapper,
};

async function serve(t, { key, others }, value) {
  const port = await freePort();
  const wrapper = WRAPPERS[key]?.(value);
  const own = wrapper !== undefined || value === undefined ? {} : { [key]: value };
  const config = writeConfig(mkdtempSync(join(scratch, 'server-')), port, { ...others, ...own });
  const server = await startServer('quoll', config, port, { wrapper });
  t.after(() => server.stop(0));
  return server;
}

const lineWith = ({ logPath }, pattern) =>
  eventually(
    `the log has ${pattern}`,
    () =>
      readFileSync(logPath, 'utf8')
        .split('\n')
        .find((line) => pattern.test(line) && line.includes('127.0.0.1')),
    30_000,
  );

for (const [name, limit] of Object.entries(LIMITS)) {
  test(`${name}: raising ${limit.key} ends the refusal`, async (t) => {
    const server = await serve(t, limit, limit.low);
    await assert.rejects(limit.load(server.port, false));
    await lineWith(server, new RegExp(`; .*(raise|add) .*${limit.key}`));
    await limit.load((await serve(t, limit, limit.high)).port, true);
  });
}

test('a Java client that gets ConnectionLoss at every attempt', async (t) => {
  const jars = await zookeeperClassPath();
  await compileJava([join(projectRoot, 'test/health/LargeCalls.java')], scratch, jars);
  const java = async (port, calls, properties = {}) => {
    const [program, ...args] = javaCommand(`${scratch}:${jars}`, properties);
    const { stdout, stderr } = await execute(program, [
      ...args,
      'LargeCalls',
      `127.0.0.1:${port}`,
      ...calls,
    ]);
    return { results: stdout.trim().split('\n'), log: stderr };
  };
  const fill = async (port) => {
    const client = await Connection.open(port);
    for (const path of ['/parent', '/value']) await create(client, path);
    for (let i = 0; i < 120; i++) await create(client, `/parent/${i}`.padEnd(10_000, 'x'));
    await client.closeSession();
  };

  const hash = createHash('sha1').update('super:secret').digest('base64');
  const settings = { 'DigestAuthenticationProvider.superDigest': `super:${hash}` };
  const ensemble = await Ensemble.create('limits', { size: 3, settings });
  t.after(() => ensemble.stopAll());
  await ensemble.startAll();
  await fill(ensemble.port(2));
  const { results, log } = await java(ensemble.port(2), ['list', 'write']);
  assert.deepEqual(results, ['CONNECTIONLOSS', 'CONNECTIONLOSS']);

  await step(t, 'quoll explain knows its errors', async () => {
    const [message] = /Packet len ?\d+ is out of range!/.exec(log);
    assert.match(await quoll(['explain', message]), /-Djute\.maxbuffer/);
    assert.match(await quoll(['explain', 'ConnectionLoss']), /large-reply/);
  });

  await step(t, 'the log names the paths', async () => {
    const server = ensemble.member(2).process;
    assert.match(await lineWith(server, /right after a reply/), /getChildren.*\/parent/);
    assert.match(await lineWith(server, /exceeds the size limit/), /setData.*\/value/);
  });

  await step(t, 'status stays healthy, and names them only to an operator', async () => {
    const status = (...args) =>
      eventually('it is healthy', () => quoll(['status', ...args]).catch(() => false), 60_000);
    const open = await status(
      '--json',
      '--server',
      `127.0.0.1:${ensemble.port(1)}`,
      '--auth',
      'digest:a:b',
    );
    assert.match(open, /"large-reply".*"large-request"/);
    assert.doesNotMatch(open, /\/parent|\/value/);
    const named = await status('--data-dir', ensemble.member(1).dataDirectory);
    assert.match(named, /large reply: getChildren \/parent, .* client 127\.0\.0\.1 .* of server 2/);
    assert.match(named, /refused request: setData \/value/);
    const asSuper = ['--server', ensemble.member(3).address, '--auth', 'digest:super:secret'];
    assert.match(await status(...asSuper), /large reply: getChildren \/parent/);
  });
  await ensemble.stopAll();
  ensemble.removeFiles();

  await step(t, 'raising jute.maxbuffer helps once the client has it too', async () => {
    const port = await freePort();
    const config = writeConfig(join(scratch, 'raised'), port);
    const server = await startServer('quoll', config, port, {
      args: ['-Djute.maxbuffer=10485760'],
    });
    t.after(() => server.stop(0));
    await fill(port);
    assert.deepEqual((await java(port, ['list'])).results, ['CONNECTIONLOSS']);
    assert.match(await lineWith(server, /raise jute\.maxbuffer on the client/), /\/parent/);
    const raised = await java(port, ['list', 'write', 'batch'], { 'jute.maxbuffer': 2 ** 26 });
    assert.deepEqual(raised.results, ['120', '2000000', '30']);
  });
});
