// `quoll hand-back` on real processes that have taken over 1,000 znodes. `pause` prints the time from
// the last acknowledged write to the last exit, for each of QUOLL_RUNS runs.
// Usage: node test/take-over/hand-back.mjs [pause] [down] [release] [oldest]
import assert from 'node:assert/strict';
import { cpSync, existsSync, rmSync, writeFileSync } from 'node:fs';
import { zooKeeperDirectory } from '../../bench/lib/zookeeper-directory.mjs';
import { connect } from '../../dist/client.js';
import { outputOf, quoll, quollBinary, runQuoll } from '../lib/commands.mjs';
import { Ensemble } from '../lib/ensemble.mjs';
import { freePort, startServer, writeConfig } from '../lib/servers.mjs';
import { chosenByArguments, removeOnSuccess, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';

const LIMIT_MS = 120_000;
const FENCE = 'version-2/log.7fffffffffffffff';
const files = await zooKeeperDirectory(1_000);

async function takeOver(name, { settings, ...options } = {}) {
  const all = { size: 3, settings: { 'quoll.takeOver': true, ...settings }, ...options };
  const ensemble = await Ensemble.create(`hand-back-${name}`, all);
  removeOnSuccess(ensemble.directory);
  for (const id of ensemble.configuredIds) {
    const target = `${ensemble.member(id).dataDirectory}/version-2`;
    cpSync(`${files}/version-2`, target, { recursive: true });
  }
  await ensemble.startAll();
  return ensemble;
}

const handBack = (ensemble, id, ...flags) =>
  runQuoll(['hand-back', '--config', ensemble.member(id).configPath, ...flags]);

async function untilReady(ensemble, ...flags) {
  const isReady = async () => (await handBack(ensemble, 1, '--dry-run', ...flags)).code === 0;
  await eventually('the ensemble is ready', isReady, LIMIT_MS);
}

const isFenced = (ensemble, id) => existsSync(`${ensemble.member(id).dataDirectory}/${FENCE}`);
const exitsOf = (ensemble, ids) => Promise.all(ids.map((id) => ensemble.member(id).process.exited));

async function measurePause(run) {
  const ensemble = await takeOver(`pause-${run}`);
  const client = await connect(ensemble.connectString);
  await untilReady(ensemble);
  let lastWriteAtMs = 0;
  let isOver = false;
  const writing = (async () => {
    while (!isOver) {
      await client.setData('/', 'x');
      lastWriteAtMs = performance.now();
    }
  })().catch(() => {});
  await eventually('a write succeeds', () => lastWriteAtMs > 0, LIMIT_MS);
  const command = handBack(ensemble, 1, '--yes', '--json');
  const exited = exitsOf(ensemble, ensemble.ids).then((exits) => [exits, performance.now()]);
  const { code, stdout, stderr } = await command;
  assert.equal(code, 0, stderr);
  const [exits, exitedAtMs] = await exited;
  isOver = true;
  await Promise.all([client.close(), writing]);
  assert.deepEqual(exits, ['code 0', 'code 0', 'code 0']);
  assert(JSON.parse(stdout).machines.every(({ isInstalled }) => isInstalled));
  assert(ensemble.ids.every((id) => !isFenced(ensemble, id)));
  return Math.round(exitedAtMs - lastWriteAtMs);
}

function committedRecord(ensemble) {
  const id = '1'.repeat(32);
  const addresses = [{ host: '127.0.0.1', port: ensemble.member(2).quorumPort }];
  return {
    run: { id, configurationId: 1, participants: [1, 2], down: [3], dropPolicy: false },
    ensemble: id,
    identity: id,
    peers: [{ serverId: 2, addresses }],
    patienceMs: 100,
    own: { serverId: 1, step: 'committed', data: 'any', failure: null, result: null },
  };
}

const CASES = {
  async pause(t) {
    const pauses = [];
    for (let run = 0; run < Number(process.env.QUOLL_RUNS ?? 1); run++)
      pauses.push(await measurePause(run));
    t.diagnostic(`from the last write to the last exit: ${pauses.join(', ')} ms`);
  },

  /** With quorum TLS, a dynamic observer, and a server that has no fence. */
  async down() {
    const ensemble = await takeOver('down', {
      quorumTls: true,
      joined: 1,
      settingsOf: ({ role }) => (role === 'joined' ? { 'quoll.takeOver': false } : {}),
    });
    const [first, moved, down] = [1, 2, 3].map((id) => ensemble.member(id));
    await ensemble.kill(3);
    rmSync(`${moved.dataDirectory}/version-2`, { recursive: true });
    const refused = await handBack(ensemble, 1, '--yes');
    assert.equal(refused.code, 4, refused.stderr);
    assert.match(refused.stdout, /^3 .* does not answer; start it, or pass --down 3$/m);
    const listsObserver = async () =>
      /Dynamic observers/.test((await handBack(ensemble, 1, '-n', '--down', '3')).stdout);
    await eventually('the observer has a voter', listsObserver, LIMIT_MS);
    await untilReady(ensemble, '--down', '3');
    assert.equal((await handBack(ensemble, 1, '--down', '3')).code, 2, 'it needs a confirmation');

    const { code, stdout, stderr } = await handBack(ensemble, 1, '--down', '3', '--yes');
    assert.equal(code, 4, stderr);
    assert.match(stdout, /start ZooKeeper on servers 1, 2\..*Before server 3.*dynamic observers/s);
    assert.deepEqual(await exitsOf(ensemble, [1, 2]), ['code 0', 'code 0']);
    const zooKeeper = writeConfig(`${moved.directory}/zookeeper`, await freePort(), {});
    const [, local] = /^ +quoll (install-export .*)$/m.exec(stdout);
    const script = `"$0" "$1" ${local.replace('ZOO_CFG', '"$2"')}`;
    await outputOf('bash', ['-c', script, process.execPath, quollBinary, zooKeeper]);
    const copy = `${first.dataDirectory}/quoll/hand-back`;
    await quoll(['install-export', down.configPath, '--from', copy]);
    assert(!isFenced(ensemble, 3));
    await ensemble.kill(4);
  },

  async release() {
    const ensemble = await takeOver('release');
    assert.match((await handBack(ensemble, 1, '--finish')).stderr, /takes part in no hand-back/);
    assert.equal((await handBack(ensemble, 1, '--cancel')).code, 0);
    await ensemble.kill(3, 'SIGTERM');
    await ensemble.start(3, { kind: 'released' });
    const namesRelease = async () => {
      const { code, stdout } = await handBack(ensemble, 1, '--dry-run');
      assert.equal(code, 4);
      return /^3 .* not ready: runs version 0\.11\.0/m.test(stdout);
    };
    await eventually('the check names the release', namesRelease, LIMIT_MS);
    await Promise.all(ensemble.ids.map((id) => ensemble.kill(id)));

    // A committed participant whose peers are gone. Both releases must stay stopped on its record.
    const marker = `${ensemble.member(1).dataDirectory}/quoll/exported`;
    writeFileSync(marker, `\n${JSON.stringify(committedRecord(ensemble))}\n`);
    const released = await ensemble.start(1, { kind: 'released', wait: false });
    assert.equal(await released.exited, 'code 3');
    await ensemble.start(1, { wait: false });
    const isStuck = async () => {
      const { code, stderr } = await handBack(ensemble, 1, '--cancel');
      assert.notEqual(code, 0);
      return /server 2 cannot be reached.*"quoll export.*"quoll install-export/.test(stderr);
    };
    await eventually('--cancel names the way out', isStuck, LIMIT_MS);
    assert.equal(await ensemble.kill(1, 'SIGTERM'), 'code 0');
    assert(existsSync(marker) && isFenced(ensemble, 1));
  },

  /** The release that the dry run names keeps the data. */
  async oldest() {
    for (const [oldest, version, options] of [
      ['3.4', '3.4.14', { acl: [{ perms: 31, scheme: 'ip', id: '127.0.0.1' }] }],
      ['3.5.5', '3.5.10', { ttlMs: 3_600_000 }],
    ]) {
      const ensemble = await takeOver(version, {
        size: 1,
        shortLines: true,
        settings: { extendedTypesEnabled: true },
      });
      const { configPath, port, address } = ensemble.member(1);
      const before = await connect(address);
      await before.create('/kept', 'value', options);
      await before.close();
      const survey = JSON.parse((await handBack(ensemble, 1, '--dry-run', '--json')).stdout);
      assert.equal(survey.oldestZooKeeper, oldest);
      assert.equal((await handBack(ensemble, 1, '--yes')).code, 0);
      await exitsOf(ensemble, [1]);
      const jvmFlags = survey.requiredFlags;
      const server = await startServer(`zookeeper-${version}`, configPath, port, { jvmFlags });
      const after = await connect(address);
      await after.setData('/kept', 'changed', { version: 0 });
      await after.close();
      await server.stop();
    }
  },
};

for (const name of chosenByArguments(Object.keys(CASES)))
  test(name, { timeout: 900_000 }, CASES[name]);
