// A server writes through open descriptors, so its writes still succeed after a cleanup job has
// deleted the files, or after the volume was unmounted. It would go on acknowledging writes that no
// restart can find. So this monitor checks, periodically and whenever an operation misses a file,
// that the files which a restart needs are still at their paths.
//
// If some are missing, storage restores them from its descriptors and from memory, and a new
// snapshot replaces the closed ones. While the log is broken, the replica's disk writes are
// suspended, so that none is acknowledged. To the rest of the server, that looks like a stalled
// disk. If the whole directory is gone (detached), nothing shows that the paths are still this
// server's, so nothing is restored. The process keeps running, because its memory may be the only
// copy of the data, and `LastSnapshotSaver` saves that when there is a place for it.

import { errorOf } from '../../../common/base/error-of.ts';
import { inTime } from '../../../common/io/clock.ts';
import { DiskError, isDiskError } from '../../../common/io/disk.ts';
import { type PeriodicTask, schedulerOf } from '../../../common/io/scheduler.ts';
import type { Condition } from '../../health/service-state.ts';
import type { MissingFiles } from '../../storage/deleted-files/missing-file-restorer.ts';
import type { StoredReplica } from './corruption.ts';
import type { LastSnapshotSaver } from './last-snapshot-saver.ts';

const CHECK_MS = 5_000;
/** An inspection takes about thirty file system calls, so unchanged directories get one seldom. */
const CHECKS_PER_INSPECTION = 12;
/** Between the steps of a repair. An `rm -r` in progress ends before the first one. */
const REPAIR_STEP_MS = 200;
const FILES_LOGGED_MAX = 8;

const MISSING = 'files needed for a restart are missing; exclude the data directory from cleanup';
const DETACHED =
  'data directory was removed, emptied or unmounted: acknowledging no writes until it is back';
const UNWRITABLE =
  'data directory is not writable: the server will exit when it next needs a new file';

export interface DeletedFileMonitorOptions extends StoredReplica {
  readonly lastSnapshot: LastSnapshotSaver;
  readonly onFatal: (error: Error) => void;
}

/** Checks that the files which a restart needs still exist, and has them repaired. */
export class DeletedFileMonitor {
  private readonly options: DeletedFileMonitorOptions;
  /** Null while nothing is missing. */
  private missing: MissingFiles | null = null;
  /** A snapshot was requested for the current losses. */
  private hasRequested = false;
  private hasFailed = false;
  private isWritable = true;
  /** Writes are suspended, but one that began earlier is still in flight. */
  private isPausing = false;
  private checking: Promise<void> = Promise.resolve();
  private isChecking = false;
  /** See `MissingFileRestorer.version`, and the checks in a row that have found it unchanged. */
  private version: string | null = null;
  private unchangedChecks = 0;
  private task: PeriodicTask | null = null;
  private isStopped = false;

  constructor(options: DeletedFileMonitorOptions) {
    this.options = options;
  }

  get isDetached(): boolean {
    return this.missing?.isDetached === true;
  }

  get takesSnapshots(): boolean {
    return this.missing?.takesSnapshots !== false;
  }

  /** See `DiskFaultPolicy.isDetachedAlone`. */
  conditions(isDetachedAlone: boolean): Condition[] {
    const conditions: Condition[] = this.isWritable ? [] : [{ code: 'data-directory-unwritable' }];
    if (this.missing === null) return conditions;
    if (this.isDetached) {
      const lost = this.options.lastSnapshot.condition;
      // It fails every write of its clients, which another server would accept.
      return [isDetachedAlone ? { ...lost, clients: 'disconnected' } : lost];
    }
    const code = this.options.replica.writes.isSuspended ? 'log-missing' : 'files-missing';
    return [...conditions, { code }];
  }

  start(): void {
    this.task = schedulerOf(this.options.clock).start('dataFiles', () => this.startCheck());
    this.options.storage.neededFiles.watch(() => this.startCheck());
    this.startCheck();
  }

  /** Resolves when no check is running. Suspended writes stay suspended. */
  stop(): Promise<void> {
    this.isStopped = true;
    this.task?.stop();
    this.options.storage.neededFiles.watch(null);
    return this.checking;
  }

  /** The last check of a shutdown. The final snapshot completes its repair. */
  async finish(): Promise<void> {
    this.isStopped = true;
    await this.checking;
    await this.check(true);
    if (this.isDetached) this.options.lastSnapshot.logIfUnsaved();
    // Not earlier, because a write that waits for its directory now fails.
    await this.stop();
  }

  /** Call it when an operation has found a file or directory missing. */
  startCheck(): void {
    if (this.isStopped || this.isChecking) return;
    this.isChecking = true;
    this.checking = this.checkIfChanged().then(() => {
      this.isChecking = false;
      const isRepairing =
        (this.missing !== null || this.options.replica.writes.isSuspended) &&
        !this.isDetached &&
        !this.hasFailed;
      this.task?.sleep(isRepairing ? REPAIR_STEP_MS : CHECK_MS);
    });
  }

