import type { Checksums } from '../common/io/checksums.ts';
import { type Ballot, compareBallots } from '../core/paxos/ballot.ts';
import type { ReplicaHooks } from '../server/replica/hooks.ts';
import { SplitBrainChecker } from './checkers/split-brain-checker.ts';
import { CLIENT_PORT, KEY_FILE, serverLine, serverLinesFor, simulatedConfig } from './config.ts';
import { DecidedLog } from './decided.ts';
import type { ServerOptions, ServerSetup, SimServer } from './server.ts';
import type { MachineOptions, Testbed } from './testbed.ts';

export interface SimClusterOptions {
  /** The number of initial members. The last ones are the observers. */
  readonly size: number;
  readonly observers: number;
  /** Servers that stay stopped until they are added. */
  readonly spares: number;
  /** Dynamic observers. */
  readonly joined?: number;
  /** Lines of zoo.cfg beside those that every simulated server has. */
  readonly lines: readonly string[];
  /** Additional lines for each server's file. */
  readonly ownLines: readonly (readonly string[])[];
  readonly setup: ServerSetup;
  /** Each server's clock speed, relative to the world's time. */
  readonly clockRates: readonly number[];
  readonly forgetfulDisks: boolean;
  /** Enables gossip. No checked property may depend on it. */
  readonly gossip: boolean;
  /** Encrypts all traffic between servers. */
  readonly sealed?: boolean;
  /** A `Deployer` adds and removes servers. */
  readonly deploys?: boolean;
}

/** Three voters with exact clocks and honest disks. */
const DEFAULTS: SimClusterOptions = {
  size: 3,
  observers: 0,
  spares: 0,
  lines: [],
  ownLines: [],
  setup: { messageSizes: { retainBytes: 100_000, chunkBytes: 20_000 } },
  clockRates: [],
  forgetfulDisks: false,
  gossip: false,
};

/** A process that has ended with an error. */
export interface Failure {
  readonly server: SimServer;
  readonly error: unknown;
  /** The server had never served from this disk. */
  readonly wasEmpty: boolean;
}

/** A server that runs beside the ensemble, with the same settings but its own server lines. */
export interface Outsider
  extends Pick<ServerOptions, 'id' | 'name' | 'hooks' | 'onExit' | 'host' | 'onContact' | 'onLog'> {
  readonly serverLines: readonly string[];
}

/** Lines that are valid only together with the ensemble's original server lines. */
const QUORUM_LINE = /^(quoll\.\w+QuorumSize|group\.|weight\.)/;

const ROLLED_BACK = /^data directory was rolled back/;
const ARCHIVE_MISSING = /^the archive is missing/;

/** The restart delay of a supervisor such as systemd. */
const RESTART_US = 100_000;

/** Dynamic observers are numbered from here. Only the simulator uses these numbers. */
const JOINED_ABOVE = 300;

/** The servers of one ensemble, the supervisor that restarts them, and what they agree on. */
export class SimCluster {
  /** The initial members, and the spares that were started. */
  readonly servers: SimServer[];
  /** Dynamic observers. */
  readonly joined: SimServer[];
  readonly spares: SimServer[];
  readonly decided: DecidedLog = new DecidedLog();
  readonly histories: SplitBrainChecker = new SplitBrainChecker();
  /** Processes that ended with an error that no injected fault explains. */
  readonly failures: Failure[] = [];
  /** The ids of the servers that have logged that they were rolled back. */
  readonly reportedRollbacks: Set<number> = new Set();
  /** The ids of the servers that have logged that their archive is missing. */
  readonly missedArchive: Set<number> = new Set();
  /** The ids of the servers whose latest process knows a leader. */
  readonly withLeader: Set<number> = new Set();
  /** Returns true if an injected fault explains the failure. */
  mayEnd: (failure: Failure) => boolean = () => false;
  /** The last one that was elected, unless a running leader had outbid it by then. */
  leader: SimServer | null = null;
  private readonly awaiting = new Set<() => void>();
  private formed = false;
  private readonly options: SimClusterOptions;
  /** The lines that all servers' files share. */
  private readonly lines: readonly string[];
  private impostor: SimServer | null = null;
  private readonly testbed: Testbed;
  private readonly starts = new Map<SimServer, () => void>();
  private readonly serverLines = new Map<number, readonly string[]>();
  private readonly keptDown = new Set<SimServer>();

