// What stands between the markers of the README and the manual.
import { requireLts } from '../lib/lts.mjs';
import { describeHardware } from '../lib/machine.mjs';
import { TIMED_PARTS } from './parts.mjs';
import { PEERS, sourcesOf, TABLES, tableText } from './tables.mjs';
import { APPLICATIONS_METHOD, TEXTS } from './texts.mjs';

export const PAGES = ['README.md', 'docs/benchmarks.md', 'bench/results.md'];
export const SECTIONS = [
  'machine',
  ...Object.keys(TEXTS),
  ...Object.keys(TABLES),
  'applicationsMethod',
];

const partsOf = (table) => sourcesOf(table).map((source) => source.split('/')[0]);

function machineText(results) {
  const setups = TIMED_PARTS.map((name) => {
    const { version, machine } = results[name];
    requireLts(machine.node, `the result of ${name} is from`);
    return `Quoll ${version} and ${PEERS.zookeeper} on ${describeHardware(machine)}`;
  });
  const distinct = [...new Set(setups)];
  if (distinct.length > 1)
    throw new Error(`the results are from several setups; use --fresh:\n${distinct.join('\n')}`);
  return `Measured with ${distinct[0]}. A table that was measured separately says so below it.`;
}

/**
 * The text of each marker that the results can replace. The timed tables share one line about the
 * machine, so they are replaced all together or not at all.
 */
export function sectionsOf(results) {
  const hasTimed = TIMED_PARTS.every((name) => name in results);
  const isReady = (part) => (TIMED_PARTS.includes(part) ? hasTimed : part in results);
  const texts = hasTimed ? Object.entries({ machine: machineText, ...TEXTS }) : [];
  const sections = Object.fromEntries(texts.map(([name, textOf]) => [name, textOf(results)]));
  for (const [name, table] of Object.entries(TABLES)) {
    if (!partsOf(table).every(isReady)) continue;
    sections[name] = `${tableText(table, results)}\n\n${table.note?.(results) ?? ''}`.trimEnd();
  }
  if ('applications' in sections) sections.applicationsMethod = APPLICATIONS_METHOD;
  return sections;
}

/**
 * Replaces what stands between each `<!-- bench:NAME -->` and the next `<!-- /bench -->`, if
 * `sections` has a text for it.
 */
export function fill(page, sections) {
  return page.replace(
    /(<!-- bench:(\w+) -->)[\s\S]*?(<!-- \/bench -->)/g,
    (old, start, name, end) => {
      if (!SECTIONS.includes(name)) throw new Error(`no table is called ${name}`);
      return Object.hasOwn(sections, name) ? `${start}\n\n${sections[name]}\n\n${end}` : old;
    },
  );
}
