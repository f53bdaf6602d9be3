// npm run bench [-- options]. README.md says what is measured, and how.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { killAll } from '../test/lib/commands.mjs';
import { casesFor } from './lib/cases.mjs';
import { OwnEnsemble } from './lib/ensemble.mjs';
import { record } from './lib/figures.mjs';
import { compileGenerator, Generator } from './lib/generator.mjs';
import { judge } from './lib/goals.mjs';
import { LIVES } from './lib/lives.mjs';
import { measureLoads, sharesServers } from './lib/loads.mjs';
import { busyness, describeMachine, machineFacts } from './lib/machine.mjs';
import { writeMarkdown } from './lib/markdown.mjs';
import { mergeRuns } from './lib/merge.mjs';
import { hasErrors, jsonReport, terminalReport } from './lib/report.mjs';
import { HEAP_GIB, OtherServer, OwnServer, ZOOKEEPER_VERSION } from './lib/servers.mjs';
import { SWEEP_CASES, sweepPlot, sweepVerdict } from './lib/sweep.mjs';

/**
 * `warmUp` is for one server and for an ensemble, whose members each get only a share of the load.
 * The event-loop delay is sampled 100 times a second, so its p99.9 needs long `snapshotSeconds`.
 */
const PRESETS = {
  full: { rounds: 5, longRounds: 3, seconds: 5, leadIn: 1, warmUp: [10, 30], snapshotSeconds: 60 },
  short: {
    rounds: 3,
    longRounds: 1,
    seconds: 0.8,
    leadIn: 0.2,
    warmUp: [10, 15],
    snapshotSeconds: 20,
  },
  quick: { rounds: 1, longRounds: 3, seconds: 1, leadIn: 1, warmUp: [1, 1], snapshotSeconds: 2 },
};
const namesOf = (cases) => cases.map(({ name }) => name).join(' ');
const USAGE = `npm run bench -- [options]
  --peer zookeeper     measure Apache ZooKeeper too, alternating, and print ratios
  --peer-version V     a release from Maven Central (${ZOOKEEPER_VERSION}), or 3.8 for Debian's package
  --only-peer          measure the peer alone
  --server HOST:PORT   measure a server that runs already (loads only)
  --servers N          ensembles of N servers on this machine; the goals are meant for 3
  --case NAME          only this case; may be repeated: ${namesOf(casesFor(1))}
                       with --servers: ${namesOf(casesFor(3))}
                       with --sweep, a part (such as reads) or a point: ${namesOf(SWEEP_CASES)}
  --skip NAME          not this case; may be repeated
  --variants           also measure some loads over TLS or without SHA instructions, in turns
  --sweep              vary value size, children and connections
  --plot FILE          the sweep as SVG
  --rounds N           rounds of each load and start (5)
  --long-rounds N      rounds of each burst and restart (3)
  --warm-up S          seconds of warm-up (10; ensembles 30); three times as long for the peer
  --scale F            factor for the size of the bursts (1)
  --seconds S          measured seconds of each sample (5)
  --keys N             znodes of the cases about a million (1000000)
  --short              full sizes with few samples: 3 rounds of 0.8 s, one long round
  --quick              one round, one second, 100,000 znodes: does it work at all?
  --json FILE          everything that was measured, saved after each case
  --markdown FILE      the table as markdown
  --busy               measure although others are using the machine
  --merge FILE         measure nothing: all samples of runs that --json has kept; may be repeated
`;

function parseOptions() {
  const text = { type: 'string' };
  const flag = { type: 'boolean', default: false };
  const { values } = parseArgs({
    options: {
      ...{ peer: text, server: text, rounds: text, seconds: text, keys: text, json: text },
      ...{ servers: text, markdown: text, quick: flag, busy: flag, help: flag, 'only-peer': flag },
      ...{ sweep: flag, variants: flag, short: flag, plot: text, scale: text },
      ...{ 'peer-version': text, 'long-rounds': text, 'warm-up': text },
      skip: { type: 'string', multiple: true },
      case: { type: 'string', multiple: true },
      merge: { type: 'string', multiple: true },
    },
  });
  if (values.peer && values.peer !== 'zookeeper') throw new Error(`unknown peer ${values.peer}`);
  if (values.plot && !values.sweep && !values.merge) throw new Error('--plot needs --sweep');
  if (values.variants && values.server) throw new Error('--variants cannot be used with --server');
  const preset = PRESETS[['quick', 'short'].find((name) => values[name]) ?? 'full'];
  const number = (name, fallback) => positive(name, values[name], fallback);
  const servers = number('servers', 1);
  const rounds = number('rounds', preset.rounds);
  const seconds = number('seconds', preset.seconds);
  return {
    ...values,
    servers,
    rounds,
    seconds,
    longRounds: number('long-rounds', Math.min(preset.longRounds, rounds)),
    leadIn: Math.min(preset.leadIn, seconds),
    keys: number('keys', values.quick ? 100_000 : 1_000_000),
    scale: number('scale', values.quick ? 0.1 : 1),
    warmUp: number('warm-up', preset.warmUp[servers > 1 ? 1 : 0]),
    snapshotSeconds: { atLeast: preset.snapshotSeconds, atMost: preset.snapshotSeconds + 60 },
  };
}

