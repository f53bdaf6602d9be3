import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { bundle } from '../../tools/mutants/bundle.mjs';
import { Runner } from '../../tools/mutants/runner.mjs';
import { Search } from '../../tools/mutants/search.mjs';

const IS_BELOW = 'export function f(a, b) { return a + 1 < b && b !== 9; }';
const IMPORTS = `import { beforeAll, expect, it } from 'vitest'; import { f } from './example.ts';`;

/** For each mutant of `source`: its name, whether `tests` kill it, and whether any test ran. */
async function outcomesOf(source, tests) {
  mkdirSync('.tmp', { recursive: true });
  const dir = mkdtempSync(resolve('.tmp/mutants-'));
  const runner = new Runner(dir);
  onTestFinished(async () => {
    await runner.stop();
    rmSync(dir, { recursive: true });
  });
  const [path, testPath] = ['example.ts', 'example.test.ts'].map((name) => join(dir, name));
  writeFileSync(path, source);
  writeFileSync(testPath, IMPORTS + tests);
  const { mutants } = await bundle(
    [{ path, label: 'example.ts', dropsCalls: true }],
    [testPath],
    dir,
  );
  const tried = new Set();
  const search = new Search({
    stop: () => runner.stop(),
    ask(request) {
      tried.add(request.id);
      // No example waits for a timer or for I/O, unless it hangs.
      if (request.limits) request.limits.ticks = 5;
      return runner.ask(request);
    },
  });
  await search.add(0, testPath);
  const outcomes = [];
  for (const mutant of mutants) {
    outcomes.push([
      mutant.name,
      (await search.killerOf(mutant, [])) === testPath,
      tried.has(mutant.id),
    ]);
  }
  return outcomes;
}

it('a mutant is named by its source text, and survives exactly the tests that do not notice it', async () => {
  const tests = `it('', () => expect([f(1, 2), f(1, 3)]).toEqual([false, true]));`;
  expect(await outcomesOf(IS_BELOW, tests)).toEqual([
    ['example.ts f: a + 1 → without 1', true, true],
    ['example.ts f: a + 1 < b → <=', true, true],
    ['example.ts f: a + 1 < b → true', true, true],
    ['example.ts f: b !== 9 → true', false, false],
    ['example.ts f: a + 1 < b && b !== 9 → false', true, true],
  ]);
});

it('a mutant that makes a loop endless is killed', async () => {
  const outcomes = await outcomesOf(IS_BELOW, `it('', () => { while (f(1, 2)); });`);
  expect(outcomes[0]).toEqual(['example.ts f: a + 1 → without 1', true, true]);
});

it('a mutant that makes a test wait forever is killed, and the next mutant is still tried', async () => {
  const source = 'export const f = (done) => { done(); Date.now(); };';
  expect(await outcomesOf(source, `it('', () => new Promise(f));`)).toEqual([
    ['example.ts f: done() → not called', true, true],
    ['example.ts f: Date.now() → not called', false, true],
  ]);
});

it('a test that fails only without an earlier test kills no mutant', async () => {
  const source = 'export function f(list) { list.push(3); list.sort(); return list; }';
  const tests = `const list = [];
    beforeAll(() => list.push(1));
    it('', () => list.push(2));
    it('', () => expect(f(list)).toEqual([1, 2, 3]));`;
  expect(await outcomesOf(source, tests)).toEqual([
    ['example.ts f: list.push(3) → not called', true, true],
    ['example.ts f: list.sort() → not called', false, true],
  ]);
});
