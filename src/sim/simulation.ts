import { AssertionError } from '../common/base/assert.ts';
import { Prng } from '../common/base/prng.ts';
import { DiskError, isDiskError } from '../common/io/disk.ts';
import { type NetworkWorld, type SimHost, SimNetwork } from '../common/io/memory/network.ts';
import { SimProcess } from '../common/io/memory/process.ts';
import { ProcessClock } from '../common/io/memory/process-clock.ts';
import { Trace } from '../common/io/memory/trace.ts';
import { SimWorld } from '../common/io/memory/world.ts';
import type { Peer } from '../common/io/network.ts';
import { Err } from '../common/protocol/constants.ts';
import { ReplacedError } from '../server/cluster/bootstrap/ensemble-bootstrap.ts';
import { StorageError } from '../server/storage/errors.ts';
import { isAccident, OperatorAccidents } from './accidents/accidents.ts';
import { ageDisks, agedSetup } from './aging.ts';
import { SimArchive } from './archive/sim-archive.ts';
import { SMALL_TUNING } from './archive/tuning.ts';
import { check } from './check.ts';
import {
  CLEAN_AFTER_MS,
  checkBackToNormal,
  checkCleanedUp,
  type Inspected,
  NORMAL_AFTER_MS,
} from './checkers/back-to-normal.ts';
import { checkRest } from './checkers/rest.ts';
import { SimCiphers } from './ciphers.ts';
import { SimClient } from './client.ts';
import { type Failure, SimCluster } from './cluster.ts';
import { SUPER_AUTH } from './config.ts';
import { Deployer } from './deployer.ts';
import { fillAllDisks } from './full-disks.ts';
import { ClientHistory } from './history.ts';
import { moveNearWraps, WORN_SESSIONS } from './near-wraps.ts';
import { Nemesis } from './nemesis.ts';
import { ReconfigOperator } from './operator.ts';
import type { Options } from './options.ts';
import { measureIdle, skipWeeks } from './resting.ts';
import type { SimPlatform } from './server.ts';
import { placeAtSites } from './sites.ts';
import { changePolicies } from './tenant-workload.ts';
import { Testbed } from './testbed.ts';
import { act, cleanUp, visit } from './workload.ts';
import { WorkloadClient } from './workload-client.ts';

/** The same exit codes as TigerBeetle's VOPR. */
export const Verdict = { ok: 0, crash: 127, liveness: 128, correctness: 129 } as const;

export interface Result {
  readonly verdict: number;
  /** The violations; empty if the run passed. */
  readonly reasons: readonly string[];
  readonly hash: string;
  readonly events: number;
  readonly virtualMs: number;
  readonly calls: number;
  readonly slots: number;
}

interface ClientSetup {
  readonly auth?: string;
  readonly servers?: readonly Peer[];
  readonly history?: ClientHistory;
}

/** A clock this slow makes a client ping long after its session has expired. */
const CARELESS_RATE = 0.2;

/** Long enough for every server to catch up. */
const SETTLING_MS = 5_000;
const RECONCILED_MS = 20_000;
const OPERATOR_TIMEOUT_MS = 2_000;

/** One run: faults and safety first, then no faults and liveness, then the checkers. */
export class Simulation {
  private readonly options: Options;
  private readonly world: SimWorld;
  private readonly testbed: Testbed;
  private readonly network: NetworkWorld;
  private readonly cluster: SimCluster;
  private readonly history = new ClientHistory();
  private readonly clients: SimProcess[] = [];
  private readonly clientHosts = new Map<SimProcess, SimHost>();
  private nemesis: Nemesis | null = null;
  private readonly deployer: Deployer | undefined;
  private readonly archive: SimArchive | null;
  private archiveBreaches: string[] = [];
  private accidents: OperatorAccidents | null = null;
  private visitors = 0;
  /** Clients make no more calls, but keep their sessions. */
  private isQuiet = false;
  /** The settling phase has ended without a violation. */
  private isSettled = false;

