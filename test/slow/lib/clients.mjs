// The applications of a run: stock Curator and kazoo clients, so that they are the same for every
// build. The two programs in ../clients take these commands:
//   open     starts a group of clients, under `path` and on the first of `servers`
//   mix      adds to that group a client that mixes reads of `znodes` with writes
//   probe    makes every client show, from now on, that it works
//   pending  counts the clients that have not shown it yet
//   collect  returns the records of each client, and resets them
//   values   sets the size of the values that the writer of `path` writes
import { appendFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot, scratchDirectory } from '../../lib/builds.mjs';
import { end, outputOf } from '../../lib/commands.mjs';
import { curatorClassPath } from '../../lib/jars.mjs';
import { Peer } from '../../lib/peer.mjs';
import { waitFor } from '../../lib/waiting.mjs';
import { Connection } from '../../lib/wire.mjs';
import { combine } from './records.mjs';

/** Debian's Python, which has kazoo. */
export const PYTHON = '/usr/bin/python3';
/** A latch, a lock, a writer and a reader. */
const CLIENTS_PER_GROUP = 4;
/** Versions 0.8.0 and 0.9.0 delay a write that follows reads of 64 or more values. */
const MIXED_ZNODES = Array.from({ length: 70 }, (_, i) => `/m${i}`);

const SOURCES = join(import.meta.dirname, '../clients');
/** Not from `quick-jvm.mjs`, whose import would also slow down ZooKeeper's servers. */
const JVM_FLAGS = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-XX:-UsePerfData'];
const PROPERTIES = [
  '-Dzookeeper.sasl.client=false',
  '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn',
  '-Dorg.slf4j.simpleLogger.showDateTime=true',
  '-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS',
];
let compiled = null;

/** Returns the class path. */
async function compile() {
  const jars = await curatorClassPath();
  const directory = scratchDirectory('clients');
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  const sources = [join(SOURCES, 'Clients.java'), join(projectRoot, 'test/security/Commands.java')];
  const flags = [...JVM_FLAGS.map((flag) => `-J${flag}`), '-nowarn', '-proc:none'];
  await outputOf('javac', [...flags, '-d', directory, '-cp', jars, ...sources]);
  return `${directory}:${jars}`;
}

async function createZnodes(member, groups) {
  const connection = await Connection.open(member);
  const paths = [
    '/import',
    ...MIXED_ZNODES,
    ...groups.flatMap(({ path }) => [path, `${path}/value`]),
  ];
  const parts = paths.map((path) => ({ kind: 'create', path, data: '', flags: 0 }));
  await connection.write({ kind: 'multi', parts });
  await connection.closeSession();
}

export class Clients {
  #peers = [];
  #groups = [];
  #logPath;

  /**
   * A group of clients starts on each of `members` for each of `sessionSeconds`. The last group also
   * has the mixing client.
   */
  async open(directory, members, { sessionSeconds, pauseMs }) {
    this.#logPath = join(directory, 'records.jsonl');
    compiled ??= compile();
    const java = ['java', '-Xmx256m', ...JVM_FLAGS, ...PROPERTIES];
    const classes = await compiled;
    this.#peers = [
      Peer.start([...java, '-cp', classes, 'Clients', join(directory, 'curator.log')]),
      Peer.start([PYTHON, join(SOURCES, 'locks.py'), join(directory, 'kazoo.log')]),
    ];
    this.#groups = members.flatMap(({ id }, index) => {
      const inOrder = [...members.slice(index), ...members.slice(0, index)];
      const servers = inOrder.map(({ address }) => address).join();
      return sessionSeconds.map((seconds) => ({ id, seconds, servers, path: `/${id}-${seconds}` }));
    });
    await createZnodes(members[0], this.#groups);
    for (const { servers, seconds, path } of this.#groups)
      await this.#ask('open', { servers, path, pauseMs, timeoutMs: seconds * 1_000 });
    const { servers, seconds, path } = this.#groups.at(-1);
    await this.#ask('mix', {
      servers,
      path,
      znodes: MIXED_ZNODES.join(),
      timeoutMs: seconds * 1_000,
    });
  }

  /** How many clients have started on server `id`. */
  countOn(id) {
    const groups = this.#groups.filter((group) => group.id === id);
    return CLIENTS_PER_GROUP * groups.length + (groups.includes(this.#groups.at(-1)) ? 1 : 0);
  }

  get processes() {
    return this.#peers.map((peer) => peer.process);
  }

  /** The writers with this session timeout write values of `bytes`; 0 is the usual size. */
  async setValueBytes(sessionSeconds, bytes) {
    for (const { seconds, path } of this.#groups)
      if (seconds === sessionSeconds) await this.#ask('values', { path, bytes });
  }

  /** Returns whether every client has completed new work within `limitMs`. */
  async probe(limitMs) {
    await this.#ask('probe');
    const isDone = async () => (await this.#ask('pending')).every((count) => count === 0);
    return waitFor(isDone, limitMs, 200);
  }

  /** The records since the last call, for each server `id` and session timeout. */
  async collect() {
    const all = (await this.#ask('collect')).flat();
    appendFileSync(this.#logPath, all.map((client) => `${JSON.stringify(client)}\n`).join(''));
    return this.#groups.map(({ id, seconds, path }) => {
      const records = combine(all.filter((client) => client.path === path));
      return { id, sessionSeconds: seconds, ...records };
    });
  }

  async stop() {
    await Promise.all(this.processes.map((child) => end(child, 'SIGKILL')));
  }

  #ask(command, values = {}) {
    const words = Object.entries(values).map(([key, value]) => `${key}=${value}`);
    const askOne = async (peer) => {
      // `Peer` would wait forever for a program that has ended.
      const { exitCode, signalCode } = peer.process;
      if ((exitCode ?? signalCode) !== null) throw new Error('a client program has ended');
      return JSON.parse(await peer.do(command, ...words));
    };
    return Promise.all(this.#peers.map(askOne));
  }
}
