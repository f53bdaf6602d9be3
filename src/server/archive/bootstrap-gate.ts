// Servers with empty data directories beside an archive are either a new ensemble, or one that has
// lost all its disks. If they started an empty tree in the second case, clients would take it for
// the real one. If they restored in any case, they might copy an ensemble that is still running
// elsewhere, or that is being restored at the same time.
//
// So no ensemble is created until the archive has been read. The pure `archive/bootstrap-plan.ts`
// decides from the listing whether to start empty, wait, refuse or restore. This file repeats the
// listings, downloads the data, and claims an epoch in the store, so that two restores do not begin
// the same history.

import { hexOf } from '../../common/base/bytes.ts';
import { errorOf } from '../../common/base/error-of.ts';
import { unlessAborted } from '../../common/io/abort.ts';
import { sleep } from '../../common/io/clock.ts';
import type { ArchiveView } from '../cluster/bootstrap/archive-view.ts';
import type {
  ArchiveRequest,
  CreationArchiveFacts,
  CreationGate,
  CreationOrigin,
} from '../cluster/bootstrap/creation.ts';
import type { ArchiveConfig } from '../config/archive-location.ts';
import type { ServerConfig } from '../config/server-config.ts';
import { epochAbove } from '../datadir/epochs.ts';
import type { OfflineIo } from '../datadir/offline.ts';
import { type Restored, restore } from '../datadir/restore.ts';
import { unusable } from '../datadir/unusable.ts';
import { epochOf, zxidText } from '../datadir/zookeeper/format.ts';
import { REASONS } from '../health/reasons.ts';
import type { Condition } from '../health/service-state.ts';
import { StorageError } from '../storage/errors.ts';
import { Archive } from './archive.ts';
import { planBootstrap } from './bootstrap-plan.ts';
import { claimKey } from './claim.ts';
import { findHidden, hiddenText, overwrittenText } from './hidden.ts';
import type { ArchivedHistory } from './history.ts';
import { WRITER_ID_BYTES } from './names.ts';
import type { ArchiveObjects } from './objects.ts';
import { type OpenArchiveIo, openArchive } from './open.ts';
import { RetryingStore } from './retrying-store.ts';
import { ARCHIVE_TUNING, restAfterListingMs } from './tuning.ts';
import { isUnused } from './unused.ts';
import { UploadIdleTimer } from './upload-idle-timer.ts';

type BootstrapGateIo = OpenArchiveIo & OfflineIo & { readonly stopped?: AbortSignal };

const CHECK_EVERY_MS = 2_000;
const JITTER_MS = 500;
/**
 * The age at which the listing for the peers is repeated. It exceeds `CHECK_EVERY_MS`, so that a
 * server which checks needs no other listing.
 */
const VIEW_EVERY_MS = 3_000;
/** Leaves time for the next listing after a permit has expired. */
const VIEW_MS_MAX = 10_000;
/** A download costs more than a listing, and a corrupt object stays corrupt. */
const RETRY_CORRUPT_MS = 60_000;
/**
 * How long a check permits the creation of an ensemble. An older listing may have missed an upload.
 */
const PERMIT_MS_MAX = 5_000;
const LOG_EVERY_MS = 60_000;
const POLL_MS = 20;
/**
 * How long after its last request a server counts as waiting for the archive. One that waits asks
 * five times a second.
 */
const REQUEST_AGE_MS_MAX = 2_000;

const UNREACHABLE =
  'bootstrap is waiting for the archive, which may have the data of this ensemble; check the store, or remove quoll.archive.url';
const LOST = 'the archive is empty, but this ensemble or the ZooKeeper that it replaces had data';
const WAITING = 'bootstrap is waiting until uploads to the archive have stopped';
const HIDDEN = 'bootstrap is waiting because the archive has deleted objects that can be restored';
const VERSIONS_FORBIDDEN =
  'cannot check whether the archive was deleted; allow s3:ListBucketVersions and s3:GetObjectVersion';
const VERSIONS_UNSUPPORTED = 'cannot check whether the archive was deleted in this kind of store';
const OVERWRITTEN = 'the bucket may have intact versions of corrupt archive objects';
const OVERWRITTEN_ADVICE =
  'To restore from them, run "quoll restore URL --hidden --into DATADIR" on each stopped server';
const BLOCKED = 'bootstrap blocked: not starting an empty ensemble beside the archive';

/** What a new history begins with. */
export interface Permit {
  /** The epoch that has been claimed; null for an empty ensemble. */
  readonly epoch: number | null;
  /** Null unless the data comes from the archive. */
  readonly restored: Restored | null;
}

