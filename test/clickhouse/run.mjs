// ClickHouse on three servers, through a leader kill: node test/clickhouse/run.mjs
// First run `sh test/clickhouse/install.sh`.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ensemble } from '../lib/ensemble.mjs';
import { Peer } from '../lib/peer.mjs';
import { fourLetterWord, projectRoot } from '../lib/servers.mjs';
import { step, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';

const library = join(projectRoot, '.tmp/clickhouse');
const LIMIT_MS = 90_000;
const ROWS = 2_000;
/** One process for each handshake. Compression is refused, and ClickHouse goes on without it. */
const OPTIONS = {
  plain: '',
  xid64: '<use_xid_64>true</use_xid_64><use_compression>true</use_compression>',
  tracing:
    '<use_xid_64>true</use_xid_64>' +
    '<pass_opentelemetry_tracing_context>true</pass_opentelemetry_tracing_context>',
};

class ClickHouse {
  /** The ids that generateSerialID has returned. */
  ids = [];
  transactions = 0;

  /** It prefers the first of `ports`. */
  constructor(name, directory, ports) {
    this.name = name;
    const nodes = ports.map((port) => `<node><host>127.0.0.1</host><port>${port}</port></node>`);
    const config = join(directory, `${name}.xml`);
    // Embedded servers share one UUID, so each needs its own sessions_path.
    writeFileSync(
      config,
      `<clickhouse>
        <zookeeper>${nodes.join('')}${OPTIONS[name]}
          <zookeeper_load_balancing>in_order</zookeeper_load_balancing>
          <sessions_path>/sessions-${name}</sessions_path>
        </zookeeper>
        <keeper_map_path_prefix>/maps</keeper_map_path_prefix>
        <allow_experimental_transactions>1</allow_experimental_transactions>
        <transaction_log><zookeeper_path>/txn-${name}</zookeeper_path></transaction_log>
      </clickhouse>`,
    );
    mkdirSync(join(directory, name));
    const program = [join(import.meta.dirname, 'peer.py'), join(directory, name), config];
    // ClickHouse otherwise asks a cloud metadata service for its availability zone.
    const variables = [`PYTHONPATH=${library}`, 'AWS_EC2_METADATA_DISABLED=true'];
    this.peer = Peer.start(['env', ...variables, 'python3', ...program]);
  }

  query(sql) {
    return this.peer.do('query', sql);
  }

  /** For a statement that may be repeated while the session is being replaced. */
  async retry(sql) {
    let failure;
    const attempt = () =>
      this.query(sql).then(
        (result) => ({ result }),
        (error) => {
          failure = error;
        },
      );
    const done = await eventually(sql, attempt, LIMIT_MS, 200).catch(() => Promise.reject(failure));
    return done.result;
  }

  async count(event) {
    return Number(
      await this.query(`SELECT sum(value) FROM system.events WHERE event = '${event}'`),
    );
  }

  async createTables() {
    if (this.name === 'tracing') await this.query('SET opentelemetry_start_trace_probability = 1');
    await this.query('CREATE DATABASE d');
    await this.query(
      `CREATE TABLE d.map (k UInt64, v String) ENGINE = KeeperMap('/${this.name}') PRIMARY KEY k`,
    );
    await this.query('CREATE TABLE d.log (n UInt64) ENGINE = MergeTree ORDER BY n');
  }

  async insert(from, count) {
    await this.retry(
      `INSERT INTO d.map SELECT number, toString(number) FROM numbers(${from}, ${count})`,
    );
    const ids = await this.retry("SELECT generateSerialID('shared') FROM numbers(5)");
    this.ids.push(...ids.split('\n').map(Number));
  }

  async expectRows(count) {
    const sums = await this.retry('SELECT count(), sum(toUInt64(v)) FROM d.map');
    equal(sums, `${count}\t${(count * (count - 1)) / 2}`);
  }

  /** Commits one row, and rolls another back. */
  async transact() {
    for (const end of ['COMMIT', 'ROLLBACK']) {
      await this.query('BEGIN TRANSACTION');
      await this.query(`INSERT INTO d.log VALUES (${end === 'COMMIT' ? 1 : 100})`);
      await this.query(end);
    }
    equal(await this.query('SELECT sum(n) FROM d.log'), String(++this.transactions));
  }
}

async function run(t, ensemble, processes) {
  const each = (body) => Promise.all(processes.map(body));
  await ensemble.startAll();
  const leader = await ensemble.leader();
  const others = ensemble.ids.filter((id) => id !== leader);
  for (const id of ensemble.ids) {
    const flags = () => fourLetterWord(ensemble.port(id), 'ftfl');
    await eventually('the writes are announced', async () => /check_stat\t1/.test(await flags()));
  }
  // Two lose their server and their session. The third stays with its follower.
  for (const name of Object.keys(OPTIONS)) {
    const ids = name === 'tracing' ? [...others, leader] : [leader, ...others];
    const ports = ids.map((id) => ensemble.port(id));
    processes.push(new ClickHouse(name, ensemble.directory, ports));
  }
  await step(t, 'tables are created', () => each((one) => one.createTables()));

  await step(t, `${ROWS} KeeperMap rows take a handful of requests`, () =>
    each(async (one) => {
      const before = await one.count('ZooKeeperTransactions');
      await one.query(`INSERT INTO d.map SELECT number, toString(number) FROM numbers(${ROWS})`);
      await one.expectRows(ROWS);
      const requests = (await one.count('ZooKeeperTransactions')) - before;
      ok(requests > 0 && requests < 20, `${one.name} sent ${requests} requests`);
      t.diagnostic(`${one.name}: ${requests} requests`);
    }),
  );
  await step(t, 'transactions commit and roll back', () => each((one) => one.transact()));

  await step(t, 'an oversized insert is refused, and the session stays', () =>
    each(async (one) => {
      const sessions = await one.count('ZooKeeperInit');
      const insert = "INSERT INTO d.map SELECT number, repeat('x', 9000) FROM numbers(1e6, 200)";
      await rejects(one.query(insert), /Bad arguments/);
      await one.expectRows(ROWS);
      equal(await one.count('ZooKeeperInit'), sessions);
    }),
  );

  await step(
    t,
    'no row and no serial id is lost or repeated when the leader is killed',
    async () => {
      await each(async (one) => {
        for (let round = 0; round < 10; round++) {
          const inserted = one.insert(ROWS + 50 * round, 50);
          if (round === 3 && one === processes[0]) await ensemble.kill(leader);
          await inserted;
        }
      });
      await each((one) => one.expectRows(ROWS + 500));
      const ids = processes.flatMap((one) => one.ids);
      deepEqual([ids.length, new Set(ids).size], [150, 150]);
      for (const one of processes.slice(0, 2)) ok((await one.count('ZooKeeperInit')) > 1);
    },
  );
  await step(t, 'transactions work under the new leader', () => each((one) => one.transact()));

  await step(t, 'a table is emptied and dropped', () =>
    each(async (one) => {
      await one.query('ALTER TABLE d.map DELETE WHERE k >= 10');
      await one.expectRows(10);
      await one.query('DROP TABLE d.map SYNC');
    }),
  );
  await each((one) => one.peer.end());
}

test('ClickHouse works through a leader kill', { timeout: 900_000 }, async (t) => {
  ok(existsSync(library), 'MISSING clickhouse: get it with: sh test/clickhouse/install.sh');
  const ensemble = await Ensemble.create('clickhouse', { size: 3, settings: { tickTime: 2_000 } });
  const processes = [];
  try {
    await run(t, ensemble, processes);
  } finally {
    for (const { peer } of processes) peer.process.kill('SIGKILL');
    await ensemble.stopAll();
  }
  ensemble.removeFiles();
});
