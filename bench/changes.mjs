// Change streams: what the history costs without a subscriber, whether one subscriber follows the
// full write rate, and the server's CPU time for many subscribers, against ZooKeeper's persistent
// watches plus reads. Name some of `history`, `follow` and `fan-out` to run only those.
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { connect } from '../dist/client.js';
import { killAll } from '../test/lib/commands.mjs';
import { projectRoot } from '../test/lib/servers.mjs';
import { record } from './lib/figures.mjs';
import { compileGenerator, Generator } from './lib/generator.mjs';
import { cpuSeconds, residentBytes } from './lib/processes.mjs';
import { OwnServer } from './lib/servers.mjs';
import { formatNumber, median, spread } from './lib/stats.mjs';

const VALUE = 'x'.repeat(100);
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seconds: { type: 'string', default: '2' },
    rounds: { type: 'string', default: '7' },
    subscribers: { type: 'string', default: '1000' },
    writes: { type: 'string', default: '100' },
  },
});
const options = Object.fromEntries(Object.entries(values).map(([k, v]) => [k, Number(v)]));
const outDir = join(projectRoot, '.tmp/bench');
const generator = new Generator(compileGenerator(outDir));

class WithoutHistory extends OwnServer {
  configure() {
    super.configure();
    appendFileSync(join(this.directory, 'zoo.cfg'), 'quoll.historyBytes=0\n');
  }
}

async function started(name, Kind = OwnServer) {
  const server = new Kind(name, projectRoot, join(outDir, `changes-${name}-${Kind.name}`));
  server.wipe();
  await server.start();
  return server;
}

async function stop(server) {
  await server.stop('SIGKILL');
  server.wipe();
}

function writeLoad(server, seconds = options.seconds) {
  const args = ['-c', 64, '-d', 16, '-r', 0, server.address];
  return generator.measure(args, { seconds, warmupSeconds: 0.2, pids: server.pids });
}

async function history() {
  const servers = [await started('quoll', WithoutHistory), await started('quoll')];
  for (const server of servers) await writeLoad(server, 2);
  const rounds = [];
  for (let round = 0; round < options.rounds; round++) {
    const pair = [];
    for (const i of round % 2 === 0 ? [0, 1] : [1, 0]) pair[i] = await writeLoad(servers[i]);
    rounds.push(pair);
  }
  for (const [i, name] of ['without a change buffer', 'with the change buffer'].entries()) {
    const rates = rounds.map((pair) => pair[i].opsPerSecond);
    const cpuUs = median(rounds.map((pair) => (1e6 * pair[i].serverCores) / pair[i].opsPerSecond));
    const mib = residentBytes(servers[i].pid) / 2 ** 20;
    const rate = `${formatNumber(median(rates))} writes/s ±${Math.round(100 * spread(rates))} %`;
    console.log(`${name}: ${rate}, ${cpuUs.toFixed(2)} µs of CPU each, ${mib.toFixed(0)} MiB`);
  }
  const kept = median(rounds.map(([off, on]) => on.opsPerSecond / off.opsPerSecond));
  console.log(`writes keep ${(100 * kept).toFixed(1)} % of their rate (median of the rounds)`);
  for (const server of servers) await stop(server);
}

/** A subscriber that falls out of the history throws, which fails the run. */
async function follow() {
  const server = await started('quoll');
  await writeLoad(server, 2);
  const zk = await connect(server.address);
  const stream = zk.changes('/zkload');
  let count = 0;
  const lagsMs = [];
  const read = async () => {
    for await (const { timeMs } of stream)
      if (++count % 1000 === 0) lagsMs.push(Date.now() - timeMs);
  };
  const write = async () => {
    const { opsPerSecond } = await writeLoad(server, 5 * options.seconds);
    await stream.sync();
    await zk.close();
    return opsPerSecond;
  };
  const [rate] = await Promise.all([write(), read()]);
  const lag = `${median(lagsMs)} ms after the leader's timestamp, at most ${Math.max(...lagsMs)} ms`;
  console.log(`one subscriber: ${formatNumber(count)} changes at ${formatNumber(rate)}/s, ${lag}`);
  await stop(server);
}

const SUBSCRIBE = {
  async quoll(zk, onValue) {
    const stream = zk.changes('/fan');
    await stream.ready();
    void (async () => {
      for await (const _ of stream) onValue();
    })();
  },
  zookeeper: (zk, onValue) =>
    zk.watch('/fan', { recursive: true, onEvent: ({ path }) => zk.getData(path).then(onValue) }),
};

/** Each write reaches every subscriber before the next, so no server can batch them. */
async function fanOutCpuUs(name) {
  const server = await started(name);
  const writer = await connect(server.address);
  await writer.createRecursive('/fan/key');
  const clients = [];
  let missing = 0;
  let onAll = () => {};
  while (clients.length < options.subscribers) {
    const count = Math.min(50, options.subscribers - clients.length);
    const join = async () => {
      const zk = await connect(server.address, { sessionTimeoutMs: 40_000 });
      await SUBSCRIBE[name](zk, () => --missing === 0 && onAll());
      return zk;
    };
    clients.push(...(await Promise.all(Array.from({ length: count }, join))));
  }
  let cpuUs = 0;
  for (const _ of ['warm-up', 'measurement']) {
    const before = cpuSeconds(server.pid);
    for (let i = 0; i < options.writes; i++) {
      missing = clients.length;
      const delivered = new Promise((resolve) => {
        onAll = resolve;
      });
      await Promise.all([writer.setData('/fan/key', VALUE), delivered]);
    }
    cpuUs = (1e6 * (cpuSeconds(server.pid) - before)) / options.writes / clients.length;
  }
  await Promise.all([writer, ...clients].map((zk) => zk.close()));
  await stop(server);
  return cpuUs;
}

async function fanOut() {
  const [own, peer] = [await fanOutCpuUs('quoll'), await fanOutCpuUs('zookeeper')];
  record('fan-out', 'µs', { quoll: own, zookeeper: peer });
  const times = `${own.toFixed(1)} µs of CPU per value, ZooKeeper ${peer.toFixed(1)} µs`;
  console.log(`${options.subscribers} subscribers: ${times}, ratio ${(own / peer).toFixed(2)}`);
}

const CASES = { history, follow, 'fan-out': fanOut };
try {
  for (const name of positionals.length > 0 ? positionals : Object.keys(CASES)) await CASES[name]();
} finally {
  killAll();
}
