import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { LTS } from '../lib/lts.mjs';
import { machineFacts } from '../lib/machine.mjs';
import { parseFigures } from './measure.mjs';
import { fill, PAGES, README_PARTS, SECTIONS, sectionsOf } from './pages.mjs';
import { PARTS } from './parts.mjs';
import { figuresOf, sourcesOf, TABLES, tableText } from './tables.mjs';

const read = (path) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');
const published = PAGES.map(read).join('');
/** A table whose figures are outdated has only its markers, until it is measured again. */
const publishedTables = [...published.matchAll(/<!-- bench:(\w+) -->(.*?)<!-- \/bench -->/gs)]
  .map(([, name, text]) => ({ name, text }))
  .filter(({ name, text }) => name in TABLES && !text.includes('has no current figures'));
const { version } = JSON.parse(read('package.json'));
const machine = { ...machineFacts(false), node: `v${LTS}.0.0` };
const all = Object.fromEntries(Object.keys(PARTS).map((name) => [name, resultOf('other', '', {})]));
all.memory = resultOf('memory.heap', 'MiB', { zookeeper: [832] });

function resultOf(name, unit, samples) {
  return { version: '1', machine, figures: { [name]: { name, unit, samples } } };
}

test('every row comes from a part, and every part fills a row', () => {
  const sources = Object.values(TABLES).flatMap(sourcesOf);
  const parts = new Set(sources.map((source) => source.split('/')[0]));
  expect([...parts].sort()).toEqual(Object.keys(PARTS).sort());
  expect(figuresOf('failover')).toEqual(['leader-killed', 'leader-hangs']);
});

test('the pages have a marker for every section', () => {
  const named = [...published.matchAll(/<!-- bench:(\w+) -->/g)].map(([, name]) => name);
  expect(new Set(named)).toEqual(new Set(SECTIONS));
});

// Until a new version is measured, the pages keep the tables of the version before it.
test.runIf(published.includes(`Measured with Quoll ${version} `))(
  'the pages have every row (npm run bench:manual)',
  () => {
    const titles = publishedTables.flatMap(({ name }) => Object.keys(TABLES[name].rows));
    expect(titles.filter((title) => !published.includes(`\n| ${title} | `))).toEqual([]);
  },
);

test("the README's rows are all from three servers", () => {
  for (const source of Object.values(TABLES.headline.rows))
    expect(PARTS[source.split('/')[0]].command.join(' ')).toContain(' --servers 3 ');
});

test('a table has the medians, wide ranges and ratios of the measured rows', () => {
  const results = {
    loads: resultOf('reads-64x16', '/s', {
      quoll: [100_444, 200_444, 300_444],
      zookeeper: [90_000, 100_000, 110_000],
    }),
    ensemble: resultOf('writes-1x1', 'µs', { quoll: [999.7], zookeeper: [810, 1_234, 1_300] }),
    failover: resultOf('leader-killed', 'ms', { quoll: [20.4, 53.8, 171], zookeeper: [11_029] }),
  };
  const rowsOf = (table) => tableText(table, results).split('\n').slice(2);
  expect(rowsOf(TABLES.standalone)).toEqual([
    '| Reads, 64 × 16 | 200,000/s (100,000 to 300,000/s) | 100,000/s | 2× |',
  ]);
  expect(rowsOf(TABLES.headline)).toEqual([
    '| Latency of a single write | 1 ms | 1.2 ms (810 to 1,300 µs) | 0.81× |',
    '| Pause in writes when the leader is killed | 54 ms (20 to 170 ms) | 11 s | 0.005× |',
  ]);
});

test('a cell of round trips has both systems', () => {
  const sides = Object.keys(TABLES.roundTrips.columns).flatMap((place, i) => [
    [`${place}.quoll`, [i + 0.02]],
    [`${place}.zookeeper`, [1, 2.06, 9]],
  ]);
  const sites = resultOf('write', 'round trips', Object.fromEntries(sides));
  expect(tableText(TABLES.roundTrips, { sites })).toContain('| Write | 0.0 / 2.1 | 1.0 / 2.1 |');
});

