// The secured ensemble of the soak test, and the events that it goes through.
import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { quoll } from '../../lib/commands.mjs';
import { Ensemble, newKey } from '../../lib/ensemble.mjs';
import { eventually } from '../../lib/waiting.mjs';
import { probedEnvironment } from './retained.mjs';

const SIZE = 4;
const LIMIT_MS = 180_000;
const POLL_MS = 500;

export const until = (what, condition) => eventually(what, condition, LIMIT_MS, POLL_MS);

function replaceFile(path, text) {
  writeFileSync(`${path}.new`, text, { mode: 0o600 });
  renameSync(`${path}.new`, path);
}

/** Three voters and an observer. No process is restarted, because that would hide its leaks. */
export class Site {
  password = '';
  #archiveKeys = [newKey(), newKey(), newKey()];

  constructor(directory, binary) {
    this.directory = directory;
    this.binary = binary;
    this.archive = join(directory, 'archive');
  }

  path(name) {
    return join(this.directory, name);
  }

  async start() {
    mkdirSync(this.archive, { recursive: true });
    await this.#writeSecrets();
    this.ensemble = await Ensemble.create('soak', {
      size: SIZE,
      observers: [SIZE],
      directory: this.directory,
      binary: this.binary,
      settingsOf: (member) => this.#settingsOf(member),
      launchOf: ({ id }) => ({ env: probedEnvironment(this.path(`retained-${id}`)) }),
    });
    await this.ensemble.startAll(this.ensemble.ids, { startTimeoutMs: LIMIT_MS });
  }

  #settingsOf({ id, securePort }) {
    return {
      secureClientPort: securePort,
      secureClientPortAddress: '127.0.0.1',
      sslQuorum: true,
      'ssl.keyStore.location': this.path(`certs/server-${id}.pem`),
      'ssl.trustStore.location': this.path('certs/ca.pem'),
      'ssl.quorum.keyStore.location': this.path(`certs/server-${id}.pem`),
      'ssl.quorum.trustStore.location': this.path('certs/ca.pem'),
      'java.security.auth.login.config': this.path('jaas.conf'),
      'quoll.archive.url': this.archive,
      'quoll.archive.keyFile': this.path('archive.keys'),
      // These are small, so that what they bound is full before the measurements begin.
      'quoll.archive.retention': '2m',
      'quoll.historyBytes': '1m',
      'quoll.undoBytes': 0,
      snapSizeLimitInKb: 2_048,
    };
  }

  /** What `sample` and `retained` need to know of a server. */
  placeOf(id) {
    const { port, process, dataDirectory } = this.ensemble.member(id);
    return { port, pid: process.child.pid, dataDirectory, probePath: this.path(`retained-${id}`) };
  }

  clientTls() {
    const store = readFileSync(this.path('certs/client-app.pem'));
    return { ca: readFileSync(this.path('certs/ca.pem')), cert: store, key: store };
  }

  /** Runs a command, and throws unless it succeeds. */
  run(...args) {
    return quoll(args, { binary: this.binary });
  }

  timesLogged(id, message) {
    return this.ensemble.member(id).log.split(message).length - 1;
  }

  async #writeSecrets() {
    const hosts = Array(SIZE).fill('127.0.0.1');
    await this.run(
      'certs',
      '--dir',
      this.path('certs'),
      '--renew',
      '--client',
      'app',
      '--host',
      ...hosts,
    );
    this.password = newKey();
    replaceFile(this.path('jaas.conf'), `Server { M required user_app="${this.password}"; };`);
    // The keys take turns, because retained objects may need any of them.
    this.#archiveKeys.push(this.#archiveKeys.shift());
    replaceFile(this.path('archive.keys'), this.#archiveKeys.join('\n'));
  }

  /** Replaces every certificate, password and archive key, and waits for the reloads. */
  async renew() {
    const messages = ['TLS certificates reloaded', 'SASL passwords reloaded', 'keys reloaded'];
    const counts = () =>
      this.ensemble.ids.flatMap((id) => messages.map((text) => this.timesLogged(id, text)));
    const before = counts();
    await this.#writeSecrets();
    await until('every server reloads', () => counts().every((count, i) => count > before[i]));
  }

  /** Suspends a server while `action` runs. */
  async #whileSuspended(id, action) {
    this.ensemble.signal(id, 'SIGSTOP');
    await action().finally(() => this.ensemble.signal(id, 'SIGCONT'));
  }

  async elect() {
    const leader = await this.ensemble.leader(LIMIT_MS);
    await this.#whileSuspended(leader, () => this.ensemble.leader(LIMIT_MS));
  }

  #oldestSegment(id) {
    const names = readdirSync(join(this.ensemble.member(id).dataDirectory, 'quoll/log'));
    return names.filter((name) => name.endsWith('.qlog')).sort()[0];
  }

  async #zxid(id) {
    return BigInt(/^Zxid: (\w+)/m.exec(await this.ensemble.ask(id, 'srvr'))?.[1] ?? 0);
  }

  /** Calls `write` without server `id`, until that server needs a snapshot to catch up. */
  async installSnapshot(id, write) {
    const others = this.ensemble.ids.filter((other) => other !== id);
    const installs = () => this.timesLogged(id, 'restarting the replica from the received');
    const before = installs();
    // The leader's memory and the sockets may hold entries that no log has any more.
    for (let writes = 6; installs() === before; writes *= 2) {
      await this.#whileSuspended(id, async () => {
        for (let i = 0; i < writes; i += 1) await write();
        const oldest = others.map((other) => this.#oldestSegment(other));
        await until('the others delete their oldest log', async () => {
          await write();
          return others.every((other, i) => this.#oldestSegment(other) !== oldest[i]);
        });
      });
      const target = await until('a peer serves', () => this.#zxid(others[0]));
      await until(`server ${id} catches up`, async () => (await this.#zxid(id)) >= target);
    }
  }

  /** Waits until every server accepts sessions and has no warning. */
  async healthy() {
    for (const id of this.ensemble.ids) {
      await until(`server ${id} is healthy`, async () => {
        const service = JSON.parse(await this.ensemble.ask(id, 'hlth'))?.service;
        return (
          service?.acceptsSessions && service.reasons.every(({ severity }) => severity === 'note')
        );
      });
    }
  }
}
