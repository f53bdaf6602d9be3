// The job queue behind .ci/run and .ci/long. The first argument is the script that calls it.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { canIsolate, runJob } from './job.mjs';
import { parseJobs, selectJobs } from './job-list.mjs';
import { runQueue } from './queue.mjs';

const [script, ...words] = process.argv.slice(2);
const USAGE = `usage: ${script} [OPTION...] [JOB-OR-GROUP...]
  --list               print the jobs and run nothing
  --jobs N             run at most N jobs at once
  --logs DIR           one log file per job (default: a new folder in .tmp/ci)
  --limit-minutes N    fail the jobs that have not ended by then`;
/** A failed job's output is printed up to this length; its log file has all of it. */
const OUTPUT_CHARACTERS_MAX = 16_000;
/** The summary repeats this many lines of each failed job, for readers who see only the end. */
const SUMMARY_LINES_MAX = 5;

function readArguments() {
  const { values, positionals } = parseArgs({
    args: words,
    allowPositionals: true,
    options: {
      help: { type: 'boolean' },
      list: { type: 'boolean' },
      jobs: { type: 'string', default: 'Infinity' },
      logs: { type: 'string', default: `.tmp/ci/${Date.now()}` },
      'limit-minutes': { type: 'string', default: 'Infinity' },
    },
  });
  for (const name of ['jobs', 'limit-minutes']) {
    if (!(Number(values[name]) > 0)) throw new Error(`--${name} must be a positive number`);
  }
  const all = parseJobs(readFileSync(`${script}.jobs`, 'utf8'));
  return { options: values, jobs: selectJobs(all, positionals) };
}

function sharedEnvironment() {
  // Each version of src/ draws its own share of the seeded tests, so a change to the manual or to
  // a benchmark cannot change their results.
  const tree = execFileSync('git', ['rev-parse', 'HEAD:src'], { encoding: 'utf8' });
  const SEED = String(Number.parseInt(tree.slice(0, 7), 16) + 1);
  const [, LTS] = /^ARG NODE_IMAGE=node:(\d+)/m.exec(readFileSync('deploy/docker/Dockerfile'));
  return {
    ...process.env,
    ...{ CI: 'true', FORCE_COLOR: '0', SEED, QUOLL_FUZZ_SEED: SEED },
    ...{ LTS, LTS_HOME: resolve(`.tmp/node-${LTS}`) },
    PATH: `${resolve('node_modules/.bin')}:${process.env.PATH}`,
  };
}

/** Only a hung job reaches this. A low-priority job may wait for the CPU for the whole run. */
function limitSecondsOf({ kind, seconds }) {
  return Math.max(kind === 'cpu' ? 5400 : 600, 8 * seconds);
}

function lineOf({ job, failure, wallSeconds, cpuSeconds }) {
  const [wall, cpu] = [wallSeconds, cpuSeconds].map((value) => value.toFixed(0).padStart(5));
  const figures = `${wall} s wall ${cpu} s CPU  ${job.name}`;
  return failure === null ? `ok   ${figures}` : `FAIL ${figures} (${failure})`;
}

function printOutput({ job, failure, logPath }) {
  const text = readFileSync(logPath, 'utf8');
  console.log(`\n=== ${job.name} failed (${failure}); its log is ${logPath}`);
  if (text.length > OUTPUT_CHARACTERS_MAX) console.log(`$ ${job.command}\n[...]`);
  console.log(text.slice(-OUTPUT_CHARACTERS_MAX).trimEnd());
}

/** The lines in which Vitest or node:test names a failed test or its error. */
function firstErrors({ logPath }) {
  if (logPath === undefined) return [];
  const lines = readFileSync(logPath, 'utf8').match(/^ *(FAIL |✖ |\w*Error\b).*/gm) ?? [];
  const distinct = [...new Set(lines.map((line) => line.trim().slice(0, 240)))];
  return distinct.slice(0, SUMMARY_LINES_MAX);
}

function printSummary(results, seed) {
  const failed = results.filter(({ failure }) => failure !== null);
  for (const result of failed) if (result.logPath !== undefined) printOutput(result);
  const cpuSeconds = results.reduce((sum, result) => sum + result.cpuSeconds, 0);
  const times = `${process.uptime().toFixed(0)} s wall, ${cpuSeconds.toFixed(0)} s CPU`;
  console.log(`\n=== summary (${times}, seed ${seed})`);
  for (const result of failed) console.log([lineOf(result), ...firstErrors(result)].join('\n  '));
  const names = failed.map(({ job }) => job.name).join(' ');
  if (failed.length > 0) console.log(`to repeat the failed jobs: ${script} ${names}`);
  console.log(`${results.length - failed.length} passed, ${failed.length} failed`);
}

/** Resolves to whether every job passed. */
async function runAll(jobs, options) {
  const online = sharedEnvironment();
  // Node.js 20 reads these certificates at each start, which takes 80 ms, and the tests start it
  // thousands of times.
  const { NODE_EXTRA_CA_CERTS: _, ...offline } = online;
  const results = [];
  let hasNamespaces = false;

  async function attempt(job) {
    const leftSeconds = Number(options['limit-minutes']) * 60 - process.uptime();
    if (leftSeconds <= 0) throw new Error('not started within the time limit of the run');
    const isOnline = job.kind === 'online' || job.kind === 'setup';
    const logPath = resolve(options.logs, `${job.name.replaceAll('/', '.')}.log`);
    const outcome = await runJob(job, {
      logPath,
      env: isOnline ? online : offline,
      isIsolated: hasNamespaces && !isOnline,
      limitSeconds: Math.min(limitSecondsOf(job), leftSeconds),
    });
    rmSync(`${logPath}.times`);
    return { ...outcome, logPath };
  }

  async function run(job) {
    const failed = (error) => ({ failure: error.message, wallSeconds: 0, cpuSeconds: 0 });
    results.push({ job, ...(await attempt(job).catch(failed)) });
    console.log(lineOf(results.at(-1)));
  }

  const isGood = () => results.every(({ failure }) => failure === null);
  mkdirSync(options.logs, { recursive: true });
  console.log(`${jobs.length} jobs, seed ${online.SEED}, logs in ${options.logs}`);
  const setup = jobs.filter(({ kind }) => kind === 'setup');
  for (const job of setup) await run(job);
  if (isGood()) {
    // Jobs share dist/, so none of them may find it out of date and build it.
    execFileSync(process.execPath, ['tools/prepare.mjs'], { stdio: 'inherit' });
    hasNamespaces = canIsolate();
    if (!hasNamespaces) console.log('cannot create namespaces; the jobs share the network');
    const limits = { cores: availableParallelism(), jobsMax: Number(options.jobs) };
    const rest = jobs.filter((job) => !setup.includes(job));
    await runQueue(rest, limits, run);
  }
  printSummary(results, online.SEED);
  return isGood();
}

async function main() {
  let parsed;
  try {
    parsed = readArguments();
  } catch (error) {
    console.error(`${error.message}\n${USAGE}`);
    return 2;
  }
  const { options, jobs } = parsed;
  if (options.help) console.log(USAGE);
  else if (options.list) for (const job of jobs) console.log(job.name.padEnd(34), job.command);
  else return (await runAll(jobs, options)) ? 0 : 1;
  return 0;
}

// The exit handler kills the running jobs.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(1));
process.exitCode = await main();
