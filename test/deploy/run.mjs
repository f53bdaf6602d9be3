// Tests deploy/ with local processes. Needs Linux, a build, and sh test/deploy/install.sh.
//   node test/deploy/run.mjs [--only templates,alerts]
import { parseArgs } from 'node:util';
import { chosen, removeOnSuccess, test } from '../lib/testing.mjs';
import * as chart from './chart.mjs';
import { alerts, dashboard } from './monitoring.mjs';
import * as otherImages from './other-images.mjs';
import * as privileges from './privileges.mjs';
import { scratch, stopAll } from './programs.mjs';
import * as scripts from './scripts.mjs';
import { signals } from './signals.mjs';

const parts = { ...scripts, ...otherImages, ...chart, alerts, dashboard, signals };
if (process.getuid() === 0) Object.assign(parts, privileges);
else test('privileges', { skip: 'needs root' }, () => {});
const { values } = parseArgs({ options: { only: { type: 'string' } } });
for (const name of chosen(values.only, Object.keys(parts))) {
  test(name, { timeout: 900_000 }, () => parts[name]().finally(stopAll));
}
removeOnSuccess(scratch);
