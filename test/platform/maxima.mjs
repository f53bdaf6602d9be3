// The largest values that one part of Quoll accepts pass through the other parts: server ids, zxids,
// versions, sequence counters, times, TTLs, session timeouts and requests.
//   node test/platform/maxima.mjs [--large]
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '../../dist/client.js';
import { quoll, runQuoll } from '../lib/commands.mjs';
import { Ensemble } from '../lib/ensemble.mjs';
import { fourLetterWord } from '../lib/servers.mjs';
import { test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';
import { unpackRelease } from '../release/packs.mjs';

const INT_MAX = 2 ** 31 - 1;
const INT_MIN = -(2 ** 31);
const TTL_MS_MAX = 2 ** 40 - 1;
const TIME_MS_MAX = Date.parse('9999-12-31T23:59:59.999Z');
/** The maximum of `jute.maxbuffer`, or else its default. */
const REQUEST_BYTES_MAX = process.argv.includes('--large') ? 63_963_136 : 1_048_575;
/** An import accepts 2,000,000 epochs, and each restore skips 1,000. */
const LATE_ZXID = 1_997_000 * 2 ** 32;
const LARGE = Buffer.alloc(REQUEST_BYTES_MAX - 200, 'large value');
const [VOTER, OBSERVER, JOINED, COPY] = [INT_MAX, 0, 1, 2];

const ensemble = new Ensemble('maxima', {
  sealed: true,
  observers: [OBSERVER],
  settings: {
    extendedTypesEnabled: true,
    maxSessionTimeout: INT_MAX,
    'jute.maxbuffer': REQUEST_BYTES_MAX,
    'DigestAuthenticationProvider.superDigest': 'super:xQJmxLMiHGwaqBvst5y6rkB6HQs=',
  },
  settingsOf: ({ id, httpPort, isConfigured }) => ({
    standaloneEnabled: !isConfigured,
    'admin.enableServer': true,
    'admin.serverAddress': '127.0.0.1',
    'admin.serverPort': httpPort,
    ...(id === VOTER && { 'quoll.archive.url': file('archive'), 'quoll.archive.intervalMs': 100 }),
  }),
});
const file = (name) => join(ensemble.directory, name);
const at = (id) => ['--server', ensemble.member(id).address];
const dataOf = (id) => ensemble.member(id).dataDirectory;
const large = ['--max-request-bytes', `${REQUEST_BYTES_MAX}`];

const highest = { counter: INT_MAX, version: INT_MAX, aversion: INT_MAX };
const times = { ctime: TIME_MS_MAX, mtime: TIME_MS_MAX };
const common = { text: '', acl: ['world:anyone:cdrwa'], ...highest, ...times };
const znodes = [
  { path: '/max', ...common },
  { path: '/max/ttl', ...common, ttlMs: TTL_MS_MAX },
  { path: '/max/wrapped', ...common, version: INT_MIN, aversion: INT_MIN },
];

async function withClient(id, use) {
  const limits = { maxRequestBytes: REQUEST_BYTES_MAX, maxFrameBytes: 2 * REQUEST_BYTES_MAX };
  const zk = await connect(ensemble.member(id).address, { ...limits, sessionTimeoutMs: INT_MAX });
  return use(zk).finally(() => zk.close());
}

async function api(method, route, body) {
  const url = `http://127.0.0.1:${ensemble.member(VOTER).httpPort}/api/v1/${route}`;
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(url, { method, headers, body: JSON.stringify(body) });
  const text = await response.text();
  assert(response.ok, `${method} ${route}: ${text}`);
  return text === '' ? null : JSON.parse(text);
}

async function expectLargeValue(id) {
  await withClient(id, async (zk) => assert(LARGE.equals((await zk.getData('/large')).data)));
}

async function expectStats(id) {
  await withClient(id, (zk) => zk.sync('/'));
  const dump = JSON.parse(await quoll(['dump', '/max', ...at(id)]));
  // A load starts the lifetime of a TTL znode again.
  const comparable = (znode) => (znode.ttlMs ? { ...znode, mtime: TIME_MS_MAX } : znode);
  assert.deepEqual(dump.znodes.map(comparable), znodes);
}

async function expectCopyFrom(...command) {
  ensemble.wipe(COPY);
  await quoll([...command, '--into', dataOf(COPY)]);
  await ensemble.start(COPY);
  await Promise.all([expectStats(COPY), expectLargeValue(COPY)]).finally(() => ensemble.kill(COPY));
}

async function start() {
  mkdirSync(file('archive'));
  for (const id of [VOTER, OBSERVER]) await ensemble.addMember(id);
  await ensemble.addMember(JOINED, 'joined');
  await ensemble.addMember(COPY, 'standalone');
  for (const member of ensemble.members.values()) ensemble.configure(member);
  unpackRelease('aaaac7ce', file('recording'));
  const backup = file('recording/backup.qsnap');
  await quoll(['restore', backup, '--above', `${LATE_ZXID}`, '--into', dataOf(VOTER)]);
  await ensemble.startAll([VOTER, OBSERVER, JOINED]);
  const input = JSON.stringify({ format: 'quoll-subtree', version: 2, root: '/max', znodes });
  await quoll(['load', '-', '--exact', ...at(OBSERVER)], { input });
}

const checks = {
  async 'gossip and status'() {
    const alive = async () =>
      (await fourLetterWord(ensemble.port(JOINED), 'mbrs'))?.match(/^alive/gm);
    await eventually('all servers are alive', async () => (await alive())?.length === 3, 30_000);
    assert.match((await runQuoll(['status', ...at(VOTER)])).stdout, /^2147483647 .* leader/m);
    assert.equal((await api('GET', 'ensemble')).leaderId, INT_MAX);
  },

  async 'the JSON API'() {
    await quoll(['cp', '/max/wrapped', '/http', '--exact', ...at(VOTER)]);
    const { stat } = await api('GET', 'node?path=/http');
    assert.equal(stat.version, INT_MIN);
    await api('PUT', 'node?path=/http', { text: 'a', version: stat.version });
    const { acl } = await api('GET', 'acl?path=/http');
    await api('PUT', 'acl?path=/http', { acl, version: stat.aversion });
    await api('DELETE', `node?path=/http&version=${INT_MIN + 1}`);
    await api('POST', 'node?path=/http', { mode: 'persistentWithTTL', ttlMs: TTL_MS_MAX });
  },

  async 'commands that take or print a TTL, a time or a zxid'() {
    await quoll(['create', '/ttl', '--ttl', `${TTL_MS_MAX}`, ...at(VOTER)]);
    await quoll(['shell', ...at(VOTER)], { input: `create -t ${TTL_MS_MAX} /shell-ttl\n` });
    const stat = await quoll(['stat', '/max', ...at(VOTER)], { env: { TZ: 'UTC' } });
    assert.match(stat, /ctime.*9999/);
    const [, zxid] = /mZxid\W+(0x\w+)/i.exec(stat);
    assert(Number(zxid) > LATE_ZXID);
    assert.match(await quoll(['log', dataOf(VOTER), '--zxid', zxid]), /\/max/);
    await quoll(['rm', '-r', '/max', ...at(VOTER)]);
    await quoll(['undo', '/max', '--from', dataOf(VOTER), '--to', zxid, '--yes', ...at(VOTER)]);
  },

  async 'the version of a tenant policy'() {
    const tenants = (...args) =>
      quoll(['tenants', ...args, ...at(VOTER), '--auth', 'digest:super:admin']);
    writeFileSync(file('policy.yaml'), 'paths:\n  /ttl: { protect: true }\n');
    const isCurrent = async () =>
      /quoll_feature_level\t6/.test(await fourLetterWord(ensemble.port(VOTER), 'mntr'));
    await eventually('the feature level has risen', isCurrent, 60_000);
    await tenants('apply', file('policy.yaml'), '--yes');
    const [version] = /0x[\da-f]{14}/.exec(await tenants('show'));
    await tenants('off', '--if-version', version);
  },

  async replication() {
    for (const id of [VOTER, OBSERVER, JOINED]) await expectStats(id);
  },

  /** Its replication depends on timeouts, so src/sim/scenarios/largest-request.test.ts has that. */
  async 'the largest value'() {
    // Otherwise the value could be in the archive's first snapshot instead of its log.
    const hasBegun = async () =>
      (await runQuoll(['archive', 'verify', file('archive')])).code === 0;
    await eventually('the archive has begun', hasBegun, 60_000, 250);
    for (const id of [OBSERVER, JOINED]) await ensemble.kill(id);
    await withClient(VOTER, (zk) => zk.create('/large', LARGE, { timeoutMs: 300_000 }));
    await expectLargeValue(VOTER);
  },

  async 'a backup'() {
    await quoll(['backup', file('backup'), '--data-dir', dataOf(VOTER), '--max-rate', '0']);
    await expectCopyFrom('restore', file('backup'));
  },

  async 'the archive'() {
    const log = () => runQuoll(['log', file('archive'), '--path', '/large']);
    const isArchived = async () => (await log()).stdout.includes('/large');
    await eventually('the value is archived', isArchived, 60_000, 1_000);
    await expectCopyFrom('restore', file('archive'));
  },

  async 'a dump of the largest value'() {
    await quoll(['dump', '/large', file('large.json'), ...at(VOTER)]);
    ensemble.wipe(COPY);
    await ensemble.start(COPY);
    await quoll(['load', file('large.json'), ...large, ...at(COPY)]);
    await expectLargeValue(COPY);
  },

  async "ZooKeeper's files"() {
    await ensemble.killAll('SIGKILL');
    await quoll(['export', dataOf(VOTER), '--into', file('exported')]);
    await expectCopyFrom('import', file('exported'), '--data-log-dir', file('exported'));
  },
};

test('the largest values pass through', { timeout: 900_000 }, async (t) => {
  t.after(async () => {
    await ensemble.killAll('SIGKILL');
    ensemble.removeFiles();
  });
  await start();
  for (const [name, check] of Object.entries(checks)) await t.test(name, check);
});
