// Servers in network namespaces of their own, on a bridge at which this process and its clients
// are. Packets are dropped on the bridge, so that their sender learns nothing and TCP backs off as
// on a real network. It needs root, iproute2 and nftables, and `private-network.mjs`.
import { once } from 'node:events';
import { readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { end, launch, outputOf } from '../commands.mjs';
import { eventually } from '../waiting.mjs';

/** Stands for the clients wherever a method takes the id of a server. */
export const CLIENTS = 254;

const SIDECAR_PORT = 1_500;

let networks = 0;

function shell(script, prefix = []) {
  const [program, ...args] = [...prefix, 'sh', '-ec', script];
  return outputOf(program, args);
}

const nft = (script) => outputOf('nft', [script]);
const namespaceOf = (pid) => readlinkSync(`/proc/${pid}/ns/net`);

/** A *route* is `[from, to]`: one direction between two servers, or a server and `CLIENTS`. */
export class Network {
  #number = ++networks;
  #name = `site${this.#number}`;
  #table = `bridge ${this.#name}`;
  #roundTripMs;
  #sites;
  #holders = new Map();
  #helpers = [];

  /**
   * `roundTripMs` delays the packets between servers, and needs Python. Each of `sites` lists the
   * ids of servers with no delay between them.
   */
  static async create({ roundTripMs = 0, sites = [] }) {
    if (process.env.QUOLL_PRIVATE_NETWORK === undefined)
      throw new Error('import faults/private-network.mjs before creating a network');
    const network = new Network();
    network.#roundTripMs = roundTripMs;
    network.#sites = sites;
    await network.#addBridge();
    return network;
  }

  /** Returns the IP address of the new host. */
  async addHost(id) {
    const holder = launch(['unshare', '--net', 'sleep', 'infinity']);
    this.#holders.set(id, holder);
    await eventually('a namespace exists', () => namespaceOf(holder.pid) !== namespaceOf('self'));
    const device = this.#deviceOf(id);
    const port = `port${this.#number}-${id}`;
    await this.#addCable(id, device, port);
    await shell(`ip link set ${device} netns ${holder.pid}
      ip link set ${port} master ${this.#name} up`);
    const ip = this.#ipOf(id);
    const setup = `ip link set lo up; ip addr add ${ip}/24 dev ${device}; ip link set ${device} up`;
    await shell(setup, this.wrapperOf(id));
    return ip;
  }

  /** What to put before a command line to run it on host `id`. */
  wrapperOf(id) {
    return ['nsenter', '--target', String(this.#holders.get(id).pid), '--net'];
  }

  /**
   * Drops all packets on `routes` for `ms`. The kernel ends it, on time even on a busy machine.
   * Without `ms`, it lasts until `endCuts`.
   */
  async cut(routes, ms) {
    const timeout = ms === undefined ? '' : ` timeout ${ms}ms`;
    const elements = routes.map((route) => `${this.#keyOf(route)}${timeout}`);
    await nft(`add element ${this.#table} cut { ${elements.join()} }`);
  }

  async endCuts() {
    await nft(`flush set ${this.#table} cut`);
  }

  /** Drops `percent` of the packets on `routes`, in place of the previous loss. */
  async lose(routes, percent) {
    const keys = routes.map((route) => this.#keyOf(route));
    const match = `ip saddr . ip daddr { ${keys.join()} } numgen random mod 100 < ${percent}`;
    const rule = `add rule ${this.#table} loss ${match} counter name dropped drop`;
    await nft(`flush chain ${this.#table} loss; ${percent > 0 ? rule : ''}`);
  }

  /** Drops the full-size packets on `routes`, as a wrong MTU does, until the next call of `lose`. */
  async dropLarge(routes) {
    const keys = routes.map((route) => this.#keyOf(route));
    const match = `ip saddr . ip daddr { ${keys.join()} } ip length > 1400`;
    await nft(`add rule ${this.#table} loss ${match} counter name dropped drop`);
  }

  /** Host `id` reaches each of `targets`, which are `{ host, port }`, through a local proxy. */
  async addSidecar(id, targets) {
    const routes = targets.map(({ host }, i) => `${SIDECAR_PORT + i}:${host}:${SIDECAR_PORT + i}`);
    const program = [process.execPath, join(import.meta.dirname, 'sidecar.mjs')];
    const sidecar = launch([...this.wrapperOf(id), ...program, ...routes]);
    this.#helpers.push(sidecar);
    await Promise.race([once(sidecar.stdout, 'data'), sidecar.ended]);
    // The proxy dials another port, so that its own connections are not redirected.
    const rules = targets.map(
      ({ host, port }, i) => `ip daddr ${host} tcp dport ${port} redirect to ${SIDECAR_PORT + i}
        ip daddr ${host} tcp dport ${SIDECAR_PORT + i} dnat to ${host}:${port}`,
    );
    const chain = `chain out { type nat hook output priority -100\n${rules.join('\n')}\n}`;
    await shell(`nft 'table ip mesh { ${chain}\n}'`, this.wrapperOf(id));
  }

  /** Limits what host `id` receives. A rate of 0 removes the limit. */
  async limitReceiving(id, mbit) {
    const root = `dev port${this.#number}-${id} root`;
    const bucket = `tbf rate ${mbit}mbit burst 32k latency 50ms`;
    await shell(mbit > 0 ? `tc qdisc add ${root} ${bucket}` : `tc qdisc del ${root}`);
  }

  /** How many packets `cut`, `lose` and `dropLarge` have dropped so far. */
  async droppedPackets() {
    return Number(/packets (\d+)/.exec(await nft(`list counter ${this.#table} dropped`))[1]);
  }

  /** Starts to count the bytes of IP packets between two groups of servers, in both directions. */
  async countBetween(some, others) {
    const keys = some.flatMap((a) =>
      others.flatMap((b) => [this.#keyOf([a, b]), this.#keyOf([b, a])]),
    );
    const rule = `ip saddr . ip daddr { ${keys.join()} } counter name between`;
    await nft(`add counter ${this.#table} between; add rule ${this.#table} prerouting ${rule}`);
  }

  async countedBytes() {
    return Number(/bytes (\d+)/.exec(await nft(`list counter ${this.#table} between`))[1]);
  }

  /** Limits what host `id` sends. */
  async limitBandwidth(id, mbit) {
    const bucket = `tbf rate ${mbit}mbit burst 64k latency 50ms`;
    await shell(`tc qdisc add dev ${this.#deviceOf(id)} root ${bucket}`, this.wrapperOf(id));
  }

  /** How often `limitBandwidth` has held back a packet of host `id`. */
  async throttledPackets(id) {
    const text = await shell(`tc -s qdisc show dev ${this.#deviceOf(id)}`, this.wrapperOf(id));
    return Number(/overlimits (\d+)/.exec(text)[1]);
  }

  async close() {
    const children = [...this.#holders.values(), ...this.#helpers];
    await Promise.all(children.map((child) => end(child, 'SIGKILL')));
    await shell(`ip link delete ${this.#name}; nft delete table ${this.#table}`);
  }

  /** No two networks share addresses, so no client can reach the ensemble of another. */
  #ipOf(id) {
    return `10.${9 + (this.#number >> 8)}.${this.#number & 255}.${id}`;
  }

  #deviceOf(id) {
    return `eth${this.#number}-${id}`;
  }

  #keyOf([from, to]) {
    return `${this.#ipOf(from)} . ${this.#ipOf(to)}`;
  }

  async #addBridge() {
    const name = this.#name;
    await shell(`ip link add ${name} type bridge; ip addr add ${this.#ipOf(CLIENTS)}/24 dev ${name}
      ip link set ${name} up`);
    // The servers' packets pass `prerouting`, and those of the clients pass `output`.
    const chains = ['prerouting', 'output'].map(
      (hook) => `chain ${hook} {
        type filter hook ${hook} priority 0
        ip saddr . ip daddr @cut counter name dropped drop
        jump loss
      }`,
    );
    await nft(`table ${this.#table} {
      counter dropped {}
      set cut { type ipv4_addr . ipv4_addr; flags timeout; }
      chain loss {}
      ${chains.join('\n')}
    }`);
  }

  async #addCable(id, device, port) {
    if (this.#roundTripMs === 0) {
      await shell(`ip link add ${device} type veth peer name ${port}`);
      return;
    }
    const site = this.#sites.find((ids) => ids.includes(id)) ?? [];
    const spared = [CLIENTS, ...site].map((one) => this.#ipOf(one));
    const args = [device, port, String(this.#roundTripMs / 2), ...spared];
    const cable = launch(['python3', join(import.meta.dirname, 'delay.py'), ...args]);
    this.#helpers.push(cable);
    cable.stderr.on('data', (text) => process.stderr.write(text));
    await Promise.race([once(cable.stdout, 'data'), cable.ended]);
  }
}
