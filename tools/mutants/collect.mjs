// Stands in for `vitest` in the bundle. It collects a file's tests and hooks, so that any of them
// can run many times in one process.

import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';

export { assert, expect, expectTypeOf, vi } from 'vitest';

// `vi` reads these fields of Vitest's worker.
globalThis.__vitest_worker__ = { config: {}, ctx: { pool: 'forks' }, metaEnv: process.env };

const SKIPPED = Symbol('skipped');
const newSuite = () => ({ beforeAll: [], afterAll: [], beforeEach: [], afterEach: [] });

/** The suites that are being defined, from the outermost. */
let suites = [newSuite()];
let tests = [];
let finishers = [];

const hook = (kind) => (run) => suites.at(-1)[kind].push(run);
export const beforeAll = hook('beforeAll');
export const afterAll = hook('afterAll');
export const beforeEach = hook('beforeEach');
export const afterEach = hook('afterEach');
export const onTestFinished = (run) => finishers.push(run);

export const describe = withModifiers((_title, define) => {
  suites.push(newSuite());
  define();
  suites.pop();
});
export const it = withModifiers((title, run) => tests.push({ title, run, suites: [...suites] }));
export const test = it;

function withModifiers(define) {
  const bodyIn = (rest) => rest.find((argument) => typeof argument === 'function');
  const plain = (title, ...rest) => define(title, bodyIn(rest));
  const table =
    (argumentsOf) =>
    (rows) =>
    (title, ...rest) => {
      for (const [i, row] of rows.entries()) {
        define(`${title} [${i}]`, (context) => bodyIn(rest)(...argumentsOf(row, context, rows)));
      }
    };
  return Object.assign(plain, {
    each: table((row, _context, rows) => (rows.every(Array.isArray) ? row : [row])),
    for: table((row, context) => [row, context]),
    skipIf: (condition) => (condition ? withModifiers(() => {}) : plain),
    runIf: (condition) => plain.skipIf(!condition),
  });
}

/** Polls without a timeout, because the limits in `limits.mjs` end the wait. */
function poll(read, isNegated) {
  async function untilMatched(matcher, ...expected) {
    for (;;) {
      try {
        const assertion = expect(await read());
        return (isNegated ? assertion.not : assertion)[matcher](...expected);
      } catch {
        await sleep(20);
      }
    }
  }
  const get = (_, key) => (key === 'not' ? poll(read, true) : untilMatched.bind(null, key));
  return new Proxy({}, { get });
}
expect.poll = (read) => poll(read, false);

/** Evaluates a test file, and returns its tests. */
export async function collect(url) {
  suites = [newSuite()];
  tests = [];
  await import(url);
  return tests;
}

/**
 * Runs tests of one file in order, with their hooks, and throws at the first failure.
 * `around(test, run)` must call `run`.
 */
export async function runTests(chosen, around, depth = 0) {
  const suite = chosen[0].suites[depth];
  await withHooks(suite.beforeAll, suite.afterAll, undefined, async () => {
    for (let i = 0; i < chosen.length; ) {
      const next = chosen[i];
      const inner = next.suites[depth + 1];
      const group = inner ? chosen.filter((each) => each.suites.includes(inner)) : [next];
      await (inner ? runTests(group, around, depth + 1) : around(next, () => runTest(next)));
      i += group.length;
    }
  });
}

async function runTest({ title, run, suites }) {
  const context = { expect, onTestFinished, skip, task: { name: title } };
  const hooks = (kind) => suites.flatMap((suite) => suite[kind]);
  finishers = [];
  try {
    await withHooks(hooks('beforeEach'), hooks('afterEach'), context, run);
  } catch (error) {
    if (error !== SKIPPED) throw error;
  } finally {
    for (const finish of finishers.toReversed()) await finish(context);
  }
}

function skip(condition) {
  if (condition !== false) throw SKIPPED;
}

async function withHooks(before, after, context, run) {
  const cleanups = [];
  try {
    for (const prepare of before) {
      const cleanup = await prepare(context);
      if (typeof cleanup === 'function') cleanups.push(cleanup);
    }
    await run(context);
  } finally {
    for (const finish of [...cleanups, ...after].reverse()) await finish(context);
  }
}
