import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { scratchDirectory } from '../../test/lib/builds.mjs';
import { ACTIONS } from '../../test/slow/lib/actions.mjs';
import { combine } from '../../test/slow/lib/records.mjs';
import { SCENARIOS, scenarioOf } from '../../test/slow/lib/scenarios.mjs';
import { UNTIMED } from '../../test/slow/lib/untimed.mjs';
import { ACCEPTED } from './accepted.mjs';
import { differencesOf, isWorse, recordedSteps } from './faults.mjs';
import { PUBLISHED } from './published.mjs';
import { tableOf, verdictOf, withTable } from './report.mjs';
import { complete } from './schedule.mjs';
import { Store } from './store.mjs';

const IDENTITIES = { quoll: 'a', released: 'b', zookeeper: 'c' };
const scenario = scenarioOf('outage-servers-5');
const group = (records) => ({ isFaulty: false, sessionSeconds: 30, ...combine([]), ...records });
const runWith = (...groups) => [{ groups: groups.map(group) }];
const thrice = (value) => [value, value, value];
const nine = (value) => Array(9).fill(value);
const page = (path) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');

let directory;
beforeEach(() => {
  directory = scratchDirectory('store');
});
afterEach(() => rmSync(directory, { recursive: true }));

/** `gaps` has the write gap of each build's successive runs. A run without one fails. */
async function compare(gaps, identities = IDENTITIES) {
  const store = new Store(directory, {}, identities);
  const ran = [];
  const measure = async (_, build) => {
    ran.push(build);
    const writeGapMs = gaps[build]?.shift();
    if (writeGapMs === 'interrupt') throw new Error('interrupted');
    return [writeGapMs ? { steps: runWith({ writeGapMs }) } : { error: new Error('no start') }];
  };
  const builds = Object.keys(identities);
  const verdicts = [];
  const onEnd = (_, missing) =>
    verdicts.push(verdictOf(scenario, store.runsOf(scenario), missing, 'here'));
  const givenUp = await complete({
    scenarios: [scenario],
    builds,
    atOnce: 3,
    store,
    measure,
    onEnd,
  });
  const faults = differencesOf(scenario, store.runsOf(scenario)).filter((one) => one.isFault);
  return { ran, givenUp, verdicts, faults: faults.map(({ build }) => build) };
}

test.each([
  ['expired', [40, 40, 0], [0, 0, 0], true],
  ['expired', [1, 1, 2], [0, 0, 1], false],
  ['readMs', [900, 1_251, 1_400], [900, 950, 1_000], true],
  ['readMs', [900, 1_250, 1_400], [900, 950, 1_000], false],
  ['readMs', [5, 111, 200], [5, 5, 10], true],
  ['readMs', [5, 110, 200], [5, 5, 10], false],
])('%s of %j against %j is worse: %s', (record, ours, theirs, expected) => {
  expect(isWorse(record, ours, theirs)).toBe(expected);
});

test('a result that looks no worse takes three runs of this build, and one of the others', async () => {
  const { ran, faults } = await compare({ quoll: thrice(500), released: [500], zookeeper: [900] });
  expect(ran).toEqual(['quoll', 'released', 'zookeeper', 'quoll', 'quoll']);
  expect(faults).toEqual([]);
});

test('a fault takes nine runs, in turns, of only the two builds that differ', async () => {
  const { ran, faults } = await compare({
    quoll: nine(900),
    released: nine(500),
    zookeeper: [900],
  });
  expect(ran).toHaveLength(19);
  expect(ran.slice(-4)).toEqual(['quoll', 'released', 'quoll', 'released']);
  expect(faults).toEqual(['released']);
});

test.each([
  [[500, 900, 900, 500, 900, 900, 900, 500, 500], ['released']],
  [[500, 500, 900, 900, 900, 500, 500], []],
  [[900, 900, 500, 500, 500], []],
])('the noisy runs %j are repeated while their median is worse: %j', async (gaps, expected) => {
  const runs = { quoll: [...gaps], released: nine(500), zookeeper: [900] };
  const { ran, faults } = await compare(runs);
  expect(ran.filter((build) => build === 'quoll')).toHaveLength(gaps.length);
  expect(faults).toEqual(expected);
});

