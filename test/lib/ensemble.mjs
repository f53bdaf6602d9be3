// Several servers as processes of this machine that form one ensemble.
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Links } from './faults/links.mjs';
import { Network } from './faults/network.mjs';
import { SlowDisks } from './faults/slow-disks.mjs';
import { quorumTlsSettings } from './quorum-tls.mjs';
import { fourLetterWord, freePort, projectRoot, startServer, writeConfig } from './servers.mjs';
import { eventually } from './waiting.mjs';

export const newKey = () => randomBytes(32).toString('base64');

const preload = (name) => {
  return `--import=${pathToFileURL(join(projectRoot, 'test/lib/faults', name)).href}`;
};

/** What server `id` finds behind the name of server `other`. */
export function addressOf(id, other) {
  return `127.1.${id}.${other}`;
}

class Member {
  process = null;
  isStopped = false;
  host = '127.0.0.1';

  constructor(id, role, directory, ports) {
    this.id = id;
    this.role = role;
    this.directory = directory;
    this.dataDirectory = join(directory, 'data');
    this.cutPath = join(directory, 'cut.json');
    this.stallPath = join(directory, 'stalled');
    [this.port, this.quorumPort, this.electionPort] = ports;
  }

  line(host) {
    const { quorumPort, electionPort, role, port } = this;
    return `${host}:${quorumPort}:${electionPort}:${role};${this.host}:${port}`;
  }

  get address() {
    return `${this.host}:${this.port}`;
  }

  get isRunning() {
    return this.process !== null && this.process.exit === null;
  }

  /** Everything that it has said since it was made, through all its starts. */
  get log() {
    return readFileSync(`${this.configPath}.out`, 'utf8');
  }
}

export class Ensemble {
  members = new Map();
  links = null;
  network = null;
  disks = null;
  #tlsSettings = {};
  #options;

  /**
   * `size` servers, of which those in `observers` do not vote, and `joined` more that no file names
   * and that join by themselves. `proxied`: all ways between members lead through `links`.
   * `cuttable`: `isolate` may part them. `stallable`: `stall` may make a disk hang. `sealed`: they share the keys of `keyFile`. `settings` is
   * added to each zoo.cfg. `kind` is as in `startServer`, and `wrapperOf(id)` gives its `wrapper`.
   *
   * These options work for ZooKeeper too. `network`: the options of a `Network`, on which each
   * configured server gets a namespace and an address. `slowDisks`: `disks` can delay each sync.
   * `quorumTls`: the servers use TLS with each other. `jvmFlags` is as in `startServer`.
   */
  static async create(name, options) {
    const ensemble = new Ensemble(name, options);
    const { size, joined = 0 } = options;
    if (options.network) ensemble.network = await Network.create(options.network);
    if (options.slowDisks) ensemble.disks = new SlowDisks(ensemble.directory);
    for (let id = 1; id <= size; id += 1) await ensemble.addMember(id);
    for (let id = size + 1; id <= size + joined; id += 1) await ensemble.addMember(id, 'joined');
    if (options.proxied) await ensemble.#openLinks();
    if (options.quorumTls) {
      const hosts = [...ensemble.members.values()].map(({ host }) => host);
      ensemble.#tlsSettings = await quorumTlsSettings(ensemble.directory, hosts);
    }
    for (const member of ensemble.members.values()) ensemble.configure(member);
    return ensemble;
  }

