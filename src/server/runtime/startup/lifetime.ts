import { Scope } from '../../../common/io/scope.ts';
import type { ProcessStatus } from '../../admin/process-status.ts';
import { BootstrapGate } from '../../archive/bootstrap-gate.ts';
import { SPENT } from '../../cluster/bootstrap/seeds.ts';
import type { LogPinClient } from '../../cluster/catch-up/log-pin-client.ts';
import type { EnsembleConfig, ServerConfig } from '../../config/server-config.ts';
import { DataDirGuardedDisk } from '../../storage/deleted-files/guarded-disk.ts';
import { claimDirectory } from '../../storage/directory/identity.ts';
import { pathsOf } from '../../storage/files.ts';
import type { Storage } from '../../storage/storage.ts';
import type { ClientListener } from '../client-listener.ts';
import { DataDirectory, type RecoveredData, type ServerIdentity } from '../disk/data-directory.ts';
import { withPeerSecurity } from '../endpoint/peer-io.ts';
import type { HandBack } from '../hand-back/hand-back.ts';
import { runningReplicaOf } from '../hand-back/running-replica.ts';
import type { Connected, Restarts } from '../instance/peering.ts';
import { ReplicaCore, type ReplicaCoreOptions } from '../instance/replica-core.ts';
import { type InstanceHost, ReplicaInstance } from '../instance/replica-instance.ts';
import type { Io, RoleIo } from '../io.ts';
import { loopbackOnly } from '../loopback-guard.ts';
import type { LineageCommands } from '../operator/lineage-commands.ts';
import type { PreviousTree } from '../previous-tree.ts';
import type { Offer } from '../seed/bootstrap.ts';
import { TakeOverCancelWindow } from '../seed/cancel.ts';
import { LateZooKeeperWriteDetector } from '../seed/late-writes.ts';
import { takesOver } from '../seed/preflight.ts';
import { fenceReplacedZooKeeper } from '../seed/refence.ts';
import { completeTakeOver, takeOver } from '../seed/take-over.ts';
import type { Carried, RoleMemory } from './carried.ts';
import { historyOf } from './history.ts';
import { type DirectoryContents, inspectDirectory } from './inspect.ts';
import { type DataSource, noZooKeeperDataError, type RolePlan, type StartRefusal } from './plan.ts';
import { type HistoryPlan, planHistory } from './plan-history.ts';
import { warnOfStrayData } from './stray-data.ts';

const UNENCRYPTED =
  'peer traffic is not encrypted or authenticated: any host that reaches the peer ports can join; set gossip.keyFile, or require sslQuorum or quorum.auth';
const FIRST_INSTALL = 'take-over: no ZooKeeper data found; starting with an empty directory';
const NO_ZOOKEEPER_DATA = 'take-over: no ZooKeeper data found; waiting for a peer that has data';

/** What lasts as long as the process. */
export interface ProcessParts extends InstanceHost {
  readonly status: ProcessStatus;
  readonly listener: ClientListener;
  readonly lineage: LineageCommands;
  readonly handBack: HandBack;
  readonly logPin: LogPinClient;
  readonly previousTree: PreviousTree;
  /** Opens the HTTP ports, unless they are open. */
  readonly openHttp: () => Promise<void>;
  /** Shuts the process down gracefully, and ends it with this error. */
  readonly closeWith: (error: Error) => void;
}

/** What a start has found and planned. */
interface Beginning {
  readonly found: DirectoryContents;
  readonly role: RolePlan;
  readonly source: DataSource;
  /** Null unless the server has just installed a snapshot. */
  readonly carried: Carried | null;
}

/** A procedure ends with a replica that serves, or with the need for another start. */
export type Outcome =
  | { readonly carry: () => RoleMemory | null }
  | { readonly next: ServerConfig; readonly change?: () => Promise<unknown> };

/**
 * A server from one start until it shuts down, fails or starts over. It has the steps that the
 * procedures in `roles/` share, in the order in which they take them.
 */
