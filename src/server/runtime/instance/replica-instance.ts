import { sleep } from '../../../common/io/clock.ts';
import { isDiskError } from '../../../common/io/disk.ts';
import { startTask } from '../../../common/io/scheduler.ts';
import { type Entry, EntryKind } from '../../../core/paxos/entry.ts';
import { EnsembleActivity } from '../../admin/activity/activity.ts';
import type { ProcessStatus } from '../../admin/process-status.ts';
import { SequenceOverflowMonitor } from '../../admin/sequence-overflow-monitor.ts';
import type { Archiver } from '../../archive/upload/archiver.ts';
import { createArchiver } from '../../archive/upload/create-archiver.ts';
import { GossipAgent } from '../../cluster/gossip/agent.ts';
import type { DataGuard } from '../../cluster/security/data-guard.ts';
import type { SnapshotInstall, StartOverRequest } from '../../cluster/start-over.ts';
import { ClientPort } from '../../port/client-port.ts';
import type { ServerContext } from '../../port/context.ts';
import type { Expiring } from '../../replica/leader-duties.ts';
import { ContainerAndTtlReaper } from '../../replica/reaper.ts';
import type { Replica } from '../../replica/replica.ts';
import { Snapshotter } from '../../replica/snapshotter.ts';
import type { ClientListener } from '../client-listener.ts';
import { createContext, loadOf } from './context.ts';
import { ChangeFileBudget } from '../disk/change-file-budget.ts';
import { CorruptionRepair, type StoredReplica } from '../disk/corruption.ts';
import { DeletedFileMonitor } from '../disk/deleted-file-monitor.ts';
import { LastSnapshotSaver } from '../disk/last-snapshot-saver.ts';
import { DiskFaultPolicy } from '../disk/policy.ts';
import { ReplicaStore } from '../disk/store.ts';
import type { Availability } from './availability.ts';
import { refusedPeers } from '../roles/join-refusals.ts';
import { MemberPeering } from '../roles/member-peering.ts';
import type { Peering } from './peering.ts';
import { openBackupSnapshot } from './backup-snapshot.ts';
import { createControls } from './controls.ts';
import { createDataGuard } from './create-data-guard.ts';
import { createReplica, type ReplicaInputs } from './create-replica.ts';
import { ShutdownDrain } from './drain.ts';
import { WriteProgressMonitor } from './progress-monitor.ts';
import { createQuestions, type InstanceQuestions } from './questions.ts';
import { startSessionSweep } from './session-sweep.ts';
import { TreeShrinkScheduler } from './tree-shrink-scheduler.ts';

const SERVING_POLL_MS = 1;

export interface ReplicaInstanceOptions extends ReplicaInputs {
  readonly status: ProcessStatus;
  readonly listener: ClientListener;
  readonly hasDiskSpace: () => boolean;
  readonly onFatal: (error: Error) => void;
  /** The process must start over once `quiesced` resolves. Settles as the request's change does. */
  readonly onStartOver: (
    request: StartOverRequest | SnapshotInstall,
    quiesced: Promise<void>,
  ) => Promise<void>;
}

/** One replica from recovery to shutdown: the loop, the client port, timers and peering. */
export class ReplicaInstance {
  private readonly options: ReplicaInstanceOptions;
  private readonly replica: Replica;
  private readonly snapshotter: Snapshotter;
  private readonly reaper: ContainerAndTtlReaper;
  private readonly clientPort: ClientPort;
  private readonly context: ServerContext;
  /** Null for a standalone server. */
  private readonly questions: InstanceQuestions | null;
  private readonly activity: EnsembleActivity;
  private readonly guard: DataGuard;
  private readonly gossip: GossipAgent | null;
  /** Null for a standalone server. */
  private readonly peering: Peering | null;
  /** The same peering, if the server is a member. */
  readonly member: MemberPeering | null;
  private readonly availability: Availability;
  private readonly drain: ShutdownDrain;
  private readonly files: DeletedFileMonitor;
  private readonly progress: WriteProgressMonitor;
  private readonly changeFileBudget: ChangeFileBudget;
  private readonly shrinking: TreeShrinkScheduler;
  /** Each ends a timer, or the answers to one kind of question from peers. */
  private readonly stops: (() => void)[] = [];
  archiver: Archiver | null = null;
  private lastSlot: number;
  private lastHash: Uint8Array;
  private ended = false;
  private isClosing = false;
  /** The error that stopped the instance. */
  failure: Error | null = null;
  private isRestarting = false;

