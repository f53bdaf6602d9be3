import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Ensemble } from '../../test/lib/ensemble.mjs';
import { casesFor } from './cases.mjs';
import { longestGapMs } from './failover.mjs';
import { parseResult } from './generator.mjs';
import { describeGoal, judge } from './goals.mjs';
import { smallestHeapMib } from './heap.mjs';
import { summarize } from './loopdelay.mjs';
import { busyness } from './machine.mjs';
import { mergeRuns } from './merge.mjs';
import { markdownReport, terminalReport, warningsOf } from './report.mjs';
import { hasGrown, SnapshotWatch } from './snapshots.mjs';
import { leastSquares, median, quantile } from './stats.mjs';
import { untilCompiled } from './warm-up.mjs';

function rowOf(goals, quoll, zookeeper, floors = {}) {
  const samples = { quoll, ...(zookeeper && { zookeeper }) };
  return { title: 'reads', unit: '/s', goals, samples, floors, details: {} };
}

test('a throughput goal is a multiple of the median of the peer', () => {
  const goals = [{ ratioAtLeast: 5 }];
  expect(judge(rowOf(goals, [400, 500, 9], [100, 80, 3])).reached).toBe(true);
  expect(judge(rowOf(goals, [399], [80])).reached).toBe(false);
  expect(judge(rowOf(goals, [400, 500, 9], [100, 80, 3])).ratio).toBe(5);
});

test('without a peer a ratio cannot be judged, but a floor or a fixed figure can', () => {
  expect(judge(rowOf([{ ratioAtLeast: 5 }], [400])).reached).toBe(null);
  const either = [{ ratioAtMost: 0.3 }, { floor: 'echo', times: 1.25 }];
  expect(judge(rowOf(either, [50], null, { echo: [40] })).reached).toBe(true);
  expect(judge(rowOf(either, [51], null, { echo: [40] })).reached).toBe(null);
  expect(judge(rowOf([{ atMost: 300 }], [301])).reached).toBe(false);
});

test('reaching one of two goals is enough, missing both is not', () => {
  const either = [{ ratioAtMost: 0.6 }, { floor: 'append', plus: 100 }];
  expect(judge(rowOf(either, [500], [600], { append: [400] })).reached).toBe(true);
  expect(judge(rowOf(either, [501], [600], { append: [400] })).reached).toBe(false);
  expect(judge(rowOf(either, [360], [600], { append: [10] })).reached).toBe(true);
});

test('a throughput near its floor has reached its goal, whatever the peer does', () => {
  const either = [{ ratioAtLeast: 2 }, { floor: 'echo', share: 0.8 }];
  expect(judge(rowOf(either, [160], [100], { echo: [200] })).reached).toBe(true);
  expect(judge(rowOf(either, [159], [100], { echo: [200] })).reached).toBe(false);
});

test('a tree of another size is shown but not judged', () => {
  const row = { ...rowOf([{ atMost: 300 }], [30]), comparable: false };
  expect(judge(row).reached).toBe(null);
});

test('of three servers the goals are judged, of five they are shown', () => {
  expect(casesFor(3).every(({ comparable }) => comparable)).toBe(true);
  expect(casesFor(5).some(({ comparable }) => comparable)).toBe(false);
  expect(casesFor(5).map(({ name }) => name)).toEqual(casesFor(3).map(({ name }) => name));
});

test('the members of an ensemble know each other, and have no setting of the tests', async () => {
  const ensemble = await Ensemble.create('bench', { size: 2, shortLines: true, isMeasured: true });
  const [first, second] = ensemble.members.values();
  const text = readFileSync(first.configPath, 'utf8');
  ensemble.removeFiles();
  expect(text).toContain(`\nserver.2=127.0.0.1:${second.quorumPort}:${second.electionPort}\n`);
  expect(text).not.toMatch(/superDigest|checkIntervalMs|extendedTypes/);
});

test('a gap is what ends after the fault, even where it began before', () => {
  expect(longestGapMs([0, 90, 100, 150, 170], 120)).toBe(50);
  expect(longestGapMs([0, 90, 100], 120)).toBe(0);
});

test('no reconnect at all is a goal, and one misses it', () => {
  const goals = [{ atMost: 0 }];
  expect(describeGoal(goals[0], '')).toBe('0');
  expect(judge(rowOf(goals, [0, 0, 1])).reached).toBe(true);
  expect(judge(rowOf(goals, [1, 0, 1])).reached).toBe(false);
});

test('goals read as the design writes them', () => {
  expect(describeGoal({ ratioAtLeast: 5 }, '/s')).toBe('5×');
  expect(describeGoal({ floor: 'echo', times: 1.25 }, 'µs')).toBe('1.25 × echo');
  expect(describeGoal({ floor: 'append', plus: 100 }, 'µs')).toBe('append + 100 µs');
  expect(describeGoal({ floor: 'echo', share: 0.8 }, '/s')).toBe('0.8 × echo');
  expect(describeGoal({ atMost: 1000 }, 'ms')).toBe('1,000 ms');
});

test('medians and quantiles do not depend on the order of the samples', () => {
  expect(median([9, 1, 5])).toBe(5);
  expect(median([4, 1])).toBe(2.5);
  expect(median([])).toBe(null);
  expect(quantile([3, 1, 2], 1)).toBe(3);
  expect(quantile([10, 9, 2, 1], 0.5)).toBe(9);
});

