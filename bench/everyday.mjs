// The CPU time and the latencies of an ensemble under the light loads of most ensembles.
// Usage: node bench/everyday.mjs [--systems quoll,zookeeper] [--loads SESSIONS:PER_SECOND,...]
//                                [--servers N] [--seconds N] [--warm-up N] [--age MINUTES]
//                                [--root BUILT_CHECKOUT]
import { readdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { Connection, Flag } from '../test/lib/wire.mjs';
import { withEnsembles } from './lib/ensemble.mjs';
import { record } from './lib/figures.mjs';
import { OpenLoopLoad, PATH, PING_AFTER_MS } from './lib/open-loop.mjs';
import { listOption, positiveOption } from './lib/options.mjs';
import { sleep, threadsCpuMs } from './lib/processes.mjs';
import { quantile } from './lib/stats.mjs';

const { values: options } = parseArgs({
  options: {
    systems: { type: 'string', default: 'quoll,zookeeper' },
    servers: { type: 'string', default: '3' },
    loads: { type: 'string', default: '0:0,60:20,3000:0,3000:300,30000:0' },
    seconds: { type: 'string', default: '30' },
    'warm-up': { type: 'string', default: '30' },
    age: { type: 'string', default: '20' },
    root: { type: 'string', default: fileURLToPath(new URL('..', import.meta.url)) },
  },
});
if (!/^((0:0|[1-9]\d*:\d+)(,|$))+$/.test(options.loads))
  throw new Error('--loads must be a list such as 0:0,60:20');
const systems = listOption(options, 'systems', ['quoll', 'zookeeper']);
const [size, seconds, warmUpSeconds, ageMinutes] = ['servers', 'seconds', 'warm-up', 'age'].map(
  (name) => positiveOption(options, name),
);
const loads = options.loads
  .split(',')
  .map((load) => load.split(':').map(Number))
  .sort(([a], [b]) => a - b);

const WARM_UP = { sessions: 300, perSecond: 3_000 };
/** More sessions run no other code, and the memory that they leave would affect the light loads. */
const AGEING_SESSIONS_MAX = 3_000;
/** The loads with clients together get this share of the time before the samples. */
const AGEING_LOAD_SHARE = 0.3;
/** The CPU time for each load and system. */
const percents = {};

/** How often the threads of a process have been given a CPU. */
function wakeUpsOf(pid) {
  const runsOf = (thread) =>
    Number(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'latin1').split(' ')[2]);
  return readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => sum + runsOf(thread), 0);
}

async function measure({ name, pids }, load, [sessions, perSecond]) {
  const total = (read) => pids.reduce((sum, pid) => sum + read(pid), 0);
  // Until every session pings at its regular interval.
  await load.run(perSecond, Math.min(PING_AFTER_MS, 1_000 * seconds));
  const before = { cpuMs: total(threadsCpuMs), wakeUps: total(wakeUpsOf) };
  await load.run(perSecond, 1_000 * seconds);
  const percent = (total(threadsCpuMs) - before.cpuMs) / seconds / 10;
  const wakeUps = Math.round((total(wakeUpsOf) - before.wakeUps) / seconds);
  if (load.failures > 0) throw new Error(`${load.failures} requests or connections failed`);
  const figure = `${sessions}:${perSecond}`;
  percents[figure] = { ...percents[figure], [name]: percent };
  const latencies = Object.values(load.latenciesMs).map((samples) =>
    samples.length === 0 ? '' : [0.5, 0.9].map((at) => quantile(samples, at).toFixed(2)).join(', '),
  );
  printRow([name, sessions, perSecond, percent.toFixed(1), wakeUps, ...latencies]);
}

async function withSessions({ members }, count, work) {
  const ports = members.map(({ port }) => port);
  const load = new OpenLoopLoad();
  try {
    await load.grow(ports, count);
    await work(load);
  } finally {
    await load.close();
  }
}

async function warmUp(ensemble) {
  const connection = await Connection.open(ensemble.leader.port);
  await connection.write({ kind: 'create', path: PATH, data: '', flags: Flag.persistent });
  await connection.closeSession();
  const work = (load) => load.run(WARM_UP.perSecond, 1_000 * warmUpSeconds);
  await withSessions(ensemble, WARM_UP.sessions, work);
}

/**
 * A server that has run for days has compiled its code. Requests can hasten that only for their own
 * code: periodic work becomes hot with time, under any load, so one wait serves all loads. Each
 * load runs during the wait, because one that is new to a server makes it compile again.
 */
async function age(ensembles) {
  const ageMs = 60_000 * ageMinutes;
  const endMs = performance.now() + ageMs;
  for (const ensemble of ensembles) await warmUp(ensemble);
  const withClients = loads.filter(([sessions]) => sessions > 0);
  for (const [sessions, perSecond] of withClients.toReversed()) {
    const count = Math.min(sessions, AGEING_SESSIONS_MAX);
    const work = (load) => load.run(perSecond, (AGEING_LOAD_SHARE * ageMs) / withClients.length);
    await Promise.all(ensembles.map((ensemble) => withSessions(ensemble, count, work)));
  }
  await sleep(Math.max(0, endMs - performance.now()));
}

async function measureAll(ensembles) {
  await age(ensembles);
  for (const one of loads) {
    for (const ensemble of ensembles) {
      await withSessions(ensemble, one[0], (load) => measure(ensemble, load, one));
      // The largest load leaves sessions, which would expire during the other system's sample.
      if (one === loads.at(-1)) await ensemble.stop('SIGKILL');
    }
  }
}

function printRow(cells) {
  process.stdout.write(`| ${cells.join(' | ')} |\n`);
}

const header = ['Server', 'Sessions', 'Requests/s', 'CPU, % of a core', 'Wake-ups/s'];
header.push('Read p50, p90, ms', 'Write p50, p90, ms');
printRow(header);
printRow(header.map(() => '---'));
await withEnsembles(systems, { root: options.root, parent: tmpdir(), size }, measureAll);
for (const [figure, sides] of Object.entries(percents)) record(figure, '% of a core', sides);
