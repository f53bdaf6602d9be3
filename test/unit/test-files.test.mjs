// Every test runs in a job of CI or of the release run, with the committed seed.

import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { posix, relative } from 'node:path';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { README_PARTS } from '../../bench/manual/pages.mjs';
import { PARTS } from '../../bench/manual/parts.mjs';
import { PUBLISHED } from '../../bench/slow/published.mjs';
import { withSlashes } from '../../src/common/base/platform.test-helper.ts';
import { listFiles } from '../../tools/ci/changes.mjs';
import { parseJobs } from '../../tools/ci/job-list.mjs';
import { planSearch } from '../../tools/ci/search-plan.mjs';
import { readSet, SET_NAMES } from '../../tools/mutants/set.mjs';
import { SEED } from '../lib/seed.mjs';
import { SELECTIONS } from '../slow/lib/goals.mjs';

const read = (path) => readFileSync(path, 'utf8');
const files = listFiles('.').filter((path) => /\.(tsx?|[cm]?js)$/.test(path) && existsSync(path));
const scripts = new Set(files.filter((path) => !path.startsWith('src/')));
const jobs = parseJobs(read('.ci/run.jobs'));
const releaseJobs = parseJobs(read('.ci/release.jobs'));

const USES_NODE_TEST = /^import .*'(node:test|[./]*lib\/(testing|report)\.mjs)';$/m;
// bench/run.mjs imports another lib/report.mjs.
const suites = files.filter((path) => path !== 'bench/run.mjs' && USES_NODE_TEST.test(read(path)));
const vitestFiles = files.filter((path) => /\.test\.\w+$/.test(path) && !suites.includes(path));

/** The Vitest projects of a command that has no filter for files. */
function wholeProjectsOf({ command }) {
  const manifest = JSON.parse(read('package.json'));
  const expanded = command.replace(/npm (?:run )?([\w:]+)/g, (_, name) => manifest.scripts[name]);
  const [, options = ''] = /vitest run((?: --project \w+)+)'?$/.exec(expanded) ?? [];
  return options.split(' --project ').slice(1);
}

it('each Vitest file is in one project, and one job runs the whole of that project', () => {
  const list = ['node_modules/vitest/vitest.mjs', 'list', '--filesOnly', '--json'];
  const listed = JSON.parse(execFileSync(process.execPath, list, { encoding: 'utf8' }));
  const paths = listed.map(({ file }) => withSlashes(relative('.', file)));
  expect(paths.sort()).toEqual(vitestFiles.toSorted());
  const projects = new Set(listed.map(({ projectName }) => projectName));
  expect([...jobs, ...releaseJobs].flatMap(wholeProjectsOf).sort()).toEqual([...projects].sort());
});

