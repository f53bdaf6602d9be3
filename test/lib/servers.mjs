// Starts the server under test, Quoll or Apache ZooKeeper, with the same zoo.cfg, on a free
// loopback port. See test/README.md.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join, resolve } from 'node:path';
import { buildRelease, projectRoot } from './builds.mjs';
import { launch } from './commands.mjs';
import { classPath, zookeeperClassPath } from './jars.mjs';
import { pauseMs } from './waiting.mjs';
import { Connection } from './wire.mjs';

export { freePort } from './ports.mjs';
export { classPath, projectRoot };

/** `super:admin`, as `DigestAuthenticationProvider.superDigest` wants it. */
const superDigest = 'super:xQJmxLMiHGwaqBvst5y6rkB6HQs=';

/** Who may sign in by SASL at Apache ZooKeeper. */
const saslUsers = `Server {
  org.apache.zookeeper.server.auth.DigestLoginModule required user_bob="builder";
};
`;

/** How often containers and TTL nodes are looked at; the default of a minute is too slow here. */
export const reapIntervalMs = 500;

function configText(settings) {
  const lines = Object.entries(settings).map(([key, value]) => `${key}=${value}`);
  return `${lines.join('\n').replaceAll('\\', '\\\\')}\n`;
}

/** What every server of a test or a benchmark gets. */
function baseSettings(dataDir, port) {
  return {
    tickTime: 2000,
    dataDir,
    clientPort: port,
    clientPortAddress: '127.0.0.1',
    maxClientCnxns: 0,
    'admin.enableServer': false,
    '4lw.commands.whitelist': '*',
  };
}

const TEST_SETTINGS = {
  extendedTypesEnabled: true,
  'DigestAuthenticationProvider.superDigest': superDigest,
  // Apache ZooKeeper knows this one as a JVM property only: see `defaultJvmFlags`.
  'znode.container.checkIntervalMs': reapIntervalMs,
};

/**
 * Writes zoo.cfg into `directory` and answers its path. `settings` override the defaults.
 * `isMeasured` leaves out the settings that only tests need.
 */
export function writeConfig(directory, port, settings = {}, isMeasured = false) {
  const dataDir = join(directory, 'data');
  mkdirSync(dataDir, { recursive: true });
  const path = join(directory, 'zoo.cfg');
  const defaults = { ...baseSettings(dataDir, port), ...(!isMeasured && TEST_SETTINGS) };
  writeFileSync(path, configText({ ...defaults, ...settings }));
  writeFileSync(`${path}.jaas`, saslUsers);
  return path;
}

function defaultJvmFlags(configPath) {
  return [
    '-Xmx1g',
    '-XX:+UseSerialGC',
    `-Dznode.container.checkIntervalMs=${reapIntervalMs}`,
    `-Djava.security.auth.login.config=${configPath}.jaas`,
    // From 3.10 on, the server otherwise refuses DIGEST-MD5.
    '-Dzookeeper.fips-mode=false',
    '-Dzookeeper.authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
  ];
}

/** CI sets the variable for the jobs that use I/O threads. */
export const defaultIoThreads = Number(process.env.QUOLL_TEST_IO_THREADS ?? 0);

async function commandLine(
  kind,
  configPath,
  { binary = 'dist/quoll.cjs', jvmFlags, extraJars = [], args = [], ioThreads = defaultIoThreads },
) {
  const release = /^released(?:-(.+))?$/.exec(kind);
  if (kind === 'quoll' || release !== null) {
    const program = release ? buildRelease(release[1]).binary : resolve(projectRoot, binary);
    const threads = release === null && ioThreads > 0 ? [`-Dquoll.ioThreads=${ioThreads}`] : [];
    return [process.execPath, program, 'serve', configPath, ...threads, ...args];
  }
  const zookeeper = /^zookeeper(?:-(.+))?$/.exec(kind);
  if (zookeeper === null) {
    throw new Error(
      `unknown server "${kind}"; use quoll, released[-COMMIT] or zookeeper[-VERSION]`,
    );
  }
  return [
    'java',
    ...(jvmFlags ?? defaultJvmFlags(configPath)),
    '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn',
    '-cp',
    [await zookeeperClassPath(zookeeper[1]), ...extraJars].join(':'),
    'org.apache.zookeeper.server.quorum.QuorumPeerMain',
    configPath,
  ];
}