  private async checkIfChanged(): Promise<void> {
    const { storage, replica } = this.options;
    const hasFault =
      this.missing !== null || !this.isWritable || this.hasFailed || replica.writes.isSuspended;
    const version = hasFault ? null : await storage.neededFiles.version();
    this.unchangedChecks =
      version !== null && version === this.version ? this.unchangedChecks + 1 : 0;
    this.version = version;
    // Twice after a change, because another one in the same instant leaves the version as it is.
    if (this.unchangedChecks === 0 || this.unchangedChecks % CHECKS_PER_INSPECTION === 1)
      await this.check(false);
  }

  private async check(isLast: boolean): Promise<void> {
    const { logger, onFatal, lastSnapshot } = this.options;
    try {
      // First, because the inspection fails in a directory that this process may not enter.
      await this.checkWritable();
      const found = await this.inspect();
      if (found?.isDetached) await lastSnapshot.inspect();
      if (found === null || (this.isStopped && !isLast)) return;
      if (found.isDetached) {
        // Not at the first check, when an `rm -r` may still be running.
        if (!this.recordLosses(found) || isLast) await lastSnapshot.save(isLast);
      } else if (this.isIntact(found)) await this.end();
      else if (!this.recordLosses(found) || isLast) await this.repair(found);
      this.hasFailed = false;
    } catch (error) {
      const isTaken = this.isDetached && isDiskError(error, 'ELOCKED');
      // Otherwise the process must go on, because its memory may hold the only copy.
      if (!(error instanceof DiskError) || isTaken) onFatal(errorOf(error));
      else if (!this.hasFailed) logger.warn({ error }, 'cannot check or restore the data files');
      this.hasFailed = true;
    }
  }

  /** Writes through open descriptors still succeed after a change of the owner or the mode. */
  private async checkWritable(): Promise<void> {
    const { storage, logger } = this.options;
    const files = await storage.neededFiles.findUnwritable();
    if (this.isWritable === (files.length === 0)) return;
    this.isWritable = files.length === 0;
    if (this.isWritable) logger.info({}, 'data directory is writable again');
    else logger.error({ files: files.slice(0, FILES_LOGGED_MAX) }, UNWRITABLE);
  }

  /**
   * Only an inspection between two writes shows for certain which segments are lost, so the result
   * is null until the write in flight has ended. That write may be waiting for a lost directory.
   */
  private async inspect(): Promise<MissingFiles | null> {
    const { clock, storage, replica } = this.options;
    if (!replica.writes.isSuspended) {
      const found = await storage.neededFiles.inspect();
      if (!found.isLogBroken) return found;
      this.isPausing = true;
      const paused = replica.writes.suspend().then(() => {
        this.isPausing = false;
      });
      await inTime(clock, REPAIR_STEP_MS, paused);
    }
    const { isPausing } = this;
    const found = await storage.neededFiles.inspect();
    return isPausing && found.isLogBroken && !found.isDetached ? null : found;
  }

  private isIntact({ paths, isLogBroken }: MissingFiles): boolean {
    const { replica, snapshotter } = this.options;
    const isDue =
      this.missing?.needsSnapshot === true && !this.isDetached && replica.state.slot > 0;
    const awaitsSnapshot = isDue && (!this.hasRequested || snapshotter.owesRepair);
    return paths.length === 0 && !isLogBroken && !awaitsSnapshot;
  }

  /** True if the losses are new. */
  private recordLosses(found: MissingFiles): boolean {
    const before = this.missing;
    const isNew = before === null || before.isDetached !== found.isDetached;
    // An inspection reports a missing snapshot only once.
    const needsSnapshot = found.needsSnapshot || (!isNew && before.needsSnapshot);
    this.missing = { ...found, needsSnapshot };
    if (!isNew) return false;
    this.hasRequested = false;
    schedulerOf(this.options.clock).noteChange();
    const files = found.paths.slice(0, FILES_LOGGED_MAX);
    const { logger, lastSnapshot } = this.options;
    if (found.isDetached) logger.error({ files, advice: lastSnapshot.condition.advice }, DETACHED);
    else logger.error({ files }, MISSING);
    return true;
  }

  private async repair(found: MissingFiles): Promise<void> {
    const { storage, replica, snapshotter } = this.options;
    await storage.neededFiles.restore(found);
    if (this.wantsSnapshot(found)) {
      this.hasRequested = true;
      void snapshotter.ensure({ need: 'repair' });
    }
    if (this.isStopped) return;
    // Also after a full disk, and during a shutdown, because suspended writes wait for it.
    if (snapshotter.owesRepair) snapshotter.startIfDue();
    if (replica.writes.isSuspended) await replica.runAhead.storeForWaiters();
  }

  private wantsSnapshot(found: MissingFiles): boolean {
    const { storage, replica, snapshotter } = this.options;
    const { slot } = replica.state;
    if (slot === 0) return false;
    if (!this.hasRequested) return this.missing?.needsSnapshot === true;
    // A lost segment may have entries that were not applied when the last snapshot began.
    const isBehind = found.needsSnapshot && slot > storage.snapshots.newestSlot;
    return isBehind && !snapshotter.owesRepair;
  }

  private async end(): Promise<void> {
    const { logger, replica, storage } = this.options;
    if (this.missing !== null) logger.info({}, 'the files needed for a restart are complete again');
    this.missing = null;
    this.hasRequested = false;
    if (replica.writes.isSuspended) replica.writes.resume();
    await storage.neededFiles.lastSnapshot.discard();
  }
}
