// What a copy keeps: each command and HTTP job, with Quoll and Apache ZooKeeper on either side, and
// with a new or an existing destination.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after } from 'node:test';
import { connect } from '../../dist/client.js';
import { scratchDirectory } from '../lib/builds.mjs';
import { end, launch, quoll, quollBinary, runQuoll } from '../lib/commands.mjs';
import { freePort, startServer, writeConfig } from '../lib/servers.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';

const PLAIN = [];
const COPY = ['version', 'counter', 'kind'];
const EXACT = [...COPY, 'times'];
const ONLY_QUOLL = { sources: ['quoll'], destinations: ['quoll'] };

/** Every row keeps data and ACLs too. `run` returns what it has told the user. */
const COMMANDS = {
  cp: { keeps: COPY, run: transfer('cp') },
  'cp --plain': { keeps: PLAIN, run: transfer('cp', '--plain') },
  'cp --exact': { keeps: EXACT, run: transfer('cp', '--exact') },
  'cp --follow': { keeps: EXACT, run: follow, destinations: ['quoll'], replaces: true },
  mv: { keeps: EXACT, run: transfer('mv') },
  load: { keeps: COPY, run: dumpAndLoad([], []) },
  'load --plain': { keeps: PLAIN, run: dumpAndLoad([], ['--plain']), dumpsKinds: true },
  'load --exact': { keeps: EXACT, run: dumpAndLoad([], ['--exact']) },
  'load of format 1': { keeps: PLAIN, run: dumpAndLoad(['--plain'], []) },
  undo: { keeps: EXACT, run: undo, readsLog: true },
  'HTTP copy': { keeps: COPY, run: job('copy', {}), ...ONLY_QUOLL },
  'HTTP copy, plain': { keeps: PLAIN, run: job('copy', { plain: true }), ...ONLY_QUOLL },
  'HTTP copy, exact': { keeps: EXACT, run: job('copy', { exact: true }), ...ONLY_QUOLL },
  'HTTP move': { keeps: EXACT, run: job('move', {}), ...ONLY_QUOLL },
  'HTTP import': { keeps: COPY, run: job('import', {}), ...ONLY_QUOLL },
  'HTTP import, plain': { keeps: PLAIN, run: job('import', { plain: true }), ...ONLY_QUOLL },
  'HTTP import, exact': { keeps: EXACT, run: job('import', { exact: true }), ...ONLY_QUOLL },
};

const ACL = [
  { scheme: 'world', id: 'anyone', perms: 31 },
  { scheme: 'ip', id: '10.0.0.7', perms: 1 },
];
const VERSION = 3;
const COUNTER = 5;
const TTL_MS = 3_600_000;

const directory = scratchDirectory('copies');
const httpPort = await freePort();
const HTTP = {
  'admin.enableServer': true,
  'admin.serverPort': httpPort,
  'admin.serverAddress': '127.0.0.1',
  'quoll.http.api': true,
};
const servers = {
  quoll: await serve('quoll', HTTP),
  zookeeper: await serve('zookeeper-3.10.0', {}),
};
let cells = 0;

async function serve(kind, settings) {
  const port = await freePort();
  const config = writeConfig(`${directory}/${kind}`, port, settings);
  const server = await startServer(kind, config, port);
  const address = `127.0.0.1:${port}`;
  const zk = await connect(address, { sessionTimeoutMs: 40_000 });
  after(() => zk.close().then(() => server.stop()));
  return { address, zk, dataDir: `${directory}/${kind}/data`, isQuoll: kind === 'quoll' };
}

async function told(...args) {
  const { code, stderr } = await runQuoll(args);
  assert.equal(code, 0, stderr);
  return stderr;
}

async function http(route, body) {
  const headers = { 'content-type': 'application/json' };
  const request = body && { method: 'POST', headers, body: JSON.stringify(body) };
  const response = await fetch(`http://127.0.0.1:${httpPort}/api/v1/subtree/${route}`, request);
  const json = await response.json();
  assert.equal(response.status, 200, json.error);
  return json;
}

function transfer(command, ...flags) {
  return ({ from, to }) => told(command, from.operand, to.operand, '--overwrite', ...flags);
}

function dumpAndLoad(dumpFlags, loadFlags) {
  return async ({ from, to }) => {
    const file = `${directory}${from.path}.json`;
    const dumped = await told('dump', from.operand, file, ...dumpFlags);
    return dumped + (await told('load', file, to.operand, '--overwrite', ...loadFlags));
  };
}

async function follow({ from, to }) {
  const logPath = `${directory}${from.path}.log`;
  const args = ['cp', from.operand, to.operand, '--follow', '--overwrite', '--yes'];
  const child = launch([process.execPath, quollBinary, ...args], { logPath });
  const log = () => readFileSync(logPath, 'utf8');
  await eventually('the first copy', () => log().includes('following until'), 120_000);
  assert.equal((await end(child)).code, 0, log());
  return log();
}

/** The source may be the log of the other server, which needs --force. */
function undo({ from, to, lastZxid }) {
  const source = ['--from', from.dataDir, '--before', `${lastZxid + 1}`, '--force'];
  return told('undo', to.path, ...source, '--yes', '--server', to.address);
}