  constructor(options: ReplicaInstanceOptions) {
    this.options = options;
    const { config, io, storage, recovered, role, status } = options;
    const { state, snapshotBase: base } = recovered;
    const { clock, logger } = io;
    this.lastSlot = recovered.applied.slot;
    this.lastHash = recovered.applied.hash;
    const logBytesMax = config.snapSizeLimitBytes;
    const onFatal = (error: Error): void => this.fail(error);
    const snapshots = { state, storage, logger, clock, logBytesMax, base, onFatal };
    this.snapshotter = new Snapshotter({
      ...snapshots,
      serverId: role.isReplicated ? role.serverId : undefined,
      onMissing: () => this.files.startCheck(),
      position: () => (this.replica.isApplying ? null : { slot: state.slot, hash: this.lastHash }),
      hasDirectory: () => this.files.takesSnapshots,
      whenStored: (slot) => this.replica.runAhead.whenStored(slot),
      unwrittenBytes: () => this.replica.writes.pendingBytes,
      beforeWrite: () => this.changeFileBudget.discard().then(() => this.member?.beforeSnapshot()),
    });
    this.guard = createDataGuard(config, io, state, {
      lists: (serverId) => this.member?.known.lists(serverId) === true,
      onProtected: () => this.peering?.reauthorize(),
    });
    const peering = this.createPeering();
    const member = peering instanceof MemberPeering ? peering : null;
    this.peering = peering;
    this.member = member;
    const onApplied = (entry: Entry): void => this.applied(entry);
    const store = new ReplicaStore({ storage, clock, logger });
    const replica = createReplica(options, store, peering, member, { onApplied, onFatal });
    this.replica = replica;
    this.drain = new ShutdownDrain(replica, io);
    this.reaper = new ContainerAndTtlReaper(replica, config.containers);
    this.changeFileBudget = new ChangeFileBudget(options);
    this.shrinking = this.createShrinking();
    this.files = this.createFileWatch();
    this.progress = new WriteProgressMonitor(replica, config.timeouts);
    const { tickTimeMs } = config;
    const disk = this.createDiskPolicy(store);
    const onLeader = (leader: number | null): void => this.onLeader(leader);
    this.availability = role.createAvailability({ replica, peering, disk, tickTimeMs, onLeader });
    this.gossip = this.createGossip();
    this.attachStatus(disk);
    this.context = this.createContext(disk);
    status.latencies.follow(this.context);
    this.clientPort = new ClientPort(this.context);
    const { context, gossip } = this;
    this.questions = createQuestions(options, context, peering);
    const rpc = this.questions?.rpc ?? null;
    this.activity = new EnsembleActivity({ context, rpc, gossip, logger });
  }

  private get stored(): StoredReplica {
    const { io, storage } = this.options;
    const { replica, snapshotter } = this;
    return { clock: io.clock, logger: io.logger, storage, replica, snapshotter };
  }

  private attachStatus(disk: DiskFaultPolicy): void {
    const { io, storage, recovered, role, status } = this.options;
    const { replica, peering, member } = this;
    status.attach({
      replica,
      storage,
      recovered,
      ensemble: role.config,
      availability: this.availability,
      snapshotter: this.snapshotter,
      sequences: new SequenceOverflowMonitor(replica.state.tree, io.logger),
      disk,
      immediateConditions: () => [
        ...disk.conditions,
        ...this.files.conditions(disk.isDetachedAlone),
        ...this.progress.conditions,
        ...(peering?.refusalConditions ?? []),
      ],
      sampledConditions: () => [
        ...disk.slowConditions,
        ...(peering?.slowConditions ?? []),
        ...refusedPeers(this.guard.refused),
      ],
      gossip: this.gossip,
      peering,
      member,
      archive: () => this.archiver,
    });
  }

  private createDiskPolicy(store: ReplicaStore): DiskFaultPolicy {
    const { config, io, storage, hasDiskSpace } = this.options;
    const { replica, peering, member } = this;
    return new DiskFaultPolicy({
      clock: io.clock,
      logger: io.logger,
      replica,
      tickTimeMs: config.tickTimeMs,
      stallMs: config.timeouts.diskStallMs,
      longStallMs: config.timeouts.diskLongStallMs,
      slowWriteMs: config.timeouts.diskSlowMs,
      hasDiskSpace,
      isExhausted: () => storage.log.isExhausted,
      isDetached: () => this.files.isDetached,
      fullAtMs: () => store.fullAtMs,
      // A dynamic observer is not notified of this, so it refuses writes when its disk is full.
      leaderHasDiskSpace: () => member?.leaderHasDiskSpace === true,
      voters: () => peering?.voterDisks ?? null,
    });
  }

