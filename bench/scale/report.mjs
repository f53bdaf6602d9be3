// Turns the saved results into a Markdown table.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { describeHardware } from '../lib/machine.mjs';
import { RESULTS_END, withSection } from '../lib/markdown.mjs';
import { formatNumber, formatValue } from '../lib/stats.mjs';

export const SERVERS = { quoll: 'Quoll', zookeeper: 'ZooKeeper' };
const MARKER = '<!-- scale: written by npm run bench:scale -- --report --markdown -->';

export const duration = (ms) => (ms >= 1000 ? formatValue(ms / 1000, 's') : formatValue(ms, 'ms'));
const COLUMNS = [
  ['Time', ({ timeMs }) => duration(timeMs)],
  ['Longest wait', ({ waitMs }) => duration(waitMs)],
  ['CPU time', ({ cpuMs }) => duration(cpuMs)],
  ['Peak memory', ({ peakBytes }) => formatValue(peakBytes / 1e6, 'MB')],
  ['Elections', ({ elections }) => formatNumber(elections)],
  ['Expired sessions', ({ expired }) => formatNumber(expired)],
  ['Longest turn', ({ turnMs }) => duration(turnMs)],
  ['Longest GC', ({ gcMs }) => duration(gcMs)],
];

export const line = (cells) => `| ${cells.join(' | ')} |`;

export function describeResult({ figures, failure }) {
  return failure ?? COLUMNS.map(([name, cell]) => `${name}: ${cell(figures)}`).join('; ');
}

export function readResults(file) {
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : [];
  return lines.filter(Boolean).map((text) => JSON.parse(text));
}

const withoutFigures = (reason) => [reason, ...COLUMNS.slice(1).fill('–')];
const rowKey = (title, server) => `${title}, ${server}`;

/** The rows of the table that `page` has, each with its cells, its failure and its setup. */
export function publishedRows(page) {
  const start = page.indexOf(MARKER);
  const section = start < 0 ? '' : page.slice(start, page.indexOf(RESULTS_END, start));
  const lines = section.split('\n');
  const after = (prefix) => lines.find((text) => text.startsWith(prefix))?.slice(prefix.length);
  const rows = new Map();
  let title;
  for (const text of lines.filter((one) => one.startsWith('| '))) {
    const [first, server, ...cells] = text.slice(2, -2).split(' | ');
    title = first || title;
    const key = rowKey(title, server);
    const setup = after(`- Setup ${cells.pop()}: `);
    if (setup !== undefined) rows.set(key, { cells, setup, failure: after(`- ${key}: `) });
  }
  return rows;
}

function rowOf(result) {
  const { figures, failure, machine, version } = result;
  const setup = `Quoll ${version}, commit ${machine.commit} on ${describeHardware(machine)}.`;
  if (figures !== undefined) return { cells: COLUMNS.map(([, cell]) => cell(figures)), setup };
  return { cells: withoutFigures('**failed**'), setup, failure: failure.replace(/\s+/g, ' ') };
}

/** The latest result of each step at this scale, even if an earlier run succeeded. */
export function latestResults(results, scale) {
  const atScale = results.filter((result) => result.scale === scale);
  return [...new Map(atScale.map((one) => [`${one.row} ${one.step} ${one.server}`, one])).values()];
}

/** A step without a result keeps its row of `published`, and the setup that measured that row. */
export function report(plans, results, { rows, servers, scale }, published = new Map()) {
  const headings = ['Work', 'Server', ...COLUMNS.map(([name]) => name), 'Setup'];
  const table = [line(headings), line(headings.map(() => '---'))];
  const latest = latestResults(results, scale);
  const failures = [];
  const setups = [];
  for (const row of rows) {
    for (const [step, { title }] of Object.entries(plans[row](scale).steps)) {
      for (const server of servers) {
        const key = rowKey(title, SERVERS[server]);
        const result = latest.find(
          (one) => one.row === row && one.step === step && one.server === server,
        );
        const shown = result === undefined ? published.get(key) : rowOf(result);
        const { cells = withoutFigures('not measured'), setup, failure } = shown ?? {};
        if (setup !== undefined && !setups.includes(setup)) setups.push(setup);
        const number = setups.indexOf(setup) + 1 || '–';
        table.push(line([server === servers[0] ? title : '', SERVERS[server], ...cells, number]));
        if (failure !== undefined) failures.push(`- ${key}: ${failure}`);
      }
    }
  }
  const notes = [...failures, ...setups.map((setup, i) => `- Setup ${i + 1}: ${setup}`)];
  const parts = [table, notes].filter((lines) => lines.length > 0);
  return parts.map((lines) => lines.join('\n')).join('\n\n');
}

/** Replaces the table's section of the file by `textOf(publishedRows)`, or appends one. */
export function writeReport(file, textOf, marker = MARKER) {
  const page = existsSync(file) ? readFileSync(file, 'utf8') : '';
  const text = textOf(publishedRows(page));
  const appended = `${page}${page === '' ? '' : '\n'}${marker}\n\n${text}\n\n${RESULTS_END}\n`;
  writeFileSync(file, withSection(page, marker, text) ?? appended);
}
