// Starts the applications that share an ensemble. Each has `use(round)`, which checks its result.
import { equal } from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'quoll';
import { dubboProperties } from '../interop/dubbo/properties.mjs';
import { projectRoot } from '../lib/builds.mjs';
import { dubboJars, fetchDubbo, fetchKafka, kafkaJars } from '../lib/jars.mjs';
import {
  assignments,
  compileJava,
  compilePeer,
  javaCommand,
  startJavaPeer,
} from '../lib/java-peer.mjs';
import { Peer } from '../lib/peer.mjs';
import { freePort } from '../lib/servers.mjs';
import { eventually } from '../lib/waiting.mjs';

const MESSAGES = 100;

export async function startKafka(directory, servers) {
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
  const run = (command, topic, more) =>
    peer.do(command, ...assignments({ 'bootstrap.servers': address, topic, ...more }));
  const use = async (round) =>
    equal(Number(await run('exchange', `topic-${round}`, { count: MESSAGES })), MESSAGES);
  return { use, run };
}

export async function startDubbo(directory, [first, ...others]) {
  await fetchDubbo();
  const own = join(directory, 'dubbo');
  mkdirSync(own);
  const sources = ['Greeter', 'DubboPeer'].map((name) =>
    join(projectRoot, `test/interop/dubbo/${name}.java`),
  );
  await compileJava(sources, own, `${dubboJars}/*`);
  const java = javaCommand(`${own}:${dubboJars}/*`, {
    ...dubboProperties(own),
    'org.slf4j.simpleLogger.defaultLogLevel': 'error',
  });
  const peer = Peer.start([...java, 'interop.DubboPeer']);
  await peer.do('start', `dubbo:secret@${first}?backup=${others}`, '/dubbo', '/dubbo');
  const greet = () => peer.do('greet', 'tenant');
  await eventually(
    'the consumer finds the provider',
    () => greet().catch(() => false),
    120_000,
    200,
  );
  return { use: async () => equal(await greet(), 'hello tenant') };
}

/** ClickHouse never resumes a session, so it prefers a server that is not killed. */
export async function startClickHouse(directory, servers) {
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
  const use = async (round) => {
    await query(`INSERT INTO d.map SELECT number, 'v' FROM numbers(${100 * round}, 100)`);
    equal(Number(await query('SELECT count() FROM d.map')), 100 * (round + 1));
  };
  return { use, query };
}

export function credentialsOf(name) {
  return [{ scheme: 'digest', auth: `${name}:secret` }];
}

/** Returns a function that runs a command of CuratorPeer.java. */
export async function startCurator(directory, servers) {
  await fetchDubbo();
  const own = join(directory, 'curator');
  mkdirSync(own);
  const jars = `${dubboJars}/*`;
  await compilePeer([join(projectRoot, 'test/tenants/CuratorPeer.java')], own, jars);
  const java = javaCommand(`${own}:${jars}`, {});
  const peer = Peer.start([...java, 'CuratorPeer', join(own, 'log'), servers.join()]);
  return (command, path) => peer.do(command, `path=${path}`);
}
