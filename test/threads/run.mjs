// A real server with I/O threads: thread failures, a stalled main thread, shutdown, back-pressure,
// the fallback, and the embedded server. Usage: node test/threads/run.mjs
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { connect } from 'node:net';
import { join } from 'node:path';
import { projectRoot, scratchDirectory } from '../lib/builds.mjs';
import { fourLetterWord, freePort, startServer, writeConfig } from '../lib/servers.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';
import { Connection, OpCode } from '../lib/wire.mjs';

const STARTED = /"threads":2,"msg":"I\/O threads started"/;
const UNAVAILABLE = /I\/O threads are unavailable/;
const MEGABYTE = 'x'.repeat(1_000_000);
const root = scratchDirectory('threads');
removeOnSuccess(root);

const times = (count, make) => Array.from({ length: count }, (_, i) => make(i));

/** Whether the kernel still holds bytes of a connection to this port, in either direction. */
function hasUnreadInput(port) {
  const address = `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  return readFileSync('/proc/net/tcp', 'latin1')
    .split('\n')
    .some((row) => row.includes(address) && !row.includes(' 00000000:00000000 '));
}

async function start(t, { fault = '', directory, ...options } = {}) {
  const port = await freePort();
  const home = directory ?? join(root, String(port));
  const stallFile = join(home, 'stalled');
  const env = { ...process.env, QUOLL_TEST_FAULT: fault, QUOLL_TEST_STALL_FILE: stallFile };
  env.NODE_OPTIONS = `--require ${join(projectRoot, 'test/threads/faults.cjs')}`;
  const config = writeConfig(home, port, { tickTime: 500 });
  const server = await startServer('quoll', config, port, { env, ioThreads: 2, ...options });
  t.after(() => server.stop(0));
  const open = async (...args) => {
    const zk = await Connection.open(port, ...args);
    t.after(() => zk.drop());
    return zk;
  };
  const logs = (pattern) =>
    eventually(`a log line ${pattern}`, () => pattern.test(readFileSync(server.logPath, 'utf8')));
  return { server, port, home, stallFile, open, logs };
}

for (const fault of ['exit', 'throw', 'hang']) {
  test(`a thread that fails (${fault}) stops the server with an error, and no write is lost`, async (t) => {
    const { server, home, open, logs } = await start(t, { fault });
    await logs(STARTED);
    const clients = await Promise.all(times(4, () => open()));
    await clients[0].create('/kept');
    const pinging = setInterval(() => clients.map((zk) => zk.ping()), 100);
    t.after(() => clearInterval(pinging));
    server.kill('SIGUSR2');
    assert.equal(await server.exited, 'code 1');
    await Promise.all(clients.map((zk) => zk.closed));
    await logs(/an I\/O thread has failed/);
    const again = await start(t, { directory: home });
    assert.notEqual(await (await again.open()).getData('/kept'), null);
  });
}

test('a stalled main thread answers nothing, and afterwards keeps the sessions that pinged', async (t) => {
  const { server, port, stallFile, open } = await start(t, { fault: 'stall' });
  const zk = await open(null, 0, 1500);
  const pinging = setInterval(() => zk.ping(), 50);
  t.after(() => clearInterval(pinging));
  server.kill('SIGUSR2');
  await eventually('the stall', () => existsSync(stallFile));
  assert.equal(await fourLetterWord(port, 'ruok'), null);
  const { heardMs } = zk;
  await assert.rejects(Connection.open(port, null, 0, 40_000, 500));
  assert.equal(zk.heardMs, heardMs);
  rmSync(stallFile);
  assert.equal((await zk.create('/after')).err, 0);
});

test('a shutdown answers the requests that it has accepted, however large the replies', async (t) => {
  const { server, stallFile, open } = await start(t, { fault: 'stall' });
  const clients = await Promise.all(times(8, () => open()));
  await clients[0].create('/large', { data: MEGABYTE });
  // After the stall, the server finds the requests and the signal in the same turn.
  server.kill('SIGUSR2');
  await eventually('the stall', () => existsSync(stallFile));
  const replies = clients.map((zk, i) => {
    zk.socket.cork();
    const both = Promise.all([zk.create(`/${i}`), zk.read(OpCode.getData, '/large')]);
    zk.socket.uncork();
    return both;
  });
  await eventually('the threads to read the requests', () => !hasUnreadInput(server.port));
  server.kill('SIGTERM');
  rmSync(stallFile);
  for (const [, { body }] of await Promise.all(replies)) assert.ok(body.length > MEGABYTE.length);
  assert.equal(await server.exited, 'code 0');
});

test('clients that do not read are paused, delay no other, and later get every reply', async (t) => {
  const { server, port, open } = await start(t);
  const admin = await open();
  await admin.create('/a', { data: 'x'.repeat(20_000) });
  const slow = await Promise.all(times(4, () => open()));
  const replies = slow.flatMap((zk) => {
    zk.socket.pause();
    return times(2000, () => zk.read(OpCode.getData, '/a'));
  });
  const isPaused = async () => (await fourLetterWord(port, 'cons')).match(/\[4\]/g)?.length === 4;
  await eventually('paused connections', isPaused);
  assert.equal((await admin.create('/b')).err, 0);
  const answered = /zk_packets_sent\t(\d+)/.exec(await fourLetterWord(port, 'mntr'));
  assert.ok(Number(answered[1]) < replies.length / 2, answered[0]);
  for (const zk of slow) zk.socket.resume();
  assert.ok((await Promise.all(replies)).every(({ err }) => err === 0));
  assert.equal(server.exit, null);
});

test('answers a word after the client has ended its output, and leaks no descriptor', async (t) => {
  const { server, port } = await start(t);
  const sockets = () => readdirSync(`/proc/${server.child.pid}/fd`).length;
  const before = sockets();
  for (let i = 0; i < 200; i++) {
    const socket = connect(port, '127.0.0.1').end('ruok');
    assert.equal(String(await once(socket, 'data')), 'imok');
  }
  await eventually('closed descriptors', () => sockets() <= before + 5);
});

test('without koffi, warns and serves without threads', async (t) => {
  const { open, logs } = await start(t, { fault: 'no-koffi' });
  await logs(/koffi cannot be loaded.*I\/O threads are unavailable/);
  assert.equal((await (await open()).create('/a')).err, 0);
});

test('if a thread cannot start, warns and serves without threads', async (t) => {
  const copy = join(root, 'dist');
  const filter = (path) => !/io-thread|types|\.map$|\.js$/.test(path.slice(projectRoot.length));
  cpSync(join(projectRoot, 'dist'), copy, { recursive: true, filter });
  const { open, logs } = await start(t, { binary: join(copy, 'quoll.cjs') });
  await logs(/io-thread\.cjs/);
  await logs(UNAVAILABLE);
  assert.equal((await (await open()).create('/a')).err, 0);
});

const embeddings = {
  'an ES module': () => import('../../dist/server.js'),
  CommonJS: () => createRequire(import.meta.url)('../../dist/server.cjs'),
};
for (const [name, load] of Object.entries(embeddings)) {
  test(`an embedded server uses threads, from ${name}`, async () => {
    const messages = [];
    const keys = { dataDir: join(root, name), clientPort: 0, 'quoll.ioThreads': 2 };
    const log = ({ message }) => messages.push(message);
    const server = await (await load()).startServer(keys, { log });
    await server.serving();
    const zk = await Connection.open(server.port);
    assert.equal((await zk.create('/a', { data: MEGABYTE })).err, 0);
    await server.close();
    await zk.closed;
    assert.ok(messages.includes('I/O threads started'), messages.join('\n'));
  });
}
