// The process that runs the bundled tests, because a mutant may crash it or make it hang.

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import fc from 'fast-check';
import { collect, runTests } from './collect.mjs';
import { allow, usage } from './limits.mjs';
import { activate, NONE, recordInto, stepsTaken } from './switches.mjs';

const HUNG_WITHOUT_MUTANT = { ticks: 9_000, cpuMs: 600_000 };

const urlOf = (name) => pathToFileURL(join(process.argv[2], `${name}.mjs`)).href;
const reusable = new Map();
let evaluations = 0;

const sharesState = (tests) =>
  tests.some(({ suites }) =>
    suites.some((each) => each.beforeAll.length + each.afterAll.length > 0),
  );

/** A file whose tests share state is evaluated again for each run, which resets its variables. */
async function testsOf(file) {
  if (reusable.has(file)) return reusable.get(file);
  const tests = await collect(`${urlOf(`test-${file}`)}?${evaluations++}`);
  if (!sharesState(tests)) reusable.set(file, tests);
  return tests;
}

async function costOf(run) {
  const before = { ...usage(), steps: stepsTaken() };
  await run();
  const { ticks, cpuMs } = usage();
  return {
    ticks: ticks - before.ticks,
    cpuMs: cpuMs - before.cpuMs,
    steps: stepsTaken() - before.steps,
  };
}

/** Runs a file without a mutant. Only the mutants that a test reaches can change its outcome. */
async function measure({ file }) {
  const all = await testsOf(file);
  const tests = [];
  const reachedByHooks = new Set();
  async function measureTest({ title }, run) {
    const reached = new Set();
    // If the process ends, the runner shows its last lines.
    console.error(`began: ${title}`);
    allow(HUNG_WITHOUT_MUTANT);
    recordInto(reached);
    const cost = await costOf(run).catch((cause) => {
      throw new Error(title, { cause });
    });
    recordInto(reachedByHooks);
    tests.push({ index: tests.length, title, reached, cost });
  }
  recordInto(reachedByHooks);
  const cost = await costOf(() => runTests(all, measureTest));
  recordInto(null);
  allow();
  return { tests, cost, reachedByHooks, sharesState: sharesState(all) };
}

/** Runs some tests of a file with a mutant. `last` is the index of the last test that began. */
async function attempt({ file, indexes, id, limits }) {
  const all = await testsOf(file);
  let last = indexes[0];
  allow(limits);
  activate(id, limits.steps);
  try {
    await runTests(
      indexes.map((index) => all[index]),
      (test, run) => {
        last = all.indexOf(test);
        return run();
      },
    );
    return { failed: stepsTaken() > limits.steps, last };
  } catch {
    return {
      failed: true,
      last,
      leftServer: process.getActiveResourcesInfo().includes('TCPServerWrap'),
    };
  } finally {
    activate(NONE);
    allow();
  }
}

await import(urlOf('setup'));
fc.configureGlobal({ seed: 1, endOnFailure: true });
process.on('disconnect', () => process.exit());
process.on('message', (request) => {
  ({ measure, attempt })[request.type](request).then(
    (reply) => process.send(reply),
    (error) => process.send({ failed: true, error: inspect(error) }),
  );
});
