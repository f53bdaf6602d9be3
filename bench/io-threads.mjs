// CPU time for each operation, throughput and latency, with and without I/O threads and beside
// ZooKeeper. "Main" is Quoll's main thread, and ZooKeeper's busiest. Linux only.
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { scratchDirectory } from '../test/lib/builds.mjs';
import { quoll } from '../test/lib/commands.mjs';
import {
  fourLetterWord,
  freePort,
  projectRoot,
  startServer,
  writeConfig,
} from '../test/lib/servers.mjs';
import { eventually } from '../test/lib/waiting.mjs';
import { record } from './lib/figures.mjs';
import { Fleet, writeFrame } from './lib/fleet.mjs';
import { compileGenerator, Generator, parseResult } from './lib/generator.mjs';
import { describeMachine, machineFacts } from './lib/machine.mjs';
import { environment, residentBytes, sleep } from './lib/processes.mjs';
import { create, SHAPES } from './lib/shapes.mjs';
import { formatNumber, median } from './lib/stats.mjs';
import { inTurns } from './lib/turns.mjs';
import { tlsSettings } from './lib/variants.mjs';
import { untilCompiled } from './lib/warm-up.mjs';

const load = (connections, depth, reads) => ['-c', connections, '-d', depth, '-r', reads];
/** `goal` is the main thread's CPU time with threads, as a share of that without. */
const CASES = [
  { name: 'tls-reads-64x1', isTls: true, args: load(64, 1, 100), goal: 0.3 },
  { name: 'tls-writes-64x16', isTls: true, args: load(64, 16, 0), goal: 0.75 },
  { name: 'tls-reads-1x1', isTls: true, args: load(1, 1, 100) },
  { name: 'reads-64x1', isTls: false, args: load(64, 1, 100), goal: 0.55 },
  { name: 'writes-64x1', isTls: false, args: load(64, 1, 0), goal: 0.7 },
  { name: 'reads-1x1', isTls: false, args: load(1, 1, 100) },
  { name: 'writes-1x1', isTls: false, args: load(1, 1, 0) },
  { name: 'fanout', isTls: false, goal: 0.6 },
];
const FIGURES = { mainCpu: 'µs', totalCpu: 'µs', rate: 'ops/s', latency: 'µs' };
/** The fan-out changes its znode this often. An operation is one event and the read before it. */
const CHANGES = 10;
/** More than the generator sends to set up its sessions and znodes. */
const SETUP_REQUESTS = 2500;
const USAGE = `node bench/io-threads.mjs [options]
  --case NAME      may be repeated (${CASES.map(({ name }) => name).join(' ')})
  --threads N      I/O threads (1)
  --rounds N       samples of each server (3)
  --seconds S      measured seconds of each sample (1.2)
  --warm-up S      ZooKeeper's warm-up; Quoll gets a fifth (15)
  --watchers N     of the fan-out (5000)
  --no-zookeeper   Quoll alone
  --baseline FILE  also measures this dist/quoll.cjs, without threads
`;

const { values: options } = parseArgs({
  options: {
    case: { type: 'string', multiple: true, default: CASES.map(({ name }) => name) },
    threads: { type: 'string', default: '1' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '1.2' },
    'warm-up': { type: 'string', default: '15' },
    watchers: { type: 'string', default: '5000' },
    'no-zookeeper': { type: 'boolean', default: false },
    baseline: { type: 'string' },
    help: { type: 'boolean', default: false },
  },
});

const SIDES = [
  ...(options.baseline ? [{ side: 'baseline', binary: options.baseline, ioThreads: 0 }] : []),
  { side: 'quoll', ioThreads: 0 },
  { side: 'threads', ioThreads: Number(options.threads) },
  ...(options['no-zookeeper'] ? [] : [{ side: 'zookeeper', jvmFlags: ['-Xmx2g'] }]),
];

/** ZooKeeper needs Netty for TLS, and keeps its default for plaintext. */
async function start({ side, ...launch }, directory, isTls) {
  const [port, securePort] = [await freePort(), await freePort()];
  const tls = tlsSettings(directory, securePort);
  const config = writeConfig(join(directory, `${side}-${port}`), port, isTls ? tls : {});
  const kind = side === 'zookeeper' ? 'zookeeper-3.10.0' : 'quoll';
  const server = await startServer(kind, config, port, { ...launch, env: environment });
  const compiled = compileGenerator(join(projectRoot, '.tmp/bench'), {
    tls: isTls,
  });
  const target = `127.0.0.1:${isTls ? securePort : port}`;
  return Object.assign(server, { side, isTls, target, generator: new Generator(compiled) });
}

/** Microseconds on a CPU, by thread id. */
function threadTimes(pid) {
  const times = new Map();
  for (const id of readdirSync(`/proc/${pid}/task`)) {
    try {
      const text = readFileSync(`/proc/${pid}/task/${id}/schedstat`, 'latin1');
      times.set(Number(id), Number.parseInt(text, 10) / 1000);
    } catch {
      // The thread has just ended.
    }
  }
  return times;
}

async function usageDuring({ side, child: { pid } }, work) {
  const [before, startedMs] = [threadTimes(pid), performance.now()];
  await work();
  const seconds = (performance.now() - startedMs) / 1000;
  const used = new Map([...threadTimes(pid)].map(([id, us]) => [id, us - (before.get(id) ?? 0)]));
  const mainUs = side === 'zookeeper' ? Math.max(...used.values()) : used.get(pid);
  return { seconds, mainUs, totalUs: [...used.values()].reduce((a, b) => a + b) };
}

