// The manual's procedures for a running ensemble, on the machines that production.mjs has set up.
// Each begins where the one before has ended. Their commands come from the pages.
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '../../dist/client.js';
import { buildRelease, projectRoot } from '../lib/builds.mjs';
import { blocksOf, commandOf } from '../lib/manual.mjs';
import { buildPackages } from '../lib/packages.mjs';
import { onServer, onWorkstation, SERVERS, workDirectory } from './machines.mjs';
import { podman, scratch, until } from './podman.mjs';

const [BACKUP, RECOVERY, SECURITY, UNDO, UPGRADE] = [
  'backup',
  'recovery',
  'security',
  'undo',
  'upgrade',
].map((name) => `docs/operating/${name}.md`);
const RECOVERY_REFERENCE = 'docs/reference/recovery.md';
const FILE = '/etc/quoll/zoo.cfg';
export const CONFIG = `--config ${FILE}`;
const hosts = Object.keys(SERVERS);

export const logOf = (host) => onServer(host, 'journalctl --sync; journalctl -u quoll -o cat');
const everywhere = (script) => Promise.all(hosts.map((host) => onServer(host, script)));
const storeOf = (name) => readFileSync(join(workDirectory(), 'quoll-certs', `${name}.pem`));
const rollingRestart = () => onWorkstation(blocksOf(UPGRADE, 'Rolling restart')[0]);
const moveDataAway = () => everywhere(commandOf(BACKUP, /^mv /));

/** Returns the output of `quoll status`, once it succeeds and matches. */
export async function healthy(expected = /^healthy/m) {
  let last;
  const check = async () => {
    last = await onServer('zk1', `quoll status ${CONFIG}`).catch((error) => error);
    return typeof last === 'string' && expected.test(last) && last;
  };
  return until('the ensemble is healthy', check).catch(() => assert.fail(last));
}

/** In the shell of the production page, which has the super user's certificate. */
function asAdmin(script) {
  const variables = commandOf('docs/operating/production.md', /^export QUOLL_TLS_CA/);
  return onWorkstation(`set -o pipefail\n${variables}\n${script}`);
}

/** The standard error of a command that must fail. */
const errorOf = (script) =>
  onServer('zk1', script).then(
    () => assert.fail(`${script} succeeds`),
    ({ stderr }) => stderr,
  );

async function asApp(host, work) {
  const store = storeOf('client-app');
  const tls = { ca: storeOf('ca'), cert: store, key: store, serverName: host };
  const timeouts = { sessionTimeoutMs: 40_000, connectTimeoutMs: 120_000 };
  const zk = await connect(`${SERVERS[host]}:2281`, { tls, ...timeouts });
  try {
    return await work(zk);
  } finally {
    await zk.close();
  }
}

const write = (value) => asApp('zk2', (zk) => zk.setData('/app', value));

async function assertValue(value) {
  for (const host of hosts) {
    const { data } = await asApp(host, (zk) => zk.sync('/').then(() => zk.getData('/app')));
    assert.equal(Buffer.from(data).toString(), value, host);
  }
}

async function start() {
  await everywhere('systemctl start quoll');
  await healthy();
}

async function assertArchiveWorks() {
  await healthy(/^archive: up to date/m);
  const verify = () => onServer('zk1', `quoll archive verify ${CONFIG}`).catch(() => false);
  await until('the archive verifies', verify);
}

async function loseDisk() {
  await onServer('zk3', 'systemctl stop quoll; rm -r /var/lib/quoll; mkdir /var/lib/quoll');
}

/** Installs `deb`, which was built from `project`, and restarts the servers one at a time. */
async function changeVersion(project, deb, command) {
  for (const host of hosts) await podman('cp', deb, `${host}:quoll.deb`);
  await everywhere(commandOf(UPGRADE, command));
  await rollingRestart();
  const { version } = JSON.parse(readFileSync(join(project, 'package.json'), 'utf8'));
  await healthy(new RegExp(`(Quoll ${version}.*){3}`, 's'));
}

