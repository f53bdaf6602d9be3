// Runs one part in a process of its own, and collects the figures that it records.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../../test/lib/builds.mjs';
import { launch } from '../../test/lib/commands.mjs';
import { FIGURES_VARIABLE } from '../lib/figures.mjs';
import { PARTS } from './parts.mjs';
import { figuresOf } from './tables.mjs';

/** A part that takes this many times its usual duration hangs. */
const TIME_LIMIT_FACTOR = 4;

function killGroup({ pid }) {
  try {
    process.kill(-pid, 'SIGKILL');
  } catch (error) {
    if (error.code !== 'ESRCH') throw error;
  }
}

const isMeasured = ({ samples }) =>
  Object.values(samples).every((list) => list.length > 0 && list.every(Number.isFinite));

/** The figures by name. Throws unless `text` has a measured value for each of `wanted`. */
export function parseFigures(text, wanted) {
  const recorded = text.split('\n').filter(Boolean).map(JSON.parse);
  const figures = Object.fromEntries(recorded.filter(isMeasured).map((one) => [one.name, one]));
  const missing = wanted.filter((name) => !Object.hasOwn(figures, name));
  if (missing.length > 0) throw new Error(`no result for ${missing.join(', ')}`);
  return figures;
}

/** Scripts exit with 1 after a missed goal too, so only their figures tell whether they worked. */
export async function measure(name, directory, isSmoke) {
  const { command, args, smoke, minutes, env } = PARTS[name];
  const [script, ...options] = command;
  const [logPath, figuresPath] = ['log', 'jsonl'].map((end) => join(directory, `${name}.${end}`));
  for (const path of [logPath, figuresPath]) writeFileSync(path, '');
  const child = launch(
    [process.execPath, join(projectRoot, 'bench', script), ...options, ...(isSmoke ? smoke : args)],
    // In a process group, so that no server of a failed part disturbs the next one.
    { logPath, detached: true, env: { ...process.env, ...env, [FIGURES_VARIABLE]: figuresPath } },
  );
  const stop = () => killGroup(child);
  const timer = setTimeout(stop, TIME_LIMIT_FACTOR * minutes * 60_000);
  process.once('exit', stop);
  await child.ended;
  clearTimeout(timer);
  process.off('exit', stop);
  stop();
  return parseFigures(readFileSync(figuresPath, 'utf8'), figuresOf(name));
}
