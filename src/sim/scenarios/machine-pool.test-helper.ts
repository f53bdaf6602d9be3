import { SimProcess } from '../../common/io/memory/process.ts';
import { Err, Op } from '../../common/protocol/constants.ts';
import type { State } from '../../core/state/state.ts';
import type { ProcessStatus } from '../../server/admin/process-status.ts';
import { serverLinesIn } from '../../server/config/server-lines.ts';
import { CLIENT_PORT, SUPER_AUTH } from '../config.ts';
import { plainClient } from '../plain-client.ts';
import type { SimServer } from '../server.ts';
import { PLATFORM } from '../testbed.test-helper.ts';
import { Testbed } from '../testbed.ts';

/** Long enough for several elections. */
const A_WHILE_US = 4_000_000;
const SIZES = { retainBytes: 1_024, chunkBytes: 4_096 };

/** Machines whose servers can be restarted with another id or other lines. */
export class MachinePool extends Testbed {
  private readonly states = new Map<number, State>();
  /** The elected leaders, in order. */
  readonly leaders: number[] = [];
  private readonly servers = new Map<number, SimServer>();
  private readonly reached = new Map<number, number>();
  /** The configuration file of each machine, which may be edited while its server runs. */
  readonly files = new Map<number, readonly string[]>();
  private readonly ends = new Map<number, unknown>();

  constructor(seed = 1) {
    super(PLATFORM, { seed, patienceSeconds: 20 });
  }

  /** Starts a server on the machine's current disk, and kills the one that ran there. */
  start(id: number, lines: readonly string[], machine: number = id): void {
    const before = this.servers.get(machine);
    before?.kill();
    this.files.set(machine, lines);
    const server = this.addServer(id, {
      name: `s${machine}`,
      lines,
      setup: {
        messageSizes: SIZES,
        prepare: (state) => void this.states.set(machine, state),
        readServerLines: async () => serverLinesIn(this.files.get(machine)?.join('\n') ?? ''),
      },
      hooks: {
        onApplied: (slot) => this.reached.set(machine, slot),
        onLeader: (leader) => {
          if (leader === id) this.leaders.push(id);
        },
      },
      onExit: (_, error) => this.ends.set(machine, error),
    });
    if (before !== undefined) server.disk = before.disk;
    this.servers.set(machine, server);
    server.start();
  }

  ensemble(id: number): ProcessStatus['ensemble'] {
    return this.servers.get(id)?.status?.ensemble ?? null;
  }

  machine(id: number): SimServer {
    return this.servers.get(id) as SimServer;
  }

  featureLevel(id: number): number | undefined {
    return this.states.get(id)?.level;
  }

  isServing(id: number): boolean {
    return this.servers.get(id)?.status?.serving() === true;
  }

  appliedBy(id: number): number | undefined {
    return this.reached.get(id);
  }

  /** Has a client open a session, which is a write, and does not wait for the result. */
  connect(id: number): void {
    const servers = [{ host: `s${id}`, port: CLIENT_PORT }];
    const process = new SimProcess(this.world, 'client');
    const client = plainClient(process, this.network, { servers, timeoutMs: 4_000, auth: null });
    void client.call(Op.sync, { path: '/' });
  }

  wipe(id: number): void {
    this.servers.get(id)?.wipe();
    this.reached.delete(id);
  }

  kill(id: number): void {
    this.servers.get(id)?.kill();
  }

  /** Wipes the server's disk, and replaces the member as `quoll replace` does. */
  async replace(id: number, lines: readonly string[], asked: number): Promise<void> {
    this.kill(id);
    this.servers.get(id)?.wipe();
    this.ends.delete(id);
    this.start(id, lines);
    await this.endOf(id);
    if ((await this.reconfig(asked, `replace.${id}`, null)) !== Err.ok) throw new Error('refused');
    this.start(id, lines);
    await this.follow(1, 2, 3);
  }

  /** Saves the machine's disk. The result kills its server and restores that state. */
  snapshot(machine: number): () => void {
    const saved = (this.servers.get(machine) as SimServer).disk.copy();
    return () => this.servers.get(machine)?.mount(saved);
  }

  /** The disk of one machine goes to another. */
  move(from: number, to: number): void {
    this.kill(from);
    const [giver, taker] = [this.servers.get(from), this.servers.get(to)];
    if (giver !== undefined && taker !== undefined) taker.disk = giver.disk;
  }

  /** Kills the server, and flips a bit at `percent` of its log. */
  damage(id: number, percent: number): void {
    this.kill(id);
    const disk = (this.servers.get(id) as SimServer).disk;
    const [log = ''] = disk.paths().filter((path) => path.endsWith('.qlog'));
    const used = disk.contentOf(log).findLastIndex((byte) => byte !== 0);
    disk.flipBit(log, 8 * Math.floor((used * percent) / 100));
  }

  /** Waits until the servers have applied the same slot. */
  async follow(...ids: number[]): Promise<void> {
    const slots = () => new Set(ids.map((id) => this.reached.get(id)));
    await this.until(() => slots().size === 1 && !slots().has(undefined));
  }

  /** Starts a standalone server, and waits until it serves. */
  async serveAlone(id: number): Promise<void> {
    this.start(id, []);
    await this.until(() => this.servers.get(id)?.isServing === true);
  }

  /** Runs for a few seconds, and returns the leaders elected in that time. */
  async electedMeanwhile(): Promise<number[]> {
    const before = this.leaders.length;
    await this.world.run(A_WHILE_US);
    return this.leaders.slice(before);
  }

  /** Waits until the server exits by itself, and returns its error message. */
  async endOf(id: number): Promise<string> {
    await this.until(() => this.ends.has(id));
    return String(this.ends.get(id));
  }

  /** Sends a reconfig to server `id`, and returns the error code. */
  reconfig(
    id: number,
    joining: string,
    leaving: string | null,
    auth: string | null = SUPER_AUTH,
  ): Promise<number> {
    const request = { joiningServers: joining, leavingServers: leaving, newMembers: null };
    return this.sendReconfig(id, request, auth);
  }

  /** The same for a reconfig that replaces all lines, as groups and weights require. */
  setMembers(id: number, lines: readonly string[]): Promise<number> {
    const request = { joiningServers: null, leavingServers: null, newMembers: lines.join() };
    return this.sendReconfig(id, request, SUPER_AUTH);
  }

  private async sendReconfig(
    id: number,
    request: Record<'joiningServers' | 'leavingServers' | 'newMembers', string | null>,
    auth: string | null,
  ): Promise<number> {
    const { world, network } = this;
    const process = new SimProcess(world, 'client');
    const client = plainClient(process, network, {
      servers: [{ host: `s${id}`, port: CLIENT_PORT }],
      timeoutMs: 4_000,
      auth,
    });
    let err: number | null = null;
    void client.call(Op.reconfig, { ...request, curConfigId: -1 }).then((call) => {
      err = call.err;
    });
    await this.until(() => err !== null);
    return err as unknown as number;
  }
}