export const procedures = {
  async 'a renewal reaches the servers and the application'() {
    const names = ['server-1', 'server-2', 'server-3', 'client-admin', 'client-app'];
    const fingerprints = () => names.map((name) => new X509Certificate(storeOf(name)).fingerprint);
    const before = fingerprints();
    const output = await onWorkstation(`exec 2>&1\n${blocksOf(SECURITY, 'Renew certificates')[0]}`);
    assert.doesNotMatch(output, /not renewed/);
    const after = fingerprints();
    assert.equal(new Set([...before, ...after]).size, 2 * names.length);
    for (const [i, host] of hosts.entries()) {
      const served = `openssl s_client -connect ${host}:2281 -cert quoll-certs/client-app.pem </dev/null`;
      assert.equal(new X509Certificate(await onWorkstation(served)).fingerprint, after[i]);
    }
    await assertValue('hello');
  },

  async 'a backup works on a server and on the workstation'() {
    await onServer('zk1', commandOf(BACKUP, /^quoll backup monday/));
    await asAdmin(commandOf(BACKUP, /quoll backup - /));
    await onWorkstation('gunzip < monday.qsnap.gz | quoll restore - --dry-run');
    assert.match(await errorOf('quoll backup other --data-dir /var/lib/quoll'), /--config/);
  },

  async 'an undo brings a deleted znode back'() {
    await asApp('zk1', (zk) => zk.delete('/app'));
    const log = () => onServer('zk1', commandOf(UNDO, /^quoll log .*--path/));
    const [, zxid] = await until('it is logged', async () =>
      /(0x\w+) \w+ delete \/app/.exec(await log()),
    );
    const undo = commandOf(UNDO, /^quoll undo \/app/).replace(/0x\w+/, zxid);
    assert.match(await errorOf(undo.replace(CONFIG, '--from /var/lib/quoll')), /--config/);
    await onServer('zk1', `echo yes | ${undo}`);
    await assertValue('hello');
    const denied = `${undo.replace('/app', '/private')} --yes`;
    assert.match(await errorOf(denied), /super user.*--tls-cert/);
    await onWorkstation('scp quoll-certs/client-admin.pem zk1:/');
    await onServer('zk1', `${denied} --tls-cert client-admin.pem`);
  },

  async 'a server with a new disk rejoins'() {
    await loseDisk();
    await write('without zk3');
    await onServer('zk3', commandOf(RECOVERY, /^echo 3/));
    await healthy();
    await assertValue('without zk3');
  },

  async 'a restore of the file returns to its state'() {
    await onWorkstation('for host in zk2 zk3; do scp zk1:/monday.qsnap $host:/; done');
    await everywhere('systemctl stop quoll');
    await moveDataAway();
    await everywhere(commandOf(BACKUP, /^quoll restore monday.* --config/));
    await start();
    await assertValue('hello');
  },

  async 'a restore of the archive has the last write'() {
    const { mzxid } = await write('archived');
    await assertArchiveWorks();
    await everywhere('systemctl stop quoll');
    await moveDataAway();
    // The restore of the file has begun a second history.
    const { id } = JSON.parse(await onServer('zk1', `quoll archive list --json ${CONFIG}`)).at(-1);
    const history = `--history ${id}`;
    const error = await errorOf(`quoll restore /mnt/backup/quoll --into /var/lib/quoll ${history}`);
    assert.match(error, /--key-file or --config/);
    assert.doesNotMatch(error, /"quoll restore/);
    const restore = commandOf(BACKUP, /^quoll restore --config/);
    assert.ok((await errorOf(restore)).includes(history));
    await everywhere(`${restore} ${history}`);
    const [earlier] = blocksOf(BACKUP, 'Restore to a point in time');
    await everywhere(earlier.replace(/0x\w+/, `0x${mzxid.toString(16)} ${history}`));
    await start();
    await assertValue('archived');
    await assertArchiveWorks();
  },

  async 'a rolling downgrade keeps the writes of the new version'() {
    const large = 'y'.repeat(100_000);
    await write(large);
    const project = buildRelease().root;
    const { deb } = buildPackages(scratch(), ['deb'], { project });
    await changeVersion(project, deb, /--allow-downgrades/);
    await assertValue(large);
    await assertArchiveWorks();
  },

  async 'a rolling upgrade keeps the writes of the previous version'() {
    await write('downgraded');
    // The next procedure needs this key, and a restart takes long.
    await everywhere(`echo quoll.autoReplace=false >> ${FILE}`);
    const name = readdirSync(workDirectory()).find((one) => one.endsWith('.deb'));
    await changeVersion(projectRoot, join(workDirectory(), name), /^apt-get install -y \.\//);
    await assertValue('downgraded');
  },

  async 'an operator approves a new disk'() {
    await loseDisk();
    await write('approved');
    // The server exits, and systemctl may report that.
    await onServer('zk3', `${commandOf(RECOVERY, /^echo 3/)} || true`);
    await onServer('zk1', commandOf(RECOVERY_REFERENCE, /^quoll replace 3/));
    await start();
    await assertValue('approved');
  },
};