  constructor(testbed: Testbed, given: Partial<SimClusterOptions> = {}) {
    this.testbed = testbed;
    const options = { ...DEFAULTS, ...given };
    const { size, observers, spares, gossip } = options;
    // The workloads protect znodes, and use servers that the other files do not list.
    const hasUnlisted = spares > 0 || (options.joined ?? 0) > 0 || options.deploys === true;
    const lines = [
      ...options.lines,
      ...(gossip ? [] : ['gossip.enabled=false']),
      ...(options.sealed ? [`gossip.keyFile=${KEY_FILE}`] : []),
      ...(hasUnlisted && !options.sealed ? ['gossip.insecure=true'] : []),
    ];
    this.options = options;
    this.lines = lines;
    const members = serverLinesFor({ size, observers });
    const ownLines = (id: number) => options.ownLines[id - 1] ?? [];
    this.servers = testbed.addEnsemble({ size, observers }, (id) =>
      this.machineOptions(id, ownLines(id)),
    );
    for (const { id } of this.servers) this.serverLines.set(id, members);
    this.spares = Array.from({ length: spares }, (_, i) => {
      const id = size + i + 1;
      // A spare's file lists the initial members and itself, as ZooKeeper's guide advises.
      const listed = [...members, `server.${id}=${serverLine(id, 'participant')}`];
      this.serverLines.set(id, listed);
      return testbed.addServer(id, this.machineOptions(id, [...listed, ...ownLines(id)]));
    });
    const through = `gossip.join=${this.servers.map(({ name }) => `${name}:2888`).join(',')}`;
    this.joined = Array.from({ length: options.joined ?? 0 }, (_, i) => {
      const id = JOINED_ABOVE + i;
      const name = `o${i + 1}`;
      const own = [through, 'gossip.port=3888', `gossip.address=${name}`];
      return testbed.addServer(id, { ...this.machineOptions(id, own), name });
    });
  }

  private machineOptions(id: number, ownLines: readonly string[]): MachineOptions {
    const { clockRates, forgetfulDisks, setup } = this.options;
    return {
      lines: [...this.lines, ...ownLines],
      clockRate: clockRates[id - 1] ?? 1,
      forgetfulDisk: forgetfulDisks,
      setup,
      hooks: this.hooksOf(id),
      onExit: (server, error) => this.exited(server, error),
      onLog: (_, message) => {
        if (ROLLED_BACK.test(message)) this.reportedRollbacks.add(id);
        if (ARCHIVE_MISSING.test(message)) this.missedArchive.add(id);
      },
    };
  }

  /** All machines that may run a server now. */
  get everyone(): SimServer[] {
    return [...this.servers, ...this.joined];
  }

  /** The clients' server list. It includes spares, which may not be running. */
  get peers(): { host: string; port: number }[] {
    return [...this.everyone, ...this.spares].map(({ name }) => ({
      host: name,
      port: CLIENT_PORT,
    }));
  }

  appliedSlotOf(name: string): number {
    const server = this.everyone.find((other) => other.name === name);
    return server === undefined ? 0 : this.decided.reachedBy(server.id);
  }

  /** True once every initial member has slot 1. From then on, its peers notice a lost disk. */
  get hasFormed(): boolean {
    this.formed ||= this.servers.every(({ id }) => this.decided.reachedBy(id) > 0);
    return this.formed;
  }

  /** Starts a spare. It follows as a learner until it is added. */
  enlist(server: SimServer): void {
    const at = this.spares.indexOf(server);
    if (at < 0) return;
    this.spares.splice(at, 1);
    this.servers.push(server);
    this.startNow(server);
  }

  /** Stops a server that is no longer a member. It keeps its disk. */
  retire(server: SimServer): void {
    const at = this.servers.indexOf(server);
    if (at < 0) return;
    this.spares.push(...this.servers.splice(at, 1));
    server.kill();
  }

  /** Takes effect at the server's next start. */
  writeServerLines(server: SimServer, serverLines: readonly string[]): void {
    const own = this.options.ownLines[server.id - 1] ?? [];
    this.serverLines.set(server.id, serverLines);
    server.config = simulatedConfig([...this.lines, ...own, ...serverLines], server.id);
  }

  serverLinesOf(server: SimServer): readonly string[] {
    return this.serverLines.get(server.id) ?? [];
  }