function job(name, choices) {
  return async ({ from, to }) => {
    const all = { ...choices, existing: 'overwrite' };
    const query = new URLSearchParams({ ...all, path: to.path });
    const { warnings = [] } = await (name === 'import'
      ? http(`import?${query}`, await http(`export?path=${from.path}`))
      : http(`${name}?path=${from.path}`, { ...all, to: to.path }));
    return warnings.join('\n');
  };
}

async function makeSource({ zk, path }) {
  const multi = zk.multi().create(path).create(`${path}/queue`);
  multi.create(`${path}/value`, '', { acl: ACL });
  for (let i = 0; i < VERSION; i++) multi.setData(`${path}/value`, 'new');
  for (let i = 0; i < COUNTER; i++) multi.create(`${path}/queue/n`).delete(`${path}/queue/n`);
  await multi.commit();
  await zk.create(`${path}/box`, '', { mode: 'container' });
  await zk.create(`${path}/lease`, '', { ttlMs: TTL_MS });
  return zk.exists(`${path}/value`);
}

function makeDestination({ zk, path }) {
  const multi = zk.multi().create(path).create(`${path}/value`, 'old');
  for (const name of ['queue', 'box', 'lease']) multi.create(`${path}/${name}`);
  return multi.commit();
}

/** ZooKeeper shows kinds only in its log, which an undo to a server without the subtree lists. */
async function kindsAt({ isQuoll, zk, path, dataDir }) {
  const kinds = (znodes) => {
    const [box, lease] = ['box', 'lease'].map((name) => znodes.find((z) => z.path.endsWith(name)));
    return [box.container === true || box.mode === 'container', lease.ttlMs === TTL_MS];
  };
  if (isQuoll) return kinds((await http(`export?path=${path}`)).znodes);
  await servers.quoll.zk.deleteRecursive(path).catch(() => {});
  const { mzxid } = await zk.setData('/', '');
  const source = ['--from', dataDir, '--until', `${mzxid}`, '--force', '--dry-run', '--json'];
  const lines = await quoll(['undo', path, ...source, '--server', servers.quoll.address]);
  return kinds(lines.match(/.+/g).map((line) => JSON.parse(line).right));
}

async function checkCell(row, source, destination, exists) {
  const at = (server, path) => ({ ...server, path, operand: server.address + path });
  const from = at(source, `/from-${++cells}`);
  const to = at(destination, row.readsLog ? from.path : `/to-${cells}`);
  const original = await makeSource(from);
  const lastZxid = (await from.zk.exists(`${from.path}/lease`)).czxid;
  if (to.operand === from.operand) await to.zk.deleteRecursive(to.path);
  await eventually('a later time', () => Date.now() > original.mtime);
  if (exists) await makeDestination(to);
  const startedMs = Date.now();
  const text = await row.run({ from, to, lastZxid });

  const wants = (property) => row.keeps.includes(property);
  const isCreated = !exists || row.replaces === true;
  const knowsKinds = wants('kind') && (from.isQuoll || row.readsLog === true);
  const hasKinds = knowsKinds && isCreated;
  const hasTimes = wants('times') && isCreated && to.isQuoll;
  // An undo gives an existing znode a version that no other data has had.
  const version = VERSION + Number(row.readsLog === true && exists);
  const { data, stat } = await to.zk.getData(`${to.path}/value`, { as: 'string' });
  const next = await to.zk.create(`${to.path}/queue/n-`, '', { sequential: true });
  assert.deepEqual(
    {
      data,
      acl: (await to.zk.getACL(`${to.path}/value`)).acl,
      version: stat.version,
      counter: Number(next.slice(-10)),
      kinds: await kindsAt(to),
      hasTimes: stat.ctime === original.ctime && stat.mtime === original.mtime,
      hasTimeOfWrite: stat.mtime >= startedMs,
    },
    {
      data: 'new',
      acl: ACL,
      version: wants('version') && to.isQuoll ? version : Number(exists),
      counter: wants('counter') ? COUNTER : 0,
      kinds: [hasKinds, hasKinds],
      hasTimes,
      hasTimeOfWrite: !hasTimes,
    },
  );
  const losses = {
    'cannot set versions': wants('version') && !to.isQuoll,
    'cannot set times': wants('times') && isCreated && !to.isQuoll,
    'does not reveal container': (wants('kind') || row.dumpsKinds) && !from.isQuoll && !knowsKinds,
    'kind of an existing znode': knowsKinds && !isCreated,
    '2 znodes can expire': hasKinds,
    'readable by everyone': false,
  };
  for (const [loss, isListed] of Object.entries(losses))
    assert.equal(text.includes(loss), Boolean(isListed), `"${loss}" in: ${text}`);
}

removeOnSuccess(directory);
for (const [name, row] of Object.entries(COMMANDS)) {
  const { sources = Object.keys(servers), destinations = Object.keys(servers) } = row;
  for (const from of sources) {
    for (const to of destinations) {
      for (const exists of [false, true]) {
        test(`${name} from ${from} to ${exists ? 'existing' : 'new'} znodes on ${to}`, () =>
          checkCell(row, servers[from], servers[to], exists));
      }
    }
  }
}
