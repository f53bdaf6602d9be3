// Three Quoll servers, and the processes and files of one application that uses them.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname, join } from 'node:path';
import { connect } from 'quoll';
import { launch, outputOf } from '../lib/commands.mjs';
import { Ensemble } from '../lib/ensemble.mjs';
import { assignments, compilePeer, javaCommand } from '../lib/java-peer.mjs';
import { Peer } from '../lib/peer.mjs';
import { fourLetterWord, projectRoot } from '../lib/servers.mjs';
import { waitFor, within } from '../lib/waiting.mjs';

const WAIT_LIMIT_MS = 180_000;
const STEP_LIMIT_MS = 420_000;
const OPENS = ['java.lang', 'java.nio', 'java.io', 'java.util', 'sun.nio.ch'].map(
  (name) => `--add-opens=java.base/${name}=ALL-UNNAMED`,
);

/** The folder that an application is installed in. */
export function homeOf(name) {
  return join(projectRoot, '.tmp/applications', name);
}

/** Waits until `condition` returns something, which is the result. It may throw until then. */
export async function until(what, condition) {
  let failure = '';
  const attempt = async () => {
    try {
      return await condition();
    } catch (error) {
      failure = `; the last error was ${error.message}`;
    }
  };
  const result = await waitFor(attempt, WAIT_LIMIT_MS, 200);
  ok(result, `not within ${WAIT_LIMIT_MS} ms: ${what}${failure}`);
  return result;
}

const matchesOf = (text, pattern) => [...text.matchAll(pattern)].map((match) => match[1]);

export class Site {
  /** The application's running processes, by name. */
  #processes = new Map();
  /** Fails the current step. */
  #fail = () => {};
  #classPath;
  #subtest;
  #properties;

  /** `subtest(title, body)` runs and reports one step. */
  static async create(subtest, name) {
    return new Site(subtest, name, await Ensemble.create(name, { size: 3 }));
  }

  constructor(subtest, name, ensemble) {
    this.#subtest = subtest;
    this.name = name;
    this.ensemble = ensemble;
    this.directory = ensemble.directory;
    this.servers = ensemble.connectString;
  }

  async startEnsemble() {
    await this.ensemble.startAll();
    this.zk = await connect(this.servers);
  }

  async stop() {
    await this.kill(...this.#processes.keys());
    await this.zk?.close();
    await this.ensemble.stopAll();
  }

  /** Writes a file below the site's directory, and returns its path. */
  write(name, text) {
    const path = join(this.directory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
    return path;
  }

  async read(znode) {
    return (await this.zk.getData(znode, { as: 'string' })).data;
  }

  async step(title, body) {
    const failure = new Promise((_, fail) => {
      this.#fail = fail;
    });
    await this.#subtest(title, () => within(title, Promise.race([body(), failure]), STEP_LIMIT_MS));
  }

  /** Compiles `sources` for `java` and `peer`. The folder `classes` is on their class path. */
  async useJava(jars, sources, properties = {}) {
    const classes = join(this.directory, 'classes');
    this.#classPath = `${classes}:${jars}/*`;
    this.#properties = {
      // With this file the JVM asks no name server, and resolves no other host.
      'jdk.net.hosts.file': this.write('hosts', `127.0.0.1 localhost ${hostname()}\n`),
      'java.io.tmpdir': this.directory,
      ...properties,
    };
    const paths = sources.map((name) => join(import.meta.dirname, `${name}.java`));
    await compilePeer(paths, classes, `${jars}/*`);
  }

  java(args, properties = {}) {
    const command = javaCommand(this.#classPath, { ...this.#properties, ...properties });
    return [...command, ...OPENS, ...args];
  }

  /** Starts a process whose output goes to `NAME.log`. */
  start(name, command, options = {}) {
    const logPath = join(this.directory, `${name}.log`);
    this.#track(name, launch(command, { logPath, cwd: this.directory, ...options }));
  }

  /** Starts a class that implements `Commands`. Returns a function that sends it one command. */
  peer(name, mainClass, properties) {
    const logPath = join(this.directory, `${name}.log`);
    const peer = Peer.start(this.java([mainClass, logPath], properties));
    this.#track(name, peer.process);
    return (command, values = {}) => peer.do(command, ...assignments(values));
  }

  #track(name, child) {
    this.#processes.set(name, child);
    child.once('exit', (code) => {
      if (this.#processes.delete(name)) this.#fail(new Error(`${name} exited with code ${code}`));
    });
  }

  /** Sends SIGKILL in the given order. */
  async kill(...names) {
    const exits = names.map((name) => {
      const child = this.#processes.get(name);
      ok(this.#processes.delete(name), `${name} is not running`);
      child.kill('SIGKILL');
      return once(child, 'exit');
    });
    await Promise.all(exits);
  }

  /** The application's TCP and UDP addresses. `otherPids` are processes that it has started. */
  async listeners(otherPids = []) {
    const pids = [...[...this.#processes.values()].map(({ pid }) => pid), ...otherPids];
    return (await outputOf('ss', ['-Hltunp']))
      .split('\n')
      .filter((line) => pids.some((pid) => line.includes(`pid=${pid},`)))
      .map((line) => line.split(/\s+/)[4]);
  }

  async expectLoopback(otherPids) {
    const addresses = await this.listeners(otherPids);
    ok(addresses.length > 0, 'ss shows no listener of the application');
    const exposed = addresses.filter((address) => !address.startsWith('127.0.0.1:'));
    deepEqual(exposed, []);
  }

  /**
   * Kills and restarts Quoll's leader and then each other server, so that every session has to
   * move. Calls `work` while each is down. The sessions that own ephemerals must survive.
   */
  async killEachServer(work) {
    const { ensemble } = this;
    const ask = (id, word) => fourLetterWord(ensemble.port(id), word);
    const leader = await ensemble.leader();
    const dump = await until('the leader lists its sessions', () => ask(leader, 'dump'));
    const owners = matchesOf(dump, /^(0x[0-9a-f]+):$/gm);
    ok(owners.length > 0, 'no session owns an ephemeral');
    for (const id of [leader, ...ensemble.ids.filter((other) => other !== leader)]) {
      equal(await ensemble.kill(id), 'SIGKILL');
      await work();
      await until(`the sessions ${owners} resume without server ${id}`, async () => {
        const lists = await Promise.all(ensemble.runningIds.map((other) => ask(other, 'cons')));
        const connected = matchesOf(lists.join(), /sid=(0x[0-9a-f]+)/g);
        return owners.every((owner) => connected.includes(owner));
      });
      await ensemble.start(id);
    }
    await until('the test has reconnected', () => this.zk.exists('/'));
  }
}