function positive(name, text, fallback) {
  const value = text === undefined ? fallback : Number(text);
  if (!(value > 0)) throw new Error(`--${name} must be a number above 0`);
  return value;
}

function chooseCases(options) {
  const cases = options.sweep ? SWEEP_CASES : casesFor(options.servers);
  const { case: only = [], skip = [] } = options;
  const isIn = (names, { name, part }) => names.includes(name) || names.includes(part);
  const unknown = [...only, ...skip].find((name) => !cases.some((each) => isIn([name], each)));
  if (unknown) throw new Error(`no case is called ${unknown}; there are: ${namesOf(cases)}`);
  const chosen = cases.filter(
    (each) => (only.length === 0 || isIn(only, each)) && !isIn(skip, each),
  );
  return options.server ? chosen.filter(({ kind }) => kind === 'load') : chosen;
}

function chooseServers(options, root, workDir) {
  if (options.server) return [new OtherServer(options.server)];
  const names = [];
  if (!options['only-peer']) names.push('quoll');
  if (options.peer || options['only-peer']) names.push('zookeeper');
  // ZooKeeper keeps its last 500 transactions in memory, and the sweep's are up to 1 MB each.
  const peer = { version: options['peer-version'], heapGiB: options.sweep ? 4 : HEAP_GIB };
  return names.map((name) => {
    const directory = join(workDir, name);
    if (options.servers === 1) return new OwnServer(name, root, directory, peer);
    return new OwnEnsemble(name, root, directory, options.servers, peer);
  });
}

/** Runs one case; one that fails costs its own rows, not the run. */
async function keepRows(bench, rows, testCase, measure) {
  try {
    rows.push(...(await measure()));
  } catch (error) {
    bench.progress(`${testCase.name} failed: ${error.stack}`);
    const title = testCase.title ?? testCase.name;
    const blank = { unit: '', goals: [], samples: {}, floors: {}, details: {} };
    rows.push({ ...blank, case: testCase.name, title, error: error.message });
    process.exitCode = 1;
    if (sharesServers(testCase)) return;
    for (const server of bench.servers) await server.stop('SIGKILL');
  }
}

async function measureAll(bench, cases) {
  const { rows, options } = bench;
  const keep = async (testCase, measure) => {
    await keepRows(bench, rows, testCase, measure);
    if (options.json) writeFileSync(options.json, jsonReport(resultOf(bench)));
  };
  const shared = cases.filter(sharesServers);
  if (shared.length > 0) await measureLoads(bench, shared, keep);
  for (const testCase of cases) {
    const measure = LIVES[testCase.kind];
    if (measure) await keep(testCase, () => measure(bench, testCase));
  }
}

function checkMachine(machine, options, progress) {
  const busy = busyness(machine);
  if (!busy) return;
  if (busy.refuse && !options.busy)
    throw new Error(`${busy.message}. --busy measures all the same.`);
  progress(`Warning: ${busy.message}`);
}

function progressSince(started) {
  return (text) => {
    const seconds = ((performance.now() - started) / 1000).toFixed(0).padStart(4);
    process.stderr.write(`${seconds} s  ${text}\n`);
  };
}

async function main() {
  const options = parseOptions();
  if (options.help) return process.stdout.write(USAGE);
  if (options.merge) return reportMerged(options);
  const root = dirname(import.meta.dirname);
  const outDir = join(root, '.tmp', 'bench');
  const workDir = join(outDir, `run-${process.pid}`);
  const progress = progressSince(performance.now());
  const cases = chooseCases(options);
  const servers = chooseServers(options, root, workDir);
  const machine = machineFacts(servers.some((server) => server.name === 'zookeeper'));
  checkMachine(machine, options, progress);
  progress(describeMachine(machine));

  const generator = new Generator(compileGenerator(outDir));
  mkdirSync(workDir, { recursive: true });
  process.on('exit', () => {
    killAll();
    rmSync(workDir, { recursive: true, force: true });
  });
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130));
  const bench = { options, generator, servers, workDir, progress, machine, rows: [] };
  await measureAll(bench, cases);
  for (const row of bench.rows.filter((one) => !hasErrors(one)))
    record(row.metric ? `${row.case}.${row.metric}` : row.case, row.unit, row.samples);
  publish(resultOf(bench), options);
}

function resultOf({ options, servers, machine, rows }) {
  const result = { machine, options, servers: servers.map((server) => server.name), rows };
  result.versions = Object.fromEntries(servers.map((server) => [server.name, server.version]));
  return result;
}

function reportMerged(options) {
  const runs = options.merge.map((file) => JSON.parse(readFileSync(file, 'utf8')));
  publish(mergeRuns(runs), options);
}

function publish(result, options) {
  process.stdout.write(terminalReport(result));
  if (options.json) writeFileSync(options.json, jsonReport(result));
  if (options.markdown) writeMarkdown(options.markdown, result);
  const { sweep, servers } = result.options;
  if (!sweep) return;
  const points = result.rows.map((row) => ({ ...row, ...judge(row), servers }));
  if (result.servers.length > 1) process.stdout.write(`\n${sweepVerdict(points)}\n`);
  if (options.plot) writeFileSync(options.plot, sweepPlot(points));
}

main().catch((error) => {
  process.stderr.write(`bench: ${error.message}\n`);
  process.exit(1);
});
