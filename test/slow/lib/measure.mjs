// Runs scenarios on one build, several at once because they mostly wait.
import { pauseMs } from '../../lib/waiting.mjs';
import { Site } from './site.mjs';

const WARM_UP_MS = 3_000;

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
      .then(async () => ({ steps: await site.run() }))
      .catch((error) => ({ error }));
    await site.stop();
    if (outcome.error || keeps(scenarios[index], outcome.steps))
      return { ...outcome, directory: site.ensemble?.directory };
    site.ensemble.removeFiles();
    return outcome;
  };
  return Promise.all(sites.map(finish));
}
