// ClickHouse's largest reads and its replicated tables, on one server with default limits:
// node test/clickhouse/large.mjs. First run `sh test/clickhouse/install.sh`.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '../../dist/client.js';
import { scratchDirectory } from '../lib/builds.mjs';
import { Peer } from '../lib/peer.mjs';
import { freePort, projectRoot, startServer, writeConfig } from '../lib/servers.mjs';
import { removeOnSuccess, step, test } from '../lib/testing.mjs';

const ROWS = Number(process.env.QUOLL_CLICKHOUSE_ROWS ?? 60_000);
/** Each insert is one request, which must fit jute.maxbuffer. */
const ROWS_PER_INSERT = 4_000;

function startClickHouse(directory, port) {
  const config = join(directory, 'clickhouse.xml');
  writeFileSync(
    config,
    `<clickhouse>
      <zookeeper><node><host>127.0.0.1</host><port>${port}</port></node></zookeeper>
      <keeper_map_path_prefix>/maps</keeper_map_path_prefix>
      <interserver_http_host>127.0.0.1</interserver_http_host>
      <interserver_http_port>1</interserver_http_port>
    </clickhouse>`,
  );
  mkdirSync(join(directory, 'clickhouse'));
  const program = [join(import.meta.dirname, 'peer.py'), join(directory, 'clickhouse'), config];
  // ClickHouse otherwise asks a cloud metadata service for its availability zone.
  const variables = [`PYTHONPATH=${projectRoot}/.tmp/clickhouse`, 'AWS_EC2_METADATA_DISABLED=true'];
  return Peer.start(['env', ...variables, 'python3', ...program]);
}

async function joinsManyKeys(query) {
  const keys = (from, count) =>
    `SELECT hex(MD5(toString(number))) AS k FROM numbers(${from}, ${count})`;
  await query("CREATE TABLE d.map (k String, v String) ENGINE = KeeperMap('/m') PRIMARY KEY k");
  for (let from = 0; from < ROWS; from += ROWS_PER_INSERT) {
    await query(`INSERT INTO d.map SELECT k, 'v' FROM (${keys(from, ROWS_PER_INSERT)})`);
  }
  equal(
    await query(`SELECT count() FROM (${keys(0, ROWS)}) a JOIN d.map m ON a.k = m.k`),
    `${ROWS}`,
  );
  equal(await query('SELECT sum(length(v)) FROM d.map'), `${ROWS}`);
}

/** Above the 64 MiB that run at once, and the 128 MiB of unread output. */
async function readsLargeValues(query) {
  await query("CREATE TABLE d.wide (k UInt64, v String) ENGINE = KeeperMap('/w') PRIMARY KEY k");
  await query("INSERT INTO d.wide SELECT 1, repeat('x', 500000)");
  const rows = 'SELECT materialize(toUInt64(1)) AS k FROM numbers(300)';
  const before = await bytesReceived(query);
  equal(
    await query(`SELECT sum(length(v)) FROM (${rows}) a JOIN d.wide w ON a.k = w.k`),
    '150000000',
  );
  ok((await bytesReceived(query)) - before > 150_000_000);
}

async function bytesReceived(query) {
  return Number(
    await query("SELECT value FROM system.events WHERE event = 'ZooKeeperBytesReceived'"),
  );
}

async function managesReplicas(query, zk) {
  const replicas = async () => (await zk.getChildren('/tables/t/replicas')).toSorted();
  for (const name of ['r1', 'r2']) {
    const engine = `ReplicatedMergeTree('/tables/t', '${name}')`;
    await query(`CREATE TABLE d.${name} (n UInt64) ENGINE = ${engine} ORDER BY n`);
  }
  deepEqual(await replicas(), ['r1', 'r2']);
  await query('DETACH TABLE d.r2 PERMANENTLY SYNC');
  await query("SYSTEM DROP REPLICA 'r2' FROM TABLE d.r1");
  deepEqual(await replicas(), ['r1']);
  await query('DROP TABLE d.r1 SYNC');
  equal(await zk.exists('/tables/t'), null);
}

test('ClickHouse on one server', { timeout: 900_000 }, async (t) => {
  const directory = scratchDirectory('clickhouse-large');
  removeOnSuccess(directory);
  const port = await freePort();
  const server = await startServer(
    'quoll',
    writeConfig(directory, port, { forceSync: 'no' }),
    port,
  );
  const peer = startClickHouse(directory, port);
  const query = (sql) => peer.do('query', sql);
  const zk = await connect(`127.0.0.1:${port}`);
  t.after(async () => {
    await zk.close();
    await peer.end();
    await server.stop();
  });
  await query('CREATE DATABASE d');
  await step(t, `joins and scans ${ROWS} KeeperMap rows`, () => joinsManyKeys(query));
  await step(t, 'reads 150 MB in one request', () => readsLargeValues(query));
  await step(t, 'drops a table with more znodes than a recursive delete takes', async () => {
    await query('DROP TABLE d.map SYNC');
    equal(await zk.exists('/maps/m/data'), null);
  });
  await step(t, 'creates and drops replicated tables and replicas', () =>
    managesReplicas(query, zk),
  );
  equal(await query("SELECT value FROM system.events WHERE event = 'ZooKeeperInit'"), '1');
});