  /** Creates a server that the nemesis does not know, with an empty disk. The caller starts it. */
  addOutsider({ id, serverLines, ...options }: Outsider): SimServer {
    const lines = [...this.lines.filter((line) => !QUORUM_LINE.test(line)), ...serverLines];
    const { setup } = this.options;
    return this.testbed.addServer(id, { ...options, lines, setup });
  }

  get checksums(): Checksums {
    return this.testbed.platform.checksums;
  }

  /** True while the server knows of a rollback that no leader has repaired. */
  isMarkedRolledBack({ status }: SimServer): boolean {
    return status?.ensemble?.admission()?.isRolledBack === true;
  }

  /** Prevents restarts of the server. The result allows them again, and starts it. */
  keepDown(server: SimServer): () => void {
    this.keptDown.add(server);
    return () => {
      this.keptDown.delete(server);
      this.startLater(server, 0);
    };
  }

  /** Starts an empty server with myid 1 on another machine. It must never get into the ensemble. */
  startImpostor(): void {
    if (this.impostor !== null || !this.hasFormed) return;
    const name = 'impostor';
    const hosts = [name, 's2', 's3'];
    const lines = hosts.map((host, i) => `server.${i + 1}=${host}:2888:3888;${CLIENT_PORT}`);
    const ignore = (): void => {};
    const onRecovering = (): void => {
      this.decided.breaches.push('wrong myid: an empty server has evicted server 1');
    };
    this.impostor = this.addOutsider({
      id: 1,
      name,
      serverLines: lines,
      hooks: { onRecovering, onDecided: ignore, onApplied: ignore, onLeader: ignore },
      onExit: (server, error) => this.failures.push({ server, error, wasEmpty: true }),
    });
    this.impostor.start();
  }

  start(): void {
    for (const server of this.everyone) this.startNow(server);
  }

  /** Starts the server's process again after a while, unless it runs by then. */
  startLater(server: SimServer, delayUs: number = RESTART_US): void {
    this.starts.get(server)?.();
    const event = this.testbed.world.schedule(delayUs, () => this.startNow(server));
    this.starts.set(server, () => {
      event.task = null;
    });
  }

  private startNow(server: SimServer): void {
    if (server.process !== null || this.spares.includes(server) || this.keptDown.has(server))
      return;
    server.start();
  }

  private exited(server: SimServer, error: unknown): void {
    if (error !== null) {
      const failure = { server, error, wasEmpty: !server.hasServed };
      if (!this.mayEnd(failure)) this.failures.push(failure);
    }
    this.startLater(server);
  }

  /** Calls `task` once, at the next election. The result cancels that. */
  whenLeaderExists(task: () => void): () => void {
    this.awaiting.add(task);
    return () => this.awaiting.delete(task);
  }

  /** The server has a quorum's promises. Its peers may not know that yet. */
  private leads(id: number): void {
    const elected = this.servers.find((server) => server.id === id) ?? null;
    // A delayed promise can complete an election after a later one.
    const [late, current] = [elected, this.leader].map(leadingBallotOf);
    if (!late || !current || compareBallots(late, current) >= 0) this.leader = elected;
    const tasks = [...this.awaiting];
    this.awaiting.clear();
    for (const task of tasks) task();
  }

  private hooksOf(id: number): ReplicaHooks {
    const { world } = this.testbed;
    return {
      onGossipFailed: (error) => {
        const server = this.servers.find((other) => other.id === id);
        if (server !== undefined) this.failures.push({ server, error, wasEmpty: false });
      },
      onDecided: (entry) => {
        world.trace.mixBytes(entry.hash);
        this.decided.decided(id, entry, world.nowUs);
      },
      onServing: (clusterId) => this.histories.serves(id, clusterId),
      onRecovering: (slot) => {
        this.withLeader.delete(id);
        this.decided.recovering(id, slot);
      },
      onApplied: (slot, high, low) => {
        world.trace.mix(high);
        world.trace.mix(low);
        this.decided.applied(id, slot, high, low);
      },
      // Only a server's own report counts: what it knows of other leaders may be stale.
      onLeader: (leaderId) => {
        if (leaderId === null) this.withLeader.delete(id);
        else this.withLeader.add(id);
        if (leaderId === id) this.leads(id);
      },
    };
  }
}

function leadingBallotOf(server: SimServer | null): Ballot | null {
  const paxos = server?.process ? server.status?.ensemble?.paxos : undefined;
  return paxos?.role === 'leader' ? paxos.ballot : null;
}