test('a delay that both builds meet in some runs is no fault, but twice that delay is', async () => {
  const released = [100, 100, 100, 100, 8_000, 100, 8_000, 8_000, 100];
  const faultsAt = async (ms) =>
    (await compare({ quoll: nine(ms), released: [...released], zookeeper: [20_000] })).faults;
  expect(await faultsAt(8_000)).toEqual([]);
  rmSync(directory, { recursive: true });
  mkdirSync(directory);
  expect(await faultsAt(16_000)).toEqual(['released']);
});

test("the backlog is not compared with ZooKeeper's", () => {
  const [bad, good] = [9_000, 2_000].map((ms) => thrice(runWith({ backlogMs: ms })));
  const buildsOf = (others) =>
    differencesOf(scenario, { quoll: bad, ...others }).map(({ build }) => build);
  expect(buildsOf({ released: good, zookeeper: good })).toEqual(['released']);
});

test('an interrupted comparison continues, and a new build reuses the others', async () => {
  await expect(compare({ quoll: [500], released: ['interrupt'] })).rejects.toThrow('interrupted');
  const resumed = await compare({ quoll: [500, 500], released: [500], zookeeper: [500] });
  expect(resumed.ran).toEqual(['released', 'zookeeper', 'quoll', 'quoll']);
  const rebuilt = await compare({ quoll: thrice(500) }, { ...IDENTITIES, quoll: 'new' });
  expect(rebuilt.ran).toEqual(thrice('quoll'));
});

test('a run that fails twice is reported, and not stored', async () => {
  const { givenUp } = await compare({ quoll: [500], released: [500] });
  expect(givenUp).toEqual(['outage-servers-5 on zookeeper']);
  const { ran } = await compare({ quoll: [500, 500], zookeeper: [500] });
  expect(ran).toEqual(['zookeeper', 'quoll', 'quoll']);
});

test.each([
  [{ released: [900] }, /^passed outage-servers-5: here\n$/],
  [{ released: nine(500) }, /^FAULT outage-servers-5: here\n {2}FAULT .* 500 on released\n$/],
  [{}, /^NOT RUN outage-servers-5: here\n {2}NOT RUN outage-servers-5 on released\n$/],
])('beside the runs %j, the verdict is %s', async (gaps, expected) => {
  const { verdicts } = await compare({ quoll: nine(900), zookeeper: [900], ...gaps });
  expect(verdicts).toEqual([expect.stringMatching(expected)]);
});

test('a scenario ends before the next is interrupted, and ends again without a run', async () => {
  const store = new Store(directory, {}, { quoll: 'a' });
  const events = [];
  const measure = async ([one]) => {
    events.push(`run ${one.name}`);
    if (one !== scenario) throw new Error('interrupted');
    return [{ steps: runWith({}) }];
  };
  const onEnd = ({ name }) => events.push(`end ${name}`);
  const scenarios = [scenario, scenarioOf('pause')];
  const start = () => complete({ scenarios, builds: ['quoll'], atOnce: 1, store, measure, onEnd });
  await expect(start()).rejects.toThrow('interrupted');
  expect(events.splice(0)).toEqual(['run outage-servers-5', 'end outage-servers-5', 'run pause']);
  await expect(start()).rejects.toThrow('interrupted');
  expect(events).toEqual(['end outage-servers-5', 'run pause']);
});