  constructor(
    options: Options,
    platform: SimPlatform,
    print: ((line: string) => void) | null = null,
  ) {
    this.options = options;
    this.world = new SimWorld(options.seed, new Trace(print));
    const testbed = new Testbed(platform, { world: this.world });
    this.testbed = testbed;
    this.network = testbed.network;
    this.network.fragmentation = options.fragmentation;
    const { servers: size, retainBytes, chunkBytes, nearWraps, ageBits } = options;
    const io = { checksums: platform.checksums, secrets: platform.hashes };
    const archive = options.archive ? new SimArchive(this.world, io) : null;
    this.archive = archive;
    const setup = {
      messageSizes: { retainBytes, chunkBytes, taggedBytesMin: 256 },
      ciphers: new SimCiphers(platform.checksums),
      ...(nearWraps ? { prepare: moveNearWraps } : {}),
      ...(ageBits > 0 ? agedSetup(ageBits) : {}),
      ...(archive && {
        archiveTuning: SMALL_TUNING,
        bucketOf: (machine: string) => archive.bucketOf(machine),
      }),
    };
    this.cluster = new SimCluster(testbed, { ...options, size, setup });
    this.deployer = options.deploys ? new Deployer(this.world, this.cluster) : undefined;
    this.cluster.mayEnd = (failure) => this.mayEnd(failure);
  }

  async run(): Promise<Result> {
    try {
      const result = await this.runPhases();
      if (!this.options.backToNormal || result.verdict !== Verdict.ok) return result;
      const unrest = (await this.comeToRest()).map((breach) => `at rest: ${breach}`);
      const reasons = [...this.findings(), ...unrest];
      return this.result(reasons.length === 0 ? Verdict.ok : Verdict.correctness, reasons);
    } catch (error) {
      return this.result(Verdict.crash, [error instanceof Error ? `${error.stack}` : `${error}`]);
    }
  }

  private async runPhases(): Promise<Result> {
    const { options, world, network, cluster } = this;
    if (options.ageBits > 0) await ageDisks(this.testbed, cluster, options.ageBits);
    const hosts = cluster.everyone.map(({ name }) => name);
    placeAtSites(network.links, hosts, options, new Prng(options.seed));
    cluster.start();
    for (const timeoutMs of options.timeoutsMs) this.runs(this.addActor(timeoutMs));
    if (options.steps.includes('tenants')) this.runs(this.administerTenants());
    const victims = {
      cluster,
      network,
      clients: this.clients,
      operator: this.addOperator(),
      deployer: this.deployer,
      addVisitors: (count: number) => this.addVisitors(count),
      prng: world.prng.fork(),
    };
    const nemesis = new Nemesis(world, victims, options);
    this.nemesis = nemesis;
    if (options.faults.some(isAccident)) this.accidents = this.addAccidents(nemesis);
    this.archive?.disturb(() => cluster.hasFormed);
    await world.run(options.safetyMs * 1_000, this.hasFindings);
    if (nemesis.hasExceededBudget) return this.judgeDetection();
    if (this.findings().length > 0) return this.judge();
    nemesis.stop();
    this.heal();
    const flapping = options.fillsDisks ? await this.fillDisks() : null;
    if (flapping !== null) return this.result(Verdict.correctness, [flapping]);
    const healedUs = world.nowUs;
    const stall = await this.findStall(nemesis);
    if (this.hasFindings()) return this.judge();
    if (stall !== null) return this.result(Verdict.liveness, [stall]);
    await world.run(SETTLING_MS * 1_000, this.hasFindings);
    const leftOver = options.backToNormal ? await this.findLeftOver(healedUs) : [];
    if (leftOver.length > 0) return this.result(Verdict.correctness, leftOver);
    this.isSettled = !this.hasFindings();
    const hasCopies = this.accidents !== null;
    this.archiveBreaches = (await this.archive?.check(cluster.decided, hasCopies)) ?? [];
    return this.judge();
  }

