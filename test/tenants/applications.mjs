// Kafka, Dubbo and ClickHouse share three servers with a flooding tenant, through a policy change
// and a leader kill. First run `.ci/run install`.
import { deepEqual, ok, rejects } from 'node:assert/strict';
import { connect, NoAuthError } from 'quoll';
import { scratchDirectory } from '../lib/builds.mjs';
import { quoll } from '../lib/commands.mjs';
import { Ensemble } from '../lib/ensemble.mjs';
import { fourLetterWord } from '../lib/servers.mjs';
import { removeOnSuccess, step, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';
import { credentialsOf, startClickHouse, startDubbo, startKafka } from './peers.mjs';
import { applyPolicy, memberOf } from './policy.mjs';

const NAMES = ['dubbo', 'clickhouse', 'flood', 'kafka'];
const FLOOD_CLIENTS = 50;
const FLOOD_DEPTH = 20;
const directory = scratchDirectory('tenants-applications');
removeOnSuccess(directory);

/** Kafka sends no credentials. It is known by its address, which all share, so it comes last. */
function apply(dataDirectory, floodLimits) {
  const tenants = NAMES.map((name) => ({
    name,
    members: [name === 'kafka' ? 'ip:127.0.0.1' : memberOf(name)],
    ...(name === 'flood' ? floodLimits : { sessions: 10, watches: 10_000, writesPerSecond: 2_000 }),
  }));
  const paths = NAMES.map((name) => [`/${name}`, { access: { [name]: 'cdrwa' } }]);
  return applyPolicy(dataDirectory, tenants, { '/': { access: {} }, ...Object.fromEntries(paths) });
}

/** Reads, which the client repeats after a lost connection. Returns what has failed so far. */
async function startFlood(t, servers) {
  const options = { auth: credentialsOf('flood'), requestTimeoutMs: Number.POSITIVE_INFINITY };
  const clients = await Promise.all(
    Array.from({ length: FLOOD_CLIENTS }, () => connect(servers.join(), options)),
  );
  t.after(() => Promise.all(clients.map((zk) => zk.close())));
  const failures = [];
  const loop = async (zk) => {
    for (;;) await zk.exists('/flood');
  };
  for (const zk of clients) {
    for (let i = 0; i < FLOOD_DEPTH; i++) loop(zk).catch((error) => failures.push(error.message));
  }
  return failures;
}

test('three applications work beside a flooding tenant', { timeout: 900_000 }, async (t) => {
  const ensemble = await Ensemble.create('tenants-applications', { size: 3 });
  await ensemble.startAll();
  const [leader, followers] = [await ensemble.leader(), await ensemble.followers()];
  const servers = [...followers, leader].map((id) => `127.0.0.1:${ensemble.port(id)}`);
  const { dataDirectory } = ensemble.member(followers[0]);
  await apply(dataDirectory, {});
  const uses = await step(t, 'the applications start under the policy', async () => [
    await startKafka(directory, servers),
    await startDubbo(directory, servers),
    await startClickHouse(directory, servers),
  ]);
  let round = 0;
  const useAll = async () => {
    await Promise.all(uses.map(({ use }) => use(round)));
    round++;
  };
  const sessions = async () => {
    const list = JSON.parse(await quoll(['sessions', '--json', '--data-dir', dataDirectory]));
    return list.sessions;
  };
  await useAll();
  await step(t, 'the fourth tenant reaches none of their data', async () => {
    const zk = await connect(servers.join(), { auth: credentialsOf('flood') });
    for (const name of NAMES.filter((one) => one !== 'flood'))
      await rejects(zk.getChildren(`/${name}`), NoAuthError);
    await zk.close();
  });
  const failures = await startFlood(t, servers);
  t.after(async () => {
    await ensemble.stopAll();
    ensemble.removeFiles();
  });
  const before = await sessions();

  await step(t, 'they work beside an unlimited flood', useAll);
  await step(t, 'they work when the flood gets a limit', async () => {
    await apply(dataDirectory, { readsPerSecond: 200 });
    await useAll();
    const metrics = await fourLetterWord(ensemble.port(followers[0]), 'mntr');
    ok(Number(/^zk_quoll_policy_connections_held\t(\d+)/m.exec(metrics)?.[1]) > 0, metrics);
  });
  await step(t, 'they work through a leader kill', async () => {
    await ensemble.kill(leader);
    await useAll();
    await ensemble.start(leader);
    await useAll();
  });
  await step(t, 'no session has ended, and the flood has seen no error', async () => {
    let now;
    await eventually('every session is connected', async () => {
      now = await sessions().catch(() => []);
      return now.length > 0 && now.every(({ client }) => client !== null);
    });
    const ids = new Set(now.map(({ id }) => id));
    deepEqual(
      before.filter(({ id }) => !ids.has(id)),
      [],
    );
    deepEqual([...new Set(now.map(({ client }) => client.tenant))].sort(), NAMES.toSorted());
    deepEqual(failures, []);
  });
});
