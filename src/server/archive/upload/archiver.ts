// Every member has the decided log, but only one should upload it, and another must continue when
// that one stops. Choosing the uploader by an election or a lock would not cover a server that runs
// but cannot reach the store. So every member runs an archiver, and the store itself decides: a
// standby lists it when its own writes are overdue, and takes over, after a delay by rank, if they
// are not there. A peer that is down, does not archive or cannot reach the store then needs no
// special case, and every server can measure the lag. The uploader's announcements only save those
// listings.
//
// The archiver reads the log back from disk and pins nothing, so a slow store neither delays writes
// nor fills the disk. The price is that the log may be trimmed before it is uploaded. The server
// then lets its peers go first, since their logs may be longer, and only afterwards leaves a gap
// and continues from a snapshot. A server that is shutting down or has no leader cannot know what
// its peers would upload, so it leaves that decision for later.

import { hexOf } from '../../../common/base/bytes.ts';
import { errorOf } from '../../../common/base/error-of.ts';
import { sleep } from '../../../common/io/clock.ts';
import { LogRateLimiter } from '../../../common/io/log-rate-limiter.ts';
import { type PeriodicTask, schedulerOf } from '../../../common/io/scheduler.ts';
import { type Condition, conditionIf } from '../../health/service-state.ts';
import { GENESIS, parseIndexName, pointOf } from '../names.ts';
import type {
  ArchiverRole,
  CheckpointState,
  ListingState,
  StepState,
  StoreState,
  UploadPace,
} from './archiver-states.ts';
import { GapLinker } from './gap-linker.ts';
import { LogUpload } from './log-upload.ts';
import { LivenessMarkWriter } from './marks.ts';
import { MissingArchiveDetector } from './missing-archive.ts';
import { ResumePointFile } from './resume-point-file.ts';
import type { UploadOptions } from './source.ts';
import { UploadTaskScheduler } from './task-scheduler.ts';
import { ArchiveTipTracker } from './tip-tracker.ts';
import { UploadProgress } from './upload-progress.ts';
import { ObjectWriter } from './writer.ts';

/** How much longer than the interval the first standby waits, and each further one. */
const GRACE_MS = 800;
const RANK_MS = 600;
/** The extra wait of a server that would leave a gap, so that all the others go first. */
const GAP_GRACE_MS = 4_000;
const RIVAL_CHECK_MS = 10_000;
const RETRY_MS = 1_000;
/**
 * The pause between listings while the archive is missing. It is long, because listings that
 * succeed are billed.
 */
const RETRY_MISSING_MS = 10_000;
const UNANSWERED_MS = 10_000;
const FAILURES_BEFORE_STANDBY = 3;
const WARN_EVERY_MS = 60_000;
const BEHIND_MS = 30_000;
const FLUSH_MS = 2_000;
const FLUSH_POLL_MS = 10;
/** A flush that lasts looks this often for a gap. Peers no longer announce their uploads then. */
const FLUSH_LINK_MS = 200;

