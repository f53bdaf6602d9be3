// Writes results into a Markdown page. The manual's table and plot combine several runs, so their
// rows are kept in plots/benchmarks.json beside the page, where a run replaces only its own cases.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { casesFor } from './cases.mjs';
import { judge } from './goals.mjs';
import { describeHardware } from './machine.mjs';
import { describeVersions, manualTable, markdownReport, problemsOf } from './report.mjs';
import { sweepPlot, sweepVerdict } from './sweep.mjs';

export const MANUAL_MARKERS = {
  table: '<!-- table: written by npm run bench -- --markdown -->',
  sweep: '<!-- sweep: written by npm run bench -- --sweep --markdown -->',
};
/** Other pages can have a section for each number of servers. */
const RESULTS_MARKERS = {
  1: '<!-- results: written by npm run bench -- --markdown -->',
  3: '<!-- results of three servers: written by npm run bench -- --servers 3 --markdown -->',
};
export const RESULTS_END = '<!-- end of results -->';

const read = (file, fallback) => (existsSync(file) ? readFileSync(file, 'utf8') : fallback);

/** Returns null if the page has no such section. */
function withSection(page, marker, text) {
  const start = marker === undefined ? -1 : page.indexOf(marker);
  const end = page.indexOf(RESULTS_END, start);
  if (start < 0 || end < 0) return null;
  return `${page.slice(0, start)}${marker}\n\n${text.trimEnd()}\n\n${page.slice(end)}`;
}

function withRun(stored, { rows, options, versions, machine }) {
  const { servers, rounds, seconds } = options;
  const setup = `${describeVersions(versions)}. ${describeHardware(machine)}. Samples per load: ${rounds} of ${seconds} s.`;
  const isReplaced = (old) => old.servers === servers && rows.some((row) => row.case === old.case);
  return [
    ...stored.filter((old) => !isReplaced(old)),
    ...rows.map((row) => ({ ...row, details: {}, problems: problemsOf(row), servers, setup })),
  ];
}

function tableSection(rows, setups) {
  const position = (row) => casesFor(row.servers).findIndex(({ name }) => name === row.case);
  const sorted = rows.toSorted((a, b) => a.servers - b.servers || position(a) - position(b));
  return manualTable(sorted, setups);
}

function sweepSection(rows, directory) {
  const points = rows.map((row) => ({ ...row, ...judge(row) }));
  writeFileSync(join(directory, 'sweep.svg'), sweepPlot(points));
  const image = '![Throughput by value size, children and connections](plots/sweep.svg)';
  return `${sweepVerdict(points)}\n\n${image}`;
}

function manualSection(directory, section, result) {
  const file = join(directory, 'benchmarks.json');
  const stored = JSON.parse(read(file, '{}'));
  const rows = withRun(stored[section] ?? [], result);
  mkdirSync(directory, { recursive: true });
  writeFileSync(file, `${JSON.stringify({ ...stored, [section]: rows })}\n`);
  const problems = rows.flatMap((row) => row.problems.map((text) => `- ${text}`));
  const setups = [...new Set(rows.map(({ setup }) => setup))];
  return [
    ...setups.map((setup, i) => (setups.length > 1 ? `Setup ${i + 1}: ${setup}` : setup)),
    section === 'sweep' ? sweepSection(rows, directory) : tableSection(rows, setups),
    problems.join('\n'),
  ].join('\n\n');
}

/** A page with markers keeps the text around them. Any other file is replaced. */
export function writeMarkdown(file, result) {
  const page = read(file, '');
  const section = result.options.sweep ? 'sweep' : 'table';
  const [marker, text] = page.includes(MANUAL_MARKERS[section])
    ? [MANUAL_MARKERS[section], manualSection(join(dirname(file), 'plots'), section, result)]
    : [RESULTS_MARKERS[result.options.servers], markdownReport(result)];
  writeFileSync(file, withSection(page, marker, text) ?? text);
}
