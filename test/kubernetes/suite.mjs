// Plays the scenarios, several at a time, each in its own Kubernetes namespace. run.mjs starts it.
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { scratch } from '../deploy/programs.mjs';
import { Report } from '../disk/lib/report.mjs';
import { startControlPlane } from './lib/control-plane.mjs';
import { Site } from './lib/site.mjs';
import { keys } from './scenarios/keys.mjs';
import * as manifests from './scenarios/manifests.mjs';
import { prometheus } from './scenarios/monitoring.mjs';
import * as otherImages from './scenarios/other-images.mjs';
import * as rollouts from './scenarios/rollouts.mjs';
import * as values from './scenarios/values.mjs';

const SCENARIOS = { ...rollouts, ...manifests, prometheus, ...otherImages, ...values, keys };
const LONG = [
  'scaling',
  'scaleParallel',
  'upgradeOrdered',
  'halfUpgraded',
  'deletions',
  'withoutApi',
  'shrinking',
  'ports',
];

const options = parseArgs({
  options: {
    only: { type: 'string' },
    long: { type: 'boolean', default: false },
    jobs: { type: 'string', default: '4' },
  },
}).values;
const all = Object.keys(SCENARIOS);
const queue =
  options.only?.split(',') ?? all.filter((name) => LONG.includes(name) === options.long);
for (const name of queue) assert(name in SCENARIOS, `unknown scenario "${name}"; use ${all}`);
assert.equal(process.pid, 1, 'this changes the network; use test/kubernetes/run.mjs');

const report = new Report();

async function play(name) {
  const site = await Site.create(name.toLowerCase(), report);
  const problem = await SCENARIOS[name](site).then(
    () => null,
    (error) => String(error.stack),
  );
  report.check(`${name}, after ${process.uptime() | 0} s`, [problem]);
  await site.end();
}

report.endWithin(900);
report.progress(`logs stay in ${scratch} after a failure`);
await startControlPlane();
report.progress(`the control plane runs, after ${process.uptime() | 0} s`);
await Promise.all(
  Array.from({ length: Number(options.jobs) }, async () => {
    while (queue.length > 0) await play(queue.shift());
  }),
);
const code = report.end();
if (code === 0) rmSync(scratch, { recursive: true, maxRetries: 5 });
process.exit(code);
