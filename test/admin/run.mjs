// Sends every AdminServer command to ZooKeeper 3.10 and to Quoll, standalone and as a leader, and
// compares status codes, field names, types and all values that do not vary between runs.
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from '../../dist/client.js';
import { freePort, startServer, writeConfig } from '../lib/servers.mjs';
import { test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';

const ALIASES =
  'conf config cons crst env envi gtmk icfg isro lsnp lead mntr obsr orst srvr stat srst sysp wchc wchp wchs'.split(
    ' ',
  );
const SPECIAL = ['nosuch', 'stmk?traceMask=x', 'stmk?traceMask=7'];
/** Only the types of these fields are compared. ZooKeeper counts `non_mtls*` only with Netty. */
const VARYING =
  /version|_dir$|_size$|latency|packets|uptime|zxid|established|response_time|timestamp|remote_socket|^zab_|^expiry_|^digests|^num_alive|^fsync_|^non_mtls/;
/** The other fields of these commands describe the JVM or parts that Quoll does not have. */
const SUBSETS = {
  // ZooKeeper answers null here when it runs as a member.
  initial_configuration: [],
  environment: ['zookeeper.version', 'os.name', 'user.dir'],
  system_properties: ['os.name', 'user.dir'],
  monitor: [
    'version',
    'server_state',
    'znode_count',
    'watch_count',
    'ephemerals_count',
    'avg_latency',
    'quorum_size',
    'synced_followers',
  ],
};

/** Replaces session ids and ports, and drops the connections of Quoll's own HTTP sessions. */
function normalize(text, sessionId, ports) {
  let named = text.replace(new RegExp(`"?${sessionId}"?`, 'g'), '"session"');
  for (const [i, port] of ports.entries())
    named = named.replace(new RegExp(`\\b${port}\\b`, 'g'), `${i}`);
  const body = JSON.parse(named, (key, value) => {
    if (key === 'remote_socket_address' && value.endsWith(':0')) return null;
    if (key === 'connections') return value.filter((one) => one.remote_socket_address !== null);
    return VARYING.test(key) ? typeof value : value;
  });
  const subset = SUBSETS[body.command];
  return subset ? Object.fromEntries([...subset, 'error'].map((key) => [key, body[key]])) : body;
}

async function record(base, ports) {
  // No ping may change `last_operation` during the run.
  const zk = await connect(`127.0.0.1:${ports[0]}`, { sessionTimeoutMs: 600_000 });
  await zk.create('/held', 'x', { ephemeral: true });
  await zk.getData('/held', { watch: () => {} });
  const index = await eventually('the AdminServer answers', () =>
    fetch(base).then(
      (response) => response.text(),
      () => null,
    ),
  );
  const answers = { index };
  const names = [...index.matchAll(/>(\w+)<\/a>/g)].map((match) => match[1]);
  const isReset = (name) => /reset|rst$/.test(name);
  for (const name of [...names, ...ALIASES, ...SPECIAL].sort((a, b) => isReset(a) - isReset(b))) {
    const response = await fetch(`${base}/${name}`, {
      method: ['restore', 'shed_connections'].includes(name) ? 'POST' : 'GET',
    });
    const text = await response.text();
    answers[name] = {
      status: response.status,
      body: response.ok ? normalize(text, zk.sessionId, ports) : null,
    };
  }
  answers.layout = await (await fetch(`${base}/ruok`)).text();
  const snapshot = await fetch(`${base}/snapshot`, {
    headers: { authorization: 'digest super:admin' },
  });
  const { byteLength } = await snapshot.arrayBuffer();
  assert.equal(Number(snapshot.headers.get('snapshot_size')), byteLength);
  assert.match(snapshot.headers.get('last_zxid'), /^0x[\da-f]+$/);
  answers.download = [snapshot.status, snapshot.headers.get('content-type')];
  for (const body of ['{"percentage":0}', '{"percentage":101}', '{}', 'x']) {
    const headers = { authorization: 'digest super:admin', 'content-type': 'application/json' };
    const response = await fetch(`${base}/shed`, { method: 'POST', headers, body });
    answers[`shed ${body}`] = [response.status, response.ok && (await response.json())];
  }
  await zk.close();
  return answers;
}

async function run(kind, isMember) {
  const directory = mkdtempSync(join(tmpdir(), 'quoll-admin-'));
  const ports = await Promise.all([0, 1, 2, 3].map(freePort));
  const [port, http, quorum, election] = ports;
  const member = {
    standaloneEnabled: false,
    initLimit: 10,
    syncLimit: 5,
    'server.1': `127.0.0.1:${quorum}:${election};127.0.0.1:${port}`,
  };
  const config = writeConfig(directory, port, {
    maxSessionTimeout: 600_000,
    'admin.enableServer': true,
    'admin.serverAddress': '127.0.0.1',
    'admin.serverPort': http,
    'admin.snapshot.enabled': true,
    ...(isMember ? member : {}),
  });
  if (isMember) writeFileSync(join(directory, 'data/myid'), '1\n');
  const server = await startServer(kind, config, port, { jvmFlags: [] });
  try {
    return await record(`http://127.0.0.1:${http}/commands`, ports);
  } finally {
    await server.stop(0);
    rmSync(directory, { recursive: true });
  }
}

for (const role of ['standalone', 'leader']) {
  test(`a ${role} server responds as ZooKeeper does`, { timeout: 900_000 }, async (t) => {
    const [ours, theirs] = await Promise.all(
      ['quoll', 'zookeeper-3.10.0'].map((kind) => run(kind, role === 'leader')),
    );
    for (const name of Object.keys(theirs)) {
      // In a difference, + is Quoll and - is ZooKeeper.
      await t.test(name, () => assert.deepEqual(ours[name], theirs[name]));
    }
  });
}