const answerMs = 2000;
/** Only a paused server needs this long, even on a busy machine. */
const wordMs = 10_000;

/** Sends a four-letter word; answers the text, or null when nothing is listening yet. */
export function fourLetterWord(port, word, host = '127.0.0.1') {
  return new Promise((done) => {
    const socket = connect({ host, port }, () => socket.write(word));
    const chunks = [];
    socket.setTimeout(wordMs, () => socket.destroy());
    socket.on('data', (chunk) => chunks.push(chunk));
    socket.on('error', () => socket.destroy());
    socket.on('close', () => done(chunks.length === 0 ? null : String(Buffer.concat(chunks))));
  });
}

/** A serving server reports an unknown session as expired, which adds nothing to its log. */
async function isServing(server) {
  const unknown = { sessionId: 1n };
  const connection = await Connection.open(server, unknown, 0, 30_000, answerMs).catch(() => null);
  connection?.drop();
  return connection !== null;
}

export async function waitUntilServing(server, timeoutMs) {
  const startedMs = Date.now();
  const deadline = startedMs + timeoutMs;
  while (Date.now() < deadline && server.exit === null) {
    if (await isServing(server)) return;
    // Each attempt takes CPU time from a start that is already slow.
    await pauseMs(Math.min(20 + (Date.now() - startedMs) / 20, 200));
  }
  const why = server.exit === null ? `not serving after ${timeoutMs} ms` : `exited: ${server.exit}`;
  server.kill('SIGKILL');
  const log = readFileSync(server.logPath, 'utf8').slice(-2000);
  throw new Error(`the ${server.kind} server did not start (${why}). Its log ends:\n${log}`);
}

class Server {
  constructor(kind, host, port, logPath, child) {
    this.kind = kind;
    this.host = host;
    this.port = port;
    this.logPath = logPath;
    this.child = child;
    this.address = `${host}:${port}`;
    this.exit = null;
    this.exited = new Promise((done) => {
      child.on('exit', (code, signal) => {
        this.exit = signal ?? `code ${code}`;
        done(this.exit);
      });
      child.on('error', (error) => {
        this.exit = String(error);
        done(this.exit);
      });
    });
  }

  kill(signal) {
    // Windows has no signals that pause or resume a process.
    if (signal === 'SIGCONT' && process.platform === 'win32') return;
    if (this.exit === null) this.child.kill(signal);
  }

  /** Ends the server: politely first, by force when that takes longer than `graceMs`. */
  async stop(graceMs = 10_000) {
    this.kill('SIGTERM');
    const timer = setTimeout(() => this.kill('SIGKILL'), graceMs);
    await this.exited;
    clearTimeout(timer);
  }
}

/**
 * Starts a server and waits until it serves, unless `wait` is false. It is killed when this process
 * exits. `kind` is quoll, released, released-COMMIT, zookeeper or zookeeper-VERSION.
 * `wrapper` is put before the command line (strace and its options).
 */
export async function startServer(kind, configPath, port, options = {}) {
  const { env, wrapper = [], logPath = `${configPath}.out`, wait = true } = options;
  const { host = '127.0.0.1', startTimeoutMs = 180_000 } = options;
  const command = [...wrapper, ...(await commandLine(kind, configPath, options))];
  const child = launch(command, { logPath, cwd: projectRoot, env });
  const server = new Server(kind, host, port, logPath, child);
  if (wait) await waitUntilServing(server, startTimeoutMs);
  return server;
}
