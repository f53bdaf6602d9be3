import { BUILT_AT, VERSION } from '../../common/base/build.ts';
import type { Clock } from '../../common/io/clock.ts';
import { type Logger, silentLogger } from '../../common/io/logger.ts';
import type { LoopLoad, PauseListener } from '../../common/io/loop-load.ts';
import type { Stream } from '../../common/io/network.ts';
import { startTask } from '../../common/io/scheduler.ts';
import type { TransportSecurity } from '../../common/io/transport-security.ts';
import type { Archiver } from '../archive/upload/archiver.ts';
import type { GossipAgent } from '../cluster/gossip/agent.ts';
import type { SessionLookup } from '../cluster/session-lookup.ts';
import type { EnsembleConfig, ServerConfig } from '../config/server-config.ts';
import { ConditionSampler } from '../health/condition-sampler.ts';
import { type Diagnosis, mostUrgent } from '../health/diagnosis.ts';
import type { EnsemblePoll } from '../health/ensemble/facts.ts';
import type { StopVerdict } from '../health/ensemble/safe-to-stop.ts';
import type { ServerMode } from '../health/report.ts';
import { ServiceStateLogger } from '../health/service-log.ts';
import {
  answersCommands,
  type Condition,
  type ConditionSource,
  conditionIf,
  HEALTHY,
  type ReplicationFacts,
  type ServerPhase,
  type ServiceState,
  serviceState,
} from '../health/service-state.ts';
import type { Connection } from '../port/connection.ts';
import type { ServerContext } from '../port/context.ts';
import { RefusalLog } from '../refusals/log.ts';
import type { Storage } from '../storage/storage.ts';
import type { EnsembleActivity } from './activity/activity.ts';
import { CorruptFiles } from './corrupt-files.ts';
import { DiskUsage, type MeasuredDirectory } from './disk-usage.ts';
import { type EnsembleSource, EnsembleStatus } from './ensemble-status.ts';
import { clientPortUsage, type LimitUsage, tlsUsage } from './limit-usage.ts';
import { LatencyHistograms } from './metrics/latency-histograms.ts';
import type { OperatorActions } from './operator-actions.ts';
import { PauseLogger } from './pause-logger.ts';
import type { SequenceOverflowMonitor } from './sequence-overflow-monitor.ts';
import { type Controls, type LineageStatus, type LoopDelay, versionText } from './status.ts';
import { type StorageSource, type StorageStatus, storageStatus } from './storage-status.ts';

/** What only the process can tell of itself and its machine. */
export interface ProcessProbe {
  measureDirectory(directory: string): MeasuredDirectory;
  /** Null if it is not measured. */
  measureLoopDelay(clock: Clock, pauses: PauseListener): (LoopDelay & { stop(): void }) | null;
  /** Its result reports the load since the previous call. Absent: it is not measured. */
  measureLoopLoad?(): () => LoopLoad;
  /** `envi` from host.name on; the version goes in front. */
  environment(): readonly (readonly [key: string, value: string])[];
  /** -1 where the platform does not tell. */
  openFileDescriptors(): number;
  maxFileDescriptors(): number;
}

/** A process that tells nothing, as a simulated one. */
const NO_PROBE: ProcessProbe = {
  measureDirectory: () => ({ bytes: 0, volume: null, sample: () => Promise.resolve() }),
  measureLoopDelay: () => null,
  environment: () => [],
  openFileDescriptors: () => -1,
  maxFileDescriptors: () => -1,
};

/** The parts of a replica instance that the status reads. */
export interface InstanceSource extends EnsembleSource, StorageSource {
  readonly sequences: SequenceOverflowMonitor;
  readonly disk: { readonly fullDisk: 'own' | 'quorum' | null };
  /** See `ProcessStatus.report`. */
  readonly immediateConditions: ConditionSource;
  /** Those that only inform. */
  readonly sampledConditions: ConditionSource;
  readonly availability: { readonly mode: ServerMode; readonly facts: ReplicationFacts };
  /** Null for a standalone server. */
  readonly ensemble: EnsembleConfig | null;
  /** Null if gossip is disabled. */
  readonly gossip: GossipAgent | null;
  /** Null until the instance has opened, and if the server does not archive. */
  readonly archive: () => Archiver | null;
}

/** The parts of the process that the status reads. They outlast roles and replica instances. */
export interface ProcessSource {
  readonly tls: TransportSecurity['status'];
  readonly lineage: LineageStatus;
  /** This and `actions` need the status, which therefore asks for neither in its constructor. */
  readonly listener: () => {
    readonly port: number;
    readonly securePort: number | null;
    readonly isPlaintextClosed: boolean;
  };
  readonly actions: () => OperatorActions;
}

