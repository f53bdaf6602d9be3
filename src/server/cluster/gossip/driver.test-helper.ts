import type { Anchor } from '../../../common/base/anchor.ts';
import { Prng } from '../../../common/base/prng.ts';
import { silentLogger } from '../../../common/io/logger.ts';
import { SimDatagrams } from '../../../common/io/memory/datagrams.ts';
import { NetworkWorld, type SimHost, SimNetwork } from '../../../common/io/memory/network.ts';
import { SimProcess } from '../../../common/io/memory/process.ts';
import { ProcessClock } from '../../../common/io/memory/process-clock.ts';
import { SimSecrets } from '../../../common/io/memory/secrets.ts';
import { SimWorld } from '../../../common/io/memory/world.ts';
import { NodeChecksums } from '../../../common/io/node/checksums.ts';
import { NodeCiphers } from '../../../common/io/node/crypto/ciphers.ts';
import { NodeSecrets } from '../../../common/io/node/crypto/secrets.ts';
import type { Meta } from '../../../core/gossip/member.ts';
import type { MemberChange } from '../../../core/gossip/output.ts';
import { testCrc } from '../../../core/paxos/chain.test-helper.ts';
import type { Entry } from '../../../core/paxos/entry.ts';
import { EventLoopTurn } from '../../replica/turn.ts';
import { chainHash, GENESIS_HASH } from '../../storage/log/record.ts';
import { peerTime } from '../transport/peer-timeouts.test-helper.ts';
import { type DriverOptions, GossipDriver } from './driver.ts';
import type { DeliveredEntry } from './entries.ts';
import { openPorts } from './ports.ts';

const PORT = 3888;
const checksums = new NodeChecksums();
const chain = chainHash(checksums);

/** Entries from slot 1 on. */
export function logOf(count: number): Entry[] {
  const log: Entry[] = [];
  let hash = GENESIS_HASH;
  for (let slot = 1; slot <= count; slot++) {
    const body = new Uint8Array([slot]);
    hash = chain(hash, slot, 1, 0, 1, body);
    log.push({ slot, round: 1, replica: 1, kind: 0, body, crc: testCrc(body), hash });
  }
  return log;
}

export function anchorOf(log: readonly Entry[], slot: number): Anchor {
  return { slot, hash: log[slot - 1]?.hash ?? GENESIS_HASH };
}

interface MachineOptions {
  readonly role?: Meta['role'];
  keys?: readonly Uint8Array[];
  readonly cluster?: number;
  anchor?: Anchor;
  readonly port?: number;
  /** Runs while its ports are being opened. */
  readonly whileOpening?: (options: MachineOptions) => void;
}

/** A machine with a driver on it, which can be killed and started again. */
export class Machine {
  readonly name: string;
  readonly host: SimHost;
  readonly options: MachineOptions;
  readonly delivered: DeliveredEntry[] = [];
  readonly afters: number[] = [];
  readonly fetches: string[] = [];
  readonly changes: MemberChange[] = [];
  readonly failures: Error[] = [];
  process!: SimProcess;
  driver!: GossipDriver;
  /** The incarnation on its disk. */
  incarnation = 0;
  /** Saving the incarnation takes this long. */
  saveMs = 0;
  private readonly world: SimWorld;
  private readonly index: number;
  private readonly prng: Prng;

  constructor(world: SimWorld, network: NetworkWorld, index: number, options: MachineOptions) {
    this.world = world;
    this.index = index;
    this.name = `m${index}`;
    this.options = options;
    this.prng = new Prng(index);
    this.host = network.addHost(this.name);
  }

  get id(): string {
    return this.index.toString(16).padStart(32, '0');
  }

  get address(): string {
    return `${this.name}:${PORT}`;
  }

  get meta(): Meta {
    const { role = 'voter' } = this.options;
    return {
      role,
      serverId: role === 'voter' ? this.index : 0,
      address: this.address,
      bulkAddress: `${this.name}:2888`,
      clientPort: 2181,
      version: '0.1.0',
      leader: 0,
      leaderRound: 0,
      load: 0,
      appliedSlot: 0,
      appliedZxid: 0,
    };
  }

