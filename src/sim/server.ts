import type { Prng } from '../common/base/prng.ts';
import { utf8Encode } from '../common/base/utf8.ts';
import type { Checksums } from '../common/io/checksums.ts';
import type { Ciphers } from '../common/io/ciphers.ts';
import type { ProbeWriters } from '../common/io/file-writers.ts';
import type { LogFields, Logger } from '../common/io/logger.ts';
import { SimDatagrams } from '../common/io/memory/datagrams.ts';
import { SimDisk } from '../common/io/memory/disk.ts';
import { type NetworkWorld, type SimHost, SimNetwork } from '../common/io/memory/network.ts';
import { SimProcess } from '../common/io/memory/process.ts';
import { type MachineClock, ProcessClock } from '../common/io/memory/process-clock.ts';
import { SimSecrets } from '../common/io/memory/secrets.ts';
import type { SimWorld } from '../common/io/memory/world.ts';
import type { Peer } from '../common/io/network.ts';
import type { Secrets } from '../common/io/secrets.ts';
import type { Paxos } from '../core/paxos/paxos.ts';
import type { State } from '../core/state/state.ts';
import type { HttpControl } from '../server/admin/http/host.ts';
import type { ProcessStatus } from '../server/admin/process-status.ts';
import type { ServerConfig } from '../server/config/server-config.ts';
import type { ReplicaHooks } from '../server/replica/hooks.ts';
import type { Io, MessageSizes, StorageSizes } from '../server/runtime/io.ts';
import { type RunningServer, startReplica } from '../server/runtime/start.ts';
import type { Bucket } from './archive/bucket.ts';
import { KEY_FILE, KEY_LINES } from './config.ts';
import { reportingContacts } from './contacts.ts';
import { type DiskSpeed, timedBy } from './disk-timing.ts';

/** Deterministic functions that the simulator takes from Node.js. */
export interface SimPlatform {
  readonly checksums: Checksums;
  readonly hashes: Secrets;
}

/** What all machines of a simulation share. */
interface Surroundings extends SimPlatform {
  readonly world: SimWorld;
  readonly network: NetworkWorld;
}

/** What all servers of a run have in common besides their files. */
export interface ServerSetup
  extends Pick<Io, 'openS3' | 'archiveTuning' | 'messageNumberBase' | 'localToken'> {
  /** The monotonic time at which each process starts. Default: 0. */
  readonly uptimeMs?: number;
  /** The bucket to which a machine's `s3://` URL leads. */
  readonly bucketOf?: (machine: string) => Bucket;
  readonly messageSizes: MessageSizes;
  readonly http?: HttpControl;
  readonly probeWriters?: ProbeWriters;
  readonly readServerLines?: NonNullable<Io['readServerLines']>;
  readonly onStatus?: (status: ProcessStatus) => void;
  readonly prepare?: (blank: State) => void;
  /** Without it, traffic between servers cannot be encrypted. */
  readonly ciphers?: Ciphers;
}

export interface ServerOptions {
  readonly id: number;
  readonly name: string;
  readonly config: ServerConfig;
  readonly clockRate: number;
  readonly forgetfulDisk: boolean;
  readonly setup: ServerSetup;
  /** Receives what the server decides and applies, across all its processes. */
  readonly hooks: ReplicaHooks;
  /** Called when the process exits by itself, with its error or null. */
  readonly onExit: (server: SimServer, error: unknown) => void;
  /** The machine of another server, which must be stopped. Default: a new machine. */
  readonly host?: SimHost;
  /** Called with the destination of every connection attempt and packet. */
  readonly onContact?: (destination: Peer) => void;
  readonly onLog?: (level: string, message: string) => void;
}

/** Every second server treats a few watches as it would treat thousands. */
const FEW_WATCHES_PER_TURN: Io['watchTuning'] = {
  directPerTurn: 1,
  matchesPerTurn: 0,
  fewWatchers: 0,
};

/** Small, so that a run of seconds sees many of them. */
export const STORAGE_SIZES: StorageSizes = {
  segmentBytesFirst: 16_384,
  segmentBytesMax: 65_536,
  reserveBytes: 16_384,
};

/** One machine with its disk and clock. Its process runs the production server on simulated I/O. */
export class SimServer {
  readonly id: number;
  readonly name: string;
  readonly host: SimHost;
  readonly clock: MachineClock;
  readonly speed: DiskSpeed = { slowness: 1 };
  /** Read at each start. */
  config: ServerConfig;
  disk: SimDisk = new SimDisk();
  process: SimProcess | null = null;
  /** True once a process has served from this disk. */
  hasServed = false;
  /** How often the disk was wiped. Each empty disk gets a new replica identity. */
  wipes = 0;
  /** True once the disk was corrupted or rolled back, so that it may lack synced data. */
  mayHaveLostData = false;
  /** Set while the process serves. */
  running: RunningServer | null = null;
  /** The status of the latest process. */
  status: ProcessStatus | null = null;
  paxos: Paxos | null = null;
  private readonly surroundings: Surroundings;
  private readonly options: ServerOptions;
  private readonly prng: Prng;

  constructor(surroundings: Surroundings, options: ServerOptions) {
    this.surroundings = surroundings;
    this.options = options;
    this.config = options.config;
    this.id = options.id;
    this.name = options.name;
    this.prng = surroundings.world.prng.fork();
    this.clock = { wallAheadMs: 0, rate: options.clockRate };
    this.disk.forgetful = options.forgetfulDisk;
    this.disk.machineFiles = new Map([[KEY_FILE, utf8Encode(KEY_LINES)]]);
    this.host = options.host ?? surroundings.network.addHost(options.name);
  }

