import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { machineFacts } from './machine.mjs';
import { MANUAL_MARKERS, RESULTS_END, writeMarkdown } from './manual.mjs';

const machine = machineFacts(false);
const PAGE = `Before\n${MANUAL_MARKERS.table}\n${RESULTS_END}\n${MANUAL_MARKERS.sweep}\n${RESULTS_END}\nAfter\n`;

function resultOf(name, quoll, options) {
  const figures = { samples: { quoll, zookeeper: [100] }, kernel: { quoll: [0.8] }, details: {} };
  return {
    machine,
    servers: ['quoll', 'zookeeper'],
    versions: { quoll: '1', zookeeper: '2' },
    options: { servers: 1, rounds: 1, seconds: 1, ...options },
    rows: [{ case: name, title: name, unit: '/s', goals: [], ...figures }],
  };
}

function publish(page, results) {
  const directory = mkdtempSync(join(tmpdir(), 'quoll-manual-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'page.md'), page);
  for (const result of results) writeMarkdown(join(directory, 'page.md'), result);
  return (name = 'page.md') => readFileSync(join(directory, name), 'utf8');
}

test('a run replaces only its own rows of the table', () => {
  const page = publish(PAGE, [
    resultOf('writes-1x1', [300], { servers: 3 }),
    resultOf('writes-1x1', [1]),
    resultOf('writes-1x1', [100, 300]),
  ])();
  expect(page.match(/^\| \d.*/gm)).toEqual([
    '| 1 | writes-1x1 | 200/s ±50 % | 100/s | 2× | – | – | – | 80 % |',
    '| 3 | writes-1x1 | 300/s | 100/s | 3× | – | – | – | 80 % |',
  ]);
  expect(page).toMatch(/^Before\n.*\nAfter\n$/s);
});

test('each row names its setup if the table has several', () => {
  const results = [resultOf('reads-1x1', [1]), resultOf('writes-1x1', [1], { rounds: 9 })];
  const page = publish(PAGE, results)();
  expect(page).toMatch(/^Setup 2: .*Samples per load: 9 /m);
  expect(page).toMatch(/^\| 1 \| reads-1x1 .*\| 1 \|\n\| 1 \| writes-1x1 .*\| 2 \|$/m);
});

test('the sweep names slower and failed points, and plots the measured ones', () => {
  const points = { 'reads-100': [100], 'reads-1000': [50], 'reads-10000': [0], 'writes-100': [] };
  const results = Object.entries(points).map((point) => resultOf(...point, { sweep: true }));
  const read = publish(PAGE, results);
  expect(read().match(/^- .*/gm)).toEqual([
    '- `reads-1000`, 1 server: slower than ZooKeeper, 0.5×',
    '- `reads-10000`, 1 server: slower than ZooKeeper, 0×',
    '- `writes-100`, 1 server: not compared',
  ]);
  expect(read('plots/sweep.svg')).toMatch(/class="line a" d="M[\d. ]+L[\d. ]+"/);
  expect(read('plots/sweep.svg')).not.toMatch(/NaN|Infinity/);
});

test('a page with a section for one server keeps its text', () => {
  const page = `Before\n<!-- results: written by npm run bench -- --markdown -->\n${RESULTS_END}\nAfter`;
  expect(publish(page, [resultOf('reads', [5])])()).toMatch(/^Before.*\| reads \| 5\/s.*After$/s);
});

test('the manual has both markers, so that a run does not replace the page', () => {
  const manual = readFileSync(new URL('../docs/benchmarks.md', import.meta.url), 'utf8');
  for (const marker of Object.values(MANUAL_MARKERS)) expect(manual).toContain(marker);
});