test('the published table has the published scenarios', () => {
  const [table] = /<!-- slow:.*<!-- end of slow/s.exec(page('bench/results.md'));
  const titles = [...table.matchAll(/^\| (.*?)( \(no full recovery.*?)? \|/gm)].map(
    (row) => row[1],
  );
  expect(titles.slice(2)).toEqual(PUBLISHED.flatMap(recordedSteps).map(({ title }) => title));
});

test('a stored run outlasts a new title, but not another action or setup', () => {
  const runsOf = (setup, change) => {
    const changed = { ...scenario, steps: [{ ...scenario.steps[0], ...change }] };
    return new Store(directory, setup, IDENTITIES).runsOf(changed).released;
  };
  new Store(directory, { machine: 'a' }, IDENTITIES).add(scenario, 'released', runWith({}));
  expect(runsOf({ machine: 'a' }, { title: 'Another' })).toHaveLength(1);
  expect(runsOf({ machine: 'a' }, { actions: [['cut', 'servers', 5_001]] })).toEqual([]);
  expect(runsOf({ machine: 'b' }, {})).toEqual([]);
});

test.each([
  ['outage-servers-5', { disconnections: 1 }, false],
  ['outage-servers-5', { disconnections: 1, sessionSeconds: 18 }, true],
  ['outage-servers-3', { lostLeaderships: 1, sessionSeconds: 18 }, false],
  ['outage-servers-3', { writeGapMs: 1_500, sessionSeconds: 6 }, true],
  ['outage-servers-3', { writeGapMs: 3_000, sessionSeconds: 6 }, false],
  ['outage-servers-3', { writeGapMs: 1_500, sessionSeconds: 18 }, false],
  ['outage-servers-8', { expired: 1 }, false],
  ['outage-servers-8', { expired: 1, sessionSeconds: 6 }, true],
  ['outage-servers-5', { expired: 1, sessionSeconds: 6 }, false],
  ['leader-cut', { expired: 1, sessionSeconds: 6 }, false],
  ['outage-follower-8', { disconnections: 1 }, false],
  ['outage-clients-8', { disconnections: 1 }, false],
  ['leader-hangs', { readMs: 900 }, true],
  ['follower-hangs', { readMs: 900 }, false],
  ['import', { readMs: 900 }, false],
  ['all-delay', { readMs: 900, sessionSeconds: 6 }, false],
  ['leader-loss', { lostLeaderships: 1, isFaulty: true }, true],
  ['leader-loss', { lostLeaderships: 1 }, false],
  ['leader-loss', { expired: 1, isFaulty: true }, false],
  ['leader-loss', { writeGapMs: 17_000, isFaulty: true }, true],
  ['leader-loss', { writeGapMs: 21_000, isFaulty: true }, false],
  ['leader-loss', { writeGapMs: 17_000 }, false],
  ['all-bandwidth', { readMs: 500 }, true],
  ['all-bandwidth', { readMs: 1_500 }, false],
  ['all-quota', { writeGapMs: 400 }, true],
  ['all-quota', { writeGapMs: 600 }, false],
])('in %s, %j is accepted, but only against ZooKeeper: %s', (name, records, expected) => {
  const twice = (run) => [...run, ...run];
  const isAcceptedAgainst = (build) => {
    const runs = { quoll: [twice(runWith(records))], [build]: [twice(runWith({}))] };
    return differencesOf(scenarioOf(name), runs)[0].accepted !== undefined;
  };
  expect(['zookeeper', 'released'].map(isAcceptedAgainst)).toEqual([expected, false]);
});

test('the manual gives a reason for each accepted difference', () => {
  const [, section] = page('docs/reference/compatibility.md').split('## Accepted differences');
  const titles = [...section.split('\n## ')[0].matchAll(/^\| (.*?) \|/gm)].map((row) => row[1]);
  expect(titles.slice(2)).toEqual(Object.keys(ACCEPTED));
});

test('the table counts all clients, and times those of the healthy servers', () => {
  const faulty = { isFaulty: true, expired: 2, writeGapMs: 20_000 };
  const runs = {
    quoll: [300, 400, 900].map((writeGapMs) => runWith({ expired: 1, writeGapMs }, faulty)),
    zookeeper: [runWith({ writeGapMs: 11_040, unrecovered: 1 })],
  };
  const table = tableOf([{ scenario, runs }], ['Q', 'Z'], 'two cores');
  const row =
    'servers (no full recovery: Z) | 3 / 0 | 0 / 0 | 0 / 0 | 0.40 / 11.0 | 0.00 / 0.00 | 0.00 / 0.00 |';
  expect(withTable(page('bench/results.md'), table)).toContain(row);
});

test('the scenarios have distinct names and known actions', () => {
  expect(new Set(SCENARIOS.map(({ name }) => name)).size).toBe(SCENARIOS.length);
  const all = [...SCENARIOS, ...Object.values(UNTIMED)];
  const actions = all.flatMap(({ steps }) => steps.flatMap((step) => step.actions));
  expect(new Set(actions.map(([name]) => name))).toEqual(new Set(Object.keys(ACTIONS)));
  expect(() => scenarioOf('all-delay+rain')).toThrow('unknown scenario');
});
