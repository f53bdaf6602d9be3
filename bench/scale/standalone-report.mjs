// Turns the saved results of the standalone rows into a Markdown table with one line for each.
import { describeHardware } from '../lib/machine.mjs';
import { formatValue } from '../lib/stats.mjs';
import { duration, latestResults, line } from './report.mjs';

export const STANDALONE_MARKER =
  '<!-- largest sizes: written by npm run bench:scale -- --standalone --report --markdown -->';

function cellOf(result) {
  if (result === undefined) return 'not measured';
  if (result.figures === undefined) return '**failed**';
  return `${duration(result.figures.timeMs)} (${duration(result.figures.waitMs)})`;
}

export function standaloneReport(plans, results, { rows, scale }) {
  const headings = ['Size', 'Fill', 'Snapshot', 'Restart', 'Peak memory'];
  const table = [line(headings), line(headings.map(() => '---'))];
  const latest = latestResults(results, scale).filter(({ row }) => rows.includes(row));
  for (const row of rows) {
    const { title, steps } = plans[row](scale);
    const own = latest.filter((one) => one.row === row);
    const cells = Object.keys(steps).map((step) => cellOf(own.find((one) => one.step === step)));
    const peakBytes = Math.max(0, ...own.map(({ figures }) => figures?.peakBytes ?? 0));
    table.push(line([title, ...cells, peakBytes > 0 ? formatValue(peakBytes / 1e6, 'MB') : '–']));
  }
  const setupOf = ({ version, machine }) =>
    `Measured with Quoll ${version} on ${describeHardware({ ...machine, java: null })}.`;
  return [table.join('\n'), ...new Set(latest.map(setupOf))].join('\n\n');
}
