// Runs the steps of a row on one ensemble, and reports each as figures or as a failure.
import { observe } from './observe.mjs';

const CHECK_MS = 100;

/** Rejects if the task takes too long, or a server exits meanwhile. */
async function guarded(site, limitMs, task) {
  const deadline = performance.now() + limitMs;
  let timer;
  const trouble = new Promise((_, reject) => {
    timer = setInterval(() => {
      try {
        site.checkServers();
        if (performance.now() > deadline) throw new Error(`it took over ${limitMs / 1000} s`);
      } catch (error) {
        reject(error);
      }
    }, CHECK_MS);
  });
  const result = await Promise.race([task(), trouble]).finally(() => clearInterval(timer));
  site.checkServers();
  return result;
}

/**
 * A plan has an optional `setUp(site)`, and `steps` by name. A step's `prepare(site)` returns the
 * `work` to measure, the server that is `absent` during it, and a `verify` of its effect.
 */
export async function runRow(site, plan, limitMs, onResult, measure = observe) {
  const steps = Object.entries(plan.steps);
  let stage = 'the set-up';
  try {
    await guarded(site, limitMs, async () => {
      await site.start();
      await plan.setUp?.(site);
    });
    for (; steps.length > 0; steps.shift()) {
      const [step, { prepare }] = steps[0];
      stage = `the step "${step}"`;
      const figures = await guarded(site, limitMs, async () => {
        const prepared = await prepare(site);
        const measured = await measure(site, prepared);
        await prepared.verify?.();
        return measured;
      });
      onResult({ step, figures });
    }
  } catch (error) {
    for (const [step] of steps) onResult({ step, failure: `${stage} failed: ${error.message}` });
  } finally {
    await site.close();
  }
}
