// `--config` and the local access token, with the command or the server from the latest release.
import assert from 'node:assert/strict';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildRelease, scratchDirectory } from '../lib/builds.mjs';
import { quoll, quollBinary, runQuoll } from '../lib/commands.mjs';
import { freePort, startServer, writeConfig } from '../lib/servers.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';

for (const [kind, binary] of [
  ['released', quollBinary],
  ['quoll', buildRelease().binary],
]) {
  test(`a ${kind} server accepts the other version with a copied or edited file`, async (t) => {
    const directory = scratchDirectory('config');
    removeOnSuccess(directory);
    const port = await freePort();
    const writeWithNewLine = async () =>
      writeConfig(directory, port, {
        standaloneEnabled: false,
        'server.1': `127.0.0.1:${await freePort()}:${await freePort()}`,
      });
    const file = await writeWithNewLine();
    writeFileSync(join(directory, 'data/myid'), '1');
    const server = await startServer(kind, file, port);
    t.after(() => server.stop());
    const copy = join(directory, 'copy.cfg');
    copyFileSync(file, copy);
    await writeWithNewLine();

    const anonymous = await runQuoll(['sessions', '--server', server.address], { binary });
    assert.notEqual(anonymous.code, 0, 'the command needs the token');
    // One command sends the token in an operator request, and the other in a session.
    await quoll(['sessions', '--config', file], { binary });
    await quoll(['backup', join(directory, 'a.qsnap'), '--config', copy], { binary });
  });
}