interface Watch {
  readonly writer: string;
  readonly idleTimer: UploadIdleTimer;
}

/**
 * Holds back the creation of an ensemble until the archive has been read. It does nothing until
 * it is polled, and a server that has data, or joins an ensemble, never waits for the store.
 */
export class BootstrapGate implements CreationGate {
  /** Set while `facts` say that it is cleared. */
  permit: Permit | null = null;
  private readonly config: ServerConfig & { readonly archive: ArchiveConfig };
  private readonly io: BootstrapGateIo;
  private watch: Watch | null = null;
  private objects: ArchiveObjects | null = null;
  private refusal: StorageError | null = null;
  private downloaded: { readonly restored: Restored; readonly version: string } | null = null;
  private claimedEpoch = 0;
  private listed: { readonly view: ArchiveView; readonly atMs: number } | null = null;
  private listings = 0;
  /** How long the last listing took, if the archive is long; otherwise 0. */
  private longListingMs = 0;
  private checked: (CreationArchiveFacts['cleared'] & { readonly atMs: number }) | null = null;
  private nextCheckMs = Number.NEGATIVE_INFINITY;
  private hiddenUntilMs = Number.NEGATIVE_INFINITY;
  private requestedMs = Number.NEGATIVE_INFINITY;
  /** The result of the last check that has ended. */
  private outcome: 'cleared' | 'hidden' | 'waiting' = 'waiting';
  private readonly loggedMs = new Map<string, number>();
  private isStopped = false;

  private constructor(config: BootstrapGate['config'], io: BootstrapGateIo) {
    this.config = config;
    this.io = io;
  }

  /** Null without an archive. */
  static of(config: ServerConfig, io: BootstrapGateIo): BootstrapGate | null {
    const { archive } = config;
    return archive == null ? null : new BootstrapGate({ ...config, archive }, io);
  }

  get facts(): CreationArchiveFacts {
    const { checked, permit, config, io } = this;
    const isRecent = io.clock.monotonicMs() - (checked?.atMs ?? 0) < PERMIT_MS_MAX;
    const cleared = permit !== null && isRecent ? checked : null;
    return { mayRestore: config.archive.restoresAtBootstrap, cleared };
  }

  /** Empty unless the archive is what this server waits for. */
  get conditions(): Condition[] {
    const isAsked = this.io.clock.monotonicMs() - this.requestedMs < REQUEST_AGE_MS_MAX;
    if (!isAsked || this.isStopped || this.outcome === 'cleared') return [];
    return [{ code: this.outcome === 'hidden' ? 'archive-objects-hidden' : 'awaiting-archive' }];
  }

  request(request: ArchiveRequest): void {
    this.requestedMs = this.io.clock.monotonicMs();
    if (this.io.clock.monotonicMs() >= this.nextCheckMs && !this.isStopped)
      void this.check(request);
  }

  view(): ArchiveView {
    // The creator must compare its peers' views with the listing that it acts on.
    const { cleared } = this.facts;
    if (cleared !== null) return cleared.view;
    const ageMs = this.io.clock.monotonicMs() - (this.listed?.atMs ?? Number.NEGATIVE_INFINITY);
    if (ageMs > VIEW_EVERY_MS + this.longListingMs && this.listings === 0 && !this.isStopped)
      this.list().catch((error: unknown) => this.report(error));
    // A view lasts through the pause and the next listing, or the voters would never all have one.
    const isValid = ageMs < VIEW_MS_MAX + 4 * this.longListingMs;
    return this.listed !== null && isValid ? this.listed.view : 'unread';
  }

  /** For a standalone server, which has no peer to wait for: a refusal ends its start. */
  async pass(origin: CreationOrigin, ifEmpty?: Error, epoch = 0): Promise<Permit> {
    const { clock, stopped } = this.io;
    while (this.facts.cleared?.origin !== origin || this.permit === null) {
      this.request({ origin, isCreator: true, epoch });
      const isEmpty = this.listed?.view.length === 0;
      if (this.refusal !== null) throw (isEmpty && ifEmpty) || this.refusal;
      await unlessAborted(sleep(clock, POLL_MS), stopped);
    }
    return this.permit;
  }

  /** The epoch that a standalone server's restored directory begins with: at least `epoch`. */
  async passRestored(epoch: number): Promise<number | null> {
    return (await this.pass('restore', undefined, epoch)).epoch;
  }

  stop(): void {
    this.isStopped = true;
    this.objects?.store.close();
    this.objects = this.permit = this.downloaded = null;
  }