export class Lifetime {
  readonly config: ServerConfig;
  readonly io: RoleIo;
  readonly process: ProcessParts;
  readonly carried: Carried | null;
  readonly source: DataSource;
  /** Owns everything but storage and the replica, whose stops have a written order. */
  readonly scope: Scope = new Scope();
  /** What is needed only until the replica serves. */
  readonly starting: Scope;
  readonly directory: DataDirectory;
  /** Null without an archive. */
  readonly gate: BootstrapGate | null;
  found: DirectoryContents;
  /** The existing data from which a history begins, until the replica serves. */
  offer: Offer | null = null;
  /** Null until the procedure has connected its replica. */
  instance: ReplicaInstance | null = null;
  readonly role: RolePlan;
  private readonly window: TakeOverCancelWindow;
  private lateWrites: LateZooKeeperWriteDetector | null = null;

  constructor(config: ServerConfig, io: Io, process: ProcessParts, beginning: Beginning) {
    this.config = config;
    this.process = process;
    ({
      found: this.found,
      role: this.role,
      source: this.source,
      carried: this.carried,
    } = beginning);
    const peerIo = withPeerSecurity(
      config,
      config.peersOnLoopback ? loopbackOnly(io) : io,
      this.scope,
      this.carried?.keyRing,
    );
    this.io = { ...peerIo, disk: new DataDirGuardedDisk(io.disk, config.dataDir) };
    this.directory = new DataDirectory(config, this.io);
    this.window = new TakeOverCancelWindow(io.disk, config.dataDir);
    this.starting = this.scope.child();
    const gate = BootstrapGate.of(config, io);
    this.gate = gate && this.starting.own(gate);
    this.starting.add(process.status.report(() => gate?.conditions ?? []));
  }

  /** Takes over from ZooKeeper or finds a seed, if the plan says so, and opens the client ports. */
  async openSourceAndPorts(): Promise<void> {
    const { listener, openHttp } = this.process;
    const isStandalone = this.role.kind === 'standalone';
    listener.holdsClients = isStandalone;
    if (this.found.isCancellable) await this.window.resume();
    this.offer = await this.openSource();
    // A failure is reported after recovery, so that a second server on the same directory and
    // port fails on the directory lock.
    await listener.listen();
    // The containers of its peers may start only after this line.
    if (!isStandalone) listener.announce();
    await openHttp();
  }

  private async openSource(): Promise<Offer | null> {
    const { config, io, source } = this;
    const { disk, checksums, secrets } = io;
    const { dataDir } = config;
    // The process that wrote the marker may have failed before this fsync.
    if (this.found.seed !== null) await disk.syncDirectory(pathsOf(dataDir).own);
    switch (source.kind) {
      case 'stored':
        return null;
      case 'empty':
        if (takesOver(config)) io.logger.warn({ dataDir }, FIRST_INSTALL);
        return null;
      case 'no-zookeeper-data': {
        const { advice } = noZooKeeperDataError(dataDir, this.found);
        io.logger.warn({ dataDir, advice }, NO_ZOOKEEPER_DATA);
        return { seed: SPENT, state: null };
      }
      case 'spent-seed':
        return { seed: SPENT, state: null };
      case 'seed':
        if (this.role.kind === 'member') {
          await claimDirectory(disk, checksums, dataDir, secrets.randomBytes(16));
        }
        return { seed: source.seed, state: null };
      case 'take-over':
        return takeOver(config, io, this.process, this.window, source.preloads);
    }
  }

  /** Completes a take-over. Throws if clients have written to ZooKeeper since. */
  async finishSeed(): Promise<void> {
    const { config, io, offer } = this;
    if (offer === null) return;
    await offer.stage?.discard();
    if (this.source.kind !== 'spent-seed') this.found = await inspectDirectory(io, config);
    const { zooKeeper, zooKeeperEnd } = this.found;
    if (zooKeeper.fence === 'pending') await completeTakeOver(config, io);
    if (zooKeeperEnd !== null)
      this.lateWrites = await LateZooKeeperWriteDetector.check(config, io, zooKeeperEnd);
  }

