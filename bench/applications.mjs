// The CPU time and latency of an ensemble under the requests of real applications.
// Usage: node bench/applications.mjs [--systems quoll,zookeeper] [--mixes solr,pinot,...]
//                                    [--seconds N] [--rounds N] [--warm-up N] [--scale N]
//                                    [--servers N] [--directory PARENT_OF_THE_DATA]
//                                    [--root BUILT_CHECKOUT]
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { projectRoot } from '../test/lib/builds.mjs';
import { MIXES, MixLoad } from './applications/load.mjs';
import { flushFileSystem } from './lib/device.mjs';
import { withEnsembles } from './lib/ensemble.mjs';
import { record } from './lib/figures.mjs';
import { compilerSeconds } from './lib/jvm-threads.mjs';
import { listOption, positiveOption } from './lib/options.mjs';
import { cpuSeconds } from './lib/processes.mjs';
import { formatNumber, markdownRow, quantile } from './lib/stats.mjs';
import { inTurns } from './lib/turns.mjs';

const { values: options } = parseArgs({
  options: {
    systems: { type: 'string', default: 'quoll,zookeeper' },
    mixes: { type: 'string', default: Object.keys(MIXES).join() },
    seconds: { type: 'string', default: '10' },
    rounds: { type: 'string', default: '3' },
    'warm-up': { type: 'string', default: '30' },
    scale: { type: 'string', default: '1' },
    servers: { type: 'string', default: '3' },
    directory: { type: 'string', default: join(projectRoot, '.tmp') },
    root: { type: 'string', default: projectRoot },
  },
});
const systems = listOption(options, 'systems', ['quoll', 'zookeeper']);
const mixes = listOption(options, 'mixes', Object.keys(MIXES));
const [seconds, warmUpSeconds, scale, servers] = ['seconds', 'warm-up', 'scale', 'servers'].map(
  (name) => positiveOption(options, name),
);
const rounds = positiveOption(options, 'rounds');

/** Code is compiled after so many calls, so the warm-up runs faster than the mix. */
const WARM_UP_SPEED = 8;
/** A sample that takes this many times as long as planned did not keep the mix's rate. */
const LATE_FACTOR = 1.1;
const COLUMNS = {
  requests: 'Requests/s',
  payload: 'Payload, kB/s',
  cpu: 'CPU, % of a core',
  p99: 'p99, ms',
};

async function sample({ ensemble, load }) {
  const { pids } = ensemble;
  const { stepsPerSecond, sampleFactor = 1 } = load.mix;
  const steps = Math.ceil(seconds * sampleFactor * stepsPerSecond);
  const totals = () => ({
    cpu: pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0),
    compiler: compilerSeconds(pids),
  });
  // What the other system has left in the page cache would delay this one's syncs.
  await flushFileSystem(options.directory);
  const before = totals();
  const latenciesMs = [];
  let payload = 0;
  load.sessions.onReply = (ms, bytes) => {
    latenciesMs.push(ms);
    payload += bytes;
  };
  const startedMs = performance.now();
  await load.run((begun) => begun === steps);
  const [took, planned] = [(performance.now() - startedMs) / 1_000, steps / stepsPerSecond];
  if (took > LATE_FACTOR * planned)
    console.error(`Warning: ${formatNumber(planned)} s of the mix took ${formatNumber(took)} s.`);
  const after = totals();
  // A JVM that has run for days compiles nothing. It ends idle compiler threads, with their times.
  const compiler = Math.max(0, after.compiler - before.compiler);
  return {
    requests: latenciesMs.length / planned,
    payload: payload / planned / 1e3,
    cpu: (100 * (after.cpu - before.cpu - compiler)) / planned,
    p99: quantile(latenciesMs, 0.99),
  };
}

/** The samples of each ensemble. */
async function measureMix(ensembles, mix) {
  const subjects = [];
  try {
    for (const ensemble of ensembles) {
      // A mix with one session uses a follower.
      const ports = ensemble.ordered.map(({ port }) => port);
      const load = await MixLoad.prepare(mix, ports, scale);
      subjects.push({ ensemble, load });
      await load.run((_, elapsed) => elapsed >= warmUpSeconds, WARM_UP_SPEED);
    }
    const samples = await inTurns(subjects, rounds, sample);
    for (const { load } of subjects) await load.sessions.close();
    return samples;
  } finally {
    for (const { load } of subjects) load.sessions.drop();
  }
}

function report(mix, samples) {
  const sides = {};
  for (const [i, system] of systems.entries()) {
    const row = [system, mix];
    for (const name of Object.keys(COLUMNS)) {
      const values = samples[i].map((one) => one[name]);
      sides[`${name}.${system}`] = values;
      row.push(values.map(formatNumber).join('; '));
    }
    console.log(markdownRow(row));
  }
  record(mix, '', sides);
}

const header = ['Server', 'Mix', ...Object.values(COLUMNS)];
console.log(`${markdownRow(header)}\n${markdownRow(header.map(() => '---'))}`);
const setup = { root: options.root, parent: options.directory, size: servers };
// The same ensembles run all mixes, so that each mix also warms up the next.
await withEnsembles(systems, setup, async (ensembles) => {
  for (const mix of mixes) report(mix, await measureMix(ensembles, mix));
});
