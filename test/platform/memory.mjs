// Drives a server with a 256 MB heap into each limit that bounds its memory. It must reject the
// excess and keep serving. Usage: node test/platform/memory.mjs [CASE...]
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { emulatedLimit, statusMib } from '../lib/memory-limit.mjs';
import { fourLetterWord, freePort, startServer, writeConfig } from '../lib/servers.mjs';
import { chosenByArguments, test } from '../lib/testing.mjs';
import { Connection, Fields, Flag, OpCode } from '../lib/wire.mjs';

const [MARSHALLING, QUOTA, WATCH_REFUSED] = [-5, -125, -1];
const [MULTI_READ, GET_EPHEMERALS] = [22, 103];
/** The container in which V8 picks this heap. It is emulated, and compared with the peak RSS. */
const CONTAINER_MIB = 512;
const large = 'x'.repeat(1_000_000);
const times = (count, make) => Array.from({ length: count }, (_, i) => make(i));
const watch = (zk, path) => zk.addWatch(path, { recursive: true });
const readLarge = new Fields().text('/a').flag(false).done();

async function untilRejected(code, depth, send) {
  for (let sent = 0; ; sent += depth) {
    const failed = (await Promise.all(times(depth, (i) => send(sent + i)))).find(({ err }) => err);
    if (failed !== undefined) return assert.equal(failed.err, code);
  }
}

function fillWatches(zk) {
  return untilRejected(WATCH_REFUSED, 2000, (n) => watch(zk, `/services/orders/instances/${n}`));
}

function fillAcls(zk) {
  return untilRejected(QUOTA, 32, (n) => {
    const body = new Fields().text(`/acl${n}`).text('').int(1000);
    for (let i = 0; i < 1000; i++) body.int(31).text('digest').text(`${n}:${i}`);
    return zk.call(OpCode.create, body.int(0).done());
  });
}

const cases = {
  'long-watches': (zk) =>
    untilRejected(WATCH_REFUSED, 4, (n) => watch(zk, `/${n}${'ж'.repeat(4e5)}`)),
  async 'watches-and-acls'(zk) {
    await fillWatches(zk);
    await fillAcls(zk);
  },
  tree: (zk) => untilRejected(QUOTA, 64, (n) => zk.create(`/${n}`, { data: large })),
  async ephemerals(zk) {
    await zk.create(`/${large}`);
    for (let i = 0; i < 300; i++) await zk.create(`/${large}/${i}`, { flags: Flag.ephemeral });
    assert.equal((await zk.call(GET_EPHEMERALS, new Fields().text('/').done())).err, MARSHALLING);
    await zk.closeSession();
  },
  async 'multi-read'(zk) {
    await zk.create('/a', { data: large });
    const body = new Fields();
    times(5000, () => body.int(OpCode.getData).flag(false).int(-1).raw(readLarge));
    const reply = await zk.call(MULTI_READ, body.int(-1).flag(true).int(-1).done());
    assert.equal(reply.err, MARSHALLING);
  },
  async 'unread-replies'(zk, open) {
    await zk.create('/a', { data: large });
    const slow = await Promise.all(times(30, open));
    for (const [i, one] of slow.entries()) {
      one.socket.pause().cork();
      one.create(`/a/${i}`).catch(() => {});
      times(100, () => one.send(OpCode.getData, readLarge, () => {}));
      one.socket.uncork();
    }
    while ((await zk.getChildren('/a')).names.length < slow.length) await zk.sync();
  },
  async 'unread-events'(zk, open) {
    const path = `/${large}`;
    await zk.create(path);
    for (const one of await Promise.all(times(30, open))) {
      await watch(one, '/');
      one.socket.pause();
    }
    for (let i = 0; i < 40; i++) await zk.set(path, '');
  },
  async identities(_, open) {
    for (const [i, one] of (await Promise.all(times(500, open))).entries()) {
      await one.authenticate('digest', `${i}${large.slice(0, 60_000)}:password`);
    }
  },
};

async function check(t, name) {
  const directory = mkdtempSync(`${tmpdir()}/quoll-memory-`);
  const { wrapper } = emulatedLimit(CONTAINER_MIB);
  const port = await freePort();
  const server = await startServer('quoll', writeConfig(directory, port), port, { wrapper });
  const clients = [];
  const open = async () => {
    clients.push(await Connection.open(port));
    return clients.at(-1);
  };
  try {
    await cases[name](await open(), open);
    for (const word of ['wchc', 'wchp', 'dump', 'cons', 'mntr']) await fourLetterWord(port, word);
    assert.notEqual(await (await open()).getData('/'), null);
    const peakMib = statusMib(server.child.pid, 'VmHWM');
    assert.ok(peakMib < CONTAINER_MIB, `peak RSS is ${peakMib} MiB`);
    t.diagnostic(`peak RSS ${peakMib} MiB`);
  } catch (error) {
    t.diagnostic(readFileSync(server.logPath, 'utf8').slice(-1000));
    throw error;
  } finally {
    for (const client of clients) client.drop();
    await server.stop(0);
    rmSync(directory, { recursive: true });
  }
}

for (const name of chosenByArguments(Object.keys(cases))) {
  test(name, { timeout: 900_000 }, (t) => check(t, name));
}
