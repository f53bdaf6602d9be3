// The servers whose data directories are pinned, and the storage of those directories in git.
import { randomBytes, randomInt } from 'node:crypto';
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { projectRoot, scratchDirectory } from '../lib/builds.mjs';
import { freePort, startServer, writeConfig } from '../lib/servers.mjs';

export const testdata = join(projectRoot, 'test/release/testdata');
export const voters = ['member-1', 'member-2', 'member-3'];
export const layouts = {
  standalone: ['standalone'],
  ensemble: [...voters, 'observer-4', 'dynamic-observer'],
  grown: ['grown-1', 'grown-2', 'grown-3'],
  'take-over': ['take-over-1', 'take-over-2', 'take-over-3'],
  // The results of three commands, which no server has started on yet.
  imported: ['imported'],
  rescued: ['rescued'],
  restored: ['restored'],
  // Stopped with SIGTERM, so it has a change history.
  recipes: ['recipes'],
  // Each has its archive in `archive`, beside its data.
  archived: ['archived'],
  encrypted: ['encrypted'],
  // The survivor of `quoll recover`, and the two empty servers that joined it.
  recovered: ['recovered-1', 'recovered-2', 'recovered-3'],
  // A standalone server with the policy in `policy.yaml`.
  tenants: ['tenants'],
  // A standalone server with the policy in `slow-policy.yaml`, which has replaced `policy.yaml`.
  slowed: ['slowed'],
  // A snapshot of a tree that has shrunk after a mass deletion, and a log that continues it.
  shrunken: ['shrunken'],
  // A restored ensemble that met its serving ancestor, after `quoll resolve --keep new`.
  resolved: ['resolved-1', 'resolved-2', 'resolved-3'],
  // The same before `resolve`. Version 0.3.0 stored the conflict, and refuses clients.
  contested: ['contested-1', 'contested-2', 'contested-3'],
};

/** The layouts that were recorded for a release. Each release could write more of them. */
export function layoutsOf(commit) {
  const count = { cd1e077: 2, e47a573: 7, '2ebbdcff': 11, f88a6c9f: 12 }[commit] ?? 14;
  // Only 0.3.0 stored conflicts, and the choices of `quoll resolve`.
  const conflicts = commit === 'f88a6c9f' ? ['resolved', 'contested'] : [];
  return [...Object.keys(layouts).slice(0, count), ...conflicts];
}

const archiveKey = Buffer.from('a key for test data, not secret.').toString('base64');
const isArchived = (name) => name === 'archived' || name === 'encrypted';

/** No session expires and no znode is reaped while trees are compared. */
export const stableSettings = {
  maxSessionTimeout: 600_000,
  'znode.container.checkIntervalMs': 86_400_000,
  enforceQuota: true,
};

// A data directory stores the server lines, so peer ports are fixed. The host name resolves to a
// different loopback address in each deployment, which lets test runs overlap on Linux.
const peerHost = 'peers.quoll.test';
const voterLines = {
  'server.1': `${peerHost}:9611:9621`,
  'server.2': `${peerHost}:9612:9622`,
  'server.3': `${peerHost}:9613:9623`,
};
const observerLine = { 'server.4': `${peerHost}:9614:9624:observer` };
const gossipKey = randomBytes(32).toString('base64');

export const canOverlap = process.platform === 'linux';

function loopbackAddress() {
  if (!canOverlap) return '127.0.0.1';
  return `127.2.${randomInt(256)}.${randomInt(1, 255)}`;
}

const ZEROS = Buffer.alloc(65_536);
/** By compressed content. Most directories have the same 16 MiB reserve, and each is used often. */
const expandedFiles = new Map();

/** The length of a compressed file, and its bytes without the whole blocks of zeros at its end. */
function expand(compressed) {
  const key = compressed.toString('latin1');
  if (!expandedFiles.has(key)) {
    const bytes = brotliDecompressSync(compressed, { chunkSize: 2 ** 20 });
    let end = bytes.length;
    while (end >= ZEROS.length && ZEROS.equals(bytes.subarray(end - ZEROS.length, end))) {
      end -= ZEROS.length;
    }
    expandedFiles.set(key, { head: Buffer.from(bytes.subarray(0, end)), length: bytes.length });
  }
  return expandedFiles.get(key);
}

function writeExpanded(path, compressed) {
  const { head, length } = expand(compressed);
  const target = path.replace(/\.br$/, '');
  writeFileSync(target, head, { mode: 0o600 });
  truncateSync(target, length);
}

function copyFiles(from, to, write) {
  for (const name of readdirSync(from, { recursive: true })) {
    if (!statSync(join(from, name)).isFile()) continue;
    mkdirSync(dirname(join(to, name)), { recursive: true, mode: 0o700 });
    write(join(to, name), readFileSync(join(from, name)));
  }
}

export class Deployment {
  #directory;
  #address = loopbackAddress();
  #servers = [];