  private async check(request: ArchiveRequest): Promise<void> {
    const { clock } = this.io;
    this.nextCheckMs = Number.POSITIVE_INFINITY;
    this.permit = null;
    const watch = this.watch ?? this.beginWatch();
    // Two restores that keep outbidding each other must fall out of step.
    let pauseMs = CHECK_EVERY_MS - (Number.parseInt(watch.writer, 16) % JITTER_MS);
    try {
      const permit = await this.decide(request, watch);
      if (this.isStopped) return;
      this.permit = permit;
      this.checked = {
        origin: request.origin,
        atMs: clock.monotonicMs(),
        view: this.listed?.view ?? 'unread',
      };
    } catch (error) {
      if (this.isStopped) return;
      if (error instanceof StorageError) {
        this.refusal = error;
        if (error.kind !== 'foreign') pauseMs = RETRY_CORRUPT_MS;
      }
      this.report(error);
    }
    const isHidden = clock.monotonicMs() < this.hiddenUntilMs;
    this.outcome = this.permit !== null ? 'cleared' : isHidden ? 'hidden' : 'waiting';
    if (this.permit === null) pauseMs += this.longListingMs;
    this.nextCheckMs = clock.monotonicMs() + pauseMs;
  }

  private get markMs(): number {
    return (this.io.archiveTuning ?? ARCHIVE_TUNING).markMs;
  }

  private beginWatch(): Watch {
    const writer = hexOf(this.io.secrets.randomBytes(WRITER_ID_BYTES));
    this.watch = { writer, idleTimer: new UploadIdleTimer(writer, this.markMs) };
    return this.watch;
  }

  private async list(): Promise<Archive> {
    const { config, io } = this;
    let view: ArchiveView = 'unread';
    const startedMs = io.clock.monotonicMs();
    let isLong = false;
    this.listings++;
    try {
      this.objects ??= openArchive(config.archive, config, io);
      const archive = await Archive.read(this.objects, io.clock.wallMs());
      view = archive.candidates.map(({ cluster, head }) => ({ cluster, slot: head.slot }));
      isLong = restAfterListingMs(archive.objectCount, io.archiveTuning ?? ARCHIVE_TUNING) > 0;
      return archive;
    } finally {
      this.listings--;
      this.longListingMs = isLong ? io.clock.monotonicMs() - startedMs : 0;
      this.listed = { view, atMs: io.clock.monotonicMs() };
    }
  }

  private async decide(request: ArchiveRequest, watch: Watch): Promise<Permit | null> {
    const { io } = this;
    const { origin, isCreator } = request;
    const { idleTimer } = watch;
    const archive = await this.list();
    if (origin === 'restore') return this.claimAbove(archive, request.epoch, watch);
    idleTimer.listed(archive, io.clock.monotonicMs(), io.clock.wallMs());
    if (await this.hasHidden(archive)) return null;
    const plan = planBootstrap({
      candidates: await candidatesFor(request, archive),
      obstacle: this.obstacleTo(request),
      nowMs: io.clock.wallMs(),
      unchangedMs: idleTimer.observedMs,
      isDisturbed: idleTimer.isDisturbed,
      silenceMs: 3 * this.markMs,
    });
    switch (plan.kind) {
      case 'start-empty':
        if (origin === 'empty') return { epoch: null, restored: null };
        throw unusable(
          archive.name,
          LOST,
          'Check dataDir and quoll.archive.url, or restore a backup',
        );
      case 'refuse':
        throw unusable(archive.name, plan.what, plan.advice);
      case 'await-choice':
        this.log('error', BLOCKED, `${archive.name}: ${plan.what}. ${plan.advice}`);
        return null;
      case 'wait':
        this.log('warn', WAITING, `${archive.name}: ${plan.what}. ${plan.advice}`);
        return null;
      case 'restore':
        if (!isCreator || this.isStopped) return null;
        return (
          (await this.prepare(archive, plan.history, watch)) ??
          (this.isStopped ? null : this.decide(request, watch))
        );
    }
  }

  /** Whether the archive only looks empty or incomplete because its objects were deleted. */
  private async hasHidden(archive: Archive): Promise<boolean> {
    const { clock } = this.io;
    // A listing of all versions can take thousands of requests.
    if (clock.monotonicMs() < this.hiddenUntilMs) return true;
    const startedMs = clock.monotonicMs();
    const hidden = await findHidden(archive, clock.wallMs());
    if (hidden.kind === 'forbidden') this.log('warn', VERSIONS_FORBIDDEN, hidden.reason);
    if (hidden.kind === 'unsupported') this.log('warn', VERSIONS_UNSUPPORTED, hidden.reason);
    if (hidden.kind !== 'found') return false;
    const { advice } = REASONS['archive-objects-hidden'];
    this.log('error', HIDDEN, `${archive.name}: ${hiddenText(hidden.histories)}. ${advice}`);
    const tookMs = clock.monotonicMs() - startedMs;
    this.hiddenUntilMs = clock.monotonicMs() + Math.max(this.markMs, tookMs);
    return true;
  }

