// Clients that fail on a reply which they have not requested get the right result of every call,
// and stay connected, while their requests are delayed on a follower. zookeeper-async pairs replies
// with requests by position, and aiozk disconnects.
//
// Each program takes SERVER, asks for a timeout of 18 s, creates 20 ephemerals and prints "ready".
// For each line of input it then sends 40 requests at once, alternately a create that must fail and
// a read, and prints how many results were right.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { projectRoot } from '../lib/builds.mjs';
import { launch } from '../lib/commands.mjs';
import { Ensemble } from '../lib/ensemble.mjs';
import { test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';
import { applyPolicy } from '../tenants/policy.mjs';

const DELAY_MS = 7_000;
/** Shorter than the time after which a server with a hung disk disconnects its clients. */
const STALL_MS = 4_000;
const home = join(projectRoot, '.tmp/reply-order');
const COMMANDS = [
  [join(home, 'target/debug/bursts')],
  ['env', `PYTHONPATH=${home}/python`, '/usr/bin/python3', join(import.meta.dirname, 'bursts.py')],
];

function startClient(command, server) {
  const child = launch([...command, server], { stdio: ['pipe', 'pipe', 'inherit'] });
  return { child, lines: createInterface(child.stdout)[Symbol.asyncIterator]() };
}

test('zookeeper-async and aiozk get the right replies', { timeout: 900_000 }, async (t) => {
  const settings = { tickTime: 2_000, maxSessionTimeout: 40_000 };
  const ensemble = await Ensemble.create('reply-order', { size: 3, slowDisks: true, settings });
  t.after(async () => {
    await ensemble.stopAll();
    ensemble.removeFiles();
  });
  await ensemble.startAll();
  const [follower] = await ensemble.followers();
  const countResumes = async () =>
    /^zk_connection_revalidate_count\t(\d+)/m.exec(await ensemble.ask(follower, 'mntr'))[1];
  const resumes = await countResumes();
  const clients = COMMANDS.map((one) => startClient(one, `127.0.0.1:${ensemble.port(follower)}`));
  const printed = () => Promise.all(clients.map(async ({ lines }) => (await lines.next()).value));
  const setLimits = (limits) =>
    applyPolicy(ensemble.member(follower).dataDirectory, [{ name: 'default', ...limits }]);
  const burst = async () => {
    const startedMs = performance.now();
    for (const { child } of clients) child.stdin.write('\n');
    deepEqual(await printed(), ['40 right', '40 right']);
    equal(await countResumes(), resumes, 'a client has reconnected');
    return performance.now() - startedMs;
  };
  deepEqual(await printed(), ['ready', 'ready']);

  await t.test('under a rate limit', async () => {
    await setLimits({ readsPerSecond: 4 });
    ok((await burst()) > DELAY_MS, 'the requests were not delayed');
    await setLimits({});
  });

  await t.test('through a failover', async () => {
    const leader = await ensemble.leader();
    ensemble.signal(leader, 'SIGSTOP');
    await burst();
    await ensemble.kill(leader);
  });

  await t.test('while the disks are stalled', async () => {
    const { disks, ids } = ensemble;
    for (const id of ids) disks.delay(id, STALL_MS);
    const tookMs = burst();
    await eventually('a sync is delayed', () => disks.delayedSyncs(follower) > 0);
    for (const id of ids) disks.delay(id, 0);
    await tookMs;
  });
});