  constructor(binary, names, directory = scratchDirectory('deployment')) {
    this.#directory = directory;
    this.binary = binary;
    this.names = names;
  }

  /** Where server `id` listens for its peers. */
  quorumAddress(id) {
    return { host: this.#address, port: Number(voterLines[`server.${id}`].split(':')[1]) };
  }

  dataDirectory(name) {
    return join(this.#directory, name, 'data');
  }

  archiveDirectory(name) {
    return join(this.#directory, name, 'archive');
  }

  /** Null for a server whose archive is not encrypted. */
  archiveKeyFile(name) {
    if (name !== 'encrypted') return null;
    const path = join(this.#directory, 'archive.keys');
    writeFileSync(path, `${archiveKey}\n`, { mode: 0o600 });
    return path;
  }

  /** Pairs of a directory in use and its name in testdata/COMMIT. */
  #folders() {
    return this.names.flatMap((name) => [
      [this.dataDirectory(name), name],
      ...(isArchived(name) ? [[this.archiveDirectory(name), `${name}-archive`]] : []),
    ]);
  }

  /** Compresses each file: log segments are preallocated and mostly zeros. */
  save(commit) {
    const options = { params: { [constants.BROTLI_PARAM_QUALITY]: 5 } };
    const compress = (path, bytes) =>
      writeFileSync(`${path}.br`, brotliCompressSync(bytes, options), { mode: 0o600 });
    for (const [directory, name] of this.#folders()) {
      copyFiles(directory, join(testdata, commit, name), compress);
    }
  }

  restore(commit) {
    for (const [directory, name] of this.#folders()) {
      copyFiles(join(testdata, commit, name), directory, writeExpanded);
    }
  }

  /** Starts every server and returns the client ports, in the order of `names`. */
  async start({ settings = {}, wait = true } = {}) {
    const servers = await this.launch('quoll', await this.configure(() => settings), { wait });
    return servers.map(({ port }) => port);
  }

  /** Writes each server's zoo.cfg, with a new client port. Returns `{ config, port }` for each. */
  configure(settingsAt = () => ({})) {
    const configureOne = async (name, index) => {
      const port = await freePort();
      const own = { ...this.#peerSettings(name), ...this.#archiveSettings(name) };
      const all = { ...stableSettings, ...own, ...settingsAt(index) };
      const config = writeConfig(join(this.#directory, name), port, all);
      const id = /\d$/.exec(name)?.[0];
      if (id !== undefined) writeFileSync(join(this.dataDirectory(name), 'myid'), `${id}\n`);
      return { config, port };
    };
    return Promise.all(this.names.map(configureOne));
  }

  /** Starts a server of `kind` for each result of `configure`. `options` are `startServer`'s. */
  launch(kind, machines, options) {
    const env = {
      PATH: process.env.PATH,
      QUOLL_TEST_HOSTS: JSON.stringify({ [peerHost]: this.#address }),
      NODE_OPTIONS: `--import=${new URL('../lib/faults/resolve.mjs', import.meta.url)}`,
    };
    const hosts = join(this.#directory, 'hosts');
    writeFileSync(hosts, `${this.#address} ${peerHost}\n127.0.0.1 localhost\n`);
    const jvmFlags = [
      '-Dfile.encoding=UTF-8',
      `-Djdk.net.hosts.file=${hosts}`,
      '-Dznode.container.checkIntervalMs=86400000',
    ];
    const launchOne = async ({ config, port }) => {
      const all = { binary: this.binary, env, jvmFlags, logPath: `${config}.${kind}`, ...options };
      const server = await startServer(kind, config, port, all);
      this.#servers.push(server);
      return server;
    };
    return Promise.all(machines.map(launchOne));
  }

  #archiveSettings(name) {
    if (!isArchived(name)) return {};
    mkdirSync(this.archiveDirectory(name), { recursive: true });
    const keyFile = this.archiveKeyFile(name);
    return {
      'quoll.archive.url': this.archiveDirectory(name),
      'quoll.archive.intervalMs': 100,
      ...(keyFile && { 'quoll.archive.keyFile': keyFile }),
    };
  }

  #peerSettings(name) {
    const voter = { initLimit: 10, syncLimit: 5, ...voterLines };
    if (!layouts.ensemble.includes(name)) return /\d$/.test(name) ? voter : {};
    const key = { 'gossip.keyFile': join(this.#directory, `${name}.key`) };
    writeFileSync(key['gossip.keyFile'], `${gossipKey}\n`, { mode: 0o600 });
    if (name !== 'dynamic-observer') return { ...voter, ...observerLine, ...key };
    return {
      'gossip.join': `${peerHost}:9611`,
      'gossip.address': this.#address,
      'gossip.port': 9625,
      ...key,
    };
  }

  async stop(signal) {
    const servers = this.#servers.splice(0);
    for (const server of servers) server.kill(signal);
    await Promise.all(servers.map((server) => server.exited));
  }

  async dispose() {
    await this.stop('SIGKILL');
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
