import { Archive } from '../../archive/archive.ts';
import { planBootstrap } from '../../archive/bootstrap-plan.ts';
import { putClaim } from '../../archive/claim.ts';
import type { History } from '../../archive/history.ts';
import { WRITER_ID_BYTES } from '../../archive/names.ts';
import type { Objects } from '../../archive/objects.ts';
import { Silence } from '../../archive/silence.ts';
import { TUNING } from '../../archive/tuning.ts';
import { hexOf } from '../../base/bytes.ts';
import { errorOf } from '../../base/error-of.ts';
import type { CreationGate, Origin } from '../../cluster/bootstrap/creation.ts';
import type { ArchiveConfig } from '../../config/archive-location.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { type Restored, restore } from '../../datadir/restore.ts';
import { unusable } from '../../datadir/unusable.ts';
import { epochOf, zxidText } from '../../datadir/zookeeper/format.ts';
import { sleep } from '../../io/clock.ts';
import { StorageError } from '../../storage/errors.ts';
import type { Io } from '../io.ts';
import { abortable } from '../roles/bootstrap.ts';
import { openArchive } from './open.ts';

const CHECK_EVERY_MS = 2_000;
/** A download costs more than a listing, and a corrupt object stays corrupt. */
const RETRY_CORRUPT_MS = 60_000;
/** An older listing may have missed an upload. */
const CLEARANCE_MS_MAX = 5_000;
const LOG_EVERY_MS = 60_000;
const POLL_MS = 20;

const UNREACHABLE =
  'bootstrap is waiting for the archive, which may have the data of this ensemble; check the store, or remove quoll.archive.url';
const LOST = 'the archive is empty, but this ensemble or the ZooKeeper that it replaces had data';
const WAITING = 'bootstrap is waiting until uploads to the archive have stopped';
const BLOCKED = 'bootstrap blocked: not starting an empty ensemble beside the archive';

/** What a new history begins with. */
export interface Clearance {
  /** Of all histories in the archive; null if there is none. */
  readonly highestEpoch: number | null;
  /** Null unless the data comes from the archive. */
  readonly restored: Restored | null;
}

interface Watch {
  readonly writer: string;
  readonly silence: Silence;
}

/**
 * Holds back the creation of an ensemble until the archive has been read. It does nothing until
 * `allows` is called, so a server that has data, or joins an ensemble, never waits for the store.
 */
export class BootstrapGate implements CreationGate {
  /** Set while `allows` returns true. */
  clearance: Clearance | null = null;
  /** A directory that is formatted already cannot take a restored state. */
  isFormatted = false;
  readonly mayRestore: boolean;
  private readonly config: ServerConfig & { readonly archive: ArchiveConfig };
  private readonly io: Io;
  private watch: Watch | null = null;
  private objects: Objects | null = null;
  private refusal: StorageError | null = null;
  private downloaded: { readonly restored: Restored; readonly version: string } | null = null;
  private claimed: Restored | null = null;
  private checked = { origin: '', atMs: 0 };
  private nextCheckMs = Number.NEGATIVE_INFINITY;
  private logged = { message: '', atMs: 0 };
  /** The last listing found no history. */
  private isEmpty = false;
  private isStopped = false;

  private constructor(config: BootstrapGate['config'], io: Io) {
    this.config = config;
    this.io = io;
    this.mayRestore = config.archive.restoresAtBootstrap;
  }

  /** Null without an archive. */
  static of(config: ServerConfig, io: Io): BootstrapGate | null {
    const { archive } = config;
    return archive == null ? null : new BootstrapGate({ ...config, archive }, io);
  }

  allows(origin: Origin, isCreator: boolean): boolean {
    const nowMs = this.io.clock.monotonicMs();
    const isFresh = this.checked.origin === origin && nowMs - this.checked.atMs < CLEARANCE_MS_MAX;
    if (isFresh && this.clearance !== null) return true;
    if (nowMs >= this.nextCheckMs && !this.isStopped) void this.check(origin, isCreator);
    return false;
  }

  /** For a standalone server, which has no peer to wait for: a refusal ends its start. */
  async pass(origin: Origin, ifEmpty?: Error): Promise<Clearance> {
    const { clock, stopped } = this.io;
    while (!this.allows(origin, true) || this.clearance === null) {
      if (this.refusal !== null) throw (this.isEmpty && ifEmpty) || this.refusal;
      await abortable(stopped, sleep(clock, POLL_MS));
    }
    return this.clearance;
  }

  stop(): void {
    this.isStopped = true;
    this.objects?.store.close();
    this.objects = this.clearance = this.downloaded = this.claimed = null;
  }