  async start(): Promise<void> {
    const { world, host, options } = this;
    this.process = new SimProcess(world, this.name);
    host.isUp = true;
    const clock = new ProcessClock(this.process, { wallAheadMs: 0, rate: 1 });
    const network = new SimNetwork(this.process, host);
    const nowMs = () => clock.monotonicMs();
    const turn = new EventLoopTurn(clock);
    const datagrams = new SimDatagrams(this.process, host);
    const driving: DriverOptions = {
      mayRead: () => true,
      io: { network, checksums, turn, logger: silentLogger, ...peerTime(nowMs) },
      clock,
      datagrams: {
        addressTowards: (peer) => datagrams.addressTowards(peer),
        open: async (...args) => {
          options.whileOpening?.(options);
          return datagrams.open(...args);
        },
      },
      secrets: new SimSecrets(this.prng.fork(), new NodeSecrets()),
      ciphers: new NodeCiphers(),
      chain,
      incarnations: {
        next: async () => ++this.incarnation,
        save: (incarnation) =>
          new Promise((resolve) => {
            clock.after(this.saveMs, () => {
              this.incarnation = incarnation;
              resolve();
            });
          }),
      },
      id: this.id,
      clusterId: new Uint8Array(16).fill(options.cluster ?? 1),
      host: undefined,
      port: options.port ?? PORT,
      keys: () => options.keys ?? [],
      metaAt: () => this.meta,
      anchor: () => options.anchor ?? anchorOf([], 0),
      onFailed: (error) => this.failures.push(error),
      onDeliveries: (entries, after) => {
        this.delivered.push(...entries);
        this.afters.push(after.slot);
      },
      onFetchFrom: ({ id }) => this.fetches.push(id),
      onChange: (change) => this.changes.push(change),
    };
    const ports = await openPorts(driving, await driving.incarnations.next());
    this.driver = new GossipDriver(driving, ports);
  }

  kill(): void {
    this.process.kill();
    this.host.network.closeAllOf(this.process, this.host);
  }

  /** The status and incarnation of `other` in this machine's view. */
  statusOf(other: Machine): string {
    const row = this.driver.gossip.rows.find(({ id }) => id === other.id);
    return row === undefined ? 'unknown' : `${row.status} ${row.incarnation}`;
  }

  get dropped(): Record<string, number> {
    const all = Object.entries(this.driver.ports.frames.dropped);
    return Object.fromEntries(all.filter(([, count]) => count > 0));
  }
}

/** Machines on one simulated network. */
export class Machines {
  readonly world: SimWorld;
  readonly network: NetworkWorld;
  readonly all: Machine[] = [];

  constructor(seed = 1) {
    this.world = new SimWorld(seed);
    this.network = new NetworkWorld(this.world);
  }

  /** Starts another machine, with all existing ones as its seeds. */
  async add(options: MachineOptions = {}): Promise<Machine> {
    const machine = new Machine(this.world, this.network, this.all.length + 1, options);
    this.all.push(machine);
    await this.start(machine);
    return machine;
  }

  async addMany(count: number, options: MachineOptions = {}): Promise<Machine[]> {
    const added: Machine[] = [];
    for (let i = 0; i < count; i++) added.push(await this.add(options));
    return added;
  }

  async start(machine: Machine): Promise<void> {
    await machine.start();
    const addresses = this.all.map(({ address }) => address);
    machine.driver.join(addresses);
    machine.driver.keepAsking(addresses);
  }

  run(ms: number): Promise<void> {
    return this.world.run(ms * 1_000);
  }

  /** Runs until the condition holds. Returns the virtual milliseconds that this took. */
  async until(isSo: () => boolean, limitMs = 60_000): Promise<number> {
    const fromUs = this.world.nowUs;
    while (!isSo()) {
      const tookMs = (this.world.nowUs - fromUs) / 1_000;
      if (tookMs > limitMs) throw new Error(`it never came to be: ${isSo}`);
      await this.run(10);
    }
    return (this.world.nowUs - fromUs) / 1_000;
  }
}