  /** The liveness phase. Returns what did not happen in time, or null. */
  private async findStall(nemesis: Nemesis): Promise<string | null> {
    const { accidents, options } = this;
    const unfinished = (await accidents?.finish(this.hasFindings)) ?? null;
    if (unfinished !== null) return unfinished;
    if (!(await this.makesProgress())) {
      return `no write was answered within ${options.livenessMs} ms after the last fault`;
    }
    this.isQuiet = true;
    if (!(await this.reconciles(nemesis))) {
      return 'reconciler: the membership does not match the files and disks';
    }
    const stall = await accidents?.checkOtherEnsembles(this.hasFindings);
    return stall ?? (await this.archive?.catchUp(this.cluster.decided, this.hasFindings)) ?? null;
  }

  /** Waits for the servers that the other faults have stopped, so that only the disks matter. */
  private async fillDisks(): Promise<string | null> {
    const { world, cluster } = this;
    await world.run(SETTLING_MS * 1_000, this.hasFindings);
    return fillAllDisks(world, cluster, this.addClient('filler', 4_000));
  }

  /** What is not back to normal a minute after the last fault, or in time after the clean-up. */
  private async findLeftOver(healedUs: number): Promise<string[]> {
    const { world, cluster } = this;
    const servers = (): Inspected[] =>
      cluster.everyone.map(({ name, isServing, status }) => ({
        name,
        status: isServing ? status : null,
      }));
    const cleanByUs = world.nowUs + CLEAN_AFTER_MS * 1_000;
    this.runs(cleanUp(this.addClient('cleaner', OPERATOR_TIMEOUT_MS, { auth: SUPER_AUTH })));
    await world.run(healedUs + NORMAL_AFTER_MS * 1_000 - world.nowUs, this.hasFindings);
    const breaches = checkBackToNormal(servers());
    const isPending = (): boolean => checkCleanedUp(servers()).length > 0 && !this.hasFindings();
    while (isPending() && world.nowUs < cleanByUs)
      await world.run(SETTLING_MS * 1_000, this.hasFindings);
    if (this.hasFindings()) return [];
    return [...breaches, ...checkCleanedUp(servers())].map((breach) => `back to normal: ${breach}`);
  }

  /** Ends all clients, and compares the ensemble with one that never had any. */
  private async comeToRest(): Promise<string[]> {
    const { testbed, cluster, network, options } = this;
    for (const [process, host] of this.clientHosts) {
      process.kill();
      network.closeAllOf(process, host);
    }
    const fresh = new Simulation(options, testbed.platform);
    fresh.cluster.start();
    const freshUse = await measureIdle(fresh.testbed, fresh.cluster);
    const breaches = checkRest(await measureIdle(testbed, cluster), freshUse);
    if (!options.skipsWeeks) return breaches;
    return [...breaches, ...(await skipWeeks(testbed, cluster, tickTimeOf(options.lines)))];
  }

  /** Repairs the network, completes rollouts, and starts all stopped servers. */
  private heal(): void {
    this.network.links.heal();
    this.archive?.heal();
    this.deployer?.finish();
    for (const server of this.cluster.everyone) this.cluster.startLater(server, 0);
  }

  /**
   * A new client writes. It avoids servers with a corrupt or wiped disk: peers may reject them
   * forever, and a connection attempt to one would use up most of the time limit.
   */
  private async makesProgress(): Promise<boolean> {
    const { nemesis, cluster } = this;
    const unsound = cluster.servers.filter((server) => nemesis?.isUnsound(server) === true);
    const names = unsound.map(({ name }) => name);
    const sound = cluster.peers.filter(({ host }) => !names.includes(host));
    const probe = this.addClient('probe', 4_000, { servers: sound });
    let isDone = false;
    const write = async (): Promise<void> => {
      while (!isDone) {
        const call = await probe.create(`/probe-${probe.freshValue()}`);
        isDone = call.outcome === 'answered' && call.err === Err.ok;
        if (!isDone) await probe.client.pause(20);
      }
    };
    void write();
    await this.world.run(this.options.livenessMs * 1_000, () => isDone);
    return isDone;
  }

