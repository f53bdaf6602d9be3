// A take-over that one voter never joins is cancelled, and ZooKeeper serves its data again.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { connect } from '../../dist/client.js';
import { scratchDirectory } from '../lib/builds.mjs';
import { quoll } from '../lib/commands.mjs';
import { TakeOver } from '../lib/take-over.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';

const directory = scratchDirectory('take-over');
// Up to Java 17, a service without a locale hashes this path with a question mark.
const path = '/café';
const jvm = ['-Xmx128m', '-Dfile.encoding=US-ASCII'];

removeOnSuccess(directory);
test('ZooKeeper resumes after a cancelled take-over, but not after a served one', {
  timeout: 900_000,
}, async () => {
  const site = await TakeOver.create(directory, { jvm });
  const withClient = async (use) => {
    const client = await connect(site.servers(), { connectTimeoutMs: 60_000 });
    return use(client).finally(() => client.close());
  };
  await withClient((client) => client.create(path));
  await site.run('preflight');
  await site.each(({ zooKeeper }) => zooKeeper.stop());

  const started = site.machines.slice(0, 2).map(async (machine) => {
    await site.startQuoll(machine, '--take-over');
    const waits = () => readFileSync(machine.quoll.logPath, 'utf8').includes('unreachable servers');
    await eventually('Quoll waits for the third voter', waits, 60_000);
    const cancelled = quoll(['cancel-take-over', machine.configPath]);
    await assert.rejects(cancelled, { code: 3, stderr: /still running/ });
  });
  await Promise.all(started);
  await site.stop();

  await site.run('cancel-take-over');
  await site.each((machine) => site.startZooKeeper(machine));
  await withClient((client) => client.create(`${path}/after`));

  await site.each((machine) => delete machine.quoll);
  await site.cutOver();
  assert.deepEqual(await withClient((client) => client.getChildren(path)), ['after']);
  await site.stop();
  await site.each(({ configPath }) =>
    assert.rejects(quoll(['cancel-take-over', configPath]), { code: 3, stderr: /may have served/ }),
  );
});
