// Tests deploy/ with local processes. Needs Linux, a build, and sh test/deploy/install.sh.
//   node test/deploy/run.mjs [--only templates,alerts]
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { Report } from '../disk/lib/report.mjs';
import * as chart from './chart.mjs';
import { alerts } from './monitoring.mjs';
import * as otherImages from './other-images.mjs';
import { scratch, stopAll } from './programs.mjs';
import * as scripts from './scripts.mjs';

const parts = { ...scripts, ...otherImages, ...chart, alerts };
const all = Object.keys(parts).join(',');
const { values } = parseArgs({ options: { only: { type: 'string', default: all } } });
const report = new Report();
report.endWithin(600);
for (const name of values.only.split(',')) {
  assert(name in parts, `unknown part "${name}"; use ${all}`);
  await report.part(name, async () => {
    await parts[name]().finally(stopAll);
    report.check('passes', []);
  });
}
const code = report.end();
if (code === 0) rmSync(scratch, { recursive: true });
else console.log(`logs are in ${scratch}`);
process.exit(code);
