// What stands between the markers of the README and the manual.
import { requireLts } from '../lib/lts.mjs';
import { describeHardware } from '../lib/machine.mjs';
import { sourcesOf, TABLES, tableText } from './tables.mjs';
import { APPLICATIONS_METHOD, TEXTS } from './texts.mjs';

export const PAGES = ['README.md', 'docs/benchmarks.md', 'bench/results.md'];
export const SECTIONS = [...Object.keys(TEXTS), ...Object.keys(TABLES), 'applicationsMethod'];

const distinct = (items) => [...new Set(items)];
const partsIn = (sources) => distinct(sources.map((source) => source.split('/')[0]));

/** The parts behind the README's rows, which every release measures. */
export const README_PARTS = partsIn([TABLES.headline, TABLES.sitesHeadline].flatMap(sourcesOf));

/** Why the results cannot replace the table, or null if they can. */
export function whyNotWritten(table, results) {
  const missing = partsIn(sourcesOf(table)).filter((part) => !(part in results));
  if (missing.length > 0) return `no result for ${missing.join(', ')}`;
  const parts = partsIn(Object.values(table.rows));
  const setups = distinct(parts.map((part) => setupText(results[part])));
  return setups.length > 1 ? `${parts.join(', ')} are from several versions or machines` : null;
}

const setupText = ({ version, machine }) => `Quoll ${version} on ${describeHardware(machine)}`;

function sectionOf(table, results) {
  const result = results[partsIn(sourcesOf(table))[0]];
  const setup = table.namesOnlyVersion ? `Quoll ${result.version}` : setupText(result);
  const note = `${table.note?.(results) ?? ''} Measured with ${setup}.`;
  return `${tableText(table, results)}\n\n${note.trimStart()}`;
}

/** The text of each marker that the results can replace. */
export function sectionsOf(results) {
  for (const [part, { machine }] of Object.entries(results))
    requireLts(machine.node, `the result of ${part} is from`);
  const texts = 'memory' in results ? Object.entries(TEXTS) : [];
  const sections = Object.fromEntries(texts.map(([name, textOf]) => [name, textOf(results)]));
  for (const [name, table] of Object.entries(TABLES)) {
    if (whyNotWritten(table, results) === null) sections[name] = sectionOf(table, results);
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