/** Archives one replica's log, as the uploader or as a standby. */
export class Archiver {
  failures = 0;
  private readonly options: UploadOptions;
  private readonly progress: UploadProgress;
  private readonly writer: ObjectWriter;
  private readonly tipTracker: ArchiveTipTracker;
  private readonly logUpload: LogUpload;
  private readonly gapLinker: GapLinker;
  private readonly taskScheduler: UploadTaskScheduler;
  private readonly resumePoint: ResumePointFile;
  private readonly missingDetector: MissingArchiveDetector;
  private readonly markWriter: LivenessMarkWriter;
  private readonly warningLimiter: LogRateLimiter;
  private task: PeriodicTask | null = null;
  private role: ArchiverRole = 'stopped';
  private listing: ListingState = { kind: 'loading' };
  private storeState: StoreState = 'working';
  private stepState: StepState = 'idle';
  private pace: UploadPace = 'interval';
  private checkpoint: CheckpointState = 'taken';
  /** At the last step. Only a promotion makes the uploader stand by. */
  private wasLeader = false;
  private failuresInRow = 0;
  private lastError: string | null = null;
  private rivalProgress = '';
  /** A peer has continued after a gap since the last listing began. */
  private isOvertakenByGap = false;
  // All times are monotonic.
  /** The last gap that this server has begun. A peer may still have uploaded into it. */
  private ownGap: { readonly fromSlot: number; readonly atMs: number } | null = null;
  private checkpointAtMs = 0;
  private logUploadedAtMs = Number.NEGATIVE_INFINITY;
  private retryAtMs = 0;
  /** No other server has been seen to upload since then. */
  private quietSinceMs = Number.NEGATIVE_INFINITY;
  /** When the other servers last had time to continue from a slot that this one had trimmed. */
  private deferredAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: UploadOptions) {
    this.options = options;
    this.progress = new UploadProgress(options.source.storage);
    const report = (error: Error): void => this.report(error);
    this.missingDetector = new MissingArchiveDetector(
      options,
      hexOf(options.source.storage.identity.clusterId),
      report,
    );
    this.writer = new ObjectWriter(options, this.progress, this.missingDetector);
    const { progress, writer, missingDetector } = this;
    const parts = { ...options, progress, writer, missingDetector, onFailure: report };
    this.tipTracker = new ArchiveTipTracker(parts);
    this.markWriter = new LivenessMarkWriter(parts);
    this.logUpload = new LogUpload(parts);
    this.gapLinker = new GapLinker({
      ...parts,
      tipTracker: this.tipTracker,
      logUpload: this.logUpload,
      onOvertaken: () => {
        this.isOvertakenByGap = true;
      },
    });
    this.taskScheduler = new UploadTaskScheduler(parts);
    this.resumePoint = new ResumePointFile(parts);
    this.warningLimiter = new LogRateLimiter(options.clock, WARN_EVERY_MS);
  }

  get isUploader(): boolean {
    return this.role === 'uploader';
  }

  /** The age of the oldest applied write that this server does not know to be restorable. */
  get lagMs(): number {
    const { nowMs } = this;
    const sinceMs =
      this.taskScheduler.unprotectedSinceMs ?? this.missingDetector.missingSinceMs ?? nowMs;
    return Math.round(nowMs - Math.min(sinceMs, this.progress.pendingSinceMs ?? nowMs));
  }

  /** The lag is longer than any working store explains. */
  get isBehind(): boolean {
    return this.lagMs > this.options.intervalMs + BEHIND_MS;
  }

  /** The last failure, while the archive is behind because of it. */
  get error(): string | null {
    const { listing } = this;
    if (this.failuresInRow > 0 || this.taskScheduler.unprotectedSinceMs !== null)
      return this.lastError;
    const isSilent = listing.kind === 'unanswered' && this.nowMs - listing.sinceMs > UNANSWERED_MS;
    return isSilent ? 'the store has not answered since the server started' : null;
  }

  /** The URL no longer leads to the archive that this server has seen there. */
  get isMissing(): boolean {
    return this.missingDetector.missingSinceMs !== null;
  }

  get restoresAtBootstrap(): boolean {
    return this.options.restoresAtBootstrap;
  }

  /** What would block `restoreAtBootstrap`. Only the uploader checks the histories. */
  get restoreObstacle(): string | null {
    const { unknownKeyId } = this.tipTracker;
    if (!this.restoresAtBootstrap) return null;
    if (!this.isUploader)
      return unknownKeyId === null ? null : `quoll.archive.keyFile lacks key ${unknownKeyId}`;
    if (this.markWriter.isUnreadable) return 'the store forbids reading objects';
    return this.taskScheduler.maintenance.restoreCheck.obstacle;
  }

  /** Obsolete objects that the store forbids the uploader to delete. */
  get undeleted(): number {
    return this.isUploader ? this.taskScheduler.maintenance.cleanup.undeleted : 0;
  }

  /** For how long the uploader has had to keep objects beyond the retention. */
  get overdueMs(): number {
    return this.isUploader ? this.taskScheduler.maintenance.cleanup.overdueMs : 0;
  }

  get conditions(): Condition[] {
    const { lagMs, isBehind, restoreObstacle } = this;
    const behind: Condition[] = isBehind
      ? [{ code: 'archive-behind', detail: `by ${Math.round(lagMs / 1_000)} s` }]
      : [];
    if (this.isMissing) return [{ code: 'archive-missing' }, ...behind];
    const conditions = [...conditionIf(this.error !== null, 'archive-failing'), ...behind];
    if (restoreObstacle !== null)
      conditions.push({ code: 'archive-restore-blocked', detail: restoreObstacle });
    if (!this.isUploader) return conditions;
    const { maintenance } = this.taskScheduler;
    const histories = maintenance.restoreCheck.unreplaced;
    if (histories.length > 0 && restoreObstacle === null)
      conditions.push({ code: 'archive-several-histories', detail: histories.join(', ') });
    return [...conditions, ...maintenance.conditions];
  }

  get uploads(): number {
    return this.writer.uploads;
  }

  get uploadedBytes(): number {
    return this.writer.uploadedBytes;
  }

  start(): void {
    this.role = 'standby';
    this.checkpointAtMs = this.nowMs;
    this.task = schedulerOf(this.options.clock).start('archive', () => {
      const wasIdle = this.stepState === 'idle';
      this.tick();
      if (wasIdle && this.checkpoint === 'taken' && this.isCaughtUp) this.task?.rest();
    });
  }

  /** Call it after each slot. */
  applied(slot: number, hash: Uint8Array): void {
    this.progress.applied(slot, hash);
    if (this.task?.isAsleep === true) {
      this.checkpointAtMs = this.nowMs;
      this.task.wake();
    }
    if (this.checkpoint === 'due') this.takeCheckpoint();
  }

  /** A peer has uploaded the object with this name, or has called `ObjectWriter.announceOffer`. */
  onAnnounced(name: string): void {
    this.tipTracker.onAnnounced(name);
    const object = parseIndexName(this.writer.cluster, name);
    if (object?.kind === 'link') this.gapLinker.noteOffer(object);
    if (!this.isUploader || object?.kind !== 'gap') return;
    this.isOvertakenByGap = true;
    this.linkAcrossGaps();
  }

  /** Gives up a missing archive, and begins a new one with a snapshot. Returns its URL. */
  begin(): string {
    const url = this.options.objects.store.name;
    this.options.logger.warn({ url }, 'beginning a new archive');
    this.taskScheduler.unprotectedSinceMs ??= this.missingDetector.missingSinceMs;
    this.missingDetector.forget();
    this.taskScheduler.maintenance.restsUntilMs = 0;
    this.taskScheduler.checkSoon();
    this.lastError = null;
    this.retryAtMs = 0;
    return url;
  }

  /** Uploads the last writes before a shutdown, unless the store is failing or slow. */
  async flush(): Promise<void> {
    const { clock } = this.options;
    const startedAtMs = this.nowMs;
    const deadlineMs = startedAtMs + FLUSH_MS;
    let linkAtMs = startedAtMs + FLUSH_LINK_MS;
    this.pace = 'flush';
    while (this.isRunning && this.failuresInRow === 0 && this.nowMs < deadlineMs) {
      // Stopping aborts the upload in flight, which would begin another history.
      if (this.tipTracker.isInsideGap) break;
      const hasListed = this.listingAgeMs < this.nowMs - startedAtMs;
      if (hasListed && this.isStuck) break;
      this.tick();
      const isRestorable =
        this.progress.pendingSinceMs === null && this.taskScheduler.unprotectedSinceMs === null;
      if (isRestorable && !this.missingDetector.isSaving) return this.finishLinks(deadlineMs);
      if (this.nowMs >= linkAtMs) {
        linkAtMs = this.nowMs + FLUSH_LINK_MS;
        this.linkAcrossGaps();
      }
      await sleep(clock, FLUSH_POLL_MS);
    }
    const message = 'stopping before the last writes are archived';
    if (this.isRunning && this.lagMs > 0) this.options.logger.warn({ lagMs: this.lagMs }, message);
  }

  stop(): void {
    this.role = 'stopped';
    this.task?.stop();
    this.taskScheduler.stop();
    this.resumePoint.stop();
    this.missingDetector.stop();
    this.options.objects.store.close();
  }

  private get isRunning(): boolean {
    return this.role !== 'stopped';
  }

  private get nowMs(): number {
    return this.options.clock.monotonicMs();
  }

  /** Maintenance has linked the ends in an older gap. */
  private get recentGapSlot(): number | null {
    const { ownGap, options } = this;
    const isRecent = ownGap !== null && this.nowMs - ownGap.atMs < 2 * options.tuning.maintenanceMs;
    return isRecent ? ownGap.fromSlot : null;
  }

  private linkAcrossGaps(): void {
    const fromSlot = this.recentGapSlot ?? this.progress.tip?.slot;
    if (fromSlot === undefined || this.options.source.preferred() === null) return;
    this.gapLinker.start(fromSlot);
  }

  /** The writer of a gap looks once more, for a last object of a peer that has stopped. */
  private async finishLinks(deadlineMs: number): Promise<void> {
    if (this.recentGapSlot === null || this.options.source.preferred() === null) return;
    const settled = async (): Promise<void> => {
      while (this.gapLinker.running !== null && this.nowMs < deadlineMs)
        await sleep(this.options.clock, FLUSH_POLL_MS);
    };
    await settled();
    this.linkAcrossGaps();
    await settled();
  }

  private takeCheckpoint(): void {
    this.checkpoint = 'taken';
    this.progress.add(this.options.source.checkpoint(), this.checkpointAtMs);
    this.checkpointAtMs = this.nowMs;
  }

  private tick(): void {
    if (this.options.source.isApplying()) this.checkpoint = 'due';
    else this.takeCheckpoint();
    this.resumePoint.tick();
    // Maintenance would find the archive incomplete before the first mark.
    this.taskScheduler.tick(
      this.isUploader && this.markWriter.last !== null && this.pace !== 'flush',
    );
    const isReady = this.stepState === 'idle' && this.nowMs >= this.retryAtMs;
    if (!isReady || this.progress.newest === null) return;
    this.stepState = 'running';
    this.step()
      .catch((error: unknown) => this.fail(errorOf(error)))
      .finally(() => {
        this.stepState = 'idle';
      });
  }

  private async step(): Promise<void> {
    if (!this.resumePoint.isLoaded) await this.resumePoint.load();
    if (this.listing.kind === 'loading') {
      await this.missingDetector.load();
      this.listing = { kind: 'unanswered', sinceMs: this.nowMs };
    }
    // Maintenance may have noticed it.
    if (this.isMissing) this.outdateListing();
    const { source } = this.options;
    const isLeader = source.isLeader();
    const isPromoted = isLeader && !this.wasLeader;
    this.wasLeader = isLeader;
    if (isPromoted && this.hasPreferred) this.standBy('it leads now');
    if (this.isUploader) await this.checkRivals();
    else await this.takeOverIfOverdue();
    if (this.isUploader) {
      await this.upload().catch((error: unknown) => {
        this.storeState = 'failing-uploads';
        throw error;
      });
    }
    if (this.isCaughtUp && this.storeState === 'failing') this.noteStoreWorks();
  }

  private get hasPreferred(): boolean {
    return (this.options.source.preferred()?.length ?? 0) > 0;
  }

  private get listingAgeMs(): number {
    return this.listing.kind === 'current' ? this.nowMs - this.listing.atMs : Infinity;
  }

  private get isCaughtUp(): boolean {
    return this.listing.kind === 'current' && this.progress.pendingSinceMs === null;
  }

  private get canContinue(): boolean {
    const { storage } = this.options.source;
    const { tip } = this.progress;
    // The undo history may take long to upload, while nothing recent could be restored.
    if (tip === null) return storage.firstSlotWithoutUndo <= 1;
    return tip.slot + 1 >= storage.log.firstSlot;
  }

  /**
   * Whether it may continue from a snapshot. Its peers may have the entries that it would skip, and
   * can upload them only while they run. A standalone server's first snapshot skips nothing.
   */
  private get maySkip(): boolean {
    const { source } = this.options;
    if (source.preferred() !== null) return this.pace !== 'flush' && source.hasLeader();
    return this.pace !== 'flush' || (this.progress.tip?.slot ?? 0) === 0;
  }

  private get isStuck(): boolean {
    return !this.canContinue && !this.maySkip;
  }

  /** How long a standby waits for the others, beyond the time in which they should upload. */
  private get graceMs(): number {
    const { source, tuning } = this.options;
    const preferred = source.preferred();
    if (preferred === null || this.pace === 'flush') return 0;
    // A slow store is no reason for all servers to upload at once.
    const { tookMs, endedMs } = this.writer.last;
    const slowMs = this.nowMs - endedMs < tuning.maintenanceMs ? 2 * tookMs : 0;
    const gapMs = this.canContinue ? 0 : GAP_GRACE_MS;
    return Math.max(GRACE_MS, slowMs) + preferred.length * RANK_MS + gapMs;
  }

  private get isOverdue(): boolean {
    const { intervalMs, tuning } = this.options;
    const { pendingSinceMs, tip } = this.progress;
    const waitMs = this.pace === 'flush' || tip === null ? 0 : intervalMs;
    const dueMs =
      pendingSinceMs === null
        ? this.quietSinceMs + 1.5 * tuning.markMs
        : Math.max(pendingSinceMs + waitMs, this.quietSinceMs);
    return this.nowMs >= dueMs + this.graceMs;
  }

  private async takeOverIfOverdue(): Promise<void> {
    const wasCurrent = this.listing.kind === 'current';
    if (wasCurrent && (await this.tipTracker.follow())) this.onRival();
    // The peers get their whole time from the moment at which they can be asked.
    if (this.isStuck) this.quietSinceMs = this.nowMs;
    if (!this.isOverdue && this.listingAgeMs < this.options.tuning.maintenanceMs) return;
    const { rival } = await this.look();
    // After an outage every server is overdue, so the wait by rank starts again.
    if (!wasCurrent) this.quietSinceMs = this.nowMs;
    if (rival !== null) this.onRival();
    if (this.isOverdue && !this.canContinue && (await this.isLagging()))
      this.quietSinceMs = this.nowMs;
    if (!this.isOverdue || !this.isRunning || this.isStuck) return;
    if (!this.canContinue) this.deferredAtMs = this.nowMs;
    this.role = 'uploader';
    this.markWriter.reset();
    this.taskScheduler.checkSoon();
    const level = this.failuresInRow === 0 && this.pace !== 'flush' ? 'info' : 'debug';
    this.options.logger[level](
      { url: this.options.objects.store.name },
      'uploading to the archive',
    );
  }

  /** An uploader that cannot read its log still writes marks, which must not delay a takeover. */
  private onRival(): void {
    const position = `${this.tipTracker.confirmedWriter} ${this.progress.tip?.slot}`;
    if (position !== this.rivalProgress || this.progress.pendingSinceMs === null)
      this.quietSinceMs = this.nowMs;
    this.rivalProgress = position;
    this.noteStoreWorks();
  }

  private async checkRivals(): Promise<void> {
    const { listing } = this;
    const { source, tuning } = this.options;
    // A peer that stops does not announce its gap.
    const hasBacklog = this.lagMs > this.options.intervalMs + GAP_GRACE_MS;
    const mayHaveRival = this.tipTracker.hasHeard || (hasBacklog && source.preferred() !== null);
    const periodMs = Math.min(tuning.maintenanceMs, mayHaveRival ? RIVAL_CHECK_MS : Infinity);
    const isDue =
      listing.kind !== 'current' ||
      this.isOvertakenByGap ||
      (this.uploads > listing.uploads && this.listingAgeMs >= periodMs);
    if (!isDue) return;
    const { rival, hasObjects, isOvertaken, hasManyMarks } = await this.look();
    // Every listing begins at the last slot, so an idle ensemble must leave those marks behind.
    if (hasManyMarks) source.requestEntry();
    if (!hasObjects || isOvertaken) this.taskScheduler.checkSoon();
    if (rival !== null && source.preferred()?.includes(rival.serverId))
      this.standBy(`server ${rival.serverId} uploads`);
  }

  private async look(): ReturnType<ArchiveTipTracker['look']> {
    this.outdateListing();
    this.isOvertakenByGap = false;
    const news = await this.tipTracker.look();
    this.listing = { kind: 'current', atMs: this.nowMs, uploads: this.uploads };
    return news;
  }

  private outdateListing(): void {
    if (this.listing.kind === 'current') this.listing = { kind: 'outdated' };
  }

  private standBy(reason: string): void {
    if (!this.isUploader || this.pace === 'flush') return;
    this.role = 'standby';
    this.quietSinceMs = this.nowMs;
    const level = this.failuresInRow === 0 ? 'info' : 'debug';
    this.options.logger[level]({ reason }, 'leaving the archive to another server');
  }

  /** At most one log object, so that a long backlog does not keep the other checks waiting. */
  private async upload(): Promise<void> {
    const { progress, options } = this;
    if (this.pace === 'flush' && this.tipTracker.isInsideGap) return;
    if (progress.tip === null && this.canContinue) progress.advance(GENESIS);
    const waitMs = this.pace === 'flush' || this.markWriter.last === null ? 0 : options.intervalMs;
    const isDue = this.nowMs >= (progress.pendingSinceMs ?? Number.POSITIVE_INFINITY) + waitMs;
    if (isDue) await this.tipTracker.recordHandover();
    const result =
      progress.tip === null
        ? 'unavailable'
        : isDue && (await this.logUpload.uploadAfter(progress.tip));
    if (result === 'unavailable') {
      if (await this.avoidGap()) return;
      if (!this.maySkip) return this.standBy('it cannot ask its peers for the log that it lacks');
      await this.restartFromSnapshot();
    }
    if (result === 'uploaded') {
      this.logUploadedAtMs = this.nowMs;
      this.noteStoreWorks();
      // A directory serves one request at a time, so the next object would delay the links.
      await this.gapLinker.running;
      // Backlogs continue at once.
      options.clock.afterTurn(() => this.isRunning && this.tick());
    }
    if (!this.markWriter.isDue) return;
    if (await this.markWriter.isLastGone()) {
      await this.look();
      this.markWriter.reset();
      this.taskScheduler.checkSoon();
    }
    const isRenewed = await this.markWriter.renew(this.logUploadedAtMs);
    if (isRenewed && this.storeState === 'failing-uploads') this.storeState = 'failing';
  }

  /**
   * A full disk makes a server trim its log early, or stop applying. Its peers then usually have
   * the entries that it lacks, or have uploaded them since its last listing. Returns false if a gap
   * is needed all the same.
   */
  private async avoidGap(): Promise<boolean> {
    const { tip } = this.progress;
    const { source, tuning } = this.options;
    if (tip === null || source.preferred() === null) return false;
    await this.look();
    if (this.progress.tip?.slot !== tip.slot) return true;
    // If all servers trim their logs too soon, waiting for them only makes each gap longer.
    const hasDeferred = this.nowMs - this.deferredAtMs < tuning.maintenanceMs;
    if (hasDeferred && !(await this.isLagging())) return false;
    this.deferredAtMs = this.nowMs;
    this.standBy('its log does not reach back to the end of the archive');
    return true;
  }

  /** Whatever continues the log of a leader is a clone's. */
  private async isLagging(): Promise<boolean> {
    return !this.options.source.isLeader() && (await this.tipTracker.isInsideArchive());
  }

  private async restartFromSnapshot(): Promise<void> {
    const { source, logger } = this.options;
    const { tip, pendingSinceMs } = this.progress;
    const snapshot = source.storage.snapshots.list().at(-1);
    if (snapshot === undefined || snapshot.slot <= (tip?.slot ?? 0)) {
      void source.snapshotter.ensure({ need: 'repair' });
      this.retryAtMs = this.nowMs + RETRY_MS;
      return;
    }
    const start = pointOf(snapshot);
    this.ownGap = { fromSlot: tip?.slot ?? 0, atMs: this.nowMs };
    if (tip !== null && tip.slot > 0) {
      await this.writer.putIndex({ kind: 'gap', from: tip, to: start });
      const slots = { fromSlot: tip.slot + 1, toSlot: start.slot };
      logger.warn(slots, 'the log was trimmed before it was archived; continuing from a snapshot');
    } else {
      // If another server continues from a later snapshot, a look must find this start and link it.
      await this.writer.putIndex({ kind: 'mark', from: start, to: start });
    }
    this.progress.advance(start);
    this.taskScheduler.restartAt(start.slot, pendingSinceMs ?? this.nowMs);
  }

  private noteStoreWorks(): void {
    this.storeState = 'working';
    if (this.failuresInRow === 0) return;
    this.options.logger.info({ lagMs: this.lagMs }, 'the archive is reachable again');
    this.failuresInRow = 0;
    this.taskScheduler.checkSoon();
  }

  private fail(error: Error): void {
    if (!this.isRunning) return;
    this.report(error);
    if (this.storeState === 'working') this.storeState = 'failing';
    this.failuresInRow++;
    this.retryAtMs = this.nowMs + RETRY_MS * Math.min(this.failuresInRow, FAILURES_BEFORE_STANDBY);
    if (this.isMissing) this.retryAtMs = this.nowMs + RETRY_MISSING_MS;
    // A failed upload may have been stored, so look before the next.
    this.outdateListing();
    if (this.failuresInRow >= FAILURES_BEFORE_STANDBY && this.options.source.preferred() !== null)
      this.standBy('its uploads fail');
    if (this.failuresInRow === 1) this.resumePoint.request();
  }

  private report({ message }: Error): void {
    if (!this.isRunning) return;
    this.failures++;
    this.lastError = message;
    if (this.warningLimiter.ask() !== null)
      this.options.logger.warn({ error: message, lagMs: this.lagMs }, 'archive request failed');
  }
}
