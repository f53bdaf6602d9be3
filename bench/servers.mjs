// The servers under test: Quoll, Apache ZooKeeper, and one that somebody else runs. Both of ours
// get a configuration file with the same content; only ports and data directory differ.
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { end } from '../test/lib/commands.mjs';
import { zookeeperClassPath } from '../test/lib/jars.mjs';
import { fourLetterWord, freePort, startServer } from '../test/lib/servers.mjs';
import { untilAnswered } from './client.mjs';
import { environment } from './processes.mjs';

export const ZOOKEEPER_VERSION = '3.10.0';

export function configuration(port, dataDir, serverLines = [], settings = {}) {
  const keys = {
    tickTime: 2000,
    initLimit: 10,
    syncLimit: 5,
    dataDir,
    clientPort: port,
    clientPortAddress: '127.0.0.1',
    maxClientCnxns: 0,
    'admin.enableServer': false,
    '4lw.commands.whitelist': '*',
    ...settings,
  };
  const lines = Object.entries(keys).map(([key, value]) => `${key}=${value}`);
  return `${[...lines, ...serverLines].join('\n')}\n`;
}

function requireFile(file, message) {
  if (!existsSync(file)) throw new Error(message);
}

function isAlive(child) {
  return child.pid !== undefined && child.exitCode === null && child.signalCode === null;
}

/** A server that this run starts and ends. Its data directory outlives the process. */
export class OwnServer {
  constructor(name, root, directory, { version = ZOOKEEPER_VERSION, heapGiB = 2 } = {}) {
    this.name = name;
    this.peer = { version, heapGiB };
    this.root = root;
    this.directory = directory;
    this.dataDir = join(this.directory, 'data');
    this.child = null;
    /** Additions to the configuration file and to the environment, for the next start. */
    this.settings = {};
    this.env = {};
    if (name === 'quoll')
      requireFile(join(root, 'dist', 'quoll.cjs'), 'Quoll is not built: run npm run build first.');
  }

  get pid() {
    return this.child?.pid;
  }

  get pids() {
    return this.child ? [this.child.pid] : [];
  }

  get isRunning() {
    return this.child !== null && isAlive(this.child);
  }

  get address() {
    return `127.0.0.1:${this.port}`;
  }

  wipe() {
    rmSync(this.directory, { recursive: true, force: true });
    mkdirSync(this.dataDir, { recursive: true, mode: 0o700 });
  }

  /** Starts the process and waits until it serves `path`; returns how long that took. */
  async start(path = '/zookeeper') {
    this.port = await freePort();
    this.configure();
    // The download is not part of the start.
    if (this.name === 'zookeeper') await zookeeperClassPath(this.peer.version);
    const started = performance.now();
    await this.spawn();
    await this.answered(path);
    const startMs = performance.now() - started;
    this.version ??= await this.readVersion();
    return startMs;
  }

  configure(serverLines) {
    const text = configuration(this.port, this.dataDir, serverLines, this.settings);
    writeFileSync(join(this.directory, 'zoo.cfg'), text);
  }

  async spawn() {
    const config = join(this.directory, 'zoo.cfg');
    const kind = this.name === 'quoll' ? 'quoll' : `zookeeper-${this.peer.version}`;
    const { child } = await startServer(kind, config, this.port, {
      binary: join(this.root, 'dist', 'quoll.cjs'),
      // The default collector and a large heap: the flags of the tests would slow ZooKeeper down.
      jvmFlags: [`-Xmx${this.peer.heapGiB}g`, '-XX:+ExitOnOutOfMemoryError'],
      env: { ...environment, ...this.env },
      logPath: join(this.directory, 'server.log'),
      wait: false,
    });
    this.child = child;
  }

  async answered(path) {
    await untilAnswered(this.port, path, () => isAlive(this.child));
  }

  /** A server that is not measured must not take a share of the cores from the one that is. */
  pause() {
    this.child?.kill('SIGSTOP');
  }

  resume() {
    this.child?.kill('SIGCONT');
  }

  async stop(signal) {
    if (this.child) await end(this.child, signal);
    this.child = null;
  }

  async readVersion() {
    if (this.name === 'quoll')
      return JSON.parse(readFileSync(join(this.root, 'package.json'), 'utf8')).version;
    const text = await fourLetterWord(this.port, 'srvr');
    return /version: ([\w.]+)/i.exec(text)?.[1] ?? 'unknown';
  }
}

/** A server that somebody else runs: only what can be seen from outside is measured. */
export class OtherServer {
  constructor(address) {
    this.name = 'server';
    this.address = address;
    this.pids = [];
    this.version = address;
  }

  wipe() {}
  start() {
    this.isRunning = true;
  }
  pause() {}
  resume() {}
  stop() {}
}
