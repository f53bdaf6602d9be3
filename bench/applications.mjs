// The CPU time, latency and disk writes of an ensemble under the requests of real applications.
// Usage: node bench/applications.mjs [--systems quoll,zookeeper] [--mixes solr,pinot,...]
//                                    [--seconds N] [--warm-up N] [--scale N] [--servers N]
//                                    [--directory PARENT_OF_THE_DATA] [--root BUILT_CHECKOUT]
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { projectRoot } from '../test/lib/builds.mjs';
import { MIXES, MixLoad } from './applications/load.mjs';
import { BlockDevice } from './lib/device.mjs';
import { OwnEnsemble } from './lib/ensemble.mjs';
import { record } from './lib/figures.mjs';
import { compilerSeconds } from './lib/jvm-threads.mjs';
import { listOption, positiveOption } from './lib/options.mjs';
import { cpuSeconds } from './lib/processes.mjs';
import { formatNumber, markdownRow, quantile } from './lib/stats.mjs';

const { values: options } = parseArgs({
  options: {
    systems: { type: 'string', default: 'quoll,zookeeper' },
    mixes: { type: 'string', default: Object.keys(MIXES).join() },
    seconds: { type: 'string', default: '12' },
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

/** Code is compiled after so many calls, so the warm-up runs faster than the mix. */
const WARM_UP_SPEED = 8;
/** A sample that takes this many times as long as planned did not keep the mix's rate. */
const LATE_FACTOR = 1.1;
const COLUMNS = {
  requests: 'Requests/s',
  payload: 'Payload, MB',
  cpu: 'CPU, % of a core',
  p99: 'p99, ms',
  written: 'Written by each server, MB',
  snapshots: 'Snapshots',
};

function snapshotFiles({ members }) {
  const isSnapshot = (name) => /(\.qsnap|snapshot\.\w+)$/.test(name);
  return members.flatMap(({ dataDirectory }) =>
    readdirSync(dataDirectory, { recursive: true })
      .filter(isSnapshot)
      .map((name) => join(dataDirectory, name)),
  );
}

async function sample(ensemble, device, load) {
  const { pids } = ensemble;
  const { stepsPerSecond, sampleFactor = 1 } = load.mix;
  const steps = Math.ceil(seconds * sampleFactor * stepsPerSecond);
  const totals = async () => ({
    written: await device.bytesWritten(),
    cpu: pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0),
    compiler: compilerSeconds(pids),
    snapshots: snapshotFiles(ensemble),
  });
  const before = await totals();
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
  const after = await totals();
  // A JVM that has run for days compiles nothing. It ends idle compiler threads, with their times.
  const compiler = Math.max(0, after.compiler - before.compiler);
  return {
    requests: latenciesMs.length / planned,
    payload: payload / 1e6,
    cpu: (100 * (after.cpu - before.cpu - compiler)) / planned,
    p99: quantile(latenciesMs, 0.99),
    written: (after.written - before.written) / pids.length / 1e6,
    snapshots: after.snapshots.filter((name) => !before.snapshots.includes(name)).length,
  };
}

/** One ensemble runs all mixes, so that each also warms up the next. */
async function measureSystem(system, onSample) {
  mkdirSync(options.directory, { recursive: true });
  const device = new BlockDevice(options.directory);
  const directory = mkdtempSync(join(options.directory, 'bench-applications-'));
  const ensemble = new OwnEnsemble(system, options.root, directory, servers);
  try {
    await ensemble.start('/');
    // A mix with one session uses a follower.
    const ports = ensemble.ordered.map(({ port }) => port);
    for (const mix of mixes) {
      const load = await MixLoad.prepare(mix, ports, scale);
      try {
        await load.run((_, elapsed) => elapsed >= warmUpSeconds, WARM_UP_SPEED);
        onSample(mix, await sample(ensemble, device, load));
        await load.sessions.close();
      } finally {
        load.sessions.drop();
      }
    }
  } finally {
    await ensemble.stop('SIGKILL');
    rmSync(directory, { recursive: true, force: true });
  }
}

const header = ['Server', 'Mix', ...Object.values(COLUMNS)];
console.log(`${markdownRow(header)}\n${markdownRow(header.map(() => '---'))}`);
const figures = Object.fromEntries(mixes.map((mix) => [mix, {}]));
for (const system of systems) {
  await measureSystem(system, (mix, result) => {
    for (const name of Object.keys(COLUMNS)) figures[mix][`${name}.${system}`] = result[name];
    const cells = Object.keys(COLUMNS).map((name) => formatNumber(result[name]));
    console.log(markdownRow([system, mix, ...cells]));
  });
}
for (const [mix, sides] of Object.entries(figures)) record(mix, '', sides);
