// What `npm run search` runs with new seeds. Each search is a function from a seed to a command.

const SEEDED_TEST = /from '(fast-check|[^']*\/(seed\.mjs|simulated\.test-helper\.ts))'/;
const FILES_PER_COMMAND = 5;
/** A longer job would overrun the time of a search by too much. */
const JOB_SECONDS_MAX = 100;

const SIMULATIONS = [
  (seed) => `node tools/sim.mjs --seed ${seed} --runs 20`,
  (seed) => `node tools/sim.mjs --seed ${seed} --runs 5 --verdicts`,
  (seed) => `node tools/sim.mjs --seed ${seed} --runs 2 --backToNormal true`,
];

function testSearches(files, read) {
  const tests = files.filter((file) => file.endsWith('.test.ts') && SEEDED_TEST.test(read(file)));
  const count = Math.ceil(tests.length / FILES_PER_COMMAND);
  return Array.from({ length: count }, (_, group) => {
    // Slow tests share a folder, so neighbouring files go to different commands.
    const share = tests.filter((_, index) => index % count === group);
    return (seed) => `QUOLL_FUZZ_SEED=${seed} npx vitest run --maxWorkers=1 ${share.join(' ')}`;
  });
}

function jobSearches(script, jobs) {
  return jobs
    .filter(
      ({ kind, seconds }) => ['tolerant', 'waits'].includes(kind) && seconds <= JOB_SECONDS_MAX,
    )
    .filter(({ command }) => command.includes('$SEED'))
    .map((job) => (seed) => `QUOLL_FUZZ_SEED=${seed} ${script} ${job.name}`);
}

/** The searches of each area. `jobs` and `releaseJobs` are those that this machine can run. */
export function planSearch({ files, read, jobs, releaseJobs }) {
  const processes = [
    ...jobSearches('.ci/run', jobs),
    // With an option, .ci/release does not count the job as a result of the release run.
    ...jobSearches('.ci/release --jobs 1', releaseJobs),
  ];
  return { sim: SIMULATIONS, tests: testSearches(files, read), processes };
}
