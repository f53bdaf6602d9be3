// `npm run quick`: the checks that the changed paths concern, for at most five minutes.
import { existsSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { findChanges, listFiles } from './changes.mjs';
import { parseJobs, selectJobs } from './job-list.mjs';
import { runQueue } from './queue.mjs';
import { planQuickCheck } from './quick-plan.mjs';
import { Runner, sharedEnvironment } from './runner.mjs';

const USAGE = `usage: npm run quick -- [OPTION...] [JOB...]
  --base COMMIT        check the changes since this commit (default: since the main branch)
  --list               print the jobs and run nothing
  --limit-minutes N    stop after this time (default: 5)`;
/** Kept for ending the jobs and printing the summary. */
const ENDING_SECONDS = 5;
const NAMES_SHOWN_MAX = 12;

const read = (path) => readFileSync(path, 'utf8');
const namesOf = (jobs) => jobs.map(({ name }) => name);

function readArguments(isInstalled) {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      help: { type: 'boolean' },
      list: { type: 'boolean' },
      base: { type: 'string' },
      'limit-minutes': { type: 'string', default: '5' },
    },
  });
  const limitSeconds = Number(values['limit-minutes']) * 60;
  if (!(limitSeconds > 0)) throw new Error('--limit-minutes must be a positive number');
  const { base, paths } = findChanges('.', values.base);
  const files = listFiles('.').filter((file) => existsSync(file));
  const ciJobs = parseJobs(read('.ci/run.jobs'));
  const plan = planQuickCheck({ paths, files, read, ciJobs, isInstalled });
  const wanted = selectJobs(plan.jobs, positionals);
  const jobs = plan.jobs.filter((job) => job.kind === 'setup' || wanted.includes(job));
  return { ...values, limitSeconds, base, paths, ciJobs, ...plan, jobs };
}

function printNames(title, names) {
  const more = names.length - NAMES_SHOWN_MAX;
  const shown = names.slice(0, NAMES_SHOWN_MAX).join(' ');
  if (names.length > 0) console.log(`${title}: ${shown}${more > 0 ? ` and ${more} more` : ''}`);
}

/** A suite of node:test continues after a failure, so its log can show one before it ends. */
function isUnfinished({ isTimedOut, logPath }) {
  return isTimedOut && !/^ *(FAIL |✖ )/m.test(read(logPath));
}

/** Resolves to the jobs that the time limit ended. */
async function runWithin(runner, { jobs, limitSeconds }) {
  const unfinished = [];
  async function run(job) {
    const leftSeconds = limitSeconds - ENDING_SECONDS - process.uptime();
    if (leftSeconds <= job.seconds) return;
    const result = await runner.attempt(job, leftSeconds);
    if (isUnfinished(result)) unfinished.push(job);
    else runner.record(result);
  }

  const setup = jobs.filter(({ kind }) => kind === 'setup');
  for (const job of setup) if (runner.isGood) await run(job);
  if (!runner.isGood) return unfinished;
  runner.isolate();
  const limits = { cores: availableParallelism(), jobsMax: Infinity };
  await runQueue(jobs.slice(setup.length), limits, run);
  return unfinished;
}

/** `covered` are the jobs that have run, or that would. */
function printLeftOut({ ciJobs, uninstalled, online }, covered) {
  printNames('left out until `.ci/run install` has run', namesOf(uninstalled));
  printNames('left out because they download', namesOf(online));
  const whole = ciJobs.filter(({ name }) => namesOf(covered).includes(name));
  console.log(
    `This covers ${whole.length} of CI's ${ciJobs.length} jobs in full. .ci/run runs all.`,
  );
}

/** Resolves to whether no job failed. */
async function check(request, environment) {
  const logs = `.tmp/ci/${Date.now()}`;
  const runner = new Runner(logs, environment);
  console.log(`${request.jobs.length} jobs, logs in ${logs}`);
  const unfinished = await runWithin(runner, request);
  const ended = runner.results.map(({ job }) => job);
  const skipped = request.jobs.filter((job) => !ended.includes(job) && !unfinished.includes(job));
  const hasSetupFailed = runner.results.some(({ job, failure }) => failure && job.kind === 'setup');
  const base = `--base '${request.base}'`;
  runner.printSummary((failed) => `npm run quick -- ${base} ${namesOf(failed).join(' ')}`);
  printNames('stopped at the time limit, without a result', namesOf(unfinished));
  printNames(
    `left out ${hasSetupFailed ? 'after the failure' : 'for lack of time'}`,
    namesOf(skipped),
  );
  printLeftOut(request, ended);
  return runner.isGood;
}

async function main() {
  const environment = sharedEnvironment();
  const isInstalled = existsSync(environment.LTS_HOME);
  // The simulator's jobs then use this Node.js.
  if (!isInstalled) environment.LTS = process.versions.node.split('.')[0];
  let request;
  try {
    request = readArguments(isInstalled);
  } catch (error) {
    console.error(`${error.message}\n${USAGE}`);
    return 2;
  }
  if (request.help) {
    console.log(USAGE);
    return 0;
  }
  console.log(`${request.paths.length} changed files since ${request.base}`);
  printNames('no rule for these, so a few general jobs run', request.unknown);
  if (!request.list) return (await check(request, environment)) ? 0 : 1;
  for (const job of request.jobs) console.log(job.name.padEnd(24), job.command);
  printLeftOut(request, request.jobs);
  return 0;
}

process.exitCode = await main();
