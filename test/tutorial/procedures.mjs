// Follows the manual's procedures on three servers, which have a loopback address each.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { promisify } from 'node:util';
import { connect } from '../../dist/client.js';
import { projectRoot, scratchDirectory } from '../lib/builds.mjs';
import { blocksOf } from '../lib/manual.mjs';
import { fourLetterWord } from '../lib/servers.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';

const NUMBERS = [1, 2, 3];
const CHECKLIST = ['docs/operating/production.md', '2. Configure the servers'];
const [CONFIGURATION] = blocksOf(...CHECKLIST, 'properties');
const CONFIG = '--config /etc/quoll/zoo.cfg';
const DATA = 'var/lib/quoll';

/** Three running servers that the checklist has set up, and `run` for the commands that an operator types. */
async function startSite(t, network, configuration = CONFIGURATION) {
  const directory = scratchDirectory('procedures');
  removeOnSuccess(directory);
  const hosts = NUMBERS.map((n) => `zk${n}`);
  const addresses = NUMBERS.map((n) => `${network}.${n}`);
  const pathOf = (host, name) => join(directory, host, name);
  const program = join(projectRoot, 'dist/quoll.cjs');
  const env = {
    ...process.env,
    SITE: directory,
    NODE: process.execPath,
    PROGRAM: program,
    QUOLL_TEST_HOSTS: JSON.stringify(
      Object.fromEntries(hosts.map((host, i) => [host, addresses[i]])),
    ),
    NODE_OPTIONS: `--import=${new URL('../lib/faults/resolve.mjs', import.meta.url)}`,
  };
  const machines = readFileSync(new URL('machines.sh', import.meta.url), 'utf8');

  const adapted = (text) =>
    text.replace(/\/(etc|var)\//g, '/proc/self/cwd$&').replaceAll('/mnt/', `${directory}/mnt/`);

  async function run(commands) {
    const script = `set -e\n${machines}\n${adapted(commands)}`;
    return (await promisify(execFile)('bash', ['-c', script], { cwd: directory, env })).stdout;
  }

  const everywhere = (command) => run(`for n in 1 2 3; do ssh zk$n ${command}; done`);
  const isHealthy = () => run(`ssh zk1 quoll status ${CONFIG}`).then(Boolean, () => false);
  async function start() {
    await everywhere('systemctl start quoll');
    await everywhere(`quoll wait ${CONFIG} --timeout 90`);
    await eventually('the ensemble is healthy', isHealthy, 60_000, 500);
  }

  for (const host of hosts) mkdirSync(join(directory, host));
  // The package would create these.
  await everywhere(`install -d -o quoll /etc/quoll /${DATA}`);
  // The machines would share these ports. Some editors save a file without a final newline.
  const shared = /^(admin\.|metricsProvider\.|quorumListenOnAllIPs).*\n/gm;
  const text = `${configuration.replace(shared, '')}admin.enableServer=false`;
  writeFileSync(join(directory, 'zoo.cfg'), adapted(text));
  const [restart] = blocksOf('docs/operating/upgrade.md', 'Rolling restart');
  writeFileSync(join(directory, 'restart.sh'), adapted(restart));
  await run(blocksOf(...CHECKLIST)[0]);
  t.after(() => run('for n in 1 2 3; do ssh zk$n systemctl stop quoll || true; done'));
  await start();
  return { hosts, addresses, pathOf, run, everywhere, start };
}

async function clientOf(t, { addresses, pathOf }) {
  const [ca, own] = ['ca', 'client-admin'].map((name) =>
    readFileSync(pathOf('quoll-certs', `${name}.pem`)),
  );
  const zk = await connect(`${addresses[0]}:2281`, {
    tls: { ca, cert: own, key: own, serverName: 'zk1' },
    sessionTimeoutMs: 40_000,
  });
  t.after(() => zk.close());
  await zk.create('/kept', 'before');
  await zk.create('/held', '', { mode: 'ephemeral' });
  return zk;
}

/** The fingerprint of the certificate on a server's TLS port. */
async function servedFingerprint(host, store) {
  const socket = connectTls({
    host,
    port: 2281,
    key: store,
    cert: store,
    rejectUnauthorized: false,
  });
  await once(socket, 'secureConnect');
  const { fingerprint256 } = socket.getPeerCertificate();
  socket.destroy();
  return fingerprint256;
}

async function renewCertificates(site) {
  const storeOf = (n) => readFileSync(site.pathOf('quoll-certs', `server-${n}.pem`), 'utf8');
  const before = NUMBERS.map(storeOf);
  await site.run(blocksOf('docs/operating/security.md', 'Renew certificates').join('\n'));
  for (const [i, address] of site.addresses.entries()) {
    const store = storeOf(i + 1);
    ok(store !== before[i], `server-${i + 1}.pem is unchanged`);
    const { fingerprint256 } = new X509Certificate(store);
    const isServed = async () => (await servedFingerprint(address, store)) === fingerprint256;
    await eventually(`${address} has its new certificate`, isServed, 20_000, 500);
  }
  await site.run('ssh zk2 systemctl restart quoll');
}

test('"Set up TLS" leads to the TLS settings of the checklist', { timeout: 900_000 }, async (t) => {
  const plaintext = CONFIGURATION.replace(/^ssl.*\n/gm, '')
    .replace('secureClientPort=2281', 'clientPort=2181')
    .replace(/(zk\d)(.*);;2281/g, '$1$2;$1:2181');
  const site = await startSite(t, '127.9.1', plaintext);
  await site.run('rm -r quoll-certs');
  await site.everywhere('rm /etc/quoll/{ca,server}.pem');
  await site.run('quoll create /kept before --server zk1:2181');
  const steps = blocksOf('docs/operating/security.md', 'Set up TLS');
  equal(steps.length, 5);
  // After the last restart, the leader removes the client addresses, which causes an election.
  const checks = `
    retry() { for attempt in $(seq 60); do "$@" && return; sleep 0.5; done; "$@"; }
    has_no_addresses() {
      lines=$(quoll get /zookeeper/config --server zk1:2281) && [[ $lines != *:2181* ]]
    }
    retry has_no_addresses
    retry quoll status --server zk1:2281
    quoll get /kept --server zk3:2281`;
  match(await site.run([...steps, checks].join('\n')), /before\s*$/);
  for (const [i, host] of site.hosts.entries()) {
    const reply = await fourLetterWord(2181, 'srvr', site.addresses[i]).catch(() => '');
    ok(!reply, `${host} has a plaintext port`);
    const text = readFileSync(site.pathOf(host, 'etc/quoll/zoo.cfg'), 'utf8');
    const tlsLines = (all) => all.match(/^(ssl|portUnification).*/gm).sort();
    deepEqual(tlsLines(text.replaceAll('/proc/self/cwd', '')), tlsLines(CONFIGURATION));
  }
});

test('"Renew certificates" replaces those that are served', { timeout: 900_000 }, async (t) => {
  await renewCertificates(await startSite(t, '127.9.3'));
});

test('"Renumber the servers" keeps the data and the sessions', { timeout: 900_000 }, async (t) => {
  const site = await startSite(t, '127.9.2');
  const zk = await clientOf(t, site);
  await site.everywhere('systemctl stop quoll');
  const printed = await site.everywhere(`quoll recover /${DATA} --into new`);
  const positions = [...printed.matchAll(/configuration (\d+), ballot (\d+)\.(\d+), slot (\d+)/g)];
  equal(positions.length, 3);
  const ranks = positions.map(([, ...parts]) => parts.map((part) => part.padStart(9, '0')).join());
  const chosen = site.hosts[ranks.indexOf(ranks.toSorted().at(-1))];
  for (const host of site.hosts)
    renameSync(site.pathOf(host, `${DATA}/quoll`), site.pathOf(host, 'old'));
  // One id stays in use, but on another machine.
  const ids = [12, 3, 11];
  cpSync(site.pathOf(chosen, 'new/quoll'), site.pathOf(site.hosts[1], `${DATA}/quoll`), {
    recursive: true,
  });
  for (const [i, host] of site.hosts.entries()) {
    const file = site.pathOf(host, 'etc/quoll/zoo.cfg');
    const text = readFileSync(file, 'utf8').replace(/(?<=^server\.)\d/gm, (n) => ids[n - 1]);
    writeFileSync(file, text);
    writeFileSync(site.pathOf(host, `${DATA}/myid`), `${ids[i]}\n`);
  }
  await site.start();

  await eventually('the client is connected', () => zk.state === 'connected');
  await zk.setData('/kept', 'after', { version: 0 });
  equal((await zk.exists('/held')).ephemeralOwner, zk.sessionId);
  const voters = async () => {
    const text = await site.run(`ssh zk1 quoll get /zookeeper/config ${CONFIG}`);
    return [...text.matchAll(/^server\.(\d+)=.*participant/gm)].map(([, id]) => Number(id));
  };
  await eventually('all servers vote', async () => (await voters()).length === 3, 60_000, 500);
  deepEqual(await voters(), [3, 11, 12]);
});
