// Mutation tests; see README.md.

import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { bundle } from './bundle.mjs';
import { Runner } from './runner.mjs';
import { Search } from './search.mjs';
import { readSet, SET_NAMES } from './set.mjs';

const WORK_DIR = '.tmp/mutants';

const flag = { type: 'boolean' };
const { values, positionals } = parseArgs({
  options: { survivors: flag, fuzz: flag, list: flag, 'skip-harmless': flag },
  allowPositionals: true,
});
const choices = positionals.map((text) => ({ text, path: resolve(text) }));
process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
// The exit handlers save the results, and remove the temporary files.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));

const sets = await Promise.all(SET_NAMES.map(readSet));
const sourcesOf = ({ text, path }) =>
  sets.flatMap((set) =>
    set.sources.filter((source) => set.name === text || resolve(source.path) === path),
  );
const unknown = choices.find((choice) => sourcesOf(choice).length === 0);
if (unknown !== undefined) {
  console.error(
    `${unknown.text} is neither a set nor a source of one. The sets are: ${SET_NAMES.join(', ')}`,
  );
  process.exit(2);
}
const chosen = choices.flatMap(sourcesOf);
let problems = 0;
mkdirSync(WORK_DIR, { recursive: true });
for (const set of sets) {
  const sources = set.sources.filter((source) => chosen.length === 0 || chosen.includes(source));
  if (sources.length > 0) await runSet(set, sources);
}
console.log(`${problems} problems`);
process.exitCode = problems === 0 ? 0 : 1;

function report(problem) {
  console.log(`  ${problem}`);
  problems++;
}

async function runSet(set, sources) {
  const dir = mkdtempSync(resolve(WORK_DIR, 'bundle-'));
  process.on('exit', () => rmSync(dir, { recursive: true }));
  const testFiles = [...set.tests, ...(values.fuzz ? set.fuzzers : [])];
  const { mutants, versions } = await bundle(sources, testFiles, dir);
  reportMissing(set, sources, mutants);
  if (values.list) {
    for (const { name } of mutants) console.log(name);
    return;
  }
  const runner = new Runner(dir);
  const search = new Search(runner);
  for (const [i, path] of testFiles.entries()) {
    const { cpuMs } = await search.add(i, path, versions[i]);
    if (cpuMs > 1000) console.log(`${path} takes ${Math.round(cpuMs / 1000)} s of CPU time`);
  }
  console.log(`${set.name}: ${mutants.length} mutants, ${search.testCount} tests`);
  const results = resultsOf(set);
  async function killerOf(mutant) {
    const earlier = (values.survivors && results[mutant.name]) || {};
    const isTrusted = values['skip-harmless'] || earlier.passed !== undefined;
    if (isTrusted && set.harmlessNames.includes(mutant.name)) return undefined;
    const killer = earlier.killer ?? (await search.killerOf(mutant, earlier.passed ?? []));
    results[mutant.name] = killer === undefined ? { passed: versions } : { killer };
    return killer;
  }
  for (const { path } of sources) {
    await runSource(
      set,
      path,
      mutants.filter((mutant) => mutant.path === path),
      killerOf,
    );
  }
  await runner.stop();
}

async function runSource(set, path, mutants, killerOf) {
  let killed = 0;
  let harmless = 0;
  for (const mutant of mutants) {
    const { name, line } = mutant;
    const killer = await killerOf(mutant);
    const isListed = set.harmlessNames.includes(name);
    if (killer !== undefined) {
      killed++;
      if (isListed) report(`${killer} kills it, so remove it from ${set.harmless}: ${name}`);
    } else if (isListed) harmless++;
    else report(`survives in line ${line}: ${name}`);
  }
  console.log(`${path}: ${mutants.length} mutants, ${killed} killed, ${harmless} harmless`);
}

/** Reports the names that an edit of the sources has left behind. */
function reportMissing(set, sources, mutants) {
  const skipped = set.sources.filter((source) => !sources.includes(source));
  for (const name of set.harmlessNames) {
    if (skipped.some(({ label }) => name.startsWith(`${label} `))) continue;
    if (!mutants.some((mutant) => mutant.name === name))
      report(`gone, so remove it from ${set.harmless}: ${name}`);
  }
  for (const { path, functions = [], matching } of sources) {
    if (matching !== undefined && !mutants.some((mutant) => mutant.path === path))
      report(`${path} has no mutant that matches, so correct the set ${set.name}`);
    for (const name of functions) {
      if (mutants.some((mutant) => mutant.path === path && mutant.scope === name)) continue;
      report(`${path} has no mutant in ${name}, so correct the set ${set.name}`);
    }
  }
}

/** For each mutant, the test file that killed it, or the versions of those that passed. */
function resultsOf({ name }) {
  const path = `${WORK_DIR}/${name}.json`;
  const results = existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : {};
  process.on('exit', () => writeFileSync(path, JSON.stringify(results)));
  return results;
}
