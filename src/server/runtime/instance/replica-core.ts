import type { Anchor } from '../../../common/base/anchor.ts';
import { isDiskError } from '../../../common/io/disk.ts';
import type { Scope } from '../../../common/io/scope.ts';
import { type Entry, EntryKind } from '../../../core/paxos/entry.ts';
import type { ProcessStatus } from '../../admin/process-status.ts';
import { ContainerAndTtlReaper } from '../../replica/reaper.ts';
import type { Replica } from '../../replica/replica.ts';
import { Snapshotter } from '../../replica/snapshotter.ts';
import type { ClientListener } from '../client-listener.ts';
import { ChangeFileBudget } from '../disk/change-file-budget.ts';
import { CorruptionRepair, type StoredReplica } from '../disk/corruption.ts';
import { DeletedFileMonitor } from '../disk/deleted-file-monitor.ts';
import { LastSnapshotSaver } from '../disk/last-snapshot-saver.ts';
import { ReplicaStore } from '../disk/store.ts';
import { createReplica, type ReplicaInputs } from './create-replica.ts';
import { startSessionSweep } from './session-sweep.ts';
import { TreeShrinkScheduler } from './tree-shrink-scheduler.ts';

export interface ReplicaCoreOptions extends ReplicaInputs {
  readonly status: ProcessStatus;
  readonly listener: ClientListener;
  readonly scope: Scope;
  readonly onFatal: (error: Error) => void;
  /** Saves what must outlast the log that a snapshot trims. */
  readonly beforeSnapshot?: () => Promise<void>;
}

/** A replica, and what keeps its state on disk. It knows neither clients nor peers. */
export class ReplicaCore {
  readonly options: ReplicaCoreOptions;
  readonly store: ReplicaStore;
  readonly replica: Replica;
  readonly snapshotter: Snapshotter;
  readonly files: DeletedFileMonitor;
  /** What uses the peers. A shutdown ends it once the accepted requests are answered. */
  readonly links: Scope;
  /** What begins new work. Every stop ends it first. */
  readonly timers: Scope;
  /** The last entry that has been applied. */
  applied: Anchor;
  private readonly changeFileBudget: ChangeFileBudget;
  private readonly shrinking: TreeShrinkScheduler;
  private readonly listeners: ((entry: Entry) => void)[] = [];

  constructor(options: ReplicaCoreOptions) {
    this.options = options;
    const { config, io, storage, recovered, self, scope, onFatal } = options;
    const { state } = recovered;
    const { clock, logger } = io;
    const serverId = self.kind === 'standalone' ? undefined : self.serverId;
    this.links = scope.child();
    this.timers = scope.child();
    this.applied = recovered.applied;
    this.changeFileBudget = new ChangeFileBudget(options);
    this.store = new ReplicaStore({ storage, clock, logger });
    const onApplied = (entry: Entry): void => this.noteApplied(entry);
    const replica = createReplica(options, this.store, { onApplied, onFatal });
    const snapshotter = new Snapshotter({
      state,
      storage,
      logger,
      clock,
      logBytesMax: config.snapSizeLimitBytes,
      base: recovered.snapshotBase,
      onFatal,
      serverId,
      onMissing: () => this.files.startCheck(),
      position: () => (replica.isApplying ? null : { slot: state.slot, hash: this.applied.hash }),
      hasDirectory: () => this.files.takesSnapshots,
      whenStored: (slot) => replica.runAhead.whenStored(slot),
      unwrittenBytes: () => replica.writes.pendingBytes,
      beforeWrite: () => this.changeFileBudget.discard().then(options.beforeSnapshot),
    });
    this.replica = replica;
    this.snapshotter = snapshotter;
    this.shrinking = new TreeShrinkScheduler({
      clock,
      logger,
      tree: state.tree,
      shrinker: state.createShrinker(io.shrinkTuning),
      snapshotter,
      releaseMemory: io.releaseMemory,
    });
    const lastSnapshot = new LastSnapshotSaver({
      io,
      dataDir: config.dataDir,
      serverId: serverId ?? null,
      file: storage.neededFiles.lastSnapshot,
      replica,
      snapshotter,
      appliedHash: () => this.applied.hash,
    });
    this.files = new DeletedFileMonitor({ ...this.stored, lastSnapshot, onFatal });
  }

  get stored(): StoredReplica {
    const { io, storage } = this.options;
    const { replica, snapshotter } = this;
    return { clock: io.clock, logger: io.logger, storage, replica, snapshotter };
  }

  /** Calls `listener` after each entry, in the order of subscription. */
  onApplied(listener: (entry: Entry) => void): void {
    this.listeners.push(listener);
  }

  onMembership(listener: () => void): void {
    this.onApplied(({ kind }) => kind === EntryKind.configuration && listener());
  }

  watchSpace(): void {
    const { storage, onFatal } = this.options;
    storage.watchSpace({
      onMeasured: () => {
        if (!storage.log.hasDiskSpace) void this.changeFileBudget.discard();
        this.snapshotter.startIfDue();
      },
      onFailure: (error) =>
        isDiskError(error, 'ENOENT') ? this.files.startCheck() : onFatal(error),
    });
  }

  /** Starts the checks of the files, and the removal of what has expired. */
  startUpkeep(): void {
    const { config, io, storage, status } = this.options;
    const { replica, timers } = this;
    const repair = timers.own(new CorruptionRepair(this.stored));
    storage.scrub((corruption) => {
      if (timers.isEnded) return;
      if (corruption.isMissing !== true) status.corruptFiles.add(corruption.file);
      repair.handle(corruption);
    });
    this.files.start();
    timers.add(this.shrinking.start());
    timers.add(new ContainerAndTtlReaper(replica, config.containers).start());
    timers.add(startSessionSweep(replica, io.clock, config.tickTimeMs));
  }

  async writeLastSnapshot(): Promise<void> {
    await this.files.finish();
    this.shrinking.finish();
    await this.snapshotter.finish(() => this.snapshotPoint());
  }

  async saveHistory(): Promise<void> {
    const { recovered, storage } = this.options;
    const point = this.snapshotPoint();
    if (recovered.changeBuffer === null || point === null || !storage.log.hasDiskSpace) return;
    await this.changeFileBudget.save(recovered.changeBuffer, point);
  }

  /** A snapshot in progress would delete segments that the next start needs. */
  async settleDisk(): Promise<void> {
    await this.files.stop();
    // No client or peer is connected, so this acknowledges nothing.
    if (this.replica.writes.isSuspended) this.replica.writes.resume();
    await new Promise<void>((resolve) => this.replica.whenWritten(resolve));
    // The peer's snapshot replaces it. A repair is finished, in case the installation fails.
    if (!this.snapshotter.owesRepair) this.replica.state.abandonSnapshot();
    await this.snapshotter.settled();
  }

  /** Null in the middle of a slot, and if the data directory is gone. */
  private snapshotPoint(): Anchor | null {
    if (!this.replica.isQuiet || !this.files.takesSnapshots) return null;
    return { slot: this.replica.state.slot, hash: this.applied.hash };
  }

  private noteApplied(entry: Entry): void {
    const { slot, hash } = entry;
    this.applied = { slot, hash };
    for (const listener of this.listeners) listener(entry);
    this.snapshotter.applied(slot, hash);
  }
}