  /** `isExposed`: another machine could reach a peer port of this server. */
  warnIfUnencrypted(isExposed: boolean): void {
    if (isExposed && !this.config.authenticatesPeers && this.carried === null)
      this.io.logger.warn({}, UNENCRYPTED);
  }

  /** A server that has installed a snapshot reports that instead, until it runs again. */
  enter(phase: 'bootstrapping' | 'recovering'): void {
    if (this.carried === null) this.process.status.enter(phase);
  }

  /** Recovers the directory, and plans what follows. `clusterId` formats an empty one. */
  async recover(
    self: ServerIdentity,
    clusterId: Uint8Array | null,
  ): Promise<RecoveredData & { readonly plan: Exclude<HistoryPlan, StartRefusal> }> {
    const { config, io, found, directory } = this;
    await this.window.close();
    this.enter('recovering');
    await this.process.previousTree.release(io);
    const written = this.offer?.state ?? undefined;
    const data = found.isFormatted
      ? await directory.recoverWhenSpace(self, written)
      : await directory.recover(self, clusterId, written);
    // A running server's data is its own, whatever marker files it has lost.
    if (this.carried !== null && found.isFormatted) return { ...data, plan: { kind: 'resume' } };
    await warnOfStrayData(io, config);
    const plan = planHistory(config, this.role, found, historyOf(data.storage, data.recovered));
    if (plan.kind === 'refuse') throw plan.error;
    this.enter('bootstrapping');
    return { ...data, plan };
  }

  /** The last step that may wait. The procedure then builds, connects and serves in one turn. */
  async prepareToServe(storage: Storage): Promise<void> {
    // A running server has done all this, and must not exit over a client port that it cannot bind.
    if (this.carried !== null) return;
    const { listener } = this.process;
    await fenceReplacedZooKeeper(this.config, this.io);
    await listener.ensureOpen();
    // A script may run a local command as soon as the server is ready.
    await listener.writeLocalAccess(storage.disk);
  }

  createReplica(
    ensemble: EnsembleConfig | null,
    inputs: Omit<ReplicaCoreOptions, 'config' | 'io' | 'status' | 'listener' | 'scope' | 'onFatal'>,
  ): ReplicaCore {
    const { io, scope, process } = this;
    const { status, listener } = process;
    const config = { ...this.config, ensemble };
    const onFatal = (error: Error): void =>
      this.instance === null ? process.onFatal(error) : this.instance.fail(error);
    return new ReplicaCore({ ...inputs, config, io, status, listener, scope, onFatal });
  }

  /** For the parts that are built in the same turn as the instance, but before it. */
  readonly restarts: Restarts = {
    startOver: (request) =>
      this.instance?.startOver(request) ?? Promise.reject(new Error('the server is restarting')),
    mayRestart: () => this.instance?.mayRestart() === true,
    prefersSnapshot: () => this.instance?.prefersSnapshot === true,
  };

  async serve(core: ReplicaCore, connected: Connected): Promise<void> {
    const { process, scope, lateWrites } = this;
    const { status } = process;
    this.instance = new ReplicaInstance(core, connected, process);
    await this.instance.open();
    if (this.role.kind !== 'observer') {
      const running = runningReplicaOf(core, connected, this.restarts.startOver);
      core.timers.add(process.handBack.attach(running));
    }
    status.enter('running');
    // A take-over's source may hold a second tree.
    this.offer = null;
    void this.starting.end();
    status.lateWrites = lateWrites ?? { isDetected: false };
    // The finding stands until the next start has looked again, but the detector must be freed.
    scope.add(() => (status.lateWrites = { isDetected: status.lateWrites.isDetected }));
    lateWrites?.start(scope, process.closeWith);
  }

  async shutDown(): Promise<void> {
    try {
      await this.instance?.shutDown();
    } finally {
      await this.scope.end();
    }
  }

  /** Releases everything, without answering or writing anything more. */
  async abandon(): Promise<void> {
    try {
      await this.instance?.abandon();
      this.io.audit?.abandonWrites();
      await this.directory.close();
    } finally {
      await this.scope.end();
    }
    await this.offer?.stage?.discard();
    await this.window.release();
  }
}