  get isServing(): boolean {
    return this.running !== null;
  }

  /** Starts a process on what the disk holds. */
  start(): void {
    const { world, checksums, hashes } = this.surroundings;
    const process = new SimProcess(world, this.name);
    this.process = process;
    this.host.isUp = true;
    this.disk.schedule = timedBy(process, this.prng, this.speed);
    this.note('starts');
    const { onContact } = this.options;
    const { bucketOf, uptimeMs, ...setup } = this.options.setup;
    const sockets = {
      network: new SimNetwork(process, this.host),
      datagrams: new SimDatagrams(process, this.host),
    };
    startReplica(this.config, {
      clock: new ProcessClock(process, this.clock, uptimeMs),
      disk: this.disk,
      ...(onContact === undefined ? sockets : reportingContacts(sockets, onContact)),
      secrets: new SimSecrets(this.prng.fork(), hashes),
      checksums,
      logger: this.logger(process),
      hooks: this.options.hooks,
      storageSizes: STORAGE_SIZES,
      shrinkTuning: { stepWork: 8, isEager: true },
      watchTuning: this.id % 2 === 0 ? FEW_WATCHES_PER_TURN : undefined,
      cachedChildrenMin: 1,
      waitsForSpace: true,
      hostName: this.name,
      ...(bucketOf && { openS3: () => bucketOf(this.name).connect(process, this.name) }),
      ...setup,
      onPaxos: (paxos) => {
        this.paxos = paxos;
      },
      onStatus: (status) => {
        this.status = status;
        setup.onStatus?.(status);
      },
    }).then(
      (running) => this.serves(process, running),
      (error: unknown) => this.exited(process, error),
    );
  }

  /** SIGKILL: the kernel closes its connections, and what it wrote is still there. */
  kill(): void {
    this.note('is killed');
    this.endProcess();
    this.replaceDisk(this.disk.copy());
  }

  /** Kills the process, and has the supervisor restart it. */
  crashAndRestart(): void {
    this.kill();
    this.options.onExit(this, null);
  }

  /** Power failure: peers get no reset, and any part of the unsynced data may be lost. */
  powerOff(): void {
    this.note('loses power');
    this.surroundings.network.powerOff(this.host);
    this.endProcess();
    this.replaceDisk(this.rebooted());
  }

  pause(): void {
    this.note('is paused');
    this.process?.pause();
  }

  resume(): void {
    this.note('goes on');
    this.process?.resume();
  }

  /** SIGTERM. */
  shutDown(): void {
    this.note('is told to end');
    void this.running?.close();
  }

  /** Kills the process and replaces its disk with an empty one. */
  wipe(): void {
    this.note('gets a blank disk');
    this.endProcess();
    this.hasServed = false;
    this.wipes += 1;
    this.replaceDisk(new SimDisk());
  }

  /** A snapshot of the volume, also while the process runs. It may lack unsynced writes. */
  snapshotVolume(): SimDisk {
    return this.prng.chance(0.5) ? this.rebooted() : this.disk.copy();
  }

  /** Kills the process. The next one starts on a copy of `volume`. */
  mount(volume: SimDisk): void {
    this.note('gets another volume');
    this.mayHaveLostData = true;
    this.endProcess();
    this.replaceDisk(volume.copy());
  }

  /** The faults of the device carry over to the new contents. */
  private replaceDisk(next: SimDisk): void {
    next.capacityBytes = this.disk.capacityBytes;
    next.fault = this.disk.fault;
    next.forgetful = this.disk.forgetful;
    next.machineFiles = this.disk.machineFiles;
    this.disk = next;
  }

  private rebooted(): SimDisk {
    return this.disk.reboot((below) => this.prng.below(below));
  }

  private serves(process: SimProcess, running: RunningServer): void {
    if (!process.isAlive) return;
    this.running = running;
    this.hasServed = true;
    this.note('serves', { port: running.port });
    void running.done.then((error) => this.exited(process, error));
  }

  /** The process ends by itself. */
  private exited(process: SimProcess, error: unknown): void {
    if (!process.isAlive) return;
    this.note('ends', { error: error === null ? null : String(error) });
    this.endProcess();
    // After a failed sync, the page cache shows data that the device lacks until the machine
    // reboots (fsyncgate; Rebello et al., ATC 2020).
    const isRebooted = error !== null && this.prng.chance(0.5);
    this.replaceDisk(isRebooted ? this.rebooted() : this.disk.copy());
    this.options.onExit(this, error);
  }

  private endProcess(): void {
    const { process } = this;
    this.running = null;
    this.process = null;
    if (process === null) return;
    process.kill();
    this.surroundings.network.closeAllOf(process, this.host);
    this.disk.crashed = true;
  }

  private logger(process: SimProcess): Logger {
    const log =
      (level: string) =>
      (fields: LogFields, message: string): void => {
        if (!process.isAlive) return;
        this.note(`logs ${level}: ${message}`, plain(fields));
        this.options.onLog?.(level, message);
      };
    return { debug: () => {}, info: log('info'), warn: log('warn'), error: log('error') };
  }

  private note(what: string, fields: Record<string, string | number | null> = {}): void {
    const { world } = this.surroundings;
    world.trace.note(world.nowUs, this.name, what, fields);
  }
}

function plain(fields: LogFields): Record<string, string> {
  return Object.fromEntries(Object.entries(fields).map(([key, value]) => [key, String(value)]));
}
