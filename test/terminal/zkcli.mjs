// One script through zkCli.sh against ZooKeeper, and through quoll shell against both servers.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { execute } from '../lib/commands.mjs';
import { classPath, zookeeperClassPath } from '../lib/jars.mjs';
import { quickFlags } from '../lib/quick-jvm.mjs';
import { environmentWith, quoll } from './commands.mjs';

const script = readFileSync(new URL('script.zk', import.meta.url));
const cleanUp = ['box', 'ttl', 'closed', 'mine', 'later']
  .map((name) => `delete /${name}\n`)
  .join('');

/** The JVM's notices, and a warning and a hint that only quoll shell gives. */
const OWN_LINES =
  /^(SLF4J|Picked up|warning: this hard quota limits nothing)|Type help for the commands\.$/;
/** zkCli prints it after an unknown command, and quoll shell only for `help`. */
const USAGE = /^ZooKeeper -server .*\n(\t.*\n)+/gm;

/** Masks ports, zxids, sessions and times. zkCli prints events from another thread. */
function comparable({ code, stdout, stderr }) {
  const masked = stdout
    .replace(/127\.0\.0\.1:\d+/g, 'ADDRESS')
    .replace(/0x[1-9a-f][\da-f]*|(?<=zxid: )\d+/g, 'ID')
    .replace(/\w{3} \w{3} \d\d \d\d:\d\d:\d\d UTC \d{4}/g, 'TIME');
  const events = /\nWATCHER::\n|\nWatchedEvent .*\n/g;
  return {
    code,
    out: masked.replace(events, '').split('\n'),
    events: masked.match(events)?.sort(),
    err: stderr.split('\n').filter((line) => !OWN_LINES.test(line)),
  };
}

export async function compareWithZkCli(zookeeper, server) {
  // The last -cp wins, so Debian's script runs the client of 3.10.0.
  const jars = `${await zookeeperClassPath('3.10.0')}:${classPath(['commons-cli'])}`;
  // These jars log to standard error, which must hold only zkCli's own messages.
  const quiet = '-Dorg.slf4j.simpleLogger.defaultLogLevel=off';
  const env = { CLIENT_JVMFLAGS: `${quickFlags.join(' ')} ${quiet} -cp ${jars}` };
  const args = ['-server', zookeeper.address];
  const zkCli = await execute('/usr/share/zookeeper/bin/zkCli.sh', args, {
    input: script,
    env: environmentWith(env),
    timeout: 120_000,
  });
  const expected = comparable({ ...zkCli, stderr: zkCli.stderr.replace(USAGE, '') });
  assert.equal(expected.code, 127, expected.err.join('\n'));
  await quoll(zookeeper.address, 'shell', cleanUp);
  for (const { address } of [zookeeper, server]) {
    assert.deepEqual(comparable(await quoll(address, 'shell', script)), expected);
  }
  const [usage] = zkCli.stderr.match(USAGE);
  assert.deepEqual((await quoll(server.address, 'shell', 'help\n')).stdout.match(USAGE), [usage]);
}
