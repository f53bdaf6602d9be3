// Decides which runs a comparison still needs, and makes them.
import { buildsToRun } from './faults.mjs';

/** A scenario that cannot be run on a build this often in a row is given up. */
const ERRORS_MAX = 2;

function batchesOf(scenarios, atOnce) {
  const shared = scenarios.filter(({ isAlone }) => !isAlone);
  const batches = [];
  while (shared.length > 0) batches.push(shared.splice(0, atOnce));
  return [...batches, ...scenarios.filter(({ isAlone }) => isAlone).map((one) => [one])];
}

/**
 * Runs until `store` has all runs that the rule for a fault needs. Each is stored at once, so an
 * interrupted comparison continues where it stopped. `measure(scenarios, build)` is that of
 * test/slow. `onEnd(scenario, givenUp)` is called once for each scenario, as soon as it needs no
 * further run. Returns the runs that were given up, as text.
 */
export async function complete({ scenarios, builds, atOnce, store, measure, onEnd }) {
  const errors = new Map();
  const labelOf = (scenario, build) => `${scenario.name} on ${build}`;
  const isGivenUp = (label) => errors.get(label) >= ERRORS_MAX;
  const dueOn = (build) =>
    scenarios.filter(
      (scenario) =>
        !isGivenUp(labelOf(scenario, build)) &&
        buildsToRun(scenario, store.runsOf(scenario)).includes(build),
    );
  const keep = (scenario, build, { steps, error }) => {
    const label = labelOf(scenario, build);
    errors.set(label, error ? (errors.get(label) ?? 0) + 1 : 0);
    if (!error) store.add(scenario, build, steps);
  };
  const open = new Set(scenarios);
  const reportEnded = () => {
    const due = builds.flatMap(dueOn);
    for (const scenario of [...open].filter((one) => !due.includes(one))) {
      open.delete(scenario);
      onEnd(scenario, builds.map((build) => labelOf(scenario, build)).filter(isGivenUp));
    }
  };
  reportEnded();
  while (open.size > 0) {
    for (const build of builds) {
      for (const batch of batchesOf(dueOn(build), atOnce)) {
        const outcomes = await measure(batch, build);
        for (const [index, scenario] of batch.entries()) keep(scenario, build, outcomes[index]);
        reportEnded();
      }
    }
  }
  return [...errors.keys()].filter(isGivenUp);
}