/** The client port of a replica instance, for callers inside the process. */
export interface ClientAccess {
  readonly context: ServerContext;
  readonly storage: Storage;
  readonly controls: Controls;
  readonly activity: EnsembleActivity;
  /** Null for a standalone server. */
  readonly lookup: SessionLookup | null;
  /** Null for a standalone server. */
  readonly peerStatusPoll: {
    verdict(): Promise<StopVerdict>;
    poll(scope: 'members'): Promise<EnsemblePoll>;
  } | null;
  accept(stream: Stream): Connection | null;
}

/**
 * The status of a server from process start to exit. Replica instances attach to it in turn. No
 * call may wait, so figures that need the disk are sampled in advance.
 */
export class ProcessStatus {
  readonly version: string = versionText(VERSION, BUILT_AT);
  readonly config: ServerConfig;
  readonly process: ProcessProbe;
  private readonly startedAtMs: number;
  readonly loopDelay: ReturnType<ProcessProbe['measureLoopDelay']>;
  readonly latencies: LatencyHistograms = new LatencyHistograms();
  readonly corruptFiles: CorruptFiles;
  readonly diskUsage: DiskUsage;
  readonly sampler: ConditionSampler;
  /** For the ports that outlast a replica instance. */
  readonly refusalLog: RefusalLog;
  phase: ServerPhase = 'starting';
  /** Null before the first recovery, and between two instances. */
  instance: InstanceSource | null = null;
  /** Null without an instance, and for a standalone server. */
  ensemble: EnsembleStatus | null = null;
  storage: StorageStatus;
  readonly tls: ProcessSource['tls'];
  readonly lineage: ProcessSource['lineage'];
  /** Whether ZooKeeper's log has grown since the take-over. */
  lateWrites: { readonly isDetected: boolean } = { isDetected: false };
  /** Null until the first instance accepts clients. */
  clients: ClientAccess | null = null;
  private readonly clock: Clock;
  private readonly source: ProcessSource;
  private readonly stopSampling: () => void;
  private readonly sources = new Set<ConditionSource>();
  private readonly limitSources: (() => readonly LimitUsage[])[] = [];
  private readonly log: ServiceStateLogger;

  constructor(
    config: ServerConfig,
    clock: Clock,
    source: ProcessSource,
    process: ProcessProbe = NO_PROBE,
    logger: Logger = silentLogger,
  ) {
    this.source = source;
    this.tls = source.tls;
    this.lineage = source.lineage;
    this.log = new ServiceStateLogger(logger);
    this.refusalLog = new RefusalLog(clock, logger);
    this.corruptFiles = new CorruptFiles(clock);
    this.sampler = new ConditionSampler(clock);
    this.sampler.add(() => (this.instance === null ? [] : sampledConditionsOf(this.instance)));
    this.sampler.add(() => {
      const { disk, replica } = this.instance ?? {};
      return disk?.fullDisk === 'own'
        ? []
        : this.diskUsage.conditions(replica?.state.tree.bytesUsed ?? 0);
    });
    this.config = config;
    this.clock = clock;
    this.process = process;
    this.storage = storageStatus(null, clock);
    this.startedAtMs = clock.monotonicMs();
    this.diskUsage = new DiskUsage(config, (path) => process.measureDirectory(path));
    this.stopSampling = startTask(clock, 'statusSample', () => {
      this.sample();
      this.log.update(this.service());
    });
    const pauses = new PauseLogger(clock, logger);
    this.loopDelay = process.measureLoopDelay(clock, {
      // A shorter pause causes no election.
      fromMs: config.timeouts.election.normalMs,
      onPause: (pausedMs) => {
        // Loading a snapshot blocks the event loop too.
        if (this.phase === 'running') pauses.note(pausedMs);
      },
    });
  }

  get uptimeMs(): number {
    return Math.floor(this.clock.monotonicMs() - this.startedAtMs);
  }

  /** 0 for a standalone server. */
  get serverId(): number {
    return (this.instance ?? this.config).ensemble?.serverId ?? 0;
  }

  /** -1 if only the TLS port is open. The bound port counts, as the configured one may be 0. */
  get clientPort(): number {
    if (this.config.clientTls?.clientPortMode === 'closed') return -1;
    return this.instance === null ? this.config.clientPort : this.source.listener().port;
  }

  /** -1 if there is no second port for TLS. */
  get securePort(): number {
    return this.source.listener().securePort ?? -1;
  }

  get gossip(): GossipAgent | null {
    return this.instance?.gossip ?? null;
  }

  get archive(): Archiver | null {
    return this.instance?.archive() ?? null;
  }

  get actions(): OperatorActions {
    return this.source.actions();
  }

  /** A reconfig can close the plaintext port that the configuration opens. */
  isPlaintextClosed(): boolean {
    return this.source.listener().isPlaintextClosed;
  }

