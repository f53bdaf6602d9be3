// Mutation tests of the Paxos core and the session grants; see README.md.

import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import fc from 'fast-check';
import { load } from './load.mjs';
import { fails, measure, NONE } from './switches.mjs';

const { values, positionals } = parseArgs({
  options: { resume: { type: 'boolean' }, fuzz: { type: 'boolean' } },
  allowPositionals: true,
});
const root = fileURLToPath(new URL('../..', import.meta.url));
const chosen = positionals.map((path) => relative(root, resolve(path)));
process.chdir(root);

const WORK_DIR = '.tmp/mutants';
const RESULTS = `${WORK_DIR}/results.json`;
const HARMLESS = 'harmless-mutants.txt';
const FILES = [
  ...filesIn('src/paxos'),
  ...filesIn('src/liveness').filter((path) =>
    /\/(grants|lease|report-log|expiry|stalls|bucket)/.test(path),
  ),
];
const SOURCES = FILES.filter((path) => /\/[\w-]+\.ts$/.test(path));
const TESTS = FILES.filter((path) => path.endsWith('.test.ts'))
  // The search for planted bugs passes when something fails.
  .filter((path) => !path.includes('planted-bugs'))
  .filter((path) => values.fuzz || !path.includes('.fuzz.'));

const unknown = chosen.find((path) => !SOURCES.includes(path));
if (unknown !== undefined) {
  console.error(`${unknown} has no mutants. Choose among:\n${SOURCES.join('\n')}`);
  process.exit(2);
}
const sources = chosen.length > 0 ? [...new Set(chosen)] : SOURCES;

// These would change the fuzzer's seeds, or record a mutant's output in the scripts.
for (const name of ['REWRITE', 'SEEDED', 'FUZZ_SEED', 'FUZZ_COUNT'])
  delete process.env[`QUOLL_${name}`];
fc.configureGlobal({ seed: 1, endOnFailure: true });
mkdirSync(WORK_DIR, { recursive: true });
const { mutants, tests } = await load(sources, TESTS, WORK_DIR);
await measureTests();
tests.sort((a, b) => a.tookMs - b.tookMs);

/** For each mutant, the versions of the test files that passed, and the test that failed. */
const results =
  values.resume && existsSync(RESULTS) ? JSON.parse(readFileSync(RESULTS, 'utf8')) : {};
let savedAt = Date.now();
let problems = 0;
for (const path of sources) {
  const own = mutants.filter((mutant) => mutant.path === path);
  const survivors = [];
  for (const mutant of own) if (await survives(mutant)) survivors.push(mutant);
  problems += report(path, own.length, survivors);
}
save();
if (chosen.length === 0) problems += reportUnknownFiles();
console.log(`${mutants.length} mutants, ${tests.length} tests, ${problems} problems`);
process.exitCode = problems === 0 ? 0 : 1;

function filesIn(folder) {
  return readdirSync(folder).map((name) => `${folder}/${name}`);
}

async function measureTests() {
  for (const test of tests) {
    const startedMs = performance.now();
    try {
      Object.assign(test, await measure(test.run));
    } catch (cause) {
      throw new Error(`${test.path} fails without a mutant: ${test.title}`, { cause });
    }
    test.tookMs = performance.now() - startedMs;
  }
}

async function survives({ id, name }) {
  const { passed = [], killer } = results[name] ?? {};
  if (tests.some(({ version }) => version === killer?.version)) return false;
  const due = tests.filter((test) => test.reached.has(id) && !passed.includes(test.version));
  // After a change of the sources, the same test most likely fails again.
  const isLikely = ({ title }) => Number(title === killer?.title);
  for (const test of due.sort((a, b) => isLikely(b) - isLikely(a))) {
    if (!(await fails(test, id))) continue;
    // An earlier mutant may have left state behind, and `--resume` trusts every recorded kill.
    if ((await fails(test, NONE)) || !(await fails(test, id)))
      throw new Error(`${test.path} depends on earlier runs: ${test.title} (mutant ${name})`);
    record(name, { passed, killer: { version: test.version, title: test.title } });
    return false;
  }
  record(name, { passed: [...new Set(tests.map(({ version }) => version))] });
  return true;
}

function record(name, result) {
  results[name] = result;
  if (Date.now() - savedAt > 10_000) save();
}

function save() {
  writeFileSync(`${RESULTS}.new`, JSON.stringify(results));
  renameSync(`${RESULTS}.new`, RESULTS);
  savedAt = Date.now();
}

/** Prints the counts of one file, and returns the number of problems. */
function report(path, count, survivors) {
  const list = `${dirname(path)}/${HARMLESS}`;
  const listed = harmlessIn(list).filter((name) => name.startsWith(`${basename(path)} `));
  const unexplained = survivors.filter(({ name }) => !listed.includes(name));
  const stale = listed.filter((name) => !survivors.some((mutant) => mutant.name === name));
  const harmless = survivors.length - unexplained.length;
  console.log(
    `${path}: ${count} mutants, ${count - survivors.length} killed, ${harmless} harmless`,
  );
  for (const { line, name } of unexplained) console.log(`  survives in line ${line}: ${name}`);
  for (const name of stale) console.log(`  killed or gone, so remove it from ${list}: ${name}`);
  return unexplained.length + stale.length;
}

function reportUnknownFiles() {
  let count = 0;
  for (const folder of new Set(SOURCES.map(dirname))) {
    for (const name of harmlessIn(`${folder}/${HARMLESS}`)) {
      if (SOURCES.includes(`${folder}/${name.split(' ')[0]}`)) continue;
      console.log(`its file is gone, so remove it from ${folder}/${HARMLESS}: ${name}`);
      count++;
    }
  }
  return count;
}

/** A paragraph of the list has one or more names, and then the indented reason. */
function harmlessIn(list) {
  const text = readFileSync(list, 'utf8').replace(/^#.*\n/gm, '');
  return text.split(/\n{2,}/).flatMap((paragraph) => {
    const lines = paragraph.split('\n').filter((line) => line !== '');
    if (lines.length > 0 && !/^ +\S/.test(lines.at(-1))) {
      throw new Error(`${list} gives no reason for: ${lines.at(-1)}`);
    }
    return lines.filter((line) => !line.startsWith(' '));
  });
}
