// Asserts the goals of one build under faults and slow conditions. See README.md.
import '../lib/faults/private-network.mjs';
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { test } from '../lib/testing.mjs';
import { goalsOf, SELECTIONS } from './lib/goals.mjs';
import { measure } from './lib/measure.mjs';

/** How long clients and servers may take to recover after a fault, even on a busy machine. */
const LIMIT_MS = 120_000;
/** A run that could not start, or not inject its fault, says nothing about the goal. */
const ERRORS_MAX = 2;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { server: { type: 'string', default: 'quoll' } },
});

/** Runs each goal's scenario until it is met or has no attempts left. */
async function attempt(t, goals) {
  const states = goals.map((goal) => ({ ...goal, misses: 0, errors: 0, found: null }));
  const isOpen = ({ found, misses, errors, attempts }) =>
    found?.length !== 0 && misses < attempts && errors < ERRORS_MAX;
  for (let open = states; open.length > 0; open = states.filter(isOpen)) {
    const scenarios = open.map(({ scenario }) => scenario);
    const keeps = (scenario, steps) => open[scenarios.indexOf(scenario)].problems(steps).length > 0;
    const outcomes = await measure(scenarios, values.server, { limitMs: LIMIT_MS, keeps });
    for (const [index, { steps, error, directory }] of outcomes.entries()) {
      const state = open[index];
      state.found = error ? [String(error)] : state.problems(steps);
      if (error) state.errors++;
      else if (state.found.length > 0) state.misses++;
      const details = { problems: state.found, logs: directory, steps };
      t.diagnostic(`${state.scenario.name}: ${JSON.stringify(details)}`);
    }
  }
  return states;
}

for (const name of positionals.length > 0 ? positionals : Object.keys(SELECTIONS)) {
  const goals = goalsOf(name);
  test(name, async (t) => {
    for (const { title, found } of await attempt(t, goals))
      await t.test(title, () => assert.deepEqual(found, []));
  });
}
