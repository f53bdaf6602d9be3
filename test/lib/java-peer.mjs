// Compiles and starts a Java class, named relative to test/security, that is driven through `Peer`.
import { execFile } from 'node:child_process';
import { basename } from 'node:path';
import { promisify } from 'node:util';
import { projectRoot } from './builds.mjs';
import { Peer } from './peer.mjs';
import { quickToolFlags } from './quick-jvm.mjs';

export function assignments(values) {
  return Object.entries(values).map(([key, value]) => `${key}=${value}`);
}

/** Compiles the files `sources` into `directory`. */
export async function compileJava(sources, directory, jars) {
  const options = [...quickToolFlags, '-nowarn', '-proc:none', '-d', directory];
  await promisify(execFile)('javac', [...options, '-cp', jars, ...sources]);
}

/** Compiles the files `sources`, and `Commands`, into `directory`. */
export function compilePeer(sources, directory, jars) {
  const commands = `${projectRoot}/test/security/Commands.java`;
  return compileJava([...sources, commands], directory, jars);
}

/** The command line of a small JVM, up to the main class. */
export function javaCommand(classPath, properties) {
  const all = { 'java.net.preferIPv4Stack': true, 'zookeeper.fips-mode': false, ...properties };
  const flags = ['-Xmx400m', ...assignments(all).map((one) => `-D${one}`)];
  return ['java', ...flags, '-cp', classPath];
}

/** `directory` gets the classes and is on the class path. The JVM ends with this process. */
export async function startJavaPeer(name, directory, jars, properties) {
  await compilePeer([`${projectRoot}/test/security/${name}.java`], directory, jars);
  const java = javaCommand(`${directory}:${jars}`, properties);
  return Peer.start([...java, basename(name), `${directory}/${basename(name)}.log`]);
}