  private async check(origin: Origin, isCreator: boolean): Promise<void> {
    const { clock } = this.io;
    this.nextCheckMs = Number.POSITIVE_INFINITY;
    let pauseMs = CHECK_EVERY_MS;
    this.clearance = null;
    const watch = this.watch ?? this.beginWatch();
    try {
      const clearance = await this.decide(origin, isCreator, watch);
      if (this.isStopped) return;
      this.clearance = clearance;
      this.checked = { origin, atMs: clock.monotonicMs() };
    } catch (error) {
      if (this.isStopped) return;
      if (error instanceof StorageError) {
        this.refusal = error;
        if (error.kind !== 'foreign') pauseMs = RETRY_CORRUPT_MS;
        this.log('error', BLOCKED, error.message);
      } else {
        watch.silence.interrupt();
        this.log('warn', UNREACHABLE, errorOf(error).message);
      }
    }
    this.nextCheckMs = clock.monotonicMs() + pauseMs;
  }

  private get markMs(): number {
    return (this.io.archiveTuning ?? TUNING).markMs;
  }

  private beginWatch(): Watch {
    const writer = hexOf(this.io.secrets.randomBytes(WRITER_ID_BYTES));
    this.watch = { writer, silence: new Silence(writer, this.markMs) };
    return this.watch;
  }

  private async decide(
    origin: Origin,
    isCreator: boolean,
    watch: Watch,
  ): Promise<Clearance | null> {
    const { config, io } = this;
    const { silence } = watch;
    this.objects ??= openArchive(config.archive, config, io);
    const archive = await Archive.read(this.objects);
    this.isEmpty = archive.histories.length === 0;
    const highestEpoch = this.isEmpty ? null : archive.highestEpoch;
    if (origin === 'restore') return { highestEpoch, restored: null };
    silence.listed(archive.histories, io.clock.monotonicMs(), io.clock.wallMs());
    const plan = planBootstrap({
      candidates: archive.candidates,
      obstacle: this.obstacle,
      nowMs: io.clock.wallMs(),
      unchangedMs: silence.observedMs,
      isDisturbed: silence.isDisturbed,
      silenceMs: 3 * this.markMs,
    });
    switch (plan.kind) {
      case 'start-empty':
        if (origin === 'empty') return { highestEpoch, restored: null };
        throw unusable(
          archive.name,
          LOST,
          'Check dataDir and quoll.archive.url, or restore a backup',
        );
      case 'refuse':
        throw unusable(archive.name, plan.what, plan.advice);
      case 'wait':
        this.log('warn', WAITING, `${archive.name}: ${plan.what}. ${plan.advice}`);
        return null;
      case 'restore':
        if (!isCreator || this.isStopped) return null;
        if (await this.prepare(archive, plan.history, watch))
          return { highestEpoch, restored: this.claimed };
        return this.isStopped ? null : this.decide(origin, isCreator, watch);
    }
  }

  /** Downloads or claims, after which the listing must be repeated. True if both are done. */
  private async prepare(archive: Archive, history: History, watch: Watch): Promise<boolean> {
    const { version } = watch.silence;
    if (this.downloaded?.version !== version) {
      this.downloaded = this.claimed = null;
      this.downloaded = { version, restored: await this.download(archive, history) };
      return false;
    }
    const { restored } = this.downloaded;
    if (this.claimed === restored) return true;
    const epoch = epochOf(restored.state.zxid);
    const nowMs = this.io.clock.wallMs();
    await putClaim(archive.objects, history, { writer: watch.writer, epoch, nowMs });
    this.claimed = restored;
    return false;
  }

  private get obstacle(): string | null {
    if (!this.mayRestore) return 'set quoll.archive.restoreAtBootstrap=true';
    return this.isFormatted ? 'empty the data directories except for myid' : null;
  }

  private async download(archive: Archive, history: History): Promise<Restored> {
    const { logger } = this.io;
    logger.warn({ history: history.id }, 'all voters are empty: restoring from the archive');
    const from = archive.source(history);
    const restored = await restore({ ...this.io, from, into: null, above: archive.highestEpoch });
    for (const warning of restored.warnings) logger.warn({ warning }, 'the archive is damaged');
    const fields = { zxid: zxidText(restored.zxid), znodes: restored.state.tree.count };
    logger.info(fields, 'restored the data from the archive');
    return restored;
  }

  private log(level: 'warn' | 'error', message: string, reason: string): void {
    const atMs = this.io.clock.monotonicMs();
    if (message === this.logged.message && atMs - this.logged.atMs < LOG_EVERY_MS) return;
    this.logged = { message, atMs };
    this.io.logger[level]({ reason }, message);
  }
}
