import { SimClock } from '../common/io/memory/clock.ts';
import type { SimDisk } from '../common/io/memory/disk.ts';
import { NetworkWorld, type SimHost, SimNetwork } from '../common/io/memory/network.ts';
import { SimProcess } from '../common/io/memory/process.ts';
import { ProcessClock } from '../common/io/memory/process-clock.ts';
import { SimSecrets } from '../common/io/memory/secrets.ts';
import { Trace } from '../common/io/memory/trace.ts';
import { SimWorld } from '../common/io/memory/world.ts';
import type { OfflineIo } from '../server/datadir/offline.ts';
import type { ReplicaHooks } from '../server/replica/hooks.ts';
import { type Membership, serverLinesFor, simulatedConfig } from './config.ts';
import {
  type ServerOptions,
  type ServerSetup,
  type SimPlatform,
  SimServer,
  STORAGE_SIZES,
} from './server.ts';

export interface TestbedOptions {
  /** Default: 1. */
  readonly seed?: number;
  /** An existing world instead of a seed. Its trace does not reach `said`. */
  readonly world?: SimWorld;
  /** The virtual time after which `until` and `settle` give up. Default: 60. */
  readonly patienceSeconds?: number;
}

/** Defaults: an exact clock, an honest disk, and no restart after an exit. */
export interface MachineOptions
  extends Partial<Omit<ServerOptions, 'id' | 'config' | 'setup' | 'hooks'>> {
  /** Lines of zoo.cfg, besides those of `simulatedConfig`. */
  readonly lines?: readonly string[];
  readonly setup?: Partial<ServerSetup>;
  readonly hooks?: Partial<ReplicaHooks>;
}

/** What a process needs to act as a client. */
export interface ClientMachine {
  readonly process: SimProcess;
  readonly network: SimNetwork;
  readonly clock: ProcessClock;
}

const SECOND_US = 1_000_000;
const MESSAGE_SIZES = { retainBytes: 100_000, chunkBytes: 4_096 };
const NO_HOOKS: ReplicaHooks = {
  onRecovering: ignore,
  onDecided: ignore,
  onApplied: ignore,
  onLeader: ignore,
};

/**
 * A simulated network with its machines. Every simulated server is created here. `SimCluster` adds
 * a supervisor and the record that the checkers need, and scenarios add their own steps.
 */
export class Testbed {
  readonly world: SimWorld;
  readonly network: NetworkWorld;
  readonly platform: SimPlatform;
  /** The lines of the trace. */
  readonly said: string[] = [];
  /** Receives each line of the trace. */
  print: ((line: string) => void) | null = null;
  private readonly patienceSeconds: number;

  constructor(
    platform: SimPlatform,
    { seed = 1, world, patienceSeconds = 60 }: TestbedOptions = {},
  ) {
    this.world = world ?? new SimWorld(seed, new Trace((line) => this.note(line)));
    this.network = new NetworkWorld(this.world);
    this.platform = platform;
    this.patienceSeconds = patienceSeconds;
  }

  /** A stopped server with an empty disk, named `s` and its id unless the options have a name. */
  addServer(id: number, options: MachineOptions = {}): SimServer {
    const { world, network, platform } = this;
    const { lines = [], setup, hooks, ...rest } = options;
    const server = new SimServer(
      { world, network, ...platform },
      {
        id,
        name: `s${id}`,
        clockRate: 1,
        forgetfulDisk: false,
        onExit: ignore,
        ...rest,
        config: simulatedConfig(lines, id),
        setup: { messageSizes: MESSAGE_SIZES, ...setup },
        hooks: { ...NO_HOOKS, ...hooks },
      },
    );
    return server;
  }

  /** Stopped servers with the ids from 1, whose files list them all. One server is standalone. */
  addEnsemble(members: Membership, optionsOf: (id: number) => MachineOptions): SimServer[] {
    const { size, prefix = 's' } = members;
    const serverLines = size > 1 ? serverLinesFor(members) : [];
    return Array.from({ length: size }, (_, index) => {
      const id = index + 1;
      const { lines = [], ...options } = optionsOf(id);
      return this.addServer(id, {
        name: `${prefix}${id}`,
        ...options,
        lines: [...serverLines, ...lines],
      });
    });
  }

  /** A new process, by default on a new host of the same name. Its clock runs at `rate`. */
  addProcess(name: string, host: SimHost = this.network.addHost(name), rate = 1): ClientMachine {
    const process = new SimProcess(this.world, name);
    return {
      process,
      network: new SimNetwork(process, host),
      clock: new ProcessClock(process, { wallAheadMs: 0, rate }),
    };
  }

  /** For commands that work on a disk instead of a server, such as `quoll restore`. */
  offlineIo(disk: SimDisk): OfflineIo {
    const { checksums, hashes } = this.platform;
    const secrets = new SimSecrets(this.world.prng.fork(), hashes);
    return { checksums, secrets, disk, clock: new SimClock(), storageSizes: STORAGE_SIZES };
  }

  wait(seconds: number): Promise<void> {
    return this.world.run(seconds * SECOND_US);
  }

  /** Runs until the condition holds. Throws the end of the trace if the time is over first. */
  async until(condition: () => boolean, seconds: number = this.patienceSeconds): Promise<void> {
    await this.world.run(seconds * SECOND_US, condition);
    if (!condition()) throw this.timedOut(`${condition}`);
  }

  /** Runs until the work is done, and returns its result. Throws if the time is over first. */
  async settle<T>(work: Promise<T>, seconds: number = this.patienceSeconds): Promise<T> {
    if (await this.settles(work, seconds)) return work;
    throw this.timedOut(`not settled within ${seconds} s of virtual time`);
  }

  /** As `settle`, but returns null if the time is over first. */
  async within<T>(seconds: number, work: Promise<T>): Promise<T | null> {
    return (await this.settles(work, seconds)) ? work : null;
  }

  protected note(line: string): void {
    this.said.push(line);
    this.print?.(line);
  }

  private async settles(work: Promise<unknown>, seconds: number): Promise<boolean> {
    let isSettled = false;
    void Promise.allSettled([work]).then(() => {
      isSettled = true;
    });
    await this.world.run(seconds * SECOND_US, () => isSettled);
    return isSettled;
  }

  private timedOut(what: string): Error {
    return new Error(`timed out: ${what}\n${this.said.slice(-40).join('\n')}`);
  }
}

function ignore(): void {}
