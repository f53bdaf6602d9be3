// Compiles and starts a Java class, named relative to test/security, that is driven through `Peer`.
import { execFile } from 'node:child_process';
import { basename } from 'node:path';
import { promisify } from 'node:util';
import { Peer } from '../interop/lib/peer.mjs';
import { projectRoot } from './builds.mjs';

const quickStart = ['-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1'];

export function assignments(values) {
  return Object.entries(values).map(([key, value]) => `${key}=${value}`);
}

/** `directory` gets the classes and is on the class path. The JVM ends with this process. */
export async function startJavaPeer(name, directory, jars, properties) {
  const sources = [name, 'Commands'].map((file) => `${projectRoot}/test/security/${file}.java`);
  const options = [...quickStart.map((flag) => `-J${flag}`), '-proc:none', '-d', directory];
  await promisify(execFile)('javac', [...options, '-cp', jars, ...sources]);
  const all = { 'java.net.preferIPv4Stack': true, 'zookeeper.fips-mode': false, ...properties };
  const flags = [...quickStart, '-Xmx400m', ...assignments(all).map((one) => `-D${one}`)];
  const logPath = `${directory}/${basename(name)}.log`;
  const peer = Peer.start([
    'java',
    ...flags,
    '-cp',
    `${directory}:${jars}`,
    basename(name),
    logPath,
  ]);
  process.once('exit', () => peer.process.kill('SIGKILL'));
  return peer;
}