test('a line of the generator becomes numbers, anything else is an error', () => {
  const line = 'ops_s=1500 errors=2 p50=92 p90=120 p99=300 p999=900 max=1200 cpu=0.41\n';
  expect(parseResult(line)).toMatchObject({
    opsPerSecond: 1500,
    errors: 2,
    p50Us: 92,
    p999Us: 900,
  });
  expect(() => parseResult('')).toThrow('zkload printed');
});

test('a snapshot that grows or appears is writing, one that is purged is not', () => {
  const before = new Map([['snapshot.1', 10]]);
  expect(hasGrown(before, new Map([['snapshot.1', 11]]))).toBe(true);
  expect(hasGrown(before, new Map([...before, ['snapshot.2', 0]]))).toBe(true);
  expect(hasGrown(before, new Map())).toBe(false);
});

test('the watch makes one window of what grows without a long rest', () => {
  const directory = mkdtempSync(join(tmpdir(), 'quoll-bench-'));
  const watch = new SnapshotWatch(directory);
  writeFileSync(join(directory, 'snapshot.1'), 'a');
  watch.poll();
  writeFileSync(join(directory, 'snapshot.1'), 'ab');
  watch.poll();
  writeFileSync(join(directory, 'log.1'), 'a');
  watch.poll();
  expect(watch.completed).toBe(0);
  const windows = watch.stop();
  rmSync(directory, { recursive: true });
  expect(windows).toHaveLength(1);
  expect(windows[0].toMs).toBeGreaterThan(windows[0].fromMs);
});

test('pings are summed up by their delays', () => {
  const samples = [1, 2, 3, 100].map((delayMs, i) => ({ atMs: i, delayMs }));
  expect(summarize(samples)).toEqual({ pings: 4, p50Ms: 3, p999Ms: 100, maxMs: 100 });
});

test('a busy machine is warned about, an overloaded one refused', () => {
  expect(busyness({ loadAverage: 0.4, cores: 2 })).toBe(null);
  expect(busyness({ loadAverage: 0.5, cores: 2 }).refuse).toBe(false);
  expect(busyness({ loadAverage: 2, cores: 2 }).refuse).toBe(true);
});

test('errors, a wide spread and a busy generator are named', () => {
  const row = rowOf([], [100, 150]);
  row.details.quoll = [{ generatorCores: 0.9, errors: 3 }];
  expect(warningsOf(row).join('\n')).toMatch(/±20 %.*0\.9 cores.*3 requests with errors/s);
});

test('a JVM that compiles during most samples is named', () => {
  const row = rowOf([], [100], [100]);
  row.details.zookeeper = [{ compilerCores: 0.3 }, { compilerCores: 0.2 }, { compilerCores: 0 }];
  expect(warningsOf(row)).toEqual(['reads: zookeeper was still compiling, on 20 % of a core']);
});

test.each([
  ['once the compilers are idle', [1, 0.5, 0.01, 1], 6],
  ['at its limit if they stay busy', [1, 1, 1, 1, 1, 1], 10],
])('a warm-up ends %s', async (_, compiledPerSlice, expectedSeconds) => {
  let workedSeconds = 0;
  let compiledSeconds = 0;
  const work = (seconds) => {
    workedSeconds += seconds;
    compiledSeconds += compiledPerSlice.shift();
  };
  await untilCompiled([], work, 10, () => compiledSeconds);
  expect(workedSeconds).toBe(expectedSeconds);
});

test('the search finds the smallest heap that is enough, or fails', async () => {
  const search = (neededMib) => smallestHeapMib(1_000_000, (mib) => mib >= neededMib);
  expect(await search(410)).toBe(448);
  expect(await search(768)).toBe(768);
  expect(await search(769)).toBe(832);
  await expect(search(2000)).rejects.toThrow('no heap below 2 GiB');
});

test('the reports show figures, ratio, floor, goal and verdict of a row', () => {
  const row = rowOf([{ ratioAtLeast: 2 }], [1000], [400], { echo: [5000] });
  const machine = { at: '2026-11-23T00:00:00Z', cores: 2, cpu: 'x', memoryGiB: 8, kernel: 'Linux' };
  const result = {
    machine: { ...machine, node: 'v20', java: null, loadAverage: 0 },
    options: { rounds: 1, seconds: 1 },
    servers: ['quoll', 'zookeeper'],
    versions: { quoll: '0.1.0', zookeeper: '3.8.0' },
    rows: [row],
  };
  expect(markdownReport(result)).toContain(
    '| reads | 1,000/s | 400/s | 2.5× | echo 5,000/s | 2× | yes |',
  );
  expect(terminalReport(result)).toMatch(/reads\s+1,000\/s\s+400\/s\s+2\.5×/);
});

test('runs are merged by their samples, not by their medians', () => {
  const run = (quoll, echo) => ({
    options: { rounds: quoll.length, seconds: 1 },
    rows: [{ ...rowOf([], quoll), floorSamples: { echo }, floors: { echo: 7 } }],
  });
  const merged = mergeRuns([run([1, 2], [5]), run([9], [6])]);
  expect(merged.options).toEqual({ rounds: 3, seconds: 1, runs: 2 });
  expect(merged.rows[0]).toMatchObject({ samples: { quoll: [1, 2, 9] }, floors: { echo: [5, 6] } });
});

test('least squares find the cost of each amount from the totals', () => {
  const rows = [
    [1, 1, 100_000],
    [1, 200, 26_000],
    [300, 300, 40_000],
    [2, 900, 30_000],
  ];
  const totals = rows.map(([a, b, c]) => 6_000 * a + 4_000 * b + 8.5 * c);
  expect(leastSquares(rows, totals)).toEqual([6_000, 4_000, 8.5].map((x) => expect.closeTo(x)));
});