  /** Ignored once a shutdown has started. */
  enter(phase: ServerPhase): void {
    if (this.phase !== 'stopping' && this.phase !== 'stopped') this.phase = phase;
    // The samples may be of another replica instance, or of none.
    this.sampler.expire();
  }

  attach(instance: InstanceSource): void {
    this.instance = instance;
    this.ensemble = instance.ensemble && new EnsembleStatus(instance.ensemble, instance);
    this.storage = storageStatus(instance, this.clock);
    for (const file of instance.storage.report.corruptFiles) this.corruptFiles.add(file);
    // Recovery blocks the event loop, but delays no request.
    this.loopDelay?.reset();
    this.sample();
  }

  /** The server starts over, possibly with other data and in another role. */
  detach(phase: 'starting' | 'installing-snapshot' = 'starting'): void {
    this.enter(phase);
    this.instance = null;
    this.ensemble = null;
    this.clients = null;
    this.storage = storageStatus(null, this.clock);
  }

  stop(): void {
    if (this.phase === 'stopped') return;
    this.phase = 'stopped';
    this.stopSampling();
    this.loopDelay?.stop();
  }

  /** Meaningful only while the server has a leader or is read-only. */
  mode(): ServerMode {
    return this.instance?.availability.mode ?? 'standalone';
  }

  /**
   * Adds a source of conditions that can change what the server does, and returns the function that
   * removes it. Handshakes call it, so it must be cheap. Other sources belong in `sampler`.
   */
  report(source: ConditionSource): () => void {
    this.sources.add(source);
    return () => this.sources.delete(source);
  }

  /** Adds limits that clients share to those that the status watches. */
  measure(source: () => readonly LimitUsage[]): void {
    this.limitSources.push(source);
  }

  limitUsage(): LimitUsage[] {
    const { clients } = this;
    return [
      ...(clients === null ? [] : clientPortUsage(clients.context, this.config.maxCnxns)),
      ...tlsUsage(this.tls('client')),
      ...this.limitSources.flatMap((source) => source()),
    ];
  }

  service(): ServiceState {
    return this.serviceWith(this.sampler.current());
  }

  /** The same state for the server's own decisions. It may omit the reasons that only inform. */
  immediateService(): ServiceState {
    return this.serviceWith([]);
  }

  private serviceWith(sampled: readonly Condition[]): ServiceState {
    const { instance, phase } = this;
    const conditions = [...sampled, ...[...this.sources].flatMap((source) => source())];
    const diagnosis = this.diagnosis();
    if (diagnosis !== null && !conditions.some(({ code }) => code === diagnosis.cause))
      conditions.unshift({ code: diagnosis.cause, servers: diagnosis.servers });
    if (instance === null) return serviceState({ ...HEALTHY, phase, conditions, hasLeader: false });
    const { replica, availability } = instance;
    conditions.push(...instance.immediateConditions());
    if (replica.digests.isDisputed) conditions.push({ code: 'digest-mismatch' });
    if (replica.state.isFull) conditions.push({ code: 'tree-full' });
    return serviceState({ ...availability.facts, phase, conditions });
  }

  /** True while a timeout for peers is longer than configured. */
  isBackedOff(): boolean {
    return this.instance?.peering?.isBackedOff === true;
  }

  serving(): boolean {
    return answersCommands(this.immediateService());
  }

  /** The most urgent reason that needs an operator. */
  diagnosis(): Diagnosis | null {
    return mostUrgent({
      conflict: this.lineage.conflict,
      leaderless: this.instance?.member?.noLeaderReporter.diagnosis ?? null,
      admission: this.instance?.member?.admissionStatus ?? null,
    });
  }

  /** The highest of any znode. */
  sequenceCounter(): number {
    return this.instance?.sequences.highest ?? 0;
  }

  private sample(): void {
    const { instance } = this;
    const slot = instance?.replica.state.slot ?? 0;
    this.diskUsage.sample(instance?.storage, slot);
    instance?.sequences.step(slot);
  }
}

function sampledConditionsOf(instance: InstanceSource): Condition[] {
  const conditions = [...instance.sampledConditions()];
  const { unreached = [], isRemoved = false } = instance.member?.admissionStatus ?? {};
  if (isRemoved) conditions.push({ code: 'removed-voter' });
  if (unreached.length > 0) conditions.push({ code: 'voter-unreachable', servers: unreached });
  const { guarding } = instance.replica.state;
  if (guarding !== 'none')
    conditions.push({ code: guarding === 'held' ? 'subtree-guarded' : 'guard-abandoned' });
  return [
    ...conditions,
    // Free space does not show whether the next one fits: a quota or the inodes may be used up.
    ...conditionIf(instance.snapshotter.isFailing, 'snapshot-failed'),
    ...conditionIf(instance.member?.hasMembershipMismatch === true, 'membership-mismatch'),
    ...instance.sequences.conditions,
    ...(instance.archive()?.conditions ?? []),
  ];
}