  /** Null if another restore has claimed the epoch meanwhile. */
  private async claimAbove(archive: Archive, least: number, watch: Watch): Promise<Permit | null> {
    const epochFor = (listed: Archive): number =>
      epochAbove(listed.highestEpochWithout(watch.writer), least, listed.name);
    const epoch = epochFor(archive);
    const isNew = await this.claim(archive, epoch, watch);
    if (isNew && (this.isStopped || epochFor(await this.list()) !== epoch)) return null;
    return { epoch, restored: null };
  }

  /** Downloads or claims, after which the listing must be repeated. Null until both are done. */
  private async prepare(
    archive: Archive,
    history: ArchivedHistory,
    watch: Watch,
  ): Promise<Permit | null> {
    const { version } = watch.idleTimer;
    if (this.downloaded?.version !== version) {
      this.downloaded = null;
      this.downloaded = { version, restored: await this.download(archive, history) };
      return null;
    }
    const { restored } = this.downloaded;
    const epoch = epochOf(restored.state.zxid);
    return (await this.claim(archive, epoch, watch)) ? null : { epoch, restored };
  }

  /** False if this server has claimed the epoch already. */
  private async claim({ objects }: Archive, epoch: number, { writer }: Watch): Promise<boolean> {
    if (epoch === this.claimedEpoch) return false;
    const key = claimKey({ epoch, writer, writtenMs: this.io.clock.wallMs() });
    await objects.put(key, new Uint8Array(0));
    this.claimedEpoch = epoch;
    return true;
  }

  private obstacleTo({ isFormatted }: ArchiveRequest): string | null {
    if (!this.facts.mayRestore) return 'set quoll.archive.restoreAtBootstrap=true';
    return isFormatted
      ? 'check with "quoll restore DIR --dry-run" that no server has later data, and move the directory quoll out of dataDir and dataLogDir on each server'
      : null;
  }

  private async download(archive: Archive, history: ArchivedHistory): Promise<Restored> {
    const { logger } = this.io;
    logger.warn({ history: history.id }, 'all voters are empty: restoring from the archive');
    // Only the download is retried: a listing that fails must restart the wait for silence.
    const store = new RetryingStore(archive.objects.store, this.io.clock, (error) =>
      this.report(error),
    );
    const source = archive.over(store);
    const options = { from: source.source(history), into: null, above: archive.highestEpoch };
    const restored = await restore({ ...this.io, ...options }).catch((error: unknown) => {
      const overwritten = overwrittenText(source);
      if (overwritten !== null)
        this.log('warn', OVERWRITTEN, `${overwritten}. ${OVERWRITTEN_ADVICE}`);
      throw error;
    });
    for (const warning of restored.warnings) logger.warn({ warning }, 'the archive is damaged');
    const fields = { zxid: zxidText(restored.zxid), znodes: restored.state.tree.count };
    logger.info(fields, 'restored the data from the archive');
    return restored;
  }

  private report(error: unknown): void {
    if (this.isStopped) return;
    if (error instanceof StorageError) {
      this.log('error', BLOCKED, error.message);
      return;
    }
    this.watch?.idleTimer.interrupt();
    this.log('warn', UNREACHABLE, errorOf(error).message);
  }

  private log(level: 'warn' | 'error', message: string, reason: string): void {
    const atMs = this.io.clock.monotonicMs();
    if (atMs - (this.loggedMs.get(message) ?? Number.NEGATIVE_INFINITY) < LOG_EVERY_MS) return;
    this.loggedMs.set(message, atMs);
    this.io.logger[level]({ reason }, message);
  }
}

/** An unused history counts as empty in the archive, as it did on the disk of its server. */
async function candidatesFor(
  request: ArchiveRequest,
  archive: Archive,
): Promise<ArchivedHistory[]> {
  const { retained: candidates, objects } = archive;
  if (!request.ranStandalone || request.origin !== 'empty') return candidates;
  const areUnused = await Promise.all(candidates.map((history) => isUnused(objects, history)));
  return candidates.filter((_, i) => !areUnused[i]);
}
