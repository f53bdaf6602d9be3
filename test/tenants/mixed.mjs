// `quoll top` and `quoll sessions` during a rolling upgrade from 0.2.0, which cannot answer them.
import { deepEqual, equal, match } from 'node:assert/strict';
import { connect } from 'quoll';
import { buildRelease } from '../lib/builds.mjs';
import { runQuoll } from '../lib/commands.mjs';
import { Ensemble } from '../lib/ensemble.mjs';
import { step, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';

const COMMIT = '2ebbdcff';

test('an upgraded server names the servers that it cannot ask', async (t) => {
  buildRelease(COMMIT);
  const ensemble = await Ensemble.create('tenants-mixed', { size: 3, kind: `released-${COMMIT}` });
  await ensemble.startAll();
  const [leader, [upgraded, old]] = [await ensemble.leader(), await ensemble.followers()];
  const zk = await connect(`127.0.0.1:${ensemble.port(old)}`, { sessionTimeoutMs: 40_000 });
  t.after(async () => {
    await zk.close();
    await ensemble.stopAll();
    ensemble.removeFiles();
  });
  const upgrade = async (id) => {
    await ensemble.kill(id, 'SIGTERM');
    await ensemble.start(id, { kind: 'quoll' });
  };
  const run = (...args) =>
    runQuoll([...args, '--data-dir', ensemble.member(upgraded).dataDirectory]);
  await upgrade(upgraded);
  let id;

  await step(t, 'top and sessions warn, and exit with 1', async () => {
    await eventually('the upgraded server knows the session', async () => {
      [id] = /^0x\w+(?= .*\(unknown\))/m.exec((await run('sessions')).stdout) ?? [];
      return id !== undefined;
    });
    const { code, stdout } = await run('top', '--json');
    deepEqual([code, JSON.parse(stdout).missing], [1, [leader, old].sort().map(String)]);
  });
  await step(t, 'an old leader ends no session', async () => {
    await eventually('the leader refuses', async () => {
      const { code, stderr } = await run('sessions', 'end', id, '--yes');
      equal(code, 1);
      return /a version before 0\.3\.0/.test(stderr);
    });
    await zk.sync('/');
  });
  await step(t, "a new leader ends the session of an old server's client", async () => {
    await upgrade(leader);
    const transfer = () => run('transfer-leadership', String(leader));
    await eventually('an upgraded server leads', async () => (await transfer()).code === 0);
    match((await run('sessions', 'end', id, '--yes')).stdout, /^Ended session/);
  });
});
