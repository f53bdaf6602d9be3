// The job queue behind the scripts in .ci. The first argument is the script that calls it.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { parseJobs, selectJobs } from './job-list.mjs';
import { longestFirst, runQueue } from './queue.mjs';
import { Runner, sharedEnvironment } from './runner.mjs';

const [script, ...words] = process.argv.slice(2);
const USAGE = `usage: ${script} [OPTION...] [JOB-OR-GROUP...]
  --list               print the jobs and run nothing
  --jobs N             run at most N jobs at once
  --logs DIR           one log file per job (default: a new folder in .tmp/ci)
  --limit-minutes N    fail the jobs that have not ended by then`;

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

/** Only a hung job reaches this. A low-priority job may wait for the CPU for the whole run. */
function limitSecondsOf({ kind, seconds }) {
  return Math.max(kind === 'cpu' || kind === 'tolerant' ? 5400 : 1200, 10 * seconds);
}

/** Resolves to whether every job passed. */
async function runAll(jobs, options) {
  const environment = sharedEnvironment();
  const runner = new Runner(options.logs, environment);
  async function run(job) {
    const leftSeconds = Number(options['limit-minutes']) * 60 - process.uptime();
    runner.record(await runner.attempt(job, Math.min(limitSecondsOf(job), leftSeconds)));
  }

  console.log(`${jobs.length} jobs, seed ${environment.SEED}, logs in ${options.logs}`);
  const setup = jobs.filter(({ kind }) => kind === 'setup');
  for (const job of setup) await run(job);
  if (runner.isGood) {
    // Jobs share dist/, so none of them may find it out of date and build it.
    execFileSync(process.execPath, ['tools/prepare.mjs'], { stdio: 'inherit' });
    runner.isolate();
    const limits = { cores: availableParallelism(), jobsMax: Number(options.jobs) };
    const rest = jobs.filter((job) => !setup.includes(job));
    await runQueue(longestFirst(rest), limits, run);
  }
  runner.printSummary((failed) => [script, ...failed.map(({ name }) => name)].join(' '));
  return runner.isGood;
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

process.exitCode = await main();
