// Runs jobs with their environment and log files, and prints their results.
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { SEED } from '../../test/lib/seed.mjs';
import { canIsolate, runJob } from './job.mjs';
import { costliestJobs, failedJobs, lineOf, NOT_STARTED, secondTries } from './summary.mjs';

/** A failed job's output is printed up to this length; its log file has all of it. */
const OUTPUT_CHARACTERS_MAX = 16_000;

/** The current LTS release. The image moves to it only when the benchmarks are no worse there. */
const LTS = '26';

export function sharedEnvironment() {
  const [, IMAGE_NODE] = /^ARG NODE_IMAGE=node:(\d+)/m.exec(
    readFileSync('deploy/docker/Dockerfile'),
  );
  return {
    ...process.env,
    // Vitest uses colours if CI or FORCE_COLOR has any value, unless NO_COLOR is set too.
    ...{ CI: 'true', FORCE_COLOR: '0', NO_COLOR: '1' },
    SEED: String(SEED),
    ...{ LTS, LTS_HOME: resolve(`.tmp/node-${LTS}`) },
    IMAGE_NODE,
    PATH: `${resolve('node_modules/.bin')}:${process.env.PATH}`,
  };
}

function withLog(result) {
  const { logPath } = result;
  return { ...result, log: logPath === undefined ? '' : readFileSync(logPath, 'utf8') };
}

function printOutput({ job, failure, logPath, log }) {
  console.log(`\n=== ${job.name} failed (${failure}); its log is ${logPath}`);
  if (log.length > OUTPUT_CHARACTERS_MAX) console.log(`$ ${job.command}\n[...]`);
  console.log(log.slice(-OUTPUT_CHARACTERS_MAX).trimEnd());
}

export class Runner {
  results = [];
  hasNamespaces = false;
  #online;
  #offline;
  #logs;

  constructor(logs, environment) {
    // Node.js 20 reads these certificates at each start, which takes 80 ms, and the tests start it
    // thousands of times.
    const { NODE_EXTRA_CA_CERTS: _, ...offline } = environment;
    this.#online = environment;
    this.#offline = offline;
    this.#logs = logs;
    mkdirSync(logs, { recursive: true });
    // The exit handler kills the running jobs.
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
      process.once(signal, () => process.exit(1));
  }

  get isGood() {
    return this.results.every(({ failure }) => failure === null);
  }

  /** Gives each later job a network namespace, if this machine allows it. */
  isolate() {
    this.hasNamespaces = canIsolate();
    if (!this.hasNamespaces) console.log('cannot create namespaces; the jobs share the network');
  }

  /** Resolves to the job's result, and never rejects. */
  attempt(job, limitSeconds) {
    const failed = (error) => ({ job, failure: error.message, wallSeconds: 0, cpuSeconds: 0 });
    return this.#run(job, limitSeconds).catch(failed);
  }

  async #run(job, limitSeconds) {
    if (limitSeconds <= 0) throw new Error(NOT_STARTED);
    const { isOnline } = job;
    const logPath = resolve(this.#logs, `${job.name.replaceAll('/', '.')}.log`);
    const outcome = await runJob(job, {
      logPath,
      env: isOnline ? this.#online : this.#offline,
      isIsolated: this.hasNamespaces && !isOnline,
      limitSeconds,
    });
    rmSync(`${logPath}.times`);
    return { job, ...outcome, logPath };
  }

  record(result) {
    this.results.push(result);
    if (result.failure !== NOT_STARTED) console.log(lineOf(result));
  }

  /** `commandFor` returns the command that repeats the given jobs. */
  printSummary(commandFor) {
    const results = this.results.map(withLog);
    const failed = results.filter(({ failure }) => failure !== null);
    for (const result of failed) if (result.logPath !== undefined) printOutput(result);
    const cpuSeconds = results.reduce((sum, result) => sum + result.cpuSeconds, 0);
    const times = `${process.uptime().toFixed(0)} s wall, ${cpuSeconds.toFixed(0)} s CPU`;
    console.log(`\n=== summary (${times})`);
    for (const line of [...costliestJobs(results), ...secondTries(results)]) console.log(line);
    const jobs = failed.map(({ job }) => job);
    if (failed.length > 0) console.log(`to repeat the failed jobs: ${commandFor(jobs)}`);
    for (const line of failedJobs(failed)) console.log(line);
    console.log(`${results.length - failed.length} passed, ${failed.length} failed`);
  }
}