  private createShrinking(): TreeShrinkScheduler {
    const { io, recovered } = this.options;
    const { state } = recovered;
    return new TreeShrinkScheduler({
      clock: io.clock,
      logger: io.logger,
      tree: state.tree,
      shrinker: state.createShrinker(io.shrinkTuning),
      snapshotter: this.snapshotter,
      releaseMemory: io.releaseMemory,
    });
  }

  private createFileWatch(): DeletedFileMonitor {
    const { config, io, storage, role } = this.options;
    const { replica, snapshotter } = this;
    return new DeletedFileMonitor({
      ...this.stored,
      lastSnapshot: new LastSnapshotSaver({
        io,
        dataDir: config.dataDir,
        serverId: role.isReplicated ? role.serverId : null,
        file: storage.neededFiles.lastSnapshot,
        replica,
        snapshotter,
        appliedHash: () => this.lastHash,
      }),
      onFatal: (error) => this.fail(error),
    });
  }

  private createContext(disk: DiskFaultPolicy): ServerContext {
    const { config, io, recovered, status, listener } = this.options;
    return createContext({
      config,
      replica: this.replica,
      changeBuffer: recovered.changeBuffer,
      secrets: io.secrets,
      logger: io.logger,
      audit: io.audit,
      sasl: io.sasl,
      localToken: io.localToken ?? null,
      memory: io.memory,
      cachedChildrenMin: io.cachedChildrenMin,
      descriptorsMax: status.process.maxFileDescriptors(),
      hasDiskSpace: () => disk.acceptsWrites && !this.files.isDetached,
      isExhausted: () => disk.isExhausted || this.files.isDetached,
      openBackup: (client) => openBackupSnapshot(this.stored, client),
      pollPolicy: (policy) => this.activity.check(policy),
      pollUse: (detail) => this.activity.use(detail),
      fourLetterWord: listener.fourLetterWord,
      answerOperator: listener.answerOperator,
      availability: this.availability,
      service: () => status.immediateService(),
    });
  }

  async open(): Promise<void> {
    const { config, io, listener, role } = this.options;
    this.options.storage.watchSpace({
      onMeasured: () => {
        if (!this.options.hasDiskSpace()) void this.changeFileBudget.discard();
        this.snapshotter.startIfDue();
      },
      onFailure: (error) =>
        isDiskError(error, 'ENOENT') ? this.files.startCheck() : this.fail(error),
    });
    // A standalone server leads as soon as its first fsync completes.
    while (!role.isReplicated && !this.ended && !this.isInSync)
      await sleep(io.clock, SERVING_POLL_MS);
    if (this.ended) return;
    this.clientPort.start();
    const accept = this.clientPort.accept.bind(this.clientPort);
    listener.attach(accept);
    if (this.questions !== null) this.stops.push(this.questions.start(this.activity));
    const { lookup = null, peerStatusPoll = null } = this.questions ?? {};
    const { storage, status } = this.options;
    const { context, replica, member, activity, snapshotter } = this;
    const controls = createControls({ io, replica, member, snapshotter });
    status.clients = { context, storage, controls, lookup, activity, peerStatusPoll, accept };
    this.peering?.start(this.replica, config, this.gossip);
    role.lineage?.attach({
      replica: this.replica,
      storage: this.options.storage,
      peering: member,
      startOver: (request) => this.startOver(request),
    });
    this.gossip?.start();
    this.followMembership();
    this.availability.start(
      (which) => this.clientPort.drop(which),
      () => status.immediateService(),
    );
    this.startScrubber();
    this.startChecks();
    this.reaper.start();
    this.startArchiver();
    this.stops.push(startSessionSweep(this.replica, io.clock, config.tickTimeMs));
  }

  private startChecks(): void {
    const { clock } = this.options.io;
    this.files.start();
    this.stops.push(
      startTask(clock, 'writeProgress', () => this.progress.check()),
      this.shrinking.start(),
    );
  }

  /** True while this server reaches a leader and has its log. */
  get isInSync(): boolean {
    if (this.ended || !this.replica.hasLeader) return false;
    return this.availability.isolation === null && this.availability.facts.hasLeadersLog;
  }

