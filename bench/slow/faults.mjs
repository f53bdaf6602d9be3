// The rule that says when this build is worse than another, and which runs it still needs.
import { isTime, RECORDS } from '../../test/slow/lib/records.mjs';
import { acceptedAs } from './accepted.mjs';

export const THIS_BUILD = 'quoll';
export const RUNS = 3;
const TIME_FACTOR = 1.25;
const TIME_MARGIN_MS = 100;

/** Compares our best run with their worst, so a further run can only remove a difference. */
export function isWorse(record, ours, theirs) {
  const best = Math.min(...ours);
  const worst = Math.max(...theirs);
  if (!isTime(record)) return best > worst;
  return best > worst * TIME_FACTOR && best > worst + TIME_MARGIN_MS;
}

export const recordedSteps = (scenario) => scenario.steps.filter(({ title }) => title);

/** Each figure of a scenario, with a function that finds it in a run. */
function figuresOf(scenario, run) {
  return recordedSteps(scenario).flatMap((step, stepIndex) =>
    run[stepIndex].groups.flatMap(({ isFaulty, sessionSeconds }, groupIndex) =>
      Object.keys(RECORDS).map((record) => ({
        figure: { scenario: scenario.name, step, isFaulty, sessionSeconds, record },
        valueIn: (other) => other[stepIndex].groups[groupIndex][record],
      })),
    ),
  );
}

/**
 * Where this build has been worse in every run so far. `runs` maps each build to its runs of the
 * scenario. A difference has the title under which it is `accepted`, or it `isFault`, or it needs
 * more runs.
 */
export function differencesOf(scenario, runs) {
  const { [THIS_BUILD]: own = [], ...others } = runs;
  if (own.length === 0) return [];
  const measured = Object.entries(others).filter(([, list]) => list.length > 0);
  return measured.flatMap(([build, list]) =>
    figuresOf(scenario, own[0]).flatMap(({ figure, valueIn }) => {
      const difference = { ...figure, build, ours: own.map(valueIn), theirs: list.map(valueIn) };
      if (!isWorse(figure.record, difference.ours, difference.theirs)) return [];
      const accepted = acceptedAs(difference);
      const isFault = accepted === undefined && own.length >= RUNS && list.length >= RUNS;
      return [{ ...difference, accepted, isFault }];
    }),
  );
}

/** The builds that must run the scenario next: each once, and again only while it looks worse. */
export function buildsToRun(scenario, runs) {
  const missing = Object.keys(runs).filter((build) => runs[build].length === 0);
  if (missing.length > 0) return missing;
  const open = differencesOf(scenario, runs).filter((one) => !one.accepted && !one.isFault);
  const next = open.map(({ build, ours, theirs }) =>
    ours.length <= theirs.length ? THIS_BUILD : build,
  );
  return [...new Set(next)];
}
