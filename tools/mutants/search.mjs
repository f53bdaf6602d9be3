// Searches for a test that kills a mutant, with as few test runs as possible.

import { NONE } from './switches.mjs';

export class Search {
  #runner;
  /** What can run by itself: one test, or a file whose tests share state. */
  #units = [];
  testCount = 0;

  constructor(runner) {
    this.#runner = runner;
  }

  /** Runs test file number `file` without a mutant, adds its tests, and returns its cost. */
  async add(file, path, version) {
    const reply = await this.#runner.ask({ type: 'measure', file });
    if (reply.failed) throw new Error(`${path} fails without a mutant: ${reply.error}`);
    const { tests, cost, reachedByHooks, sharesState } = reply;
    const parts = sharesState
      ? [{ tests, cost }]
      : tests.map((test) => ({ tests: [test], cost: test.cost }));
    for (const part of parts) {
      this.#units.push({ ...part, file, path, version, reachedByHooks, tries: 0, kills: 0 });
    }
    this.testCount += tests.length;
    return cost;
  }

  /** The path of a test file that kills the mutant, if any. It skips the versions in `passed`. */
  async killerOf(mutant, passed) {
    const reaching = ({ tests, reachedByHooks }) =>
      reachedByHooks.has(mutant.id) ? tests : tests.filter((test) => test.reached.has(mutant.id));
    const due = this.#units.filter(
      (unit) => reaching(unit).length > 0 && !passed.includes(unit.version),
    );
    for (const unit of due.sort((a, b) => costPerKill(a, mutant) - costPerKill(b, mutant))) {
      unit.tries++;
      if (!(await this.#kills(unit, reaching(unit), mutant))) continue;
      unit.kills++;
      unit.lastKilled = mutant;
      return unit.path;
    }
    return undefined;
  }

  /** A failure counts only if the same tests pass without the mutant, and fail with it again. */
  async #kills(unit, tests, mutant, isRetry = false) {
    const { failed, last = tests.at(-1).index } = await this.#attempt(unit, tests, mutant.id, 1);
    if (!failed) return false;
    const begun = tests.filter(({ index }) => index <= last);
    const passesUnchanged = async () => !(await this.#attempt(unit, begun, NONE, 20)).failed;
    if (await passesUnchanged()) {
      if ((await this.#attempt(unit, begun, mutant.id, 2)).failed) return true;
    } else if (tests.length < unit.tests.length) {
      // One of these tests needs an earlier one that does not reach the mutant.
      return this.#kills(unit, unit.tests, mutant);
    } else if (isRetry) {
      // If the tests pass twice in a new process, it is the mutant that leaves state behind.
      await this.#runner.stop();
      if ((await passesUnchanged()) && (await passesUnchanged())) return true;
    }
    if (isRetry) {
      throw new Error(
        `${unit.path} depends on earlier runs: ${begun.at(-1).title} (mutant ${mutant.name})`,
      );
    }
    await this.#runner.stop();
    return this.#kills(unit, tests, mutant, true);
  }

  /** `patience` multiplies the limits that end a hang. */
  #attempt({ file, cost }, tests, id, patience) {
    const limits = {
      steps: 20 * cost.steps + 1_000_000,
      ticks: patience * (2 * cost.ticks + 200),
      cpuMs: patience * (5 * cost.cpuMs + 3_000),
    };
    const indexes = tests.map(({ index }) => index);
    return this.#runner.ask({ type: 'attempt', file, indexes, id, limits });
  }
}

/** An estimate that only orders the tests. A function's mutants often have the same killer. */
function costPerKill({ cost, tries, kills, lastKilled }, { path, scope }) {
  const isNear = lastKilled?.path === path && lastKilled.scope === scope;
  return (cost.cpuMs + 5 * cost.ticks + 1) / ((kills + 1) / (tries + 5) + (isNear ? 0.5 : 0));
}
