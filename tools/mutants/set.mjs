// Reads a set of `sets/`: its sources, their tests, and its list of harmless mutants.

import { readdirSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';

export const SET_NAMES = readdirSync(new URL('sets', import.meta.url))
  .filter((name) => name.endsWith('.mjs'))
  .map((name) => basename(name, '.mjs'));

export async function readSet(name) {
  const { default: set } = await import(`./sets/${name}.mjs`);
  const entries = set.sources.map((entry) => (typeof entry === 'string' ? { path: entry } : entry));
  const sources = entries.map((entry) => {
    const file = basename(entry.path);
    const isAmbiguous = entries.some((other) => other !== entry && basename(other.path) === file);
    return { label: isAmbiguous ? entry.path : file, dropsCalls: set.dropsCalls, ...entry };
  });
  return { fuzzers: [], ...set, name, sources, harmlessNames: harmlessIn(set.harmless) };
}

/** A paragraph of the list has one or more names, and then the indented reason. */
function harmlessIn(list) {
  const text = readFileSync(list, 'utf8')
    .replaceAll('\r', '')
    .replace(/^#.*\n/gm, '');
  return text.split(/\n{2,}/).flatMap((paragraph) => {
    const lines = paragraph.split('\n').filter((line) => line !== '');
    if (lines.length > 0 && !/^ +\S/.test(lines.at(-1))) {
      throw new Error(`${list} gives no reason for: ${lines.at(-1)}`);
    }
    return lines.filter((line) => !line.startsWith(' '));
  });
}
