// Patroni: a PostgreSQL primary and a synchronous standby.
import { deepEqual, equal } from 'node:assert/strict';
import { chownSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { outputOf } from '../lib/commands.mjs';
import { freePort } from '../lib/servers.mjs';
import { homeOf, until } from './site.mjs';

const HOME = homeOf('patroni');
const BIN = join(HOME, 'bin');
const PATRONI = 'patroni[zookeeper,psycopg3]==4.1.5';
const LOCK = '/service/test/leader';
/** PostgreSQL refuses to run as root, so root runs it as nobody. */
const USER = process.getuid() === 0 ? { uid: 65_534, gid: 65_534 } : {};

/** Debian's PostgreSQL would start a system service, so conda-forge's is used. */
export async function install() {
  const complete = join(HOME, 'complete');
  if (existsSync(complete) && readFileSync(complete, 'utf8') === PATRONI) return;
  rmSync(HOME, { recursive: true, force: true });
  const packages = ['postgresql=17', 'python=3.12', 'pip'];
  await outputOf('micromamba', [
    'create',
    '-q',
    '-y',
    '-p',
    HOME,
    '-c',
    'conda-forge',
    ...packages,
  ]);
  await outputOf(join(BIN, 'python'), ['-m', 'pip', 'install', '-q', PATRONI]);
  writeFileSync(complete, PATRONI);
}

class Node {
  constructor(site, name, port, restPort) {
    Object.assign(this, { site, name, port, restPort });
    this.pidFile = join(site.directory, name, 'data/postmaster.pid');
    process.once('exit', () => this.#crashPostgres());
  }

  get #config() {
    const [postgres, rest] = [this.port, this.restPort].map((port) => `127.0.0.1:${port}`);
    const timing = { ttl: 20, loop_wait: 2, retry_timeout: 9 };
    return {
      scope: 'test',
      name: this.name,
      zookeeper: { hosts: this.site.servers.split(',') },
      restapi: { listen: rest, connect_address: rest },
      watchdog: { mode: 'off' },
      bootstrap: {
        dcs: { ...timing, synchronous_mode: true, postgresql: { use_pg_rewind: true } },
        initdb: ['data-checksums', 'no-sync', { auth: 'trust' }],
      },
      postgresql: {
        listen: postgres,
        connect_address: postgres,
        bin_dir: BIN,
        data_dir: dirname(this.pidFile),
        authentication: { superuser: { username: 'test' }, replication: { username: 'test' } },
        parameters: { unix_socket_directories: '' },
      },
    };
  }

  start() {
    // JSON is valid YAML.
    const path = this.site.write(`${this.name}/patroni.yml`, JSON.stringify(this.#config));
    const home = dirname(path);
    if (USER.uid !== undefined) chownSync(home, USER.uid, USER.gid);
    const env = { PATH: `${BIN}:/usr/bin:/bin`, HOME: home };
    this.site.start(this.name, [join(BIN, 'patroni'), path], { ...USER, env });
  }

  /** The pid is negative while PostgreSQL recovers in single-user mode. */
  get postgresPid() {
    return Math.abs(Number.parseInt(readFileSync(this.pidFile, 'utf8'), 10));
  }

  /** SIGQUIT ends all of PostgreSQL's processes without a checkpoint. */
  #crashPostgres() {
    if (existsSync(this.pidFile) && this.postgresPid > 0) process.kill(this.postgresPid, 'SIGQUIT');
  }

  /** PostgreSQL outlives a killed Patroni. */
  async crash() {
    await this.site.kill(this.name);
    this.#crashPostgres();
    await until('PostgreSQL has ended', () => !existsSync(this.pidFile));
  }

  async sql(statement) {
    const address = `postgresql://test@127.0.0.1:${this.port}/postgres`;
    return (await outputOf(join(BIN, 'psql'), ['-XAt', '-c', statement, address])).trim();
  }

  async request(path, options) {
    const response = await fetch(`http://127.0.0.1:${this.restPort}/${path}`, options);
    equal(response.status, 200, `${path}: ${await response.text()}`);
    return true;
  }

  becomes(role) {
    return until(`${this.name} is ${role}`, () => this.request(role));
  }
}

export async function test(site) {
  const first = new Node(site, 'first', await freePort(), await freePort());
  const second = new Node(site, 'second', await freePort(), await freePort());
  let rows = 0;
  const insert = async (node) => {
    await node.sql(`INSERT INTO numbers SELECT generate_series(${rows + 1}, ${rows + 100})`);
    rows += 100;
  };
  const hasRows = async (node) =>
    (await node.sql('SELECT count(*), sum(n) FROM numbers')) ===
    `${rows}|${(rows * (rows + 1)) / 2}`;

  await site.step('one node becomes primary, and the other its synchronous standby', async () => {
    first.start();
    await first.becomes('primary');
    second.start();
    await second.becomes('synchronous');
    await first.sql('CREATE TABLE numbers (n int PRIMARY KEY)');
    await insert(first);
    await site.expectLoopback([first.postgresPid, second.postgresPid]);
  });

  await site.step("the primary keeps its role while Quoll's servers are killed", async () => {
    const before = [await site.zk.exists(LOCK), first.postgresPid];
    await site.killEachServer(() => insert(first));
    deepEqual([await site.zk.exists(LOCK), first.postgresPid], before);
  });

  await site.step("the standby is promoted when the primary's session expires", async () => {
    await first.crash();
    await second.becomes('primary');
    equal(await site.read(LOCK), 'second');
    await until('it accepts writes', () => insert(second).then(() => true));
    equal(await hasRows(second), true);
  });

  await site.step('the crashed node returns as standby, and takes over on request', async () => {
    first.start();
    await first.becomes('synchronous');
    const body = JSON.stringify({ leader: 'second', candidate: 'first' });
    await second.request('switchover', { method: 'POST', body });
    await second.becomes('synchronous');
    await insert(first);
    await until('the standby has every row', () => hasRows(second));
  });
  for (const node of [second, first]) await node.crash();
}
