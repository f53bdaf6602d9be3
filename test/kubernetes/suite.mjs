// Plays the scenarios, several at a time, each in its own Kubernetes namespace. run.mjs starts it.
import assert from 'node:assert/strict';
import { before, describe } from 'node:test';
import { parseArgs } from 'node:util';
import { scratch } from '../deploy/programs.mjs';
import { testWithReport } from '../lib/report.mjs';
import { chosen, removeOnSuccess } from '../lib/testing.mjs';
import { startControlPlane } from './lib/control-plane.mjs';
import { Site } from './lib/site.mjs';
import * as growth from './scenarios/growth.mjs';
import { keys } from './scenarios/keys.mjs';
import * as manifests from './scenarios/manifests.mjs';
import { prometheus } from './scenarios/monitoring.mjs';
import * as otherImages from './scenarios/other-images.mjs';
import * as rollouts from './scenarios/rollouts.mjs';
import * as values from './scenarios/values.mjs';

const SCENARIOS = {
  ...rollouts,
  ...manifests,
  prometheus,
  ...otherImages,
  ...growth,
  ...values,
  keys,
};
const LONG = [
  'scaling',
  'scaleParallel',
  'upgradeOrdered',
  'deletions',
  'withoutApi',
  'shrinking',
  'releasedMajority',
  'ports',
];
/** These change the whole cluster, so they run after the others. */
const LAST = ['admittedIds'];

const options = parseArgs({
  options: {
    only: { type: 'string' },
    long: { type: 'boolean', default: false },
    jobs: { type: 'string', default: '4' },
  },
}).values;
const all = Object.keys(SCENARIOS);
const usual = all.filter((name) => LONG.includes(name) === options.long);
const names = chosen(options.only ?? usual.join(','), all);
assert.equal(process.pid, 1, 'this changes the network; use test/kubernetes/run.mjs');

async function play(name, report) {
  const site = await Site.create(name.toLowerCase(), report);
  try {
    await SCENARIOS[name](site);
  } finally {
    await site.end();
  }
}

function register(name) {
  testWithReport(name, { timeout: 1_800_000 }, (report) => play(name, report));
}

removeOnSuccess(scratch);
describe('on a control plane', () => {
  before(() => startControlPlane());
  describe('side by side', { concurrency: Number(options.jobs) }, () => {
    for (const name of names) if (!LAST.includes(name)) register(name);
  });
  for (const name of names) if (LAST.includes(name)) register(name);
});
