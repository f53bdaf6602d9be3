// Copies, moves and dumps between ZooKeeper and Quoll, of trees shaped like Kafka's and Dubbo's.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { connect } from '../../dist/client.js';
import { launch, quollBinary } from '../lib/commands.mjs';
import { quoll } from './commands.mjs';

const TOPICS = 250;
const AUTH = '--auth digest:kafka:secret';
const TO_AUTH = '--to-auth digest:kafka:secret';
const ACL = [
  { scheme: 'auth', id: '', perms: 31 },
  { scheme: 'world', id: 'anyone', perms: 1 },
];
const URL = encodeURIComponent(
  'dubbo://10.0.0.1:20880/com.example.Greeter?methods=a,b&side=provider',
);

async function buildTrees(zk) {
  const create = (path, data = '', options = {}) =>
    zk.createRecursive(path, data, { acl: ACL, ...options });
  await create('/kafka/brokers/ids/1', '{"host":"k1","port":9092}', { ephemeral: true });
  const change = '/kafka/config/changes/config_change_';
  await create('/kafka/config/changes');
  for (let i = 0; i < 41; i++) await zk.multi().create(change).delete(change).commit();
  await create(change, gzipSync('change'), { sequential: true });
  await create('/kafka/brokers/topics', null);
  const topics = Array.from({ length: TOPICS }, async (_, topic) => {
    for (let partition = 0; partition < 3; partition++) {
      const path = `/kafka/brokers/topics/t-${topic}/partitions/${partition}/state`;
      await create(path, JSON.stringify({ leader: topic, isr: [partition] }));
    }
  });
  await Promise.all(topics);
  await create(`/dubbo/com.example.Greeter/providers/${URL}`, '10.0.0.1', { ephemeral: true });
  await create(`/dubbo/com.example.Greeter/configurators/${URL}`);
}

async function run(address, line, pattern, expectedCode = 0, input = '') {
  const { code, stdout, stderr } = await quoll(address, `${line} ${AUTH}`, input);
  assert.equal(code, expectedCode, `${line}: ${stdout}${stderr}`);
  assert.match(stdout + stderr, pattern);
}

/** Kills a move once it has started to delete, and continues it. */
async function checkKilledMove(here, there, zk, file) {
  const line = `mv /kafka ${there}/moved --leave-ephemerals ${TO_AUTH}`;
  const watch = await zk.watch('/kafka', { recursive: true });
  const child = launch([
    process.execPath,
    quollBinary,
    ...`${line} ${AUTH} --server ${here}`.split(' '),
  ]);
  const exited = child.ended.then(() => watch.close());
  for await (const { type, path } of watch) {
    if (type === 'deleted' && path.endsWith('/state')) child.kill('SIGKILL');
  }
  await exited;
  await run(here, `${line} --merge`, /^0 znodes created/);
  await run(here, `diff file:${file} ${there}/moved --no-ephemerals`, /^$/);
  await run(here, 'find /kafka', /^\/kafka\n\S+\/brokers\n\S+\/ids\n\S+\/1\n$/);
}

async function checkDirection(here, there, file) {
  const zk = await connect(here);
  try {
    await zk.addAuth('digest', 'kafka:secret');
    await buildTrees(zk);
    await run(here, `dump /kafka ${file}`, /dumped 2008 znodes, of which 1 ephemeral/);
    await run(
      here,
      `cp /kafka ${there}/copy ${TO_AUTH}`,
      /2007 znodes created\n.*1 znode will not be copied, for being ephemeral/s,
    );
    const diff = `diff /kafka ${there}/copy`;
    await run(here, diff, /got no credentials; pass its own with --to-auth/, 2);
    await run(here, `${diff} ${TO_AUTH}`, /^- \/brokers\/ids\/1 \(ephemeral\)\n$/, 1);
    await run(there, 'create -s /copy/config/changes/config_change_ x', /_0000000042\n$/);
    await run(there, 'set /copy/brokers/topics/t-7/partitions/0/state x', /^$/);
    await run(there, `load ${file} /copy`, /other data or ACLs at \S+t-7/, 1);
    await run(
      there,
      `load ${file} /copy --overwrite`,
      /0 znodes created, 1 updated, 2006 unchanged/,
    );
    await run(here, 'mv /dubbo /dubbo2', /ephemeral znodes .* cannot be moved/, 1);
    await run(here, 'mv /dubbo /dubbo2 --leave-ephemerals', /5 znodes created, 2 deleted/);
    await run(here, 'acl -r /dubbo2 --set world:anyone:r,digest:other:pw:cdrwa', /changed 5 ACLs/);
    await run(here, 'cp /dubbo2 /dubbo3', /hides its password hashes/, 1);
    // On ZooKeeper, the ACL denies the writes that would raise the counter of the providers.
    await run(
      here,
      `cp /dubbo2 ${there}/sealed --auth-file ${file}.auth --to-plain --force`,
      /5 znodes created/,
    );
    await run(here, 'txn -', /line 2: cannot check/, 1, 'create /txn\ncheck /txn 3\n');
    await run(
      here,
      'txn - --dry-run',
      /2 operations would succeed/,
      0,
      'create /txn\ncheck /txn 0\n',
    );
    await run(here, 'bench /kafka --seconds 1', /\nread +64 +[1-9]/);
    await checkKilledMove(here, there, zk, file);
  } finally {
    await zk.close();
  }
}

export async function checkEditing([zookeeper, server], directory) {
  const file = join(directory, 'kafka.json');
  writeFileSync(`${file}.auth`, 'digest:other:pw\n');
  await checkDirection(zookeeper.address, server.address, file);
  await checkDirection(server.address, zookeeper.address, file);
}
