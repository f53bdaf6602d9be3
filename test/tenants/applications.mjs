// Kafka, Dubbo and ClickHouse share three servers with a flooding tenant, through a policy change
// and a leader kill. First run `.ci/run install`.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, NoAuthError } from 'quoll';
import { dubboProperties } from '../interop/dubbo/properties.mjs';
import { projectRoot, scratchDirectory } from '../lib/builds.mjs';
import { outputOf, quoll } from '../lib/commands.mjs';
import { Ensemble } from '../lib/ensemble.mjs';
import { dubboJars, fetchDubbo, fetchKafka, kafkaJars } from '../lib/jars.mjs';
import { assignments, javaCommand, startJavaPeer } from '../lib/java-peer.mjs';
import { Peer } from '../lib/peer.mjs';
import { fourLetterWord, freePort } from '../lib/servers.mjs';
import { removeOnSuccess, step, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';
import { applyPolicy, memberOf } from './policy.mjs';

const NAMES = ['dubbo', 'clickhouse', 'flood', 'kafka'];
const FLOOD_CLIENTS = 50;
const FLOOD_DEPTH = 20;
const MESSAGES = 100;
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

/** Like the other applications, it returns a function that uses it and checks the result. */
async function startKafka(servers) {
  await fetchKafka();
  const own = join(directory, 'kafka');
  mkdirSync(own);
  const jars = `${projectRoot}/test/interop/kafka:${kafkaJars}/*`;
  const peer = await startJavaPeer('KafkaPeer', own, jars, {});
  const address = `127.0.0.1:${await freePort()}`;
  const settings = {
    section: 'Client',
    'broker.id': 1,
    listeners: `PLAINTEXT://${address}`,
    'log.dirs': join(own, 'data'),
    'log.cleaner.enable': false,
    'zookeeper.connect': `${servers.join()}/kafka`,
  };
  await peer.do('start', ...assignments(settings));
  return async (round) => {
    const exchange = { 'bootstrap.servers': address, topic: `topic-${round}`, count: MESSAGES };
    equal(Number(await peer.do('exchange', ...assignments(exchange))), MESSAGES);
  };
}

async function startDubbo([first, ...others]) {
  await fetchDubbo();
  const own = join(directory, 'dubbo');
  mkdirSync(own);
  const sources = ['Greeter', 'DubboPeer'].map((name) =>
    join(projectRoot, `test/interop/dubbo/${name}.java`),
  );
  await outputOf('javac', ['-proc:none', '-d', own, '-cp', `${dubboJars}/*`, ...sources]);
  const java = javaCommand(`${own}:${dubboJars}/*`, {
    ...dubboProperties(own),
    'org.slf4j.simpleLogger.defaultLogLevel': 'error',
  });
  const peer = Peer.start([...java, 'interop.DubboPeer']);
  await peer.do('start', `dubbo:secret@${first}?backup=${others}`, '/dubbo', '/dubbo');
  const greet = () => peer.do('greet', 'tenant');
  await eventually('the consumer finds the provider', () => greet().catch(() => false), 60_000);
  return async () => equal(await greet(), 'hello tenant');
}

/** ClickHouse never resumes a session, so it prefers a server that is not killed. */
async function startClickHouse(servers) {
  const own = join(directory, 'clickhouse');
  mkdirSync(own);
  const nodes = servers.map(
    (one) => `<node><host>127.0.0.1</host><port>${one.split(':')[1]}</port></node>`,
  );
  const config = join(directory, 'clickhouse.xml');
  writeFileSync(
    config,
    `<clickhouse>
      <zookeeper>${nodes.join('')}
        <root>/clickhouse</root>
        <identity>clickhouse:secret</identity>
        <zookeeper_load_balancing>in_order</zookeeper_load_balancing>
      </zookeeper>
      <keeper_map_path_prefix>/maps</keeper_map_path_prefix>
    </clickhouse>`,
  );
  const root = await connect(servers.join(), { auth: credentialsOf('clickhouse') });
  await root.create('/clickhouse');
  await root.close();
  // ClickHouse otherwise asks a cloud metadata service for its availability zone.
  const variables = [`PYTHONPATH=${projectRoot}/.tmp/clickhouse`, 'AWS_EC2_METADATA_DISABLED=true'];
  const program = [join(projectRoot, 'test/clickhouse/peer.py'), own, config];
  const peer = Peer.start(['env', ...variables, 'python3', ...program]);
  const query = (sql) => peer.do('query', sql);
  await query('CREATE DATABASE d');
  await query("CREATE TABLE d.map (k UInt64, v String) ENGINE = KeeperMap('/map') PRIMARY KEY k");
  return async (round) => {
    await query(`INSERT INTO d.map SELECT number, 'v' FROM numbers(${100 * round}, 100)`);
    equal(Number(await query('SELECT count() FROM d.map')), 100 * (round + 1));
  };
}

function credentialsOf(name) {
  return [{ scheme: 'digest', auth: `${name}:secret` }];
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

test('three applications work beside a flooding tenant', { timeout: 600_000 }, async (t) => {
  const ensemble = await Ensemble.create('tenants-applications', { size: 3 });
  await ensemble.startAll();
  const [leader, followers] = [await ensemble.leader(), await ensemble.followers()];
  const servers = [...followers, leader].map((id) => `127.0.0.1:${ensemble.port(id)}`);
  const { dataDirectory } = ensemble.member(followers[0]);
  await apply(dataDirectory, {});
  const uses = await step(t, 'the applications start under the policy', async () => [
    await startKafka(servers),
    await startDubbo(servers),
    await startClickHouse(servers),
  ]);
  let round = 0;
  const useAll = async () => {
    await Promise.all(uses.map((use) => use(round)));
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