  private async reconciles({ wiped }: Nemesis): Promise<boolean> {
    const { deployer, cluster, world } = this;
    if (deployer === undefined) return true;
    const isDone = (): boolean =>
      this.hasFindings() ||
      (deployer.hasConverged && !cluster.servers.some((one) => wiped.has(one)));
    await world.run(RECONCILED_MS * 1_000, isDone);
    return isDone();
  }

  /** An exception in a client's program is a bug of the simulator. */
  private runs(program: Promise<unknown>): void {
    program.catch((error: unknown) => {
      this.history.breaches.push(error instanceof Error ? `${error.stack}` : String(error));
    });
  }

  private async addActor(timeoutMs: number): Promise<void> {
    const actor = this.addClient(`c${this.clients.length + 1}`, timeoutMs);
    await act(actor, this.options.steps, this.options.thinkMs, () => this.isQuiet);
  }

  private administerTenants(): Promise<void> {
    const addresses = [...this.history.addresses.values()];
    const actor = this.addClient('tenants', OPERATOR_TIMEOUT_MS, { auth: SUPER_AUTH });
    return changePolicies(actor, addresses, () => this.isQuiet);
  }

  private addOperator(): ReconfigOperator {
    const { world, cluster } = this;
    const actor = this.addClient('operator', OPERATOR_TIMEOUT_MS, { auth: SUPER_AUTH });
    return new ReconfigOperator(actor, cluster, (what, fields) =>
      world.trace.note(world.nowUs, 'operator', what, fields),
    );
  }

  private addVisitors(count: number): void {
    for (let i = 0; i < count; i++) this.runs(visit(this.addClient(`v${++this.visitors}`, 2_000)));
  }

  private addAccidents(nemesis: Nemesis): OperatorAccidents {
    const { world, network, cluster, deployer, options } = this;
    // A confirmation may take two round trips, and is valid for a quarter of the session timeout.
    const timeoutMs = Math.max(OPERATOR_TIMEOUT_MS, 12 * options.roundTripMs);
    return new OperatorAccidents({
      world,
      network,
      cluster,
      nemesis,
      deployer,
      layout: options,
      mayReconfigure: options.faults.includes('reconfigure'),
      addClient: (name, servers, history = this.history) =>
        this.addClient(name, timeoutMs, { servers, history }),
      run: (program) => this.runs(program),
    });
  }

  private addClient(name: string, timeoutMs: number, special: ClientSetup = {}): WorkloadClient {
    const { world, network, cluster } = this;
    const { auth = null, servers = cluster.peers, history = this.history } = special;
    const process = new SimProcess(world, name);
    const isCareless = auth === null && this.clients.length < this.options.carelessClients;
    const { nearWraps, ageBits } = this.options;
    const worn = nearWraps || ageBits > 0 ? WORN_SESSIONS[this.clients.length] : undefined;
    const rate = isCareless ? CARELESS_RATE : 1 + (world.prng.fraction() - 0.5) / 50;
    this.clients.push(process);
    const host = network.addHost(name);
    this.clientHosts.set(process, host);
    history.addresses.set(name, host.address);
    const client = new SimClient({
      name,
      clock: new ProcessClock(process, { wallAheadMs: 0, rate }),
      network: new SimNetwork(process, host),
      prng: world.prng.fork(),
      servers: world.prng.shuffled(servers),
      timeoutMs,
      history,
      isCareless,
      ...(worn !== undefined ? { firstSession: worn } : {}),
      auth,
      nowUs: () => world.nowUs,
      appliedSlotOf: (host) => cluster.appliedSlotOf(host),
    });
    return new WorkloadClient(client, world.prng.fork());
  }