function perOperation({ seconds, mainUs, totalUs }, count) {
  return { mainCpu: mainUs / count, totalCpu: totalUs / count, rate: count / seconds };
}

async function requestsOf({ port }) {
  return Number(/Received: (\d+)/.exec(await fourLetterWord(port, 'srvr'))[1]);
}

async function measureLoad(server, args, seconds) {
  const earlier = await requestsOf(server);
  const running = server.generator.start(['-w', 0.1, '-t', 3600, ...args, server.target]);
  await eventually('the load', async () => (await requestsOf(server)) > earlier + SETUP_REQUESTS);
  await sleep(200);
  const before = await requestsOf(server);
  const usage = await usageDuring(server, () => sleep(seconds * 1000));
  const requests = (await requestsOf(server)) - before;
  running.interrupt();
  const { errors, p50Us } = parseResult(await running.result);
  if (errors > 0) throw new Error(`${server.side}: ${errors} requests failed`);
  return { ...perOperation(usage, requests), latency: p50Us };
}

async function measureFanout(server, round) {
  const fleet = new Fleet(server.port);
  const [root, size] = [`/fanout-${round}`, Number(options.watchers)];
  const run = async () => {
    const [admin] = await fleet.open(1);
    await admin.call(writeFrame(create(root)));
    const { work } = await SHAPES.fanout({ fleet, admin, root, size });
    const usage = await usageDuring(server, work);
    await fleet.close();
    return perOperation(usage, CHANGES * size);
  };
  return Promise.race([run(), fleet.failure]).finally(() => fleet.destroy());
}

/** Only the server that is being measured runs. */
async function alone(server, measure) {
  server.kill('SIGCONT');
  return measure().finally(() => server.kill('SIGSTOP'));
}

/** `cases` are one load with and without TLS, or only one of the two. */
async function compare(all, cases) {
  const [{ args }] = cases;
  const servers = all.filter((server) => cases.some(({ isTls }) => isTls === server.isTls));
  for (const peer of servers.filter(({ side }) => args && side === 'zookeeper')) {
    const work = (seconds) => alone(peer, () => measureLoad(peer, args, seconds));
    await untilCompiled([peer.child.pid], work, Number(options['warm-up']));
  }
  const samples = await inTurns(servers, Number(options.rounds), (server, round) =>
    alone(server, () =>
      args ? measureLoad(server, args, Number(options.seconds)) : measureFanout(server, round),
    ),
  );
  for (const one of cases) {
    const own = samples.filter((_, i) => servers[i].isTls === one.isTls);
    report(one, own);
  }
}

/** `samples` has a list for each of `SIDES`. */
function report({ name, goal }, samples) {
  for (const [figure, unit] of Object.entries(FIGURES)) {
    if (samples[0][0][figure] === undefined) continue;
    const lists = SIDES.map(({ side }, i) => [side, samples[i].map((one) => one[figure])]);
    const sides = Object.fromEntries(lists);
    record(`${name}.${figure}`, unit, sides);
    const ratio = (median(sides.threads) / median(sides.quoll)).toFixed(2);
    const cells = lists.map(([, list]) => formatNumber(median(list)));
    const wanted = figure === 'mainCpu' ? (goal ?? '') : '';
    console.log(`| ${[`${name}.${figure}`, unit, ...cells, ratio, wanted].join(' | ')} |`);
  }
}

async function runCases(directory, cases) {
  const modes = [...new Set(cases.map(({ isTls }) => isTls))];
  const loadOf = ({ name }) => name.replace(/^tls-/, '');
  const servers = [];
  try {
    for (const [side, isTls] of modes.flatMap((mode) => SIDES.map((one) => [one, mode]))) {
      const server = await start(side, directory, isTls);
      servers.push(server);
      const seconds = Number(options['warm-up']) / (side.side === 'zookeeper' ? 1 : 5);
      const timing = { seconds, warmupSeconds: 0, pids: [] };
      const args = [...load(64, 2, 80), server.target];
      await alone(server, () => server.generator.measure(args, timing));
    }
    for (const name of new Set(cases.map(loadOf))) {
      const sameLoad = cases.filter((one) => loadOf(one) === name);
      await compare(servers, sameLoad);
    }
    for (const isTls of modes) {
      const own = servers.filter((server) => server.isTls === isTls);
      const resident = own.map(({ child }) => formatNumber(residentBytes(child.pid) / 1e6));
      console.log(`| ${isTls ? 'tls-' : ''}resident | MB | ${resident.join(' | ')} | | |`);
    }
  } finally {
    await Promise.all(servers.map((server) => server.stop(0)));
  }
}

async function main() {
  if (options.help) return process.stdout.write(USAGE);
  const unknown = options.case.find((name) => !CASES.some((one) => one.name === name));
  if (unknown !== undefined) throw new Error(`no case is called ${unknown}; see --help`);
  const directory = scratchDirectory('bench-io-threads');
  process.on('exit', () => rmSync(directory, { recursive: true, force: true }));
  await quoll(['certs', '--dir', directory]);
  environment.ZKLOAD_PEM = join(directory, 'client-admin.pem');
  const columns = ['Figure', 'Unit', ...SIDES.map(({ side }) => side), 'threads / quoll', 'Goal'];
  console.log(`${describeMachine(machineFacts(false))}\n`);
  console.log(`| ${columns.join(' | ')} |\n|${' --- |'.repeat(columns.length)}`);
  const cases = CASES.filter(({ name }) => options.case.includes(name));
  await runCases(directory, cases);
}

await main();