  expireSession(high: number, low: number): Expiring {
    return this.replica.expireSession(high, low);
  }

  /** Answers what was accepted, hands leadership over, writes a snapshot if time allows, closes. */
  async close(): Promise<void> {
    if (this.ended || this.isRestarting) return;
    this.snapshotter.beginShutdown();
    this.ended = true;
    this.isClosing = true;
    await this.shutDown();
  }

  /** Stops at once, after a failure or a restart. It answers and writes nothing more. */
  async abandon(): Promise<void> {
    if (this.ended) return;
    this.ended = true;
    // No `quiesce`: a failed instance must not send the watch events that are due.
    this.snapshotter.stop();
    this.stopTimers();
    this.peering?.stop();
    await this.stopServices();
    this.replica.writes.stopwatch.close();
  }

  /** See `StartOver`. */
  startOver(request: StartOverRequest | SnapshotInstall): Promise<void> {
    if (!this.mayRestart())
      return Promise.reject(new Error('the server is stopping or restarting'));
    this.isRestarting = true;
    this.options.status.enter('install' in request ? 'installing-snapshot' : 'starting');
    return this.options.onStartOver(request, this.stopForRestart());
  }

  /**
   * Stops new work first, then the peers, then the tasks that use the disk, and the clients last,
   * so that their replies can leave meanwhile.
   */
  private async shutDown(): Promise<void> {
    const { io, storage } = this.options;
    this.clientPort.quiesce();
    this.stopTimers();
    const isDrained = await this.finishRequests();

    this.peering?.stop();
    const left = this.gossip?.leave();

    // Entries that peers sent before the links were cut may still be on their way to the disk.
    const isWritten = isDrained && (await this.drain.diskWrites());
    const archived = this.archiver?.flush().finally(() => this.archiver?.stop());
    if (isWritten) await this.writeLastSnapshot();
    else if (this.files.isDetached) await this.files.finish();
    else void this.files.stop();
    this.snapshotter.stop();

    await io.clientNetwork?.whenSent?.();
    this.clientPort.close();

    if (isWritten) await this.saveHistory();
    await left;
    await archived;
    this.replica.writes.stopwatch.close();
    if (isWritten && (await this.drain.diskWrites())) await storage.close();
  }

  /** Disconnects clients and peers at once. Resolves when the next instance may use the disk. */
  private async stopForRestart(): Promise<void> {
    this.clientPort.quiesce();
    // The next instance may put a peer's snapshot in the place of a new one.
    this.snapshotter.stop();
    this.stopTimers();
    this.peering?.stop();
    await this.stopServices();
    await this.settleDisk();
    this.replica.writes.stopwatch.close();
  }

  /** Closes the clients before it returns: a new instance would lack their watches and replies. */
  private async stopServices(): Promise<void> {
    const gossipStopped = this.gossip?.stop();
    this.archiver?.stop();
    void this.files.stop();
    this.options.listener.detach();
    this.clientPort.close();
    await gossipStopped;
  }

  private stopTimers(): void {
    this.options.role.lineage?.detach();
    this.reaper.stop();
    this.availability.stop();
    for (const stop of this.stops) stop();
  }

  /** Answers the accepted requests and hands leadership over. False if a write is stuck. */
  private async finishRequests(): Promise<boolean> {
    const { clock } = this.options.io;
    const isDrained = await this.drain.requests();
    await this.member?.transferLeadership(this.replica);
    // One turn more, so that the last replies leave before their connections are closed.
    await new Promise<void>((resolve) => clock.afterTurn(() => clock.afterTurn(resolve)));
    return isDrained;
  }

  private async writeLastSnapshot(): Promise<void> {
    await this.files.finish();
    this.shrinking.finish();
    await this.snapshotter.finish(() => this.snapshotPoint());
  }

  /** A snapshot in progress would delete segments that the next instance needs. */
  private async settleDisk(): Promise<void> {
    await this.files.stop();
    // No client or peer is connected, so this acknowledges nothing.
    if (this.replica.writes.isSuspended) this.replica.writes.resume();
    await new Promise<void>((resolve) => this.replica.whenWritten(resolve));
    // The peer's snapshot replaces it. A repair is finished, in case the installation fails.
    if (!this.snapshotter.owesRepair) this.replica.state.abandonSnapshot();
    await this.snapshotter.settled();
  }