const applications = resultOf('solr', '', {
  'payload.quoll': [1.234],
  'payload.zookeeper': [1.234],
  'cpu.quoll': [31, 30, 34],
  'cpu.zookeeper': [40],
  'p99.quoll': [5, 19, 6],
  'p99.zookeeper': [7],
});
const bytes = resultOf('solr', '', { 'written.quoll': [2.345], 'written.zookeeper': [1.2] });

test('a row of an application has the medians of both systems, and their payload once', () => {
  const text = sectionsOf({ applications, 'application-bytes': bytes }).applications;
  expect(text).toContain('| Solr | 1.23 | 31 / 40 | 6 (5 to 19) / 7 | 2.35 / 1.2 |\n\n');
  expect(text).toContain('Measured with Quoll 1 ');
});

test("the applications' table and method are written together, and need both parts", () => {
  expect(sectionsOf({ applications })).toEqual({});
  expect(sectionsOf({ 'application-bytes': bytes })).toEqual({});
  expect(sectionsOf({ applications, 'application-bytes': { ...bytes, version: '0' } })).toEqual({
    applications: expect.stringContaining('counted with Quoll 0 '),
    applicationsMethod: expect.stringContaining('whole intervals'),
  });
});

test('the rows of one server, with and without TLS or SHA, come from one run', () => {
  const parts = sourcesOf(TABLES.standalone).map((source) => source.split('/')[0]);
  expect(new Set(parts).size).toBe(1);
});

test.each([true, false])('the table says if the CPU lacks SHA instructions: %s', (hasShaNi) => {
  const loads = { ...all.loads, machine: { ...machine, hasShaNi } };
  expect(sectionsOf({ ...all, loads }).standalone.includes('has no SHA')).toBe(!hasShaNi);
});

test('results of two machines or versions are not mixed in one table', () => {
  for (const change of [{ version: '2' }, { machine: { ...machine, cpu: 'another' } }]) {
    const written = sectionsOf({ ...all, bursts: { ...all.bursts, ...change } });
    expect(SECTIONS.filter((name) => !(name in written))).toEqual(['bursts']);
  }
});

test('a result from another Node.js than the LTS is not published', () => {
  const bursts = { ...all.bursts, machine: { ...machine, node: 'v20.19.0' } };
  expect(() => sectionsOf({ ...all, bursts })).toThrow('the result of bursts is from v20.19.0');
});

test("the README's parts replace its tables, and leave those of other parts", () => {
  const results = Object.fromEntries(README_PARTS.map((name) => [name, all[name]]));
  expect(Object.keys(sectionsOf(results)).join(' ')).toBe(
    'notation method headline ensemble everyday sitesHeadline roundTrips sites',
  );
});

test('each table names the version of its own results', () => {
  const sections = sectionsOf({ ...all, 'archive-requests': { ...all.bursts, version: '0' } });
  for (const name of Object.keys(TABLES))
    expect(sections[name]).toMatch(name === 'requests' ? /with Quoll 0\.$/ : /with Quoll 1[ .]/);
});

test('each published table names its version', () => {
  const unnamed = publishedTables.filter(({ text }) => !/with Quoll \d/.test(text));
  expect(unnamed.map(({ name }) => name)).toEqual([]);
});

test('the heap that the run has found stands beside the figures for memory', () => {
  const { headline, size, method } = sectionsOf(all);
  for (const text of [headline, size]) expect(text).toContain('(832 MiB)');
  expect(method).toContain('-Xmx832m');
});

test('a page keeps the text around its markers, and the sections without a result', () => {
  const page = (text, name = 'overhead') =>
    `Before\n<!-- bench:${name} -->\n\n${text}\n\n<!-- /bench -->\nAfter`;
  expect(fill(page('old'), { overhead: '$1.00' })).toBe(page('$1.00'));
  expect(fill(page('old'), {})).toBe(page('old'));
  expect(() => fill(page('old', 'a'), {})).toThrow('no table is called a');
});

test.each([[[]], [[null]]])('a part whose figure has the samples %j has failed', (zookeeper) => {
  const line = JSON.stringify({ name: 'a', unit: '', samples: { quoll: [1], zookeeper } });
  expect(() => parseFigures(`${line}\n`, ['a'])).toThrow('no result for a');
});
