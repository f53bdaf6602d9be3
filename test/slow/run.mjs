// Asserts the goals of one build under faults and slow conditions. See README.md.
import '../lib/faults/private-network.mjs';
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { test } from '../lib/testing.mjs';
import { goalsOf, SELECTIONS } from './lib/goals.mjs';
import { measure } from './lib/measure.mjs';

/** How long clients and servers may take to recover after a fault, even on a busy machine. */
const LIMIT_MS = 300_000;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    server: { type: 'string', default: 'quoll' },
    timed: { type: 'boolean', default: false },
  },
});

/** Runs each goal's scenario once, and returns the problems of each goal as `found`. */
async function runGoals(t, goals) {
  const scenarios = goals.map(({ scenario }) => scenario);
  const keeps = (scenario, steps) => goals[scenarios.indexOf(scenario)].problems(steps).length > 0;
  const outcomes = await measure(scenarios, values.server, { limitMs: LIMIT_MS, keeps });
  return outcomes.map(({ steps, error, directory }, index) => {
    const { scenario, title, problems } = goals[index];
    const found = error ? [String(error)] : problems(steps);
    t.diagnostic(
      `${scenario.name}: ${JSON.stringify({ problems: found, logs: directory, steps })}`,
    );
    return { title, found };
  });
}

for (const name of positionals.length > 0 ? positionals : Object.keys(SELECTIONS)) {
  const goals = goalsOf(name, values.timed);
  test(name, async (t) => {
    for (const { title, found } of await runGoals(t, goals))
      await t.test(title, () => assert.deepEqual(found, []));
  });
}
