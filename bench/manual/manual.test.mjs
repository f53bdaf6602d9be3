import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { LTS } from '../lib/lts.mjs';
import { machineFacts } from '../lib/machine.mjs';
import { parseFigures } from './measure.mjs';
import { fill, PAGES, SECTIONS, sectionsOf } from './pages.mjs';
import { PARTS, TIMED_PARTS } from './parts.mjs';
import { figuresOf, TABLES, tableText } from './tables.mjs';

const read = (path) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');
const published = PAGES.map(read).join('');
const { version } = JSON.parse(read('package.json'));
const machine = { ...machineFacts(false), node: `v${LTS}.0.0` };
const timed = Object.fromEntries(TIMED_PARTS.map((name) => [name, resultOf('other', '', {})]));
timed.memory = resultOf('memory.heap', 'MiB', { zookeeper: [832] });

function resultOf(name, unit, samples) {
  return { version: '1', machine, figures: { [name]: { name, unit, samples } } };
}

test('every row comes from a part, and every part fills a row', () => {
  const sources = Object.values(TABLES).flatMap(({ rows }) => Object.values(rows));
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
    const titles = Object.values(TABLES).flatMap(({ rows }) => Object.keys(rows));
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
    '| Latency of a single write | 1 ms | 1.2 ms (810 to 1,300 µs) |',
    '| Pause in writes when the leader is killed | 54 ms (20 to 170 ms) | 11 s |',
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

test('a row of an application has both systems, and their payload once', () => {
  const sides = Object.keys(TABLES.applications.columns).flatMap((column, i) => [
    [`${column}.quoll`, [i + 1.234]],
    [`${column}.zookeeper`, [10 * i]],
  ]);
  const applications = resultOf('solr', '', Object.fromEntries(sides));
  expect(sectionsOf({ applications }).applications).toContain(
    '| Solr | 1.23 | 2.23 / 10 | 3.23 / 20 | 4.23 / 30 | 5.23 / 40 |\n\nMeasured with Quoll 1 ',
  );
});

test('results of two machines or versions are not mixed', () => {
  for (const change of [{ version: '2' }, { machine: { ...machine, cpu: 'another' } }])
    expect(() => sectionsOf({ ...timed, tls: { ...timed.tls, ...change } })).toThrow(
      'several setups',
    );
});

test('a result from another Node.js than the LTS is not published', () => {
  const tls = { ...timed.tls, machine: { ...machine, node: 'v20.19.0' } };
  expect(() => sectionsOf({ ...timed, tls })).toThrow('the result of tls is from v20.19.0');
});

test('the timed tables are replaced together, and those of a separate part by themselves', () => {
  const counted = { 'archive-requests': { ...timed.tls, version: '0' } };
  const ofSites = ['sitesHeadline', 'roundTrips', 'sites'];
  const separate = [...ofSites, 'requests', 'applications'];
  expect(Object.keys(sectionsOf(timed))).toEqual(
    SECTIONS.filter((name) => !separate.includes(name)),
  );
  expect(Object.keys(sectionsOf({ sites: timed.tls }))).toEqual(ofSites);
  expect(sectionsOf({ loads: timed.loads, ...counted })).toEqual({
    requests: expect.stringMatching(/\n\nCounted with Quoll 0\.$/),
  });
  expect(sectionsOf({ ...timed, ...counted }).machine).toContain('Measured with Quoll 1 ');
});

test('the heap that the run has found stands beside the figures for memory', () => {
  const { headline, size, method } = sectionsOf(timed);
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
