// ZooKeeper's CVE-2026-115448: node test/parity/deep-tree.mjs
import { equal, ok } from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '../../dist/client.js';
import { scratchDirectory } from '../lib/builds.mjs';
import { end, launch, quollBinary } from '../lib/commands.mjs';
import { fourLetterWord, freePort, writeConfig } from '../lib/servers.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';

/** The smallest frame takes over 64 bytes, so this stack cannot hold one for each level. */
const STACK_KIB = 180;
const DEPTH = 3_000;

test('a tree deeper than the call stack survives a restart', { timeout: 900_000 }, async () => {
  const directory = scratchDirectory('deep-tree');
  removeOnSuccess(directory);
  const port = await freePort();
  const config = writeConfig(directory, port, { forceSync: 'no', snapCount: 1_000 });
  const command = [process.execPath, `--stack-size=${STACK_KIB}`, quollBinary, 'serve', config];
  for (const isRestart of [false, true]) {
    const server = launch(command, { logPath: join(directory, 'server.log') });
    await eventually(
      'it serves',
      async () => /Mode:/.test(await fourLetterWord(port, 'srvr')),
      90_000,
    );
    const zk = await connect(`127.0.0.1:${port}`);
    const paths = Array.from({ length: isRestart ? 0 : DEPTH }, (_, i) => '/a'.repeat(i + 1));
    await Promise.all(paths.map((path) => zk.create(path)));
    equal(await zk.getAllChildrenNumber('/a'), DEPTH - 1);
    await zk.close();
    equal((await end(server)).code, 0);
    ok(readdirSync(directory, { recursive: true }).some((name) => /snap/.test(name)));
  }
});
