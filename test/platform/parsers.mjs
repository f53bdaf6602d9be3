// Gives the HTTP port, the commands and the importer their most expensive input under a 256 MB heap.
// Each must succeed or refuse with a message. Usage: node test/platform/parsers.mjs [CASE...]
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { runQuoll } from '../lib/commands.mjs';
import { freePort, startServer, writeConfig } from '../lib/servers.mjs';
import { chosenByArguments, removeOnSuccess, test } from '../lib/testing.mjs';
import { Fields } from '../lib/wire.mjs';

const MIB = 2 ** 20;
/** The heap is 32 times this, as the manual asks. */
const MAX_BUFFER = 8 * MIB;
const RAISE_HEAP = /max-old-space-size/;
const env = { ...process.env, NODE_OPTIONS: '--max-old-space-size=256' };
const times = (count, make) => Array.from({ length: count }, (_, i) => make(i));

const directory = mkdtempSync(`${tmpdir()}/quoll-parsers-`);
const [port, httpPort] = [await freePort(), await freePort()];
const settings = {
  'jute.maxbuffer': MAX_BUFFER,
  'admin.enableServer': true,
  'admin.serverAddress': '127.0.0.1',
  'admin.serverPort': httpPort,
  forceSync: 'no',
};
await startServer('quoll', writeConfig(directory, port, settings), port, { env });

async function post(route, body) {
  const headers = { 'content-type': 'application/json' };
  const url = `http://127.0.0.1:${httpPort}/api/v1/${route}`;
  const response = await fetch(url, { method: 'POST', headers, body });
  await response.arrayBuffer();
  return response.status;
}

function fileOf(name, content) {
  mkdirSync(`${directory}/${name}`.replace(/[^/]*$/, ''), { recursive: true });
  writeFileSync(`${directory}/${name}`, content);
  return `${directory}/${name}`;
}

async function run(args, options) {
  const { code, stdout, stderr } = await runQuoll(args, { env, maxBuffer: 64 * MIB, ...options });
  assert.doesNotMatch(stderr, /heap out of memory|call stack/);
  return { code, text: stdout + stderr };
}

const online = (...args) => [...args, '--server', `127.0.0.1:${port}`];

async function succeeds(args) {
  const { code, text } = await run(args);
  assert.equal(code, 0, text.slice(-500));
}

async function refuses(args, message, options) {
  const { code, text } = await run(args, options);
  assert.ok(code >= 1 && code <= 3, `exit code ${code}`);
  assert.match(text.slice(-2_000), message);
}

function dumpOf(root, count, fields = {}) {
  const znodes = times(count, (i) => ({ path: i === 0 ? root : `${root}/${i}`, ...fields }));
  return JSON.stringify({ format: 'quoll-subtree', version: 1, root, znodes });
}

/** A ZooKeeper snapshot that ends after its sessions and ACLs. */
function snapshotOf(name, ...parts) {
  const header = new Fields().int(0x5a4b534e).int(2).long(-1).done();
  fileOf(`${name}/version-2/snapshot.1`, Buffer.concat([header, ...parts]));
  const source = `${directory}/${name}`;
  return ['import', source, '--data-log-dir', source, '--dry-run'];
}

const int = (value) => new Fields().int(value).done();

const cases = {
  async 'http-bodies'() {
    const bodies = [
      '['.repeat(MAX_BUFFER) + ']'.repeat(MAX_BUFFER),
      `[${'{},'.repeat(MAX_BUFFER / 2)}0]`,
      `{${times(MAX_BUFFER / 8, (i) => `"${i}":0`)}}`,
      `{"acl":[${'0,'.repeat(MAX_BUFFER - 9)}0]}`,
    ];
    for (const route of ['node?path=/a', 'subtree/acl?path=/', 'subtree/import'])
      for (const body of bodies) assert.ok([400, 413].includes(await post(route, body)), route);
  },
  async 'http-bodies-at-once'() {
    const body = JSON.stringify({ text: `ж${'x'.repeat(MAX_BUFFER - 4_096)}` });
    // A refusal may close the connection before the client has sent everything.
    const send = () => post('node?path=/absent/a', body).catch(() => 429);
    const statuses = new Set(await Promise.all(times(40, send)));
    assert.deepEqual(
      [...statuses].filter((status) => ![404, 429].includes(status)),
      [],
    );
    assert.equal(await post('node?path=/large', body), 201);
    const data = Buffer.alloc(MAX_BUFFER - 4_096).toString('base64');
    assert.equal(await post('node?path=/binary', JSON.stringify({ data })), 201);
  },
  async dumps() {
    const load = (content) => online('load', fileOf('dump.json', content));
    await refuses(load(`{"a":${'['.repeat(16 * MIB)}`), /levels of JSON/);
    await refuses(load(`{"a":[${'{},'.repeat(8 * MIB)}`), RAISE_HEAP);
    await refuses(load(Buffer.alloc(100 * MIB, ' ')), RAISE_HEAP);
    await refuses(load(`${'\r'.repeat(31 * MIB)}{x}`), /line 1: invalid JSON/);
    await refuses(load(Buffer.from(`${'\n'.repeat(15 * MIB)}{x}`, 'utf16le')), /UTF-16/);
    await refuses(load(Buffer.alloc(31 * MIB, 0xe9)), /not UTF-8/);
    await succeeds([...load(dumpOf('/text', 31, { text: `ж${'x'.repeat(1e6)}` })), '--dry-run']);
    await refuses(load(dumpOf('/many', 220_000)), RAISE_HEAP);
    await succeeds([...load(dumpOf('/many', 100_000, { acl: ['ip:::1:r'] })), '--dry-run']);
  },
  async subtrees() {
    await succeeds(online('load', fileOf('dump.json', dumpOf('/wide', 75_000))));
    await succeeds(online('cp', '/wide', '/wide2'));
    await succeeds(online('mv', '/wide2', '/wide/inner'));
    await refuses(online('dump', '/wide'), RAISE_HEAP);
    await succeeds(online('rm', '-r', '/wide'));
  },
  async scripts() {
    const words = 'a '.repeat(400_000);
    await refuses(online('txn', fileOf('txn', `create /a ${words}`)), /line 1: expected create/);
    await refuses(online('shell'), /./, { input: `nothing ${words}\nls -x ${words}\n` });
  },
  async 'configuration-files'() {
    const check = (content) => ['config', fileOf('zoo2.cfg', content)];
    await refuses(check(times(100_000, (i) => `k${i}=v\n`).join('')), /more than 5000 settings/);
    await refuses(check(Buffer.alloc(2 * MIB, '#')), /1048576|1 MiB/);
  },
  async 'zookeeper-files'() {
    const sessions = Buffer.alloc(12 * 4e6);
    for (let i = 0; i < 4e6; i++) sessions.writeInt32BE(i + 1, 12 * i + 4);
    await refuses(snapshotOf('sessions', int(4e6), sessions), RAISE_HEAP);
    const acl = [int(0), int(1), new Fields().long(1).int(4e6).done(), Buffer.alloc(12 * 4e6)];
    await refuses(snapshotOf('acl', ...acl), RAISE_HEAP);
  },
};

for (const name of chosenByArguments(Object.keys(cases))) {
  test(name, { timeout: 900_000 }, async () => {
    await cases[name]();
    assert.equal(await post(`node?path=/after-${name}`, '{}'), 201);
  });
}
removeOnSuccess(directory);
