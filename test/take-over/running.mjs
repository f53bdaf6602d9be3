// A take-over next to an idle ZooKeeper. Quoll gets another client port, so that ZooKeeper's does
// not stop it, as in another network namespace.
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from '../../dist/client.js';
import { scratchDirectory } from '../lib/builds.mjs';
import { quoll, runQuoll } from '../lib/commands.mjs';
import { freePort, startServer, writeConfig } from '../lib/servers.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';

const directory = scratchDirectory('take-over');
const dataDir = `${directory}/zookeeper/data`;
const isFenced = () => existsSync(`${dataDir}/version-2/log.7fffffffffffffff`);

removeOnSuccess(directory);
test('a take-over refuses, and a preloaded one waits, until ZooKeeper stops', {
  timeout: 900_000,
}, async () => {
  const [zooKeeperPort, port] = [await freePort(), await freePort()];
  const zooKeeperConfig = writeConfig(`${directory}/zookeeper`, zooKeeperPort);
  const zooKeeper = await startServer('zookeeper', zooKeeperConfig, zooKeeperPort);
  const config = writeConfig(`${directory}/quoll`, port, { dataDir });
  const client = await connect(`${zooKeeper.address},127.0.0.1:${port}`, {
    sessionTimeoutMs: 40_000,
    requestTimeoutMs: 60_000,
  });
  const { sessionId } = client;
  await client.create('/before');

  await assert.rejects(quoll(['serve', config, '--take-over'], { timeout: 60_000 }), {
    code: 3,
    stderr: /ZooKeeper seems to be running: another process has \S+\/log\.1 open for writing/,
  });
  assert(!isFenced());

  const server = await startServer('quoll', config, port, { args: ['--preload'], wait: false });
  const logged = (text) =>
    eventually(text, () => readFileSync(server.logPath, 'utf8').includes(text), 60_000);
  await logged('preloaded');
  await quoll(['cutover', config]);
  await logged("waiting for another process to close ZooKeeper's log");
  await client.create('/after');
  assert(!isFenced());
  await zooKeeper.stop();
  await logged(' serves ');
  assert.deepEqual((await client.getChildren('/')).sort(), ['after', 'before', 'zookeeper']);
  assert.equal(client.sessionId, sessionId);

  await client.close();
  await server.stop();
});

test("the preflight finds the JVM's options, and a take-over without them warns", {
  timeout: 900_000,
}, async () => {
  const port = await freePort();
  const config = `${directory}/options.cfg`;
  const lines = `dataDir=${directory}/options\nclientPort=${port}\nclientPortAddress=127.0.0.1
admin.enableServer=false\n4lw.commands.whitelist=*\n`;
  writeFileSync(config, lines);
  const login = 'org.apache.zookeeper.server.auth.DigestLoginModule required';
  writeFileSync(`${config}.jaas`, `Server { ${login} user_app="example"; };`);
  // Only its command line names the JAAS file and the SASL provider.
  const zooKeeper = await startServer('zookeeper', config, port);
  const client = await connect(zooKeeper.address);
  await client.create('/private', '', { acl: [{ perms: 31, scheme: 'sasl', id: 'app' }] });
  await client.close();

  const refused = await runQuoll(['preflight', config]);
  assert.equal(refused.code, 2);
  writeFileSync(config, lines + refused.stderr.match(/^ {2}.*\n/gm).join(''));
  const accepted = await runQuoll(['preflight', config]);
  assert.equal(accepted.code, 0, accepted.stderr);
  assert.doesNotMatch(accepted.stderr, /running ZooKeeper|not checked|to conf|writes to|scheme/);

  await zooKeeper.stop();
  writeFileSync(config, lines);
  const server = await startServer('quoll', config, port, { args: ['--take-over'] });
  await server.stop();
  assert.match(readFileSync(server.logPath, 'utf8'), /sasl.*no client could authenticate/);
});
