// Turns the saved results into a Markdown table.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { describeHardware } from '../machine.mjs';
import { RESULTS_END, withSection } from '../markdown.mjs';
import { formatNumber, formatValue } from '../stats.mjs';

export const SERVERS = { quoll: 'Quoll', zookeeper: 'ZooKeeper' };
const MARKER = '<!-- scale: written by npm run bench:scale -- --report --markdown -->';

const duration = (ms) => (ms >= 1000 ? formatValue(ms / 1000, 's') : formatValue(ms, 'ms'));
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

const line = (cells) => `| ${cells.join(' | ')} |`;

export function describeResult({ figures, failure }) {
  return failure ?? COLUMNS.map(([name, cell]) => `${name}: ${cell(figures)}`).join('; ');
}

export function readResults(file) {
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : [];
  return lines.filter(Boolean).map((text) => JSON.parse(text));
}

function cellsOf(result) {
  if (result?.figures !== undefined) return COLUMNS.map(([, cell]) => cell(result.figures));
  return [result === undefined ? 'not measured' : '**failed**', ...COLUMNS.slice(1).fill('–')];
}

/** Shows the latest result of each step at this scale, even if an earlier run succeeded. */
export function report(plans, results, { rows, servers, scale }) {
  const headings = ['Work', 'Server', ...COLUMNS.map(([name]) => name)];
  const table = [line(headings), line(headings.map(() => '---'))];
  const failures = [];
  const machines = new Set();
  for (const row of rows) {
    for (const [step, { title }] of Object.entries(plans[row](scale).steps)) {
      for (const server of servers) {
        const key = Object.entries({ row, step, server, scale });
        const result = results.findLast((one) => key.every(([name, value]) => one[name] === value));
        table.push(line([server === servers[0] ? title : '', SERVERS[server], ...cellsOf(result)]));
        if (result === undefined) continue;
        const { failure, machine } = result;
        machines.add(`Measured at commit ${machine.commit} on ${describeHardware(machine)}.`);
        if (failure !== undefined)
          failures.push(`- ${title}, ${SERVERS[server]}: ${failure.replace(/\s+/g, ' ')}`);
      }
    }
  }
  const parts = [table, failures, [...machines]].filter((lines) => lines.length > 0);
  return parts.map((lines) => lines.join('\n')).join('\n\n');
}

/** Replaces the table's section of the file, or appends one. */
export function writeReport(file, text) {
  const page = existsSync(file) ? readFileSync(file, 'utf8') : '';
  const appended = `${page}${page === '' ? '' : '\n'}${MARKER}\n\n${text}\n\n${RESULTS_END}\n`;
  writeFileSync(file, withSection(page, MARKER, text) ?? appended);
}
