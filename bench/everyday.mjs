// The CPU time and the latencies of an ensemble under the light loads of most ensembles.
// Usage: node bench/everyday.mjs [--systems quoll,zookeeper] [--loads SESSIONS:PER_SECOND,...]
//                                [--servers N] [--seconds N] [--warm-up N] [--root BUILT_CHECKOUT]
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { Connection, Flag } from '../test/lib/wire.mjs';
import { OwnEnsemble } from './lib/ensemble.mjs';
import { record } from './lib/figures.mjs';
import { OpenLoopLoad, PATH, PING_AFTER_MS } from './lib/open-loop.mjs';
import { threadsCpuMs } from './lib/processes.mjs';
import { quantile } from './lib/stats.mjs';

const { values: options } = parseArgs({
  options: {
    systems: { type: 'string', default: 'quoll,zookeeper' },
    servers: { type: 'string', default: '3' },
    loads: { type: 'string', default: '0:0,60:20,3000:0,3000:300,30000:0' },
    seconds: { type: 'string', default: '30' },
    'warm-up': { type: 'string', default: '30' },
    root: { type: 'string', default: fileURLToPath(new URL('..', import.meta.url)) },
  },
});
if (!/^((0:0|[1-9]\d*:\d+)(,|$))+$/.test(options.loads))
  throw new Error('--loads must be a list such as 0:0,60:20');
for (const name of ['servers', 'seconds', 'warm-up'])
  if (!(Number(options[name]) > 0)) throw new Error(`--${name} must be a positive number`);
const loads = options.loads.split(',').map((load) => load.split(':').map(Number));
const seconds = Number(options.seconds);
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
  await load.run(perSecond, Math.min(2 * PING_AFTER_MS, 1_000 * seconds));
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

async function measureAll(ensemble) {
  const ports = ensemble.members.map(({ port }) => port);
  const connection = await Connection.open(ports[0]);
  await connection.write({ kind: 'create', path: PATH, data: '', flags: Flag.persistent });
  await connection.closeSession();
  const load = new OpenLoopLoad();
  // A server that has run for days has compiled its code.
  await load.grow(ports, 300);
  await load.run(3_000, 1_000 * Number(options['warm-up']));
  await load.close();
  for (const one of loads.toSorted(([a], [b]) => a - b)) {
    await load.grow(ports, one[0]);
    await measure(ensemble, load, one);
  }
  await load.close();
}

function printRow(cells) {
  process.stdout.write(`| ${cells.join(' | ')} |\n`);
}

const header = ['Server', 'Sessions', 'Requests/s', 'CPU, % of a core', 'Wake-ups/s'];
header.push('Read p50, p90, ms', 'Write p50, p90, ms');
printRow(header);
printRow(header.map(() => '---'));
for (const name of options.systems.split(',')) {
  const directory = mkdtempSync(join(tmpdir(), 'quoll-everyday-'));
  const ensemble = new OwnEnsemble(name, options.root, directory, Number(options.servers));
  try {
    ensemble.wipe();
    await ensemble.start('/');
    await measureAll(ensemble);
  } finally {
    await ensemble.stop('SIGKILL');
    rmSync(directory, { recursive: true, force: true });
  }
}
for (const [figure, sides] of Object.entries(percents)) record(figure, '% of a core', sides);
