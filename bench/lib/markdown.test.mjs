import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { judge } from './goals.mjs';
import { machineFacts } from './machine.mjs';
import { RESULTS_END, writeMarkdown } from './markdown.mjs';
import { sweepPlot, sweepVerdict } from './sweep.mjs';

const machine = machineFacts(false);

function resultOf(name, quoll) {
  const figures = { samples: { quoll, zookeeper: [100] }, kernel: { quoll: [0.8] }, details: {} };
  return {
    machine,
    servers: ['quoll', 'zookeeper'],
    versions: { quoll: '1', zookeeper: '2' },
    options: { servers: 1, rounds: 1, seconds: 1 },
    rows: [{ case: name, title: name, unit: '/s', goals: [], ...figures }],
  };
}

function publish(page, results) {
  const directory = mkdtempSync(join(tmpdir(), 'quoll-manual-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'page.md'), page);
  for (const result of results) writeMarkdown(join(directory, 'page.md'), result);
  return readFileSync(join(directory, 'page.md'), 'utf8');
}

test('the sweep names slower and failed points, and plots the measured ones', () => {
  const points = { 'reads-100': [100], 'reads-1000': [50], 'reads-10000': [0], 'writes-100': [] };
  const rows = Object.entries(points)
    .flatMap((point) => resultOf(...point).rows)
    .map((row) => ({ ...row, ...judge(row), servers: 1 }));
  expect(sweepVerdict(rows).match(/^- .*/gm)).toEqual([
    '- `reads-1000`, 1 server: slower than ZooKeeper, 0.5×',
    '- `reads-10000`, 1 server: slower than ZooKeeper, 0×',
    '- `writes-100`, 1 server: not compared',
  ]);
  expect(sweepPlot(rows)).toMatch(/class="line a" d="M[\d. ]+L[\d. ]+"/);
  expect(sweepPlot(rows)).not.toMatch(/NaN|Infinity/);
});

test('a page with a section for one server keeps its text', () => {
  const page = `Before\n<!-- results: written by npm run bench -- --markdown -->\n${RESULTS_END}\nAfter`;
  expect(publish(page, [resultOf('reads', [5])])).toMatch(/^Before.*\| reads \| 5\/s.*After$/s);
});
