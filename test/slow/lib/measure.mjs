// Runs scenarios on one build, several at once because they mostly wait.
import { setTimeout } from 'node:timers/promises';
import { pauseMs } from '../../lib/waiting.mjs';
import { Site } from './site.mjs';

const WARM_UP_MS = 3_000;
/** Ends a run in which an action hangs, such as the restart of a server that never exits. */
const RUN_MS_MAX = 480_000;

async function expire() {
  await setTimeout(RUN_MS_MAX, null, { ref: false });
  throw new Error(`the scenario did not end within ${RUN_MS_MAX} ms`);
}

/**
 * Gives each scenario a new ensemble of `kind`. No scenario begins until all have started, because
 * a starting JVM would lengthen the times of the others. Returns `{ steps }` or `{ error }` for
 * each. The logs stay in `directory` after an error, or if `keeps(scenario, steps)` is true.
 */
export async function measure(scenarios, kind, { limitMs, keeps }) {
  const sites = scenarios.map((scenario) => new Site(scenario, limitMs));
  const starts = sites.map((site) => site.start(kind));
  await Promise.allSettled(starts);
  await pauseMs(WARM_UP_MS);
  const finish = async (site, index) => {
    const outcome = await starts[index]
      .then(async () => ({ steps: await Promise.race([site.run(), expire()]) }))
      .catch((error) => ({ error }));
    await site.stop();
    if (outcome.error || keeps(scenarios[index], outcome.steps))
      return { ...outcome, directory: site.ensemble?.directory };
    site.ensemble.removeFiles();
    return outcome;
  };
  return Promise.all(sites.map(finish));
}
