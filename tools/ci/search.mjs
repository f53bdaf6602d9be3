// `npm run search`: runs the simulator, the seeded tests and the suites of real processes with new
// seeds for a given time, and prints the command that replays each failure.
import { execFileSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { listFiles } from './changes.mjs';
import { parseJobs, selectJobs } from './job-list.mjs';
import { NODE_ONLY } from './quick-rules.mjs';
import { Runner, sharedEnvironment } from './runner.mjs';
import { planSearch } from './search-plan.mjs';

const USAGE = `usage: npm run search -- [OPTION...] [sim|tests|processes...]
  --minutes N   start no command after this time (default: 15)
  --jobs N      run N commands at once (default: one for each core)`;
/** Only a hung command reaches this. */
const COMMAND_LIMIT_SECONDS = 1200;
const SEED_MAX = 2 ** 28;

const read = (path) => readFileSync(path, 'utf8');

function readArguments(isInstalled) {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      help: { type: 'boolean' },
      minutes: { type: 'string', default: '15' },
      jobs: { type: 'string', default: String(availableParallelism()) },
    },
  });
  if (!(Number(values.minutes) > 0)) throw new Error('--minutes must be a positive number');
  if (!/^[1-9]\d*$/.test(values.jobs)) throw new Error('--jobs must be a positive whole number');
  const ciJobs = parseJobs(read('.ci/run.jobs'));
  const jobs = isInstalled ? ciJobs : selectJobs(ciJobs, NODE_ONLY.trim().split(/\s+/));
  const releaseJobs = isInstalled ? parseJobs(read('.ci/release.jobs')) : [];
  const plan = planSearch({ files: listFiles('.').filter(existsSync), read, jobs, releaseJobs });
  const areas = (positionals.length > 0 ? positionals : Object.keys(plan)).map((name) => {
    if (!Object.hasOwn(plan, name)) throw new Error(`no area is named "${name}"`);
    // A short run does not reach every search, so each run begins with a different one.
    return { name, searches: plan[name], next: randomInt(plan[name].length), spentSeconds: 0 };
  });
  return { ...values, areas };
}

/** Runs one command after another, each from the area that has had the least time. */
async function searchUntil(endSeconds, areas, runner) {
  while (performance.now() / 1000 < endSeconds) {
    const [area] = areas.toSorted((a, b) => a.spentSeconds - b.spentSeconds);
    const seed = randomInt(SEED_MAX);
    const command = area.searches[area.next++ % area.searches.length](seed);
    const job = { name: `${area.name}/${seed}`, kind: 'busy', command };
    const result = await runner.attempt(job, COMMAND_LIMIT_SECONDS);
    area.spentSeconds += result.wallSeconds;
    runner.record(result);
  }
}

async function main() {
  const environment = sharedEnvironment();
  let request;
  try {
    request = readArguments(existsSync(environment.LTS_HOME));
  } catch (error) {
    console.error(`${error.message}\n${USAGE}`);
    return 2;
  }
  const { help, minutes, jobs, areas } = request;
  if (help) {
    console.log(USAGE);
    return 0;
  }
  // The suites share dist/, so none of them may find it out of date and build it.
  if (areas.some(({ name }) => name === 'processes')) {
    execFileSync(process.execPath, ['tools/prepare.mjs'], { stdio: 'inherit' });
  }
  // The LTS, if it is installed, runs simulations faster, and with the same traces.
  environment.PATH = `${environment.LTS_HOME}/bin:${environment.PATH}`;
  const logs = `.tmp/ci/${Date.now()}`;
  const runner = new Runner(logs, environment);
  runner.isolate();
  console.log(`searching for ${minutes} minutes, logs in ${logs}`);
  const endSeconds = performance.now() / 1000 + minutes * 60;
  await Promise.all(Array.from({ length: jobs }, () => searchUntil(endSeconds, areas, runner)));
  runner.printSummary((failed) => failed.map(({ command }) => `\n  ${command}`).join(''));
  return runner.isGood ? 0 : 1;
}

process.exitCode = await main();
