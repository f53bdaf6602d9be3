// The servers of one row, and everything that must end with them.
import { createHash } from 'node:crypto';
import { rmSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { projectRoot } from '../../test/lib/builds.mjs';
import { Connection } from '../../test/lib/wire.mjs';
import { OwnEnsemble } from '../lib/ensemble.mjs';
import { sleep } from '../lib/processes.mjs';
import { create } from '../lib/shapes.mjs';
import { BYSTANDER_PATH } from './bystanders.mjs';
import { Client } from './client.mjs';
import { scaled } from './sizes.mjs';

const PROBE = fileURLToPath(new URL('probe.cjs', import.meta.url));
const POLL_MS = 100;
export const CONNECTS_AT_ONCE = 100;
const WARM_UP_WRITES = 20_000;
const WARM_UP_DEPTH = 10;
export const SUPER_USER = 'super:admin';
const SUPER_HASH = createHash('sha1').update(SUPER_USER).digest('base64');
const SETTINGS = {
  // With ZooKeeper's default of 50, a failover would mostly measure TCP's retransmission timers.
  clientPortListenBacklog: 4096,
  'DigestAuthenticationProvider.superDigest': `super:${SUPER_HASH}`,
};

export class Site {
  /** The clients that are meant to keep their sessions. */
  clients = new Set();
  #abort = new AbortController();
  #cleanUps = [];

  constructor(name, directory, { heapGiB, scale, settings, servers = 3 }) {
    this.scale = scale;
    this.name = name;
    this.directory = directory;
    this.settings = { ...SETTINGS, ...settings };
    this.ensemble = new OwnEnsemble(name, projectRoot, directory, servers, {
      heapGiB,
      settingsOf: ({ httpPort }) => ({
        ...this.settings,
        ...(this.settings['admin.enableServer'] && { 'admin.serverPort': httpPort }),
      }),
      envOf: (member) => this.#probe(member),
    });
    /** Aborts when the row has ended, so that a step that timed out does not continue. */
    this.signal = this.#abort.signal;
  }

  get members() {
    return this.ensemble.members;
  }

  get leader() {
    return this.ensemble.leader;
  }

  get follower() {
    return this.members.find((member) => member !== this.leader);
  }

  others(member) {
    return this.members.filter((other) => other !== member);
  }

  async start() {
    this.ensemble.wipe();
    await this.ensemble.start();
    const connection = await Connection.open(this.leader.port);
    await connection.write(create(BYSTANDER_PATH));
    await connection.closeSession();
    await this.#warmUp();
  }

  /** The environment with which a Quoll server reports its pauses to `member.probeFile`. */
  #probe(member) {
    if (this.name !== 'quoll') return {};
    member.probeFile = join(member.directory, 'probe');
    const preload = `--require ${JSON.stringify(PROBE)}`;
    return { NODE_OPTIONS: preload, QUOLL_BENCH_PROBE: member.probeFile };
  }

  /** Otherwise a step's CPU time would include compiling the code for the bystanders' writes. */
  async #warmUp() {
    const clients = await this.connect(this.members.length, (i) => [[this.members[i].port]]);
    const writers = clients.flatMap((client) => new Array(WARM_UP_DEPTH).fill(client));
    for (let left = scaled(WARM_UP_WRITES, this.scale); left > 0; left -= writers.length)
      await Promise.all(writers.map((client) => client.set(BYSTANDER_PATH, '')));
    this.disconnect(clients);
  }

  /** Throws if a server has exited that the row did not stop. */
  checkServers() {
    const lost = this.members.find((one) => one.process !== null && !one.isRunning && !one.isDown);
    if (lost !== undefined) throw new Error(`server ${lost.id} exited with ${lost.process.exit}`);
  }

  async stopServer(member, signal) {
    member.isDown = true;
    await this.ensemble.stopMember(member, signal);
  }

  /** Returns once the server has applied every write that was acknowledged before it served. */
  async startServer(member) {
    this.signal.throwIfAborted();
    await this.ensemble.spawn(member);
    member.isDown = false;
    const client = new Client([member.port]);
    this.onClose(() => client.stop());
    await client.sync();
    client.stop();
  }

  /** Connects `count` clients. `make` returns the arguments of the constructor for each. */
  async connect(count, make) {
    const clients = [];
    while (clients.length < count) {
      this.signal.throwIfAborted();
      const length = Math.min(CONNECTS_AT_ONCE, count - clients.length);
      const batch = Array.from({ length }, (_, i) => new Client(...make(clients.length + i)));
      for (const client of batch) this.clients.add(client);
      clients.push(...batch);
      await Promise.all(batch.map((client) => client.sync()));
    }
    return clients;
  }

  disconnect(clients) {
    for (const client of clients) {
      client.stop();
      this.clients.delete(client);
    }
  }

  /** Unlike `fourLetterWord` of the tests, it waits as long as the server takes. */
  word(member, word) {
    const socket = connect({ host: '127.0.0.1', port: member.port }, () => socket.write(word));
    return readText(socket);
  }

  /** The number after `label` in the answer to a four-letter word; NaN without a leader. */
  async figure(member, word, label) {
    const text = await this.word(member, word);
    return Number(new RegExp(`^${label}\\s+(\\d+)$`, 'm').exec(text)?.[1]);
  }

  async expectWatches(members, expected) {
    let count = 0;
    for (const member of members) count += await this.figure(member, 'mntr', 'zk_watch_count');
    if (count !== expected) throw new Error(`the servers hold ${count} of ${expected} watches`);
  }

  async until(condition) {
    for (;;) {
      this.signal.throwIfAborted();
      const result = await condition();
      if (result) return result;
      await sleep(POLL_MS);
    }
  }

  onClose(cleanUp) {
    if (this.signal.aborted) cleanUp();
    else this.#cleanUps.push(cleanUp);
  }

  /** Keeps the servers' logs, and deletes their data, which can take tens of gigabytes. */
  async close() {
    this.#abort.abort();
    this.disconnect(this.clients);
    for (const cleanUp of this.#cleanUps) cleanUp();
    await this.ensemble.stop('SIGKILL');
    for (const { dataDirectory } of this.members)
      rmSync(dataDirectory, { recursive: true, force: true });
  }
}
