import type { Prng } from '../../common/base/prng.ts';
import { SimDisk } from '../../common/io/memory/disk.ts';
import type { SimHost } from '../../common/io/memory/network.ts';
import type { SimWorld } from '../../common/io/memory/world.ts';
import { rescue } from '../../server/datadir/rescue.ts';
import type { ServiceState } from '../../server/health/service-state.ts';
import { CLIENT_PORT, serverLinesFor } from '../config.ts';
import type { SimServer } from '../server.ts';
import { placeAtSites, type SiteLayout } from '../sites.ts';
import { PLATFORM, realClient } from '../testbed.test-helper.ts';
import { Testbed } from '../testbed.ts';
import type { MatrixCase } from './cases.ts';

const RESTART_US = 2_000_000;
const ATTEMPT_MS = 1_000;
/** To open a session, have it confirmed, and write, through a follower. */
const ATTEMPT_ROUND_TRIPS = 5;

/** A write that a server acknowledged. */
export interface Write {
  readonly address: number;
  readonly name: string;
  /** The top-level znodes that the server showed after it. */
  readonly names: readonly string[];
}

interface Machine {
  readonly host: SimHost;
  server: SimServer | null;
  /** Why the last process ended by itself. */
  error: string | null;
}

/** The machines of one ensemble, on a network of their own. A supervisor restarts their servers. */
export class MatrixEnsemble extends Testbed {
  readonly addresses: readonly number[];
  private readonly clientHost: SimHost;
  private readonly machines: Machine[];
  private readonly lines: readonly string[];
  private attemptMs = ATTEMPT_MS;

  /** The hosts are named `prefix` and a number. */
  constructor(world: SimWorld, { volumes }: MatrixCase, prefix: string) {
    super(PLATFORM, { world });
    this.addresses = volumes.map((_, index) => index + 1);
    this.machines = this.addresses.map((address) => {
      const host = this.network.addHost(`${prefix}${address}`);
      return { host, server: null, error: null };
    });
    this.clientHost = this.network.addHost('client');
    this.lines = [
      'gossip.enabled=false',
      'standaloneEnabled=false',
      ...serverLinesFor({ size: volumes.length, prefix }),
    ];
  }

  spread(layout: SiteLayout, prng: Prng): void {
    placeAtSites(
      this.network.links,
      this.machines.map(({ host }) => host.name),
      layout,
      prng,
    );
    this.attemptMs = ATTEMPT_MS + ATTEMPT_ROUND_TRIPS * layout.roundTripMs;
  }

  /** Starts a server with this `myid` on a copy of `volume`, in place of the one that ran there. */
  start(address: number, volume: SimDisk = new SimDisk(), id: number = address): void {
    const machine = this.machine(address);
    this.stop(address);
    const server = this.addServer(id, {
      name: machine.host.name,
      host: machine.host,
      lines: this.lines,
      onExit: (_, error) => {
        machine.error = String(error);
        this.world.schedule(RESTART_US, () => {
          if (machine.server === server) server.start();
        });
      },
    });
    server.disk = volume.copy();
    machine.server = server;
    server.start();
  }

  /** Kills the server, and returns its volume. */
  stop(address: number): SimDisk {
    const machine = this.machine(address);
    const { server } = machine;
    Object.assign(machine, { server: null, error: null });
    server?.kill();
    return server?.disk ?? new SimDisk();
  }

  stopAll(): SimDisk[] {
    return this.addresses.map((address) => this.stop(address));
  }

  /** A snapshot of each volume, taken while the servers run. */
  snapshots(): SimDisk[] {
    return this.machines.map(({ server }) => server?.disk.copy() ?? new SimDisk());
  }

  /** Null while no process runs there. */
  service(address: number): ServiceState | null {
    const { server } = this.machine(address);
    return server?.process == null ? null : (server.status?.service() ?? null);
  }

  errorOf(address: number): string | null {
    return this.machine(address).error;
  }

  /** Starts the servers on these volumes, or empty ones, and writes `name` once all are voters. */
  async launch(volumes: readonly SimDisk[], name: string): Promise<void> {
    for (const address of this.addresses) this.start(address, volumes[address - 1]);
    const isReady = (address: number): boolean =>
      this.service(address)?.countsForQuorum === true &&
      this.machine(address).server?.status?.ensemble?.voters() === this.addresses.length;
    await this.until(() => this.addresses.every(isReady));
    await this.write(name);
  }

  /** Writes `name`, and waits until the servers are idle. */
  async write(name: string): Promise<void> {
    const write = await this.settle(this.attempt(1, name, 20 * ATTEMPT_MS));
    if (write === null) throw new Error(`cannot write ${name} before the accident`);
    await this.wait(0.5);
  }

  /** Tries one write through each server at once, which takes a second, or more across sites. */
  async round(label: string): Promise<Write[]> {
    const accepting = this.addresses.filter((address) => this.service(address)?.acceptsSessions);
    const attempts = Promise.all(
      accepting.map((address) => this.attempt(address, `${label}-${address}.`, this.attemptMs)),
    );
    await new Promise(setImmediate);
    await this.wait(1);
    return (await this.settle(attempts)).filter((write) => write !== null);
  }

  /** What `quoll recover` makes of a volume. */
  async rescued(volume: SimDisk): Promise<SimDisk> {
    const disk = volume.copy();
    disk.schedule = queueMicrotask;
    await rescue({ ...this.offlineIo(disk), from: { dataDir: '/data' }, into: '/new' });
    for (const path of disk.paths()) if (path.startsWith('/data/')) disk.loseEntry(path);
    for (const path of disk.paths()) await disk.rename(path, path.replace('/new/', '/data/'));
    return disk;
  }

  private machine(address: number): Machine {
    return this.machines[address - 1] as Machine;
  }

  private async attempt(address: number, name: string, limitMs: number): Promise<Write | null> {
    const client = realClient(
      this.addProcess('client', this.clientHost),
      `${this.machine(address).host.name}:${CLIENT_PORT}`,
      { requestTimeoutMs: limitMs, closeTimeoutMs: 200 },
    );
    try {
      const [, names] = await Promise.all([client.create(`/${name}`), client.getChildren('/')]);
      return { address, name, names };
    } catch {
      return null;
    } finally {
      await client.close();
    }
  }
}
