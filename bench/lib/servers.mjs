// The servers under test: Quoll, Apache ZooKeeper, and one that somebody else runs. Both of ours
// get a configuration file with the same content; only ports and data directory differ.
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { end } from '../../test/lib/commands.mjs';
import { zookeeperClassPath } from '../../test/lib/jars.mjs';
import { fourLetterWord, freePort, startServer, writeConfig } from '../../test/lib/servers.mjs';
import { untilAnswered } from './client.mjs';
import { environment } from './processes.mjs';

export const ZOOKEEPER_VERSION = '3.10.0';
/** ZooKeeper's heap limit, unless a benchmark sets another. */
export const HEAP_GIB = 2;

function isAlive(child) {
  return child.pid !== undefined && child.exitCode === null && child.signalCode === null;
}

/** The server `quoll` of the checkout `root`, or `zookeeper`, and how to start it. */
export class Program {
  constructor(name, root, { version = ZOOKEEPER_VERSION, heapGiB = HEAP_GIB } = {}) {
    this.name = name;
    this.root = root;
    this.peer = { version, heapGiB };
    this.kind = name === 'quoll' ? 'quoll' : `zookeeper-${version}`;
    this.binary = join(root, 'dist', 'quoll.cjs');
    if (name === 'quoll' && !existsSync(this.binary))
      throw new Error('Quoll is not built: run npm run build first.');
  }

  /** The options of `startServer`, for a server in `directory` with additions to its environment. */
  launchOptions(directory, env) {
    return {
      binary: this.binary,
      // The default collector and a large heap: the flags of the tests would slow ZooKeeper down.
      jvmFlags: [`-Xmx${this.peer.heapGiB * 1024}m`, '-XX:+ExitOnOutOfMemoryError'],
      env: { ...environment, ...env },
      logPath: join(directory, 'server.log'),
      wait: false,
    };
  }

  async readVersion(port) {
    if (this.name === 'quoll')
      return JSON.parse(readFileSync(join(this.root, 'package.json'), 'utf8')).version;
    const text = await fourLetterWord(port, 'srvr');
    return /version: ([\w.]+)/i.exec(text)?.[1] ?? 'unknown';
  }
}

/** A server that this run starts and ends. Its data directory outlives the process. */
export class OwnServer {
  constructor(name, root, directory, peer) {
    this.name = name;
    this.program = new Program(name, root, peer);
    this.directory = directory;
    this.dataDir = join(this.directory, 'data');
    this.child = null;
    /** Additions to the configuration file and to the environment, for the next start. */
    this.settings = {};
    this.env = {};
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
    return `127.0.0.1:${this.settings.secureClientPort ?? this.port}`;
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
    if (this.name === 'zookeeper') await zookeeperClassPath(this.program.peer.version);
    const started = performance.now();
    await this.spawn();
    await this.answered(path);
    const startMs = performance.now() - started;
    this.version ??= await this.program.readVersion(this.port);
    return startMs;
  }

  configure() {
    writeConfig(this.directory, this.port, { initLimit: 10, syncLimit: 5, ...this.settings }, true);
  }

  async spawn() {
    const { program, directory } = this;
    const options = program.launchOptions(directory, this.env);
    const server = await startServer(program.kind, join(directory, 'zoo.cfg'), this.port, options);
    this.child = server.child;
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
