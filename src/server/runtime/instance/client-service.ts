import { startTask } from '../../../common/io/scheduler.ts';
import { EnsembleActivity } from '../../admin/activity/activity.ts';
import type { InstanceSource } from '../../admin/process-status.ts';
import { SequenceOverflowMonitor } from '../../admin/sequence-overflow-monitor.ts';
import { ClientPort } from '../../port/client-port.ts';
import type { ServerContext } from '../../port/context.ts';
import type { SnapshotHandle } from '../../storage/types.ts';
import type { StoredReplica } from '../disk/corruption.ts';
import { DiskFaultPolicy } from '../disk/policy.ts';
import { refusedPeers } from '../endpoint/join-refusals.ts';
import { type Availability, EnsembleAvailability, standaloneAvailability } from './availability.ts';
import { createContext } from './context.ts';
import { createControls } from './controls.ts';
import type { Connected } from './peering.ts';
import { WriteProgressMonitor } from './progress-monitor.ts';
import { createQuestions, type InstanceQuestions } from './questions.ts';
import type { ReplicaCore } from './replica-core.ts';

/** What serves a replica's clients: the client port, and the health checks that drop them. */
export class ClientService {
  readonly port: ClientPort;
  readonly context: ServerContext;
  readonly availability: Availability;
  private readonly core: ReplicaCore;
  private readonly connected: Connected;
  private readonly progress: WriteProgressMonitor;
  /** Null on a standalone server. */
  private readonly questions: InstanceQuestions | null;
  private readonly activity: EnsembleActivity;

  constructor(core: ReplicaCore, connected: Connected, archive: InstanceSource['archive']) {
    this.core = core;
    this.connected = connected;
    const { config, io, storage, recovered, status } = core.options;
    const { replica, files, snapshotter } = core;
    const { peering, member, guard, gossip } = connected;
    const disk = createDiskPolicy(core, connected);
    this.progress = new WriteProgressMonitor(replica, config.timeouts);
    this.availability = createAvailability(core, connected, disk);
    status.attach({
      replica,
      storage,
      recovered,
      ensemble: config.ensemble,
      availability: this.availability,
      snapshotter,
      sequences: new SequenceOverflowMonitor(replica.state.tree, io.logger),
      disk,
      immediateConditions: () => [
        ...disk.conditions,
        ...files.conditions(disk.isDetachedAlone),
        ...this.progress.conditions,
        ...(peering?.refusalConditions ?? []),
      ],
      sampledConditions: () => [
        ...disk.slowConditions,
        ...(peering?.slowConditions ?? []),
        ...refusedPeers(guard.refused),
      ],
      gossip,
      peering,
      member,
      archive,
    });
    this.context = createContext({
      config,
      replica,
      changeBuffer: recovered.changeBuffer,
      io,
      descriptorsMax: status.process.maxFileDescriptors(),
      hasDiskSpace: () => disk.acceptsWrites && !files.isDetached,
      isExhausted: () => disk.isExhausted || files.isDetached,
      openBackup: (client) => openBackupSnapshot(core.stored, client),
      pollPolicy: (policy) => this.activity.check(policy),
      pollUse: (detail) => this.activity.use(detail),
      fourLetterWord: core.options.listener.fourLetterWord,
      answerOperator: core.options.listener.answerOperator,
      availability: this.availability,
      service: () => status.immediateService(),
    });
    const { context } = this;
    status.latencies.follow(context);
    this.port = new ClientPort(context);
    this.questions = peering && createQuestions(core.options, context, peering, member);
    const rpc = this.questions?.rpc ?? null;
    this.activity = new EnsembleActivity({ context, rpc, gossip, logger: io.logger });
  }

  /** Accepts clients, and answers the peers' questions about them. */
  open(): void {
    const { core, context, port, questions, activity } = this;
    const { io, storage, status, listener } = core.options;
    const { replica, snapshotter, timers } = core;
    port.start();
    const accept = port.accept.bind(port);
    listener.attach(accept);
    if (questions !== null) timers.add(questions.start(activity));
    const { lookup = null, peerStatusPoll = null } = questions ?? {};
    const controls = createControls({ io, replica, member: this.connected.member, snapshotter });
    status.clients = { context, storage, controls, lookup, activity, peerStatusPoll, accept };
    timers.add(this.availability.start(port.drop.bind(port), () => status.immediateService()));
    timers.add(startTask(io.clock, 'writeProgress', () => this.progress.check()));
  }
}

function createDiskPolicy(core: ReplicaCore, { peering, member }: Connected): DiskFaultPolicy {
  const { config, io, storage } = core.options;
  return new DiskFaultPolicy({
    clock: io.clock,
    logger: io.logger,
    replica: core.replica,
    tickTimeMs: config.tickTimeMs,
    stallMs: config.timeouts.diskStallMs,
    longStallMs: config.timeouts.diskLongStallMs,
    slowWriteMs: config.timeouts.diskSlowMs,
    hasDiskSpace: () => storage.log.hasDiskSpace,
    isExhausted: () => storage.log.isExhausted,
    isDetached: () => core.files.isDetached,
    fullAtMs: () => core.store.fullAtMs,
    // A dynamic observer is not notified of this, so it refuses writes when its disk is full.
    leaderHasDiskSpace: () => member?.leaderHasDiskSpace === true,
    voters: () => peering?.voterDisks ?? null,
  });
}

function createAvailability(
  { replica, options }: ReplicaCore,
  { peering, member, lineage, gossip }: Connected,
  disk: DiskFaultPolicy,
): Availability {
  const { ensemble, tickTimeMs } = options.config;
  const { clock, logger, hooks } = options.io;
  if (ensemble === null || peering === null) return standaloneAvailability(replica, lineage);
  replica.stats.watchLeader((leader) => {
    hooks?.onLeader(leader);
    if (leader === null) logger.info({}, 'no leader: writes are blocked until one is elected');
    else logger.info({ leader }, 'leader elected');
    gossip?.refresh();
  });
  return new EnsembleAvailability({
    replica,
    disk,
    tickTimeMs,
    isDynamic: member === null,
    ensemble,
    clock,
    logger,
    peering,
    isContested: () => lineage?.refusesClients === true,
  });
}

/** Opens a snapshot that includes every applied write, and has one written if there is none. */
async function openBackupSnapshot(
  { logger, storage, replica, snapshotter }: StoredReplica,
  client: string,
): Promise<SnapshotHandle> {
  // An empty state has no snapshot.
  const slot = Math.max(1, replica.state.slot + (replica.isApplying ? 1 : 0));
  // Storage forgets a snapshot whose file it cannot find, so the next round writes a new one.
  while (await snapshotter.ensure({ need: 'requested', slot })) {
    const handle = await storage.openNewestSnapshot();
    if (handle !== null && handle.slot >= slot) {
      const { zxid, bytes } = handle;
      logger.info({ client, zxid: `0x${zxid.toString(16)}`, bytes }, 'sending backup');
      return handle;
    }
    await handle?.close();
  }
  throw new Error('no snapshot could be written for the backup');
}
