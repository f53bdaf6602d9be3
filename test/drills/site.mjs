// Three servers, set up with the zoo.cfg and the commands of the manual's production page.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '../../dist/client.js';
import { scratchDirectory } from '../lib/builds.mjs';
import { outputOf, quollBinary } from '../lib/commands.mjs';
import { blocksOf } from '../lib/manual.mjs';
import { eventually } from '../lib/waiting.mjs';
import { fires, scrape } from './alerts.mjs';
import { CONFIG, Machine } from './machine.mjs';

const SECTION = ['docs/operating/production.md', '2. Configure the servers'];
/** The commands of the operator's workstation. $zkN is a process on that machine. */
const WORKSTATION = `
  quoll() { "$NODE" "$PROGRAM" "$@"; }
  ssh() { nsenter --target "\${!1}" --mount --net bash -ec "\${*:2}"; }
  scp() {
    local target=\${*: -1}
    local host=\${target%%:*}
    cp "\${@:1:$#-1}" "/proc/\${!host}/root\${target#*:}"
  }`;

const HEADLINE = 'See the findings below.';

let sites = 0;

/** Repeats `check` until it does not throw, and returns its result. Fails with its last error. */
export async function passes(check, limitMs = 45_000) {
  let failure;
  const attempt = async () => {
    try {
      return [await check()];
    } catch (error) {
      failure = error;
      return false;
    }
  };
  const [result] = await eventually('', attempt, limitMs, 1_000).catch(() =>
    Promise.reject(failure),
  );
  return result;
}

/** The first command in quotes that matches, exactly as it was printed. */
export function printed(text, pattern) {
  const commands = [...text.matchAll(/(["`])((?:quoll|mv|install|echo)\s[^"`]+)\1/g)].map(
    (match) => match[2],
  );
  const found = commands.find((command) => pattern.test(command));
  assert.ok(found, `no command matches ${pattern} in:\n${text}`);
  return found;
}

export class Site {
  /** The paths of all writes that a server has acknowledged. */
  acknowledged = [];
  baseline = new Map();
  writes = 0;

  constructor(name) {
    this.number = ++sites;
    this.directory = scratchDirectory(`drill-${name}`);
    this.machines = [1, 2, 3].map((id) => new Machine(this, id));
  }

  /** Creates the machines and their files. No server runs yet. */
  async install() {
    const { number, machines, directory } = this;
    const bridge = `site${number}`;
    await outputOf('ip', ['link', 'add', bridge, 'up', 'type', 'bridge']);
    await outputOf('ip', ['addr', 'add', `10.${number}.0.254/24`, 'dev', bridge]);
    const hosts = machines.map(({ address, name }) => `${address} ${name}\n`).join('');
    await this.each((one) => one.boot(bridge, hosts));
    writeFileSync(join(directory, 'zoo.cfg'), blocksOf(...SECTION, 'properties')[0]);
    await this.onWorkstation(blocksOf(...SECTION)[0]);
  }

  onWorkstation(commands) {
    const pids = Object.fromEntries(this.machines.map(({ name, holder }) => [name, holder.pid]));
    const env = { ...pids, PATH: process.env.PATH, NODE: process.execPath, PROGRAM: quollBinary };
    return outputOf('bash', ['-ec', `${WORKSTATION}\n${commands}`], { cwd: this.directory, env });
  }

  each(action, machines = this.machines) {
    return Promise.all(machines.map(action));
  }

  /** Starts the servers that are stopped. */
  start() {
    for (const one of this.machines) if (one.server === null) one.start();
  }

  /** Starts the ensemble, and has each server apply a first write. */
  async form() {
    this.start();
    for (const one of this.machines) await this.write(one);
    await this.expectHealthy();
    this.baseline = await scrape(this.machines);
    return this.machines;
  }

  /** Runs `use` with the super user's session on one server. */
  async withClient({ name, address }, use) {
    const read = (file) => readFileSync(join(this.directory, 'quoll-certs', file));
    const own = read('client-admin.pem');
    const tls = { ca: read('ca.pem'), cert: own, key: own, serverName: name };
    const zk = await connect(`${address}:2281`, { tls });
    try {
      return await use(zk);
    } finally {
      await zk.close();
    }
  }

  /** Retries with a new path until a write is acknowledged, and returns that path. */
  async write(machine) {
    const path = await passes(() =>
      this.withClient(machine, (zk) => zk.create(`/write-${++this.writes}-`, 'data')),
    );
    this.acknowledged.push(path);
    return path;
  }

  async awaitArchive(machine) {
    const command = `quoll log /mnt/backup/quoll --config ${CONFIG}`;
    await passes(async () =>
      assert.ok((await machine.run(command)).includes(this.acknowledged.at(-1))),
    );
  }

  /** Waits until the alert fires, and returns the steps to which its description points. */
  async expectAlert(alert) {
    const { baseline, machines, directory } = this;
    await passes(async () => {
      assert.ok(await fires(alert, baseline, await scrape(machines), directory), `no ${alert}`);
    });
    return machines[0].run(`quoll explain ${alert} --config ${CONFIG}`);
  }

  /** Waits for a first finding with this code or reason, and for the advice. Returns the text. */
  async expectFinding(machine, name, advice = /./) {
    const status = `QUOLL_CONFIG=${CONFIG} quoll status`;
    await passes(async () => {
      const { stdout, text } = await machine.attempt(`${status} --json`);
      const { findings } = JSON.parse(stdout || assert.fail(text));
      // A headline without advice of its own only introduces the findings.
      const { code, reason } =
        findings.find((one) => one.advice !== HEADLINE || one.code === name) ?? {};
      assert.ok([code, reason].includes(name), `not ${name}: ${JSON.stringify(findings, null, 1)}`);
      assert.match(findings.map((one) => one.advice).join('\n'), advice);
    });
    return (await machine.attempt(status)).text;
  }

  async expectHealthy() {
    await passes(async () => {
      const text = await this.machines[0].run(`quoll status --config ${CONFIG}`);
      assert.equal(text.match(/^\s*\d+\s.*\b(leader|follower)\b/gm)?.length, 3, text);
    });
  }

  async expectAllWrites() {
    for (const machine of this.machines) {
      const names = await passes(() =>
        this.withClient(machine, (zk) => zk.sync('/').then(() => zk.getChildren('/'))),
      );
      const lost = this.acknowledged.filter((path) => !names.includes(path.slice(1)));
      assert.deepEqual(lost, [], `${machine.name} lacks acknowledged writes`);
    }
  }
}
