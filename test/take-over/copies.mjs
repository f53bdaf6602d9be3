// A dynamic observer and a backup right after a preloaded take-over, while the servers' only
// snapshot is the one with a trailer.

import assert from 'node:assert/strict';
import { connect } from '../../dist/client.js';
import { scratchDirectory } from '../lib/builds.mjs';
import { quoll } from '../lib/commands.mjs';
import { freePort, startServer, writeConfig } from '../lib/servers.mjs';
import { keepWriting, TakeOver } from '../lib/take-over.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';

const directory = scratchDirectory('take-over');

async function listOnNewServer(name, args) {
  const port = await freePort();
  const config = writeConfig(`${directory}/${name}`, port);
  const server = await startServer('quoll', config, port, { args });
  const reader = await connect(`127.0.0.1:${port}`);
  await reader.sync('/');
  const names = await reader.getChildren('/writes');
  await reader.close();
  await server.stop();
  return names;
}

removeOnSuccess(directory);
test('an observer and a restored backup have every znode of a take-over', {
  timeout: 900_000,
}, async () => {
  const site = await TakeOver.create(directory, { jvm: ['-Xmx256m'] });
  const client = await connect(site.servers(), {
    sessionTimeoutMs: 40_000,
    requestTimeoutMs: 60_000,
  });
  await client.create('/writes');
  await site.preload();
  const writer = keepWriting(client, '/writes');
  await writer.progress();
  await site.cutOver();
  await writer.progress();
  const acknowledged = await writer.stop();
  const expected = await client.getChildren('/writes');
  assert(acknowledged.every((name) => expected.includes(name)));

  const [{ quorumPort, dataDirectory }] = site.machines;
  const quorumAddress = `127.0.0.1:${quorumPort}`;
  assert.deepEqual(await listOnNewServer('observer', ['--join', quorumAddress]), expected);

  await quoll(['backup', `${directory}/backup`, '--data-dir', dataDirectory]);
  await quoll(['restore', `${directory}/backup`, '--into', `${directory}/restored/data`]);
  assert.deepEqual(await listOnNewServer('restored', []), expected);

  await client.close();
  await site.stop();
});