  /** Violations that are detected during the run. */
  private findings(): string[] {
    const { failures } = this.cluster;
    const ends = failures.map(({ server, error }) => `${server.name} ended: ${error}`);
    const membership = [...this.cluster.histories.breaches, ...(this.deployer?.breaches ?? [])];
    return [
      ...(this.accidents?.breaches ?? []),
      ...membership,
      ...this.history.breaches,
      ...this.cluster.decided.breaches,
      ...ends,
    ];
  }

  private readonly hasFindings = (): boolean =>
    this.history.breaches.length +
      this.cluster.decided.breaches.length +
      this.cluster.histories.breaches.length +
      (this.deployer?.breaches.length ?? 0) +
      (this.accidents?.breaches.length ?? 0) +
      this.cluster.failures.length >
    0;

  private mayEnd({ server, error, wasEmpty }: Failure): boolean {
    const { nemesis } = this;
    if (isDiskError(error, 'EIO')) return true;
    // An empty disk without free space cannot be initialized.
    if (isDiskError(error, 'ENOSPC') && wasEmpty) return true;
    // The server's id belongs to the lost replica until the operator replaces it.
    if (error instanceof ReplacedError && nemesis?.wiped.has(server) === true) return true;
    // A server with a corrupt disk may refuse to serve.
    return nemesis?.lying.has(server) === true && !(error instanceof AssertionError);
  }

  private judge(): Result {
    const { nemesis, cluster, world } = this;
    const { servers, spares, nearWraps, ageBits, faults, lines, sites } = this.options;
    const standings = cluster.everyone.map((server) => ({
      id: server.id,
      follows: cluster.joined.includes(server),
      isExcused: !this.isQuiet || nemesis?.isUnsound(server) === true,
    }));
    const wrong = check(this.history, cluster.decided, {
      isAlone: servers === 1 && spares === 0,
      nearWraps,
      ageBits,
      standings,
      roundTripMs: this.options.roundTripMs,
      endUs: world.nowUs,
      quietUs: this.isSettled ? SETTLING_MS * 1_000 : 0,
      calmTickMs: faults.length === 0 && sites === 1 ? tickTimeOf(lines) : undefined,
    });
    const falseAlarms = cluster.servers
      .filter((server) => cluster.reportedRollbacks.has(server.id) && !server.mayHaveLostData)
      .map(({ name }) => `rollbacks: ${name} reports a rollback, but its disk lost nothing`);
    // Only a volume of the second ensemble has seen another bucket.
    for (const id of faults.includes('secondEnsemble') ? [] : cluster.missedArchive)
      falseAlarms.push(`archive: server ${id} reports it missing, but the bucket lost nothing`);
    const reasons = [...this.findings(), ...wrong, ...falseAlarms, ...this.archiveBreaches];
    return this.result(reasons.length === 0 ? Verdict.ok : Verdict.correctness, reasons);
  }

  /** A disk is corrupt and there is no other copy: the server must fail with a storage error. */
  private judgeDetection(): Result {
    const wrong = this.cluster.failures.filter(
      ({ error }) => !(error instanceof StorageError) && !(error instanceof DiskError),
    );
    const reasons = wrong.map(({ server, error }) => `${server.name} ended: ${error}`);
    return this.result(reasons.length === 0 ? Verdict.ok : Verdict.crash, reasons);
  }

  private result(verdict: number, reasons: readonly string[]): Result {
    const { world } = this;
    for (const reason of reasons) world.trace.note(world.nowUs, 'checker', reason);
    return {
      verdict,
      reasons,
      hash: world.trace.hash,
      events: world.count,
      virtualMs: Math.round(world.nowUs / 1_000),
      calls: this.history.calls.length,
      slots: this.cluster.decided.entries.length,
    };
  }
}

function tickTimeOf(lines: readonly string[]): number {
  return Number(lines.findLast((line) => line.startsWith('tickTime='))?.split('=')[1] ?? 3_000);
}