  constructor(name, options) {
    this.#options = {
      kind: 'quoll',
      binary: 'dist/quoll.cjs',
      settings: {},
      observers: [],
      ...options,
    };
    this.directory = join(projectRoot, '.tmp/ensemble', `${process.pid}-${name}`);
    rmSync(this.directory, { recursive: true, force: true });
    if (options.sealed !== true) return;
    mkdirSync(this.directory, { recursive: true });
    this.writeKeys(newKey());
  }

  get keyFile() {
    return join(this.directory, 'gossip.keys');
  }

  writeKeys(...lines) {
    writeFileSync(this.keyFile, `${lines.join('\n')}\n`, { mode: 0o600 });
  }

  get ids() {
    return [...this.members.keys()];
  }

  /** Those that the configuration names. */
  get configuredIds() {
    return this.ids.filter((id) => this.members.get(id).role !== 'joined');
  }

  get runningIds() {
    return this.ids.filter((id) => this.members.get(id).isRunning);
  }

  get connectString() {
    return [...this.members.values()].map(({ address }) => address).join(',');
  }

  get binary() {
    return this.#options.binary;
  }

  member(id) {
    return this.members.get(id);
  }

  port(id) {
    return this.members.get(id).port;
  }

  async addMember(id, special = null) {
    const configured = this.#options.observers.includes(id) ? 'observer' : 'participant';
    const role = special ?? configured;
    const directory = join(this.directory, `server-${id}`);
    const ports = [await freePort(), await freePort(), await freePort()];
    const member = new Member(id, role, directory, ports);
    if (this.network !== null) member.host = await this.network.addHost(id);
    this.members.set(id, member);
    return member;
  }

  #hostOf(id) {
    return this.#options.proxied ? `server-${id}.quoll.test` : this.members.get(id).host;
  }

  lineOf(id) {
    return this.members.get(id).line(this.#hostOf(id));
  }

  async #openLinks() {
    this.links = new Links();
    for (const from of this.configuredIds) {
      for (const to of this.configuredIds) {
        if (from === to) continue;
        const { quorumPort } = this.members.get(to);
        const front = { host: addressOf(from, to), port: quorumPort };
        await this.links.open(from, to, front, { host: addressOf(to, to), port: quorumPort });
      }
    }
  }

  get #settings() {
    const { settings, sealed } = this.#options;
    const keys = sealed === true ? { 'gossip.keyFile': this.keyFile } : {};
    return { ...settings, ...this.#tlsSettings, ...keys };
  }

  /** Writes zoo.cfg and myid of one server; `ids` are those that its file knows. */
  configure(member, ids = this.configuredIds) {
    if (member.role === 'joined') {
      const through = ids.map((id) => `127.0.0.1:${this.members.get(id).quorumPort}`).join(',');
      const gossip = { 'gossip.port': member.electionPort, 'gossip.address': '127.0.0.1' };
      const settings = { ...this.#settings, 'gossip.join': through, ...gossip };
      member.configPath = writeConfig(member.directory, member.port, settings);
      return;
    }
    const lines = Object.fromEntries(ids.map((id) => [`server.${id}`, this.lineOf(id)]));
    const defaults = { initLimit: 10, syncLimit: 5, clientPortAddress: member.host };
    const settings = { ...defaults, ...this.#settings, ...lines };
    member.configPath = writeConfig(member.directory, member.port, settings);
    writeFileSync(join(member.dataDirectory, 'myid'), `${member.id}\n`);
  }

  async start(id, { wait = true, kind = this.#options.kind } = {}) {
    const member = this.members.get(id);
    const { binary, jvmFlags } = this.#options;
    const machine = [this.network, this.disks].flatMap((part) => part?.wrapperOf(id) ?? []);
    const wrapper = [...machine, ...this.#wrapper(id)];
    const options = { binary, jvmFlags, wait, wrapper, host: member.host, startTimeoutMs: 60_000 };
    member.isStopped = false;
    member.process = await startServer(kind, member.configPath, member.port, options);
  }

  #wrapper(id) {
    const { proxied, cuttable, stallable, wrapperOf } = this.#options;
    if (wrapperOf) return wrapperOf(id);
    if (stallable) {
      const { stallPath } = this.members.get(id);
      return ['env', `QUOLL_TEST_STALL=${stallPath}`, `NODE_OPTIONS=${preload('stalling.mjs')}`];
    }
    if (cuttable) {
      const { cutPath } = this.members.get(id);
      if (!existsSync(cutPath)) writeFileSync(cutPath, '[]');
      return ['env', `QUOLL_TEST_CUT=${cutPath}`, `NODE_OPTIONS=${preload('cutting.mjs')}`];
    }
    if (!proxied) return [];
    const hosts = Object.fromEntries(
      this.ids.map((other) => [this.#hostOf(other), addressOf(id, other)]),
    );
    const variables = [`QUOLL_TEST_HOSTS=${JSON.stringify(hosts)}`];
    return ['env', ...variables, `NODE_OPTIONS=${preload('resolve.mjs')}`];
  }

  /** The disk of this server takes no write from now on, or does again. */
  stall(id, isStalled = true) {
    const { stallPath } = this.members.get(id);
    if (isStalled) writeFileSync(stallPath, '');
    else rmSync(stallPath, { force: true });
  }

  /** Parts these servers from all others; nobody, to join them again. Clients are not concerned. */
  isolate(ids) {
    const portsOf = (id) => [this.members.get(id).quorumPort, this.members.get(id).electionPort];
    for (const { id, cutPath } of this.members.values()) {
      const isInside = ids.includes(id);
      const others = this.ids.filter((other) => ids.includes(other) !== isInside);
      // In one step: a server may read it at any moment.
      writeFileSync(`${cutPath}.new`, JSON.stringify(others.flatMap(portsOf)));
      renameSync(`${cutPath}.new`, cutPath);
    }
  }

  async startAll(ids = this.ids) {
    await Promise.all(ids.map((id) => this.start(id)));
  }

  signal(id, signal) {
    const member = this.members.get(id);
    member.process.kill(signal);
    if (signal === 'SIGSTOP') member.isStopped = true;
    if (signal === 'SIGCONT') member.isStopped = false;
  }

  async kill(id, signal = 'SIGKILL') {
    this.signal(id, signal);
    return this.members.get(id).process.exited;
  }

  /** How a server ended by itself, or null if it does not within the time. */
  async ended(id, limitMs) {
    const { process } = this.members.get(id);
    await eventually('the server ends', () => process.exit !== null, limitMs);
    return process.exit;
  }

  wipe(id) {
    const { dataDirectory } = this.members.get(id);
    rmSync(dataDirectory, { recursive: true, force: true });
    mkdirSync(dataDirectory, { recursive: true });
    if (this.members.get(id).role === 'joined') return;
    writeFileSync(join(dataDirectory, 'myid'), `${id}\n`);
  }

  /** The voter that an observer hangs on which has joined, as it said last. */
  voterOf(id) {
    const told = [...this.members.get(id).log.matchAll(/"server":(\d+).*connected to upstream/g)];
    return Number(told.at(-1)?.[1]);
  }

  /** The answer to a four-letter word, or null. */
  ask(id, word) {
    const { host, port } = this.members.get(id);
    return fourLetterWord(port, word, host);
  }

  /** Waits until the client port answers, which it does before the server has a leader. */
  listening(id) {
    return eventually(`server ${id} listens`, () => this.ask(id, 'ruok'));
  }

  /** leader, follower, observer; null for one that does not serve. */
  async roleOf(id) {
    const text = await this.ask(id, 'srvr');
    return /^Mode: (.*)$/m.exec(text ?? '')?.[1] ?? null;
  }

  /** The server that the others follow, as the newest of those that say so. */
  async leader(limitMs = 20_000) {
    return eventually('somebody leads', () => this.#findLeader(), limitMs);
  }

  async #findLeader() {
    const asked = this.runningIds.filter((id) => !this.members.get(id).isStopped);
    const roles = await Promise.all(asked.map(async (id) => [id, await this.roleOf(id)]));
    const leaders = roles.filter(([, role]) => role === 'leader');
    return leaders.length === 1 ? leaders[0][0] : null;
  }

  async followers() {
    const leader = await this.leader();
    return this.runningIds.filter(
      (id) => id !== leader && this.members.get(id).role === 'participant',
    );
  }

  /** Ends every process that is left. */
  async stopAll() {
    for (const id of this.runningIds) {
      this.signal(id, 'SIGCONT');
      await this.kill(id);
    }
    this.links?.close();
    await this.network?.close();
  }

  removeFiles() {
    rmSync(this.directory, { recursive: true, force: true });
  }
}
