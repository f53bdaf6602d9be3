// Real processes on slow links, with little CPU time or on slow disks. See README.md.
import './lib/private-network.mjs';
import assert from 'node:assert/strict';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { removeOnSuccess, test } from '../lib/testing.mjs';
import { conditionOf } from './lib/conditions.mjs';
import { measure } from './lib/measure.mjs';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { zookeeper: { type: 'string' }, server: { type: 'string', default: 'quoll' } },
});
const MODES = ['plain', 'tls'];
const DURATIONS = { seconds: 15, outageMs: 4_000, limitMs: 120_000 };
const directory = mkdtempSync(join(tmpdir(), 'quoll-slow-'));
removeOnSuccess(directory);

for (const name of positionals.length > 0 ? positionals : ['bandwidth', 'cpu']) {
  const condition = conditionOf(name);
  const run = (kind, mode) =>
    measure(directory, { kind, hasTls: mode === 'tls', condition, ...DURATIONS });
  const keepsWorking = async (t, mode) => {
    const result = await run(values.server, mode);
    t.diagnostic(JSON.stringify(result));
    // On a busy machine a server may be silent for so long that clients must reconnect.
    assert.equal(result.abandoned, 0, 'writes did not complete');
    assert.equal(result.lostSessions, 0, 'sessions were lost');
    assert.notEqual(result.recoveryMs, null, 'no write succeeded after a partition');
  };
  // ZooKeeper's result is there for comparison, and does not decide the test.
  const compare = async (t, mode) =>
    t.diagnostic(await run('zookeeper-3.10.0', mode).then(JSON.stringify, String));
  test(condition.title, { concurrency: true }, async (t) => {
    const compared = MODES.filter((mode) => values.zookeeper?.split(',').includes(mode));
    await Promise.all([
      ...MODES.map((mode) => t.test(`keeps working, ${mode}`, (s) => keepsWorking(s, mode))),
      ...compared.map((mode) => t.test(`ZooKeeper, ${mode}`, (s) => compare(s, mode))),
    ]);
  });
}
