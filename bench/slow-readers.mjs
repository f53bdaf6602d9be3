// Crowds that read over one slow link, and a client beside the server, which has 512 MiB. It runs
// beside the previous release and ZooKeeper, and needs root and iproute2.
// Usage: node bench/slow-readers.mjs [--servers KIND,...] [LOAD...]
import '../test/lib/faults/private-network.mjs';
import { execSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { scratchDirectory } from '../test/lib/builds.mjs';
import { emulatedLimit, statusMib } from '../test/lib/memory-limit.mjs';
import { fourLetterWord, freePort, startServer, writeConfig } from '../test/lib/servers.mjs';
import { Connection, Fields, OpCode } from '../test/lib/wire.mjs';
import { markdownRow } from './lib/stats.mjs';

const MEMORY_MIB = 512;
/** Only the packets to this address are slowed. */
const FAR = '127.0.1.1';
/** The crowd's load is cut off after this time. */
const LOAD_MS_MAX = 35_000;
const LOCAL_DELAY_MS_MAX = 1_000;
const PING_MS = 10_000;

const times = (count, make) => Array.from({ length: count }, (_, i) => make(i));
const get = (path) => [OpCode.getData, new Fields().text(path).flag(false).done()];

function multiRead(paths) {
  const body = new Fields();
  for (const [type, part] of paths.map(get)) body.int(type).flag(false).int(-1).raw(part);
  return [OpCode.multiRead, body.int(-1).flag(true).int(-1).done()];
}

/** `readsOf` gives a client's batches. Each is pipelined, and follows the replies to the last. */
const LOADS = {
  // As Curator's caches do after a restart.
  caches: {
    mbit: 40,
    clients: 300,
    values: 400,
    bytes: 10_000,
    readsOf: (paths) => [paths.map(get)],
  },
  'large-values': {
    mbit: 100,
    clients: 200,
    values: 100,
    bytes: 900_000,
    readsOf: (paths, i) => [i, i + 1].map((at) => [get(paths[at % paths.length])]),
  },
  // A multiRead copies its values, so these replies fill the memory.
  'multi-reads': {
    mbit: 100,
    clients: 400,
    values: 100,
    bytes: 10_000,
    readsOf: (paths) => [[multiRead(paths)]],
  },
};

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: { servers: { type: 'string', default: 'quoll,released,zookeeper-3.10.0' } },
});
const names = positionals.length > 0 ? positionals : Object.keys(LOADS);
const unknown = names.find((name) => !Object.hasOwn(LOADS, name));
if (unknown !== undefined) throw new Error(`no load ${unknown}; use ${Object.keys(LOADS)}`);

function limitLink(mbit) {
  execSync(`tc qdisc add dev lo root handle 1: htb &&
    tc class add dev lo parent 1: classid 1:1 htb rate ${mbit}mbit quantum 60000 &&
    tc filter add dev lo parent 1: protocol ip u32 match ip dst ${FAR} flowid 1:1`);
}

/** Resolves to false if the server has closed the connection. */
async function read(client, batches) {
  try {
    for (const batch of batches) {
      client.socket.cork();
      const replies = batch.map((one) => client.call(...one));
      client.socket.uncork();
      await Promise.all(replies);
    }
    return true;
  } catch {
    return false;
  }
}

async function longestReadMs(client, path, isOver) {
  let longestMs = 0;
  for (; !isOver(); await sleep(100)) {
    const startedMs = performance.now();
    await client.getData(path);
    longestMs = Math.max(longestMs, performance.now() - startedMs);
  }
  return Math.round(longestMs);
}

async function measure(server, { mbit, clients, values, bytes, readsOf }) {
  const { port } = server;
  const [large, empty] = await Promise.all(times(2, () => Connection.open(port)));
  const paths = times(values, (i) => `/v${i}`);
  for (const path of paths) await large.create(path, { data: 'x'.repeat(bytes) });
  await large.create('/local', { data: 'x'.repeat(100_000) });
  const far = { host: '127.0.0.1', port, localAddress: FAR };
  const crowd = await Promise.all(times(clients, () => Connection.open(far)));
  const pings = setInterval(() => {
    for (const client of crowd) if (!client.isClosed) client.ping();
  }, PING_MS);
  limitLink(mbit);

  const endMs = performance.now() + LOAD_MS_MAX;
  let [ended, lost] = [0, 0];
  for (const [i, client] of crowd.entries()) {
    sleep(10 * i).then(async () => {
      if (!(await read(client, readsOf(paths, i)))) lost++;
      ended++;
    });
  }
  const isOver = () => ended === clients || performance.now() > endMs;
  const [largeMs, emptyMs] = await Promise.all([
    longestReadMs(large, '/local', isOver),
    longestReadMs(empty, '/', isOver),
  ]);
  // A close can wait behind the data on the link, so the server's own count matters too.
  const dropped = /slow_consumers_dropped\s+(\d+)/.exec(await fourLetterWord(port, 'mntr'))?.[1];
  const disconnected = Math.max(lost, Number(dropped ?? 0));
  clearInterval(pings);
  execSync('tc qdisc del dev lo root');
  for (const client of [large, empty, ...crowd]) client.drop();
  return { disconnected, largeMs, emptyMs, peakMib: statusMib(server.child.pid, 'VmHWM') };
}

async function run(kind, load) {
  const directory = scratchDirectory('slow-readers');
  const port = await freePort();
  const config = writeConfig(directory, port, { forceSync: 'no' }, true);
  const limits = kind.startsWith('zookeeper')
    ? { jvmFlags: ['-Xmx1g', '-XX:+UseSerialGC'] }
    : emulatedLimit(MEMORY_MIB);
  const server = await startServer(kind, config, port, limits);
  try {
    return await measure(server, load);
  } finally {
    await server.stop(0);
    rmSync(directory, { recursive: true });
  }
}

// Ethernet's packets, and the congestion control that most machines use.
execSync('ip link set lo mtu 1500');
execSync('ip route replace local 127.0.0.0/8 dev lo table local congctl cubic');
const COLUMNS = ['Disconnected', 'Local read of 100 kB, ms', 'Empty read, ms', 'Peak memory, MiB'];
const print = (cells) => process.stdout.write(`${markdownRow(cells)}\n`);
print(['Load', 'Server', ...COLUMNS]);
print(times(2 + COLUMNS.length, () => '---'));
for (const name of names) {
  for (const kind of options.servers.split(',')) {
    const { disconnected, largeMs, emptyMs, peakMib } = await run(kind, LOADS[name]);
    print([name, kind, disconnected, largeMs, emptyMs, peakMib]);
    const isMet = disconnected === 0 && largeMs <= emptyMs + LOCAL_DELAY_MS_MAX;
    if (kind === 'quoll' && !(isMet && peakMib < MEMORY_MIB)) process.exitCode = 1;
  }
}