/** The scripts that a script names, by a relative path or as a word of a job's command. */
function scriptsNamedBy(script, words = []) {
  const names = [...(read(script).match(/[\w./-]+(?=\.(mjs|ts)['`])/g) ?? []), ...words];
  const stems = names.flatMap((name) => [name, posix.join(script, '..', name)]);
  return stems.flatMap((stem) => [`${stem}.mjs`, `${stem}.ts`]).filter((path) => scripts.has(path));
}

it('a job runs each suite of node:test, or a script that loads it', () => {
  const started = [...jobs, ...releaseJobs].flatMap(({ command }) => {
    const words = command.split(/[ ;']/);
    const named = words.filter((word) => scripts.has(word));
    return named.flatMap((script) => [script, ...scriptsNamedBy(script, words)]);
  });
  const reached = new Set(started);
  for (const script of reached) for (const next of scriptsNamedBy(script)) reached.add(next);
  expect(suites.length).toBeGreaterThan(50);
  expect(suites.filter((path) => !reached.has(path))).toEqual([]);
});

it('no two jobs have the same command', () => {
  const commands = [...jobs, ...releaseJobs].map(({ command }) => command);
  expect(commands.filter((command, index) => commands.indexOf(command) < index)).toEqual([]);
});

it.each([
  ['acknowledged writes of every interface under faults', 'test/outcomes/run.mjs'],
  ['the largest values in backups, archives and exports', 'test/platform/maxima.mjs'],
  ['logins and ACLs through an observer', '--through observer'],
])('CI, and not only the release run, checks %s', (_, words) => {
  expect(jobs.map(({ command }) => command)).toContainEqual(expect.stringContaining(words));
});

it('no group of the release run is planned for more than 30 minutes', () => {
  const sums = {};
  for (const { group, seconds } of releaseJobs) sums[group] = (sums[group] ?? 0) + seconds;
  expect(Object.entries(sums).filter(([, seconds]) => seconds > 1_800)).toEqual([]);
});

it('the release run has every timed goal, and compares every published fault', () => {
  const wordsAfter = (start) =>
    releaseJobs.flatMap(({ command }) => command.split(start)[1]?.match(/[\w*-]+/g) ?? []);
  expect(wordsAfter('slow/run.mjs --timed').sort()).toEqual(Object.keys(SELECTIONS).sort());
  expect(wordsAfter('bench/slow.mjs').sort()).toEqual(PUBLISHED.map(({ name }) => name).sort());
});

it('every release measures a benchmark or gives it a smoke run', () => {
  const measured = `node bench/manual/main.mjs ${README_PARTS.join(' ')}`;
  const started = [measured, ...releaseJobs.map(({ command }) => command)].flatMap((command) => {
    const words = command.split(' ');
    if (words[0] === 'micro') return `bench/micro/${words[1]}.ts`;
    if (!words.includes('bench/manual/main.mjs')) return words;
    return words.filter((word) => word in PARTS).map((name) => `bench/${PARTS[name].command[0]}`);
  });
  const benchmarks = files.filter((path) => /^bench\/(micro\/|clients\/run|[^/]+$)/.test(path));
  expect(benchmarks.length).toBeGreaterThan(20);
  expect(benchmarks.filter((path) => !started.includes(path))).toEqual([]);
});

it('the release run has every set of mutants', () => {
  const words = releaseJobs.flatMap(
    ({ command }) => command.split('mutants/main.mjs')[1]?.split(' ') ?? [],
  );
  expect(SET_NAMES.filter((name) => !words.includes(name))).toEqual([]);
});

it('every source of the Paxos core is mutated', async () => {
  const { sources } = await readSet('paxos');
  const core = files.filter((path) => /^src\/core\/paxos\/[\w-]+\.ts$/.test(path));
  expect(sources.map(({ path }) => path).sort()).toEqual(core.sort());
});

it('a property without a seed gets the seed of the run', () => {
  expect(fc.check(fc.property(fc.nat(), () => true)).seed).toBe(SEED);
});

it.each([
  ['has a seed of its own', /env\.QUOLL_FUZZ_SEED|\bseed\b.*(Date\.now|Math\.random)\(/],
  ['takes the path of a file from URL.pathname', /import\.meta\.url\)\s*\.pathname/],
])('no test %s', (_, pattern) => {
  expect([...vitestFiles, ...suites].filter((path) => pattern.test(read(path)))).toEqual([]);
});

it('the search for new seeds covers the simulator, properties, fuzzers and real processes', () => {
  const searches = Object.values(planSearch({ files, read, jobs, releaseJobs })).flat();
  const commands = searches.map((search) => search(77)).join('\n');
  expect(commands).toContain('tools/sim.mjs --seed 77 ');
  for (const name of [
    'common/base/glob.test.ts',
    'paxos.fuzz.test.ts',
    '.ci/run ensemble/kill',
    'five-servers-kills',
  ]) {
    expect(commands).toMatch(new RegExp(`^QUOLL_FUZZ_SEED=77 .*${name}`, 'm'));
  }
});
