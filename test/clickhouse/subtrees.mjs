// Undoes the deletion of a replicated table, and moves one out of ZooKeeper, under inserts.
// Needs a build, Java and `sh test/clickhouse/install.sh`.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '../../dist/client.js';
import { scratchDirectory } from '../lib/builds.mjs';
import { end, launch, quoll, quollBinary } from '../lib/commands.mjs';
import { freePort, startServer, writeConfig } from '../lib/servers.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';
import { Inserter, LIMIT_MS, Replica, TABLE } from './replicas.mjs';

const BLOCKS = `${TABLE}/block_numbers/all`;
const ISSUED = 101_000;
/** More than one transaction holds. They sort before the list of the first replica's parts. */
const PADDING = 4_000;

const directory = scratchDirectory('clickhouse-subtrees');
removeOnSuccess(directory);

async function serve(kind, name, settings) {
  const port = await freePort();
  const config = writeConfig(join(directory, name), port, settings);
  const server = await startServer(kind, config, port, { jvmFlags: [] });
  const address = `127.0.0.1:${port}`;
  return {
    server,
    port,
    address,
    config,
    zk: await connect(address, { sessionTimeoutMs: 40_000 }),
  };
}

/** A table that has taken inserts before and after block number 100,000. */
async function startTable(t, name, { port, zk }) {
  const replicas = [];
  for (const id of ['r1', 'r2'])
    replicas.push(await Replica.create(join(directory, name), id, { port }));
  const inserter = new Inserter(replicas);
  t.after(() => inserter.stop());
  inserter.start();
  await inserter.more(5);
  for (let issued = 0; issued < ISSUED; issued += 1_000) {
    const multi = zk.multi();
    for (let i = 0; i < 1_000; i++) multi.create(`${BLOCKS}/x`).delete(`${BLOCKS}/x`);
    await multi.commit();
  }
  await inserter.more(10);
  return { replicas, inserter };
}

async function assertBlocksContinue([replica]) {
  const newest = `SELECT min_block_number FROM system.parts WHERE table = 't' AND level = 0
    ORDER BY modification_time DESC LIMIT 1`;
  assert(Number(await replica.query(newest)) > ISSUED);
}

async function stopAll(replicas, ...services) {
  await Promise.all(replicas.map((replica) => end(replica.child, 'SIGKILL')));
  for (const { zk, server } of services) await zk.close().then(() => server.stop());
}

test('an undo of a deleted table loses no insert, also if it is interrupted', async (t) => {
  const service = await serve('quoll', 'undo', { enforceQuota: true });
  const { zk, address, config } = service;
  const { replicas, inserter } = await startTable(t, 'undo', service);
  const padding = zk.multi().create(`${TABLE}/replicas/r1/padding`);
  for (let i = 0; i < PADDING; i++) padding.create(`${TABLE}/replicas/r1/padding/${i}`);
  await padding.commit();

  await zk.deleteRecursive(TABLE);
  const until = String(zk.lastZxid - 1);
  const undo = ['undo', TABLE, '--from', config, '--until', until, '--server', address, '-q'];
  // A quota stops the first run where the block numbers exist, and the replica has no parts.
  // It is set after the plan, which would refuse it.
  const first = launch([process.execPath, quollBinary, ...undo], {
    stdio: ['pipe', 'ignore', 'pipe'],
  });
  let stderr = '';
  first.stderr.on('data', (text) => {
    stderr += text;
  });
  await eventually('the undo asks', () => stderr.includes('Type "yes"'), LIMIT_MS);
  assert.match(stderr, /restart these clients.*\n {2}session 0x\w+: .*is_active/);
  await zk.setQuota(TABLE, { hardCount: PADDING / 4 });
  first.stdin.end('yes\n');
  await once(first, 'close');
  assert.match(stderr, /stays guarded/);
  await zk.removeQuota(TABLE);
  const { acknowledged, failures } = inserter;
  failures.length = 0;
  await eventually('inserts meet the guard', () => failures.length >= 4, LIMIT_MS);
  assert.match(failures.at(-1), /Operation timeout/);
  assert.equal(inserter.acknowledged, acknowledged);
  await quoll([...undo, '-y']);

  await inserter.more(10);
  // An undo restores no ephemeral znodes, such as those that say which replicas are active.
  await inserter.stop();
  for (const replica of replicas) await replica.query('SYSTEM RESTART REPLICAS');
  inserter.start();
  await inserter.more(10);

  // The inserts go on, so a full undo would find that the table has changed since its plan.
  const padded = `${TABLE}/replicas/r1/padding`;
  await zk.sync();
  const before = ['--from', config, '--until', String(zk.lastZxid), '--server', address];
  await zk.deleteRecursive(padded);
  await quoll(['undo', TABLE, ...before, '--only-missing', '-y', '-q']);
  assert.equal((await zk.getChildren(padded)).length, PADDING);
  await inserter.more(5);
  await inserter.stop();
  await inserter.assertNoneLost();
  await assertBlocksContinue(replicas);
  await stopAll(replicas, service);
});

test('a table moves from ZooKeeper into a chroot of a running Quoll', async (t) => {
  const [source, target] = await Promise.all([serve('zookeeper', 'old'), serve('quoll', 'new')]);
  await target.zk.createRecursive('/tenants/other', 'stays');
  const { replicas, inserter } = await startTable(t, 'move', source);
  const root = '/tenants/clickhouse';
  const logPath = join(directory, 'follow.log');
  const log = () => readFileSync(logPath, 'utf8');
  const args = ['cp', `${source.address}/`, target.address + root, '--follow'];
  const follower = launch([process.execPath, quollBinary, ...args], { logPath });
  await eventually('the copy is complete', () => log().includes('following'), LIMIT_MS);
  await inserter.more(20);
  await eventually('it follows', () => /lag \d+ ms, [1-9]/.test(log()), LIMIT_MS);

  await inserter.stop();
  await Promise.all(replicas.map((replica) => replica.stop()));
  assert.equal((await end(follower)).code, 0, log());
  assert.match(log(), /equals the source/);
  await stopAll([], source);
  await Promise.all(replicas.map((replica) => replica.start({ port: target.port, root })));

  inserter.start();
  await inserter.more(10);
  await inserter.stop();
  await inserter.assertNoneLost();
  await assertBlocksContinue(replicas);
  assert.deepEqual(await target.zk.getChildren('/tenants/other'), []);
  await stopAll(replicas, target);
});
