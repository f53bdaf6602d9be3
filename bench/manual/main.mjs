// Measures figures of the README and the manual, and writes them there. See ../README.md.
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { projectRoot } from '../../test/lib/builds.mjs';
import { LTS, requireLts } from '../lib/lts.mjs';
import { busyness, describeHardware, machineFacts } from '../lib/machine.mjs';
import { digestOfBundles } from '../slow/identity.mjs';
import { measure } from './measure.mjs';
import { fill, PAGES, README_PARTS, sectionsOf, whyNotWritten } from './pages.mjs';
import { PARTS } from './parts.mjs';
import { sourcesOf, TABLES, tableText } from './tables.mjs';

const USAGE = `npm run bench:manual -- [options] [PART...]

Measures the named parts, or else those of the README's rows that have no saved result for this
build: ${README_PARTS.join(', ')}. Writes each table whose parts all have a result
into ${PAGES.join(', ')}.
Needs Node.js ${LTS}, except with --smoke.

  --all     every part that has no saved result for this build
  --write   measure nothing, and use the saved results even if their builds differ
  --fresh   discard the saved results first
  --smoke   tiny sizes, to see that the parts work; writes no page

Parts, with their usual minutes:
${Object.entries(PARTS)
  .map(([name, { minutes }]) => `  ${name.padEnd(20)}${minutes}`)
  .join('\n')}
`;

const flag = { type: 'boolean', default: false };
const { values: options, positionals: named } = parseArgs({
  allowPositionals: true,
  options: { all: flag, write: flag, fresh: flag, smoke: flag, help: flag },
});
const directory = join(projectRoot, '.tmp/bench', options.smoke ? 'manual-smoke' : 'manual');
const resultFile = (name) => join(directory, `${name}.json`);
const note = (text) => process.stderr.write(`${text}\n`);

function savedResults() {
  const names = Object.keys(PARTS).filter((name) => existsSync(resultFile(name)));
  return Object.fromEntries(
    names.map((name) => [name, JSON.parse(readFileSync(resultFile(name)))]),
  );
}

function chooseParts({ build, machine }) {
  const unknown = named.find((name) => !Object.hasOwn(PARTS, name));
  if (unknown !== undefined) throw new Error(`no part is called ${unknown}; see --help`);
  if (options.write) return [];
  if (named.length > 0) return named;
  const saved = savedResults();
  const isCurrent = (name) =>
    saved[name]?.build === build &&
    describeHardware(saved[name].machine) === describeHardware(machine);
  return (options.all ? Object.keys(PARTS) : README_PARTS).filter((name) => !isCurrent(name));
}

/** A part that fails costs its own rows, not the run. */
async function measurePart(name, setup) {
  const startedMs = performance.now();
  const seconds = () => Math.round((performance.now() - startedMs) / 1_000);
  rmSync(resultFile(name), { force: true });
  try {
    const figures = await measure(name, directory, options.smoke);
    writeFileSync(resultFile(name), JSON.stringify({ ...setup, figures }));
    note(`${name}: done in ${seconds()} s`);
  } catch (error) {
    note(`${name}: FAILED after ${seconds()} s: ${error.message}; see ${directory}/${name}.log`);
    process.exitCode = 1;
  }
}

function publish(results) {
  for (const [name, table] of Object.entries(TABLES)) {
    if (!sourcesOf(table).some((source) => source.split('/')[0] in results)) continue;
    process.stdout.write(`${tableText(table, results)}\n\n`);
    const reason = whyNotWritten(table, results);
    if (reason !== null && !options.smoke) note(`The table ${name} is not written: ${reason}.`);
  }
  if (options.smoke) return;
  if (new Set(Object.values(results).map(({ build }) => build)).size > 1)
    note('Warning: the results are from several builds.');
  const sections = sectionsOf(results);
  for (const page of PAGES) {
    const path = join(projectRoot, page);
    const before = readFileSync(path, 'utf8');
    const after = fill(before, sections);
    if (after === before) continue;
    writeFileSync(path, after);
    note(`Wrote ${page}.`);
  }
}

async function main() {
  if (options.help) return process.stdout.write(USAGE);
  if (!options.smoke && !options.write) requireLts();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(130));
  const setup = {
    version: JSON.parse(readFileSync(join(projectRoot, 'package.json'))).version,
    build: digestOfBundles(projectRoot),
    machine: machineFacts(true),
  };
  if (options.fresh) rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  const names = chooseParts(setup);
  const busy = busyness(setup.machine);
  if (busy && names.length > 0) note(`Warning: ${busy.message}.`);
  for (const name of names) await measurePart(name, setup);
  publish(savedResults());
}

main().catch((error) => {
  note(`bench: ${error.message}`);
  process.exit(1);
});
