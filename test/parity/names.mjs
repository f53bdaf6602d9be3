// Fails for a property, metric or AdminServer command in ZooKeeper's jar that Quoll has not
// classified: node test/parity/names.mjs
import { deepEqual, ok } from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '../../dist/client.js';
import { scratchDirectory } from '../lib/builds.mjs';
import { runQuoll } from '../lib/commands.mjs';
import { fourLetterWord, freePort, startServer, writeConfig } from '../lib/servers.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';
import { commandNames, disassemble, fileKeys, metricNames, propertyNames } from './jar.mjs';

/** Strings that look like properties, and settings of ZooKeeper's own tests. */
const NOT_SETTINGS = [
  'zookeeper.configuration',
  'zookeeper.version',
  'zookeeper.controllerPort',
  'zookeeper.clientPortAddress',
  'zookeeper.test.allowDiscontinuousProposals',
  'zookeeper.testingonly.initialZxid',
];

const classes = await disassemble('3.10.0');
const directory = scratchDirectory('parity');
removeOnSuccess(directory);

/** The keys that `quoll config` calls unknown. It must find the made-up one. */
async function unknownKeys(lines, properties) {
  const path = join(directory, 'keys.cfg');
  writeFileSync(path, [...lines, 'madeUp'].map((key) => `${key}=\n`).join(''));
  const { stderr } = await runQuoll(['config', path, ...properties.map((name) => `-D${name}=`)]);
  return [...stderr.matchAll(/(\S+): no such key/g)].map(([, key]) => key);
}

test('the key table has every system property', async () => {
  const names = propertyNames(classes).filter((name) => !NOT_SETTINGS.includes(name));
  ok(names.includes('zookeeper.snapCount') && names.includes('zookeeper.ssl.quorum.crl'));
  deepEqual(await unknownKeys([], names), ['madeUp']);
});

test('the key table has every key of zoo.cfg', async () => {
  const keys = fileKeys(classes);
  ok(keys.includes('tickTime'));
  deepEqual(await unknownKeys(keys, []), ['madeUp']);
});

test('a leader has every metric and command', { timeout: 900_000 }, async (t) => {
  const [port, http, quorum, election, secure] = await Promise.all([0, 1, 2, 3, 4].map(freePort));
  await runQuoll(['certs', '--dir', join(directory, 'certs')]);
  const config = writeConfig(directory, port, {
    standaloneEnabled: false,
    'server.1': `127.0.0.1:${quorum}:${election};127.0.0.1:${port};127.0.0.1:${secure}`,
    'ssl.keyStore.location': join(directory, 'certs/server-1.pem'),
    'ssl.trustStore.location': join(directory, 'certs/ca.pem'),
    'admin.enableServer': true,
    'admin.serverAddress': '127.0.0.1',
    'admin.serverPort': http,
  });
  writeFileSync(join(directory, 'data/myid'), '1\n');
  const server = await startServer('quoll', config, port);
  t.after(() => server.stop());

  await t.test('metrics', async () => {
    // The series by namespace appear with the first traffic and the first quota.
    const zk = await connect(`127.0.0.1:${port}`);
    await zk.createRecursive('/zookeeper/quota/a/zookeeper_limits', 'count=1');
    await zk.getChildren('/zookeeper');
    await zk.close();
    const mntr = await fourLetterWord(port, 'mntr');
    const isReported = (name) => new RegExp(`^zk_(cnt_)?(a_|zookeeper_)?${name}\t`, 'm').test(mntr);
    const list = readFileSync(join(import.meta.dirname, 'omitted-metrics.txt'), 'utf8');
    const omitted = list.replace(/#.*/g, '').trim().split(/\s+/);
    const missing = [...new Set(metricNames(classes))].filter((name) => !isReported(name));
    deepEqual(missing.sort(), omitted.sort());
  });

  await t.test('commands', async () => {
    const names = commandNames(classes);
    ok(names.includes('monitor') && names.includes('mntr'));
    const unknown = [];
    for (const name of [...names, 'madeUp']) {
      const response = await fetch(`http://127.0.0.1:${http}/commands/${name}`);
      if ((await response.text()).includes('Unknown command')) unknown.push(name);
    }
    deepEqual(unknown, ['madeUp']);
  });
});
