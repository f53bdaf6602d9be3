// A machine is a pair of mount and network namespaces, so the manual's paths, names and ports
// apply unchanged. Its /etc and /var/lib are directories of the drill.
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../lib/builds.mjs';
import { end, execute, launch, outputOf } from '../lib/commands.mjs';
import { eventually } from '../lib/waiting.mjs';

export const CONFIG = '/etc/quoll/zoo.cfg';
export const DATA = '/var/lib/quoll';

const UID = 2181;
const ENVIRONMENT = { PATH: '/mnt/bin:/usr/sbin:/usr/bin:/sbin:/bin' };
const MOUNTS = `
  mount --bind "$1/../backup" "$1/mnt/backup"
  mount --bind "$2" "$1/mnt/project"
  mount --bind "$3" "$1/mnt/bin/node"
  cd "$1"
  mount --no-canonicalize --rbind mnt /mnt
  mount --no-canonicalize --bind lib /var/lib
  mount --no-canonicalize --bind etc /etc
  echo ready
  exec sleep infinity`;

export class Machine {
  server = null;
  starts = 0;

  constructor(site, id) {
    this.id = id;
    this.name = `zk${id}`;
    this.address = `10.${site.number}.0.${id}`;
    this.directory = join(site.directory, this.name);
  }

  async boot(bridge, hosts) {
    const { directory, address } = this;
    for (const name of ['etc', 'lib', 'mnt/bin', 'mnt/project', 'mnt/backup', '../backup'])
      mkdirSync(join(directory, name), { recursive: true });
    const files = {
      'etc/hosts': `127.0.0.1 localhost\n${hosts}`,
      'etc/nsswitch.conf': 'hosts: files\n',
      'etc/passwd': `root:x:0:0::/:/bin/sh\nquoll:x:${UID}:${UID}::/:/bin/sh\n`,
      'etc/group': `root:x:0:\nquoll:x:${UID}:\n`,
      'mnt/bin/node': '',
      'mnt/bin/quoll': '#!/bin/sh\nexec node /mnt/project/dist/quoll.cjs "$@"\n',
    };
    for (const [name, text] of Object.entries(files))
      writeFileSync(join(directory, name), text, { mode: 0o755 });
    const script = ['sh', '-ec', MOUNTS, 'sh', directory, projectRoot, process.execPath];
    const stdio = ['ignore', 'pipe', 'inherit'];
    this.holder = launch(['unshare', '--mount', '--net', ...script], { stdio });
    const isReady = await Promise.race([
      once(this.holder.stdout, 'data'),
      this.holder.ended.then(() => false),
    ]);
    if (!isReady) throw new Error(`cannot create the namespaces of ${this.name}`);
    const link = `${bridge}-${this.id}`;
    const add = `link add ${link} master ${bridge} up type veth peer name eth0 netns ${this.holder.pid}`;
    await outputOf('ip', add.split(' '));
    await this.run(`ip link set lo up; ip addr add ${address}/24 dev eth0; ip link set eth0 up`);
    // The package would create these.
    await this.run(`install -d -o quoll /etc/quoll ${DATA}`);
  }

  get entry() {
    return ['--target', `${this.holder.pid}`, '--mount', '--net'];
  }

  /** One of the machine's files, as this process can reach it. */
  pathOf(path) {
    return `/proc/${this.holder.pid}/root${path}`;
  }

  /** Runs a shell command as root, and returns its exit code and output. */
  async attempt(command, input = '') {
    const args = [...this.entry, 'bash', '-ec', command];
    const { code, stdout, stderr } = await execute('nsenter', args, { env: ENVIRONMENT, input });
    const text = stdout + stderr;
    const entry = `${this.name}# ${command}\n${text}\n`;
    writeFileSync(join(this.directory, '../transcript'), entry, { flag: 'a' });
    return { code, stdout, text };
  }

  /** The same for a command that must succeed. Returns its standard output. */
  async run(command, input) {
    const { code, stdout, text } = await this.attempt(command, input);
    if (code !== 0) throw new Error(`${this.name}: ${command} ended with ${code}\n${text}`);
    return stdout;
  }

  /** Starts the server as the user `quoll`, and does not wait for it. */
  start(args = [CONFIG], env = {}) {
    const user = ['--setuid', `${UID}`, '--setgid', `${UID}`];
    this.logPath = join(this.directory, `${++this.starts}.log`);
    const options = { logPath: this.logPath, env: { ...ENVIRONMENT, ...env } };
    this.server = launch(['nsenter', ...this.entry, ...user, 'quoll', 'serve', ...args], options);
  }

  async stop(signal = 'SIGTERM') {
    if (this.server !== null) await end(this.server, signal);
    this.server = null;
  }

  async restart(args) {
    await this.stop();
    this.start(args);
  }

  /** Of the latest start. */
  get log() {
    return readFileSync(this.logPath, 'utf8');
  }

  /** Waits until the server exits by itself, and returns its error. */
  async refusal() {
    await eventually(`${this.name} exits`, () => this.server.exitCode !== null, 60_000, 100);
    this.server = null;
    return this.log.match(/^error: .*/gm)?.join('\n') ?? this.log;
  }

  async loseDisk() {
    await this.stop('SIGKILL');
    await this.run(`rm -r ${DATA}/quoll`);
  }

  async shutDown() {
    await this.stop('SIGKILL');
    if (this.holder !== undefined) await end(this.holder, 'SIGKILL');
  }
}
