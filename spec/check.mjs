// Checks the models in this folder with Spin.
//
//   node spec/check.mjs [--long] [--write] [MODEL | MODEL/all | MODEL/RULE]...
//
// MODEL/all is the exhaustive search with all rules, and MODEL/RULE the search for a counterexample
// without that rule. --long uses the larger bounds. --write looks for the shortest counterexamples,
// and saves their steps in counterexamples/.

import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { counterexamplesOf, MODELS } from './models.mjs';

const SPEC = fileURLToPath(new URL('.', import.meta.url));
const { values: flags, positionals: wanted } = parseArgs({
  options: { long: { type: 'boolean' }, write: { type: 'boolean' } },
  allowPositionals: true,
});
const MEMORY_MB = flags.long ? 6_000 : 1_500;

const searches = MODELS.flatMap((model) => {
  const all = (flags.long ? model.long : model.bounds).map((bounds) => ({
    name: `${model.name}/all`,
    model,
    rule: null,
    bounds,
  }));
  const without = counterexamplesOf(model).map(({ name, rule, bounds }) => ({
    name: `${model.name}/${name}`,
    model,
    rule,
    bounds,
  }));
  return [...all, ...without];
});
const matches = (search, word) => word === search.name || word === search.model.name;
const unknown = wanted.filter((word) => !searches.some((search) => matches(search, word)));
if (unknown.length > 0) {
  console.error(`no such model or rule: ${unknown.join(', ')}. spec/models.mjs lists them.`);
  process.exit(2);
}

for (const search of searches) {
  if (wanted.length > 0 && !wanted.some((word) => matches(search, word))) continue;
  const directory = mkdtempSync(join(tmpdir(), 'quoll-spec-'));
  const bounds = Object.entries(search.bounds).map((pair) => pair.join('='));
  const title = `${search.name} (${bounds.join(' ')})`;
  try {
    console.log(`ok      ${title}: ${check(search, bounds, directory)}`);
  } catch (error) {
    console.log(`FAILED  ${title}: ${error.message}`);
    process.exitCode = 1;
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** Returns what the search has shown, and throws if that is not the expected result. */
function check({ name, model, rule }, bounds, directory) {
  for (const file of readdirSync(SPEC).filter((one) => one.endsWith('.pml')))
    copyFileSync(join(SPEC, file), join(directory, file));
  const macros = [...bounds, ...(rule === null ? [] : model.off(rule))].map((one) => `-D${one}`);
  const source = `${model.name}.pml`;
  // Spin reports some mistakes in a model and still exits with 0.
  const complaints = run(directory, 'spin', ['-a', ...macros, source]);
  if (/error/i.test(complaints)) throw new Error(complaints);
  const isWriting = flags.write && rule !== null;
  const options = ['SAFETY', 'NOREDUCE', `MEMLIM=${MEMORY_MB}`, ...(isWriting ? ['BFS'] : [])];
  if (flags.long && rule === null) options.push('COLLAPSE');
  // Most counterexamples take less time to find than the optimizer needs.
  const level = rule === null || isWriting ? '-O1' : '-O0';
  run(directory, 'gcc', [level, '-w', ...options.map((one) => `-D${one}`), '-o', 'pan', 'pan.c']);
  const report = run(directory, './pan', ['-n', '-m100000', flags.long ? '-w25' : '-w22']);
  const stored = Number(/(\S+) states, stored/.exec(report)?.[1]);
  const states = `${stored.toLocaleString('en-US')} states`;

  if (!/assertion violated/.test(report)) {
    const isCut = /Search not completed|max search depth too small|MEMLIM/.test(report);
    if (isCut || !/errors: 0/.test(report)) throw new Error(`the search is incomplete\n${report}`);
    if (rule !== null) throw new Error(`no counterexample in ${states}`);
    return `no error in ${states}`;
  }
  const trace = run(directory, 'spin', ['-t', '-T', '-B', ...macros, source]);
  const steps = trace.split('\n').filter((line) => /^[a-z]\w*( \w+)*$/i.test(line));
  if (rule === null) throw new Error(`a property is violated\n${trace}`);
  if (isWriting && steps.length > 0) {
    mkdirSync(join(SPEC, 'counterexamples', model.name), { recursive: true });
    writeFileSync(join(SPEC, 'counterexamples', `${name}.txt`), `${steps.join('\n')}\n`);
  }
  return `a counterexample after ${states}`;
}

function run(cwd, command, args) {
  const { error, status, signal, stdout, stderr } = spawnSync(command, args, {
    cwd,
    encoding: 'utf8',
  });
  if (error?.code === 'ENOENT') throw new Error(`${command} is missing: run sh spec/install.sh`);
  if (error !== undefined) throw error;
  if (status !== 0)
    throw new Error(`${command} ended with ${signal ?? status}\n${stdout}${stderr}`);
  return stdout + stderr;
}