  private async saveHistory(): Promise<void> {
    const { recovered, hasDiskSpace } = this.options;
    const point = this.snapshotPoint();
    if (recovered.changeBuffer === null || point === null || !hasDiskSpace()) return;
    await this.changeFileBudget.save(recovered.changeBuffer, point);
  }

  /** Null in the middle of a slot, and if the data directory is gone. */
  private snapshotPoint(): { slot: number; hash: Uint8Array } | null {
    if (!this.replica.isQuiet || !this.files.takesSnapshots) return null;
    return { slot: this.replica.state.slot, hash: this.lastHash };
  }

  private createPeering(): Peering | null {
    const { config, io, storage, recovered, role } = this.options;
    return role.createPeering({
      io,
      storage,
      guard: this.guard,
      applied: recovered.applied,
      membership: () => recovered.state.membership,
      startOver: (request) => this.startOver(request),
      onArchived: (name) => this.archiver?.onAnnounced(name),
      mayRestart: () => this.mayRestart(),
      prefersSnapshot: () => this.prefersSnapshot(),
      historyBytes: config.historyBytes,
      snapshotter: this.snapshotter,
    });
  }

  /** An installation disconnects the clients, and discards entries that the archive may lack. */
  private prefersSnapshot(): boolean {
    if (this.archiver !== null && this.lastSlot > 1) return false;
    return ![...this.context.connections].some(({ phase }) => phase === 'ready');
  }

  /**
   * An instance that needs a snapshot during shutdown can never learn the outcome of its writes in
   * flight, so it stops waiting for them.
   */
  private mayRestart(): boolean {
    if (this.isClosing) this.drain.cancel();
    // The next instance would create the directory again.
    return !this.ended && !this.isRestarting && !this.files.isDetached;
  }

  private createGossip(): GossipAgent | null {
    const { config, io, storage, recovered, role } = this.options;
    const { state } = recovered;
    return GossipAgent.for({
      config,
      io,
      storage,
      role,
      guard: this.guard,
      reader: this.peering?.gossipReader ?? null,
      load: () => loadOf(this.context),
      replica: this.replica,
      membership: () => state.membership,
      applied: () => ({ slot: this.lastSlot, hash: this.lastHash }),
      clientPort: () => this.options.listener.port,
    });
  }

  private startArchiver(): void {
    this.archiver = createArchiver(this.options, {
      replica: this.replica,
      member: this.member,
      appliedHash: () => this.lastHash,
      snapshotter: this.snapshotter,
    });
    this.archiver?.start();
  }

  private applied(entry: Entry): void {
    this.lastSlot = entry.slot;
    this.lastHash = entry.hash;
    this.archiver?.applied(entry.slot, entry.hash);
    this.guard.noteApplied();
    this.gossip?.announce(entry);
    if (entry.kind === EntryKind.configuration) {
      this.peering?.membersChanged();
      this.gossip?.membersChanged();
      this.followMembership();
    }
    this.snapshotter.applied(entry.slot, entry.hash);
  }

  /** Skips the outdated configurations that a new server replays while it catches up. */
  private followMembership(): void {
    const { role, listener, recovered } = this.options;
    const { membership } = recovered.state;
    const isCurrent = (membership?.number ?? 0) >= recovered.hardState.configuration.id;
    role.local?.follow(isCurrent ? membership : null, listener, () => void this.gossip?.rebind());
  }

  private startScrubber(): void {
    const { storage, status } = this.options;
    const repair = new CorruptionRepair(this.stored);
    this.stops.push(() => repair.stop());
    storage.scrub((corruption) => {
      if (this.ended || this.isRestarting) return;
      if (corruption.isMissing !== true) status.corruptFiles.add(corruption.file);
      repair.handle(corruption);
    });
  }

  private onLeader(leader: number | null): void {
    const { logger, hooks } = this.options.io;
    hooks?.onLeader(leader);
    if (leader === null) logger.info({}, 'no leader: writes are blocked until one is elected');
    else logger.info({ leader }, 'leader elected');
    this.gossip?.refresh();
  }

  /** Stops answering clients and peers, because the log can no longer be trusted. */
  private fail(error: Error): void {
    this.failure ??= error;
    if (this.isClosing) {
      // Accepted requests stay unanswered, so the shutdown must report the failure.
      this.drain.cancel();
      this.options.onFatal(error);
    }
    if (this.ended) return;
    void this.abandon().finally(() => this.options.onFatal(error));
  }
}
