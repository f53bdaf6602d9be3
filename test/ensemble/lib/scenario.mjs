// What all scenarios have in common: an ensemble, its clients, a number of writes that must succeed
// before and after each fault, and the comparison at the end.

import { Ensemble } from '../../lib/ensemble.mjs';
import { pauseMs } from '../../lib/waiting.mjs';
import { Crowd } from './crowd.mjs';
import { Pace } from './pace.mjs';

/** Of all clients together. The simulator checks their rate, which here depends on the machine. */
const usualWrites = 25;
/** Full load lasts this long on each side of the start of a strike. */
const fullLoadMs = 150;

export class Scenario {
  gapsMs = [];

  constructor(context, name, ensemble, { writes = usualWrites, beatMs, sessionTimeoutMs } = {}) {
    this.name = name;
    this.writes = writes;
    this.report = context.report;
    this.random = context.random;
    this.rounds = context.rounds;
    this.ensemble = ensemble;
    const pace = new Pace(context.isFullLoad, beatMs);
    this.crowd = new Crowd(ensemble, context.random, pace, sessionTimeoutMs);
  }

  #checkProgress(when) {
    return this.crowd.write(this.writes, `${when} the fault`);
  }

  /**
   * One fault from load to comparison: `strike` does it, and everybody must be answered again while
   * it lasts; `mend` brings the servers back. Clients of servers in `untouched` keep their
   * connections throughout. A strike that takes effect only after a while, such as a command,
   * needs `crowd.pace.fullDuring` to meet full load.
   */
  async fault(title, { strike, mend = () => {}, untouched, isAnsweredDuring = true }) {
    const { crowd } = this;
    crowd.start();
    const before = await this.#checkProgress('before');
    void crowd.pace.fullDuring(pauseMs(2 * fullLoadMs));
    await pauseMs(fullLoadMs);
    crowd.takeGapMs(untouched);
    const kept = this.#connectionsOf(untouched);
    const startedMs = performance.now();
    await strike();
    if (isAnsweredDuring) await crowd.allAnswered();
    const during = isAnsweredDuring ? await this.#checkProgress('during') : 0;
    const gapMs = crowd.takeGapMs(untouched);
    await crowd.pace.slowDuring(mend());
    await crowd.allAnswered();
    const after = await this.#checkProgress('after');
    const problems = await crowd.verify();
    const lost = kept.filter(([client, connection]) => client.connection !== connection);
    const isGood = this.report.check(`${title}`, [
      ...problems,
      ...lost.map(([client]) => `${client.name} lost its connection, though its server lives`),
    ]);
    if (untouched.length > 0) this.gapsMs.push(gapMs);
    const tookMs = Math.round(performance.now() - startedMs);
    const rates = [before, during, after].join(', ');
    const gap = untouched.length > 0 ? `gap ${gapMs} ms, ` : '';
    this.report.progress(`${title}: ${gap}${rates} writes/s, ${tookMs} ms in all`);
    if (!isGood) throw new Error('the rest of this scenario is left out');
    await crowd.goHome();
  }

  #connectionsOf(ids) {
    const clients = this.crowd.clients.filter(({ at }) => ids.includes(at));
    return clients.map((client) => [client, client.connection]);
  }

  reportGaps(what) {
    const sorted = this.gapsMs.toSorted((a, b) => a - b);
    const median = sorted[sorted.length >> 1];
    const { length } = sorted;
    const worst = sorted.at(-1);
    this.report.note(`${what}: gap of writes median ${median} ms, max ${worst} ms over ${length}`);
    this.gapsMs = [];
  }
}

/**
 * Makes an ensemble for `body`, and ends it whatever happens. `prepare` is given the ensemble before
 * it starts; `starts` says which servers do, all if it is not there; `cleanUp` comes after its end.
 */
export async function withEnsemble(context, name, options, body) {
  const { binary, size, report } = context;
  const ensemble = await Ensemble.create(name, { size, binary, ...options });
  const failedBefore = report.failed;
  try {
    options.prepare?.(ensemble);
    await ensemble.startAll(options.starts?.(ensemble.ids));
    await body(ensemble);
  } catch (error) {
    if (report.failed === failedBefore) report.check('runs to its end', [String(error.stack)]);
  } finally {
    const hasFailed = report.failed > failedBefore;
    await ensemble.stopAll();
    options.cleanUp?.();
    if (hasFailed) report.progress(`kept: ${ensemble.directory}`);
    else ensemble.removeFiles();
  }
}

/**
 * The same with clients; `homes`, once the ensemble serves, names the servers that get them.
 * `writes` is how many must succeed before, during and after each fault. `sessionTimeoutMs` is that
 * of the clients, and `beatMs` the time between their batches while the scenario waits.
 */
export async function withCrowd(context, name, options, body) {
  await withEnsemble(context, name, options, async (ensemble) => {
    const scenario = new Scenario(context, name, ensemble, options);
    const { crowd } = scenario;
    try {
      await crowd.open(await options.homes?.(ensemble));
      await body(scenario);
    } catch (error) {
      const failures = crowd.failures();
      throw failures.length === 0 ? error : new Error(failures.join('; '), { cause: error });
    } finally {
      await crowd.close();
    }
  });
}
