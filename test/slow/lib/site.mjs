// Three servers, each in a network namespace of its own, on a bridge at which the clients are.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { compileShim } from '../../disk/lib/device.mjs';
import { end, launch } from '../../lib/commands.mjs';
import { fourLetterWord, projectRoot, startServer, writeConfig } from '../../lib/servers.mjs';
import { eventually } from '../../lib/waiting.mjs';
import { limitCpu } from './cpu-limit.mjs';

const IDS = [1, 2, 3];
const CLIENT_PORT = 2181;
const START_MS_MAX = 180_000;
let sites = 0;

const sh = (script, { prefix = [], cwd } = {}) => {
  const [program, ...args] = [...prefix, 'sh', '-ec', script];
  execFileSync(program, args, { cwd, stdio: ['ignore', 'ignore', 'pipe'] });
};

export class Site {
  hosts = [];
  #helpers = [];
  #cpuLimits = [];

  /** `kind` is as in `startServer`, and `condition` is one of `conditions.mjs`. */
  constructor(directory, { kind, hasTls, condition }) {
    Object.assign(this, { kind, hasTls, condition, number: ++sites });
    this.directory = join(directory, String(this.number));
    this.bridge = `bridge${this.number}`;
  }

  #ip(id) {
    return `10.9.${this.number}.${id}`;
  }

  /** Delay, loss and a slow disk apply from the start. */
  async start() {
    const { bridge, directory, condition, kind } = this;
    mkdirSync(directory, { recursive: true });
    sh(`ip link add ${bridge} type bridge; ip addr add ${this.#ip(254)}/24 dev ${bridge}
      ip link set ${bridge} up`);
    for (const id of IDS) this.hosts.push(await this.#addHost(id));
    const lines = IDS.map((id) => [`server.${id}`, `${this.#ip(id)}:2888:3888`]);
    const common = {
      initLimit: 10,
      syncLimit: condition.syncLimit ?? 5,
      maxSessionTimeout: 400_000,
    };
    const tls = this.hasTls ? this.#tlsSettings() : {};
    const slowDisk = condition.syncMs && [
      `LD_PRELOAD=${compileShim(directory, 'latency')}`,
      `QUOLL_SYNC_LATENCY_US=${condition.syncMs * 1_000}`,
    ];
    for (const host of this.hosts) {
      const settings = {
        ...common,
        ...Object.fromEntries(lines),
        ...tls,
        clientPortAddress: host.ip,
      };
      const path = writeConfig(join(directory, String(host.id)), CLIENT_PORT, settings);
      writeFileSync(join(directory, String(host.id), 'data/myid'), `${host.id}\n`);
      const wrapper = [...host.prefix, 'env', ...(slowDisk || [])];
      host.server = await startServer(kind, path, CLIENT_PORT, { wrapper, wait: false });
    }
    const areServing = async () => (await this.modes()).every(Boolean);
    await eventually('all servers serve', areServing, START_MS_MAX, 500);
  }

  /** Applies the limits on bandwidth and CPU time. */
  limit() {
    const { mbit, cpuShare } = this.condition;
    for (const { prefix, device, server } of this.hosts) {
      if (mbit)
        sh(`tc qdisc add dev ${device} root tbf rate ${mbit}mbit burst 64k latency 50ms`, {
          prefix,
        });
      if (cpuShare) this.#cpuLimits.push(limitCpu(server, cpuShare));
    }
  }

  /** Drops all packets between the servers, or stops doing so. Clients are not affected. */
  partition(isOn) {
    for (const { port } of this.hosts)
      sh(`bridge link set dev ${port} isolated ${isOn ? 'on' : 'off'}`);
  }

  modes() {
    const modeOf = async ({ ip }) =>
      /^Mode: (.*)$/m.exec((await fourLetterWord(CLIENT_PORT, 'srvr', ip)) ?? '')?.[1];
    return Promise.all(this.hosts.map(modeOf));
  }

  async stop() {
    for (const stop of this.#cpuLimits) stop();
    const servers = this.hosts.flatMap(({ server }) => server?.child ?? []);
    await Promise.all([...servers, ...this.#helpers].map((child) => end(child, 'SIGKILL')));
  }

  async #addHost(id) {
    const holder = launch(['unshare', '--net', 'sleep', 'infinity']);
    this.#helpers.push(holder);
    const namespaceOf = (pid) => readlinkSync(`/proc/${pid}/ns/net`);
    await eventually('a namespace exists', () => namespaceOf(holder.pid) !== namespaceOf('self'));
    const [device, port] = [`eth${this.number}-${id}`, `port${this.number}-${id}`];
    await this.#addCable(device, port);
    const prefix = ['nsenter', '--target', String(holder.pid), '--net'];
    const ip = this.#ip(id);
    sh(`ip link set ${device} netns ${holder.pid}; ip link set ${port} master ${this.bridge} up`);
    sh(`ip link set lo up; ip addr add ${ip}/24 dev ${device}; ip link set ${device} up`, {
      prefix,
    });
    return { id, ip, address: `${ip}:${CLIENT_PORT}`, prefix, device, port };
  }

  async #addCable(device, port) {
    const { roundTripMs = 0, loss = 0 } = this.condition;
    if (roundTripMs === 0 && loss === 0) {
      sh(`ip link add ${device} type veth peer name ${port}`);
      return;
    }
    const args = [device, port, roundTripMs / 2, loss, this.#ip(254)].map(String);
    const wire = launch(['python3', join(projectRoot, 'test/slow/lib/wire.py'), ...args]);
    this.#helpers.push(wire);
    wire.stderr.pipe(process.stderr);
    await Promise.race([once(wire.stdout, 'data'), wire.ended]);
  }

  #tlsSettings() {
    const names = IDS.map((id) => `IP:${this.#ip(id)}`).join();
    const request = 'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30';
    sh(
      `${request} -subj /CN=ca -keyout ca.key -out ca.pem
      ${request} -subj /CN=server -CA ca.pem -CAkey ca.key -keyout server.key -out server.crt \
        -addext basicConstraints=CA:FALSE -addext subjectAltName=${names} \
        -addext extendedKeyUsage=serverAuth,clientAuth
      cat server.key server.crt >server.pem`,
      { cwd: this.directory },
    );
    return {
      sslQuorum: true,
      'ssl.quorum.keyStore.location': join(this.directory, 'server.pem'),
      'ssl.quorum.trustStore.location': join(this.directory, 'ca.pem'),
    };
  }
}
