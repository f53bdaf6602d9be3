import { hexOf } from '../../common/base/bytes.ts';
import { type Clock, inTime } from '../../common/io/clock.ts';
import type { LineageInstance } from '../cluster/lineage/history-reporter.ts';
import type { SurvivingLog } from '../cluster/lineage/position.ts';
import type { ArchiveConfig } from '../config/archive-location.ts';
import type { ServerConfig } from '../config/server-config.ts';
import { Archive } from './archive.ts';
import {
  type ArchiveComparison,
  type ArchiveLead,
  compareArchive,
  failedComparison,
} from './compare.ts';
import type { ArchiveObjects } from './objects.ts';
import { type OpenArchiveIo, openArchive } from './open.ts';
import { RetryingStore } from './retrying-store.ts';

/** The command asks again, and shows the progress. */
const REPLY_MS = 1_000;
/** A store that does not answer delays a recovery by this time. */
const LIMIT_MS = 30_000;
/** A command that has not asked for this long was interrupted. */
const ABANDONED_MS = 60_000;

/** Compares this server's log with its archive, using the server's own credentials and keys. */
export class ArchiveCheck {
  private readonly config: ServerConfig;
  private run: ComparisonRun | null = null;

  constructor(config: ServerConfig) {
    this.config = config;
  }

  /**
   * Null without an archive. `io` is the role's, which has the archive's keys. `isConfirmed`
   * repeats the result that the operator has just seen.
   */
  async report(
    io: OpenArchiveIo,
    instance: LineageInstance,
    { isConfirmed, acceptsLoss }: { readonly isConfirmed: boolean; readonly acceptsLoss: boolean },
  ): Promise<ArchiveReport | null> {
    const { archive, dataDir, dataLogDir } = this.config;
    if (archive == null) return null;
    const tail = hexOf(instance.storage.log.tail.hash);
    if (this.run?.tail !== tail || !(this.run.isAwaited || isConfirmed)) {
      const objects = openArchive(archive, this.config, io);
      this.run = new ComparisonRun(io.clock, objects, survivingLog(instance));
    }
    const { location, keyFile } = archive;
    return { ...(await this.run.ask(acceptsLoss)), location, keyFile, dataDir, dataLogDir };
  }
}

/** One comparison. It lists the archive for as long as the store answers and a command waits. */
class ComparisonRun {
  /** The hash of the last entry in the log that is compared. */
  readonly tail: string;
  private readonly clock: Clock;
  private readonly store: RetryingStore;
  private readonly startedAtMs: number;
  private readonly result: Promise<ArchiveComparison>;
  private askedAtMs: number;
  private acceptsLoss = false;
  private isReported = false;
  /** What the listing has shown, while its writes are being counted. */
  private found: { readonly lead: ArchiveLead; readonly atMs: number } | null = null;

  constructor(clock: Clock, objects: ArchiveObjects, log: SurvivingLog) {
    this.tail = hexOf(log.storage.log.tail.hash);
    this.clock = clock;
    this.store = new RetryingStore(objects.store, clock, () => {});
    this.startedAtMs = clock.monotonicMs();
    this.askedAtMs = this.startedAtMs;
    this.result = this.compare(objects.over(this.store), log).finally(() => this.store.close());
  }

  get isAwaited(): boolean {
    return !this.isReported && this.clock.monotonicMs() - this.askedAtMs < ABANDONED_MS;
  }

  async ask(acceptsLoss: boolean): Promise<Pick<ArchiveReport, 'comparison' | 'listedNames'>> {
    this.askedAtMs = this.clock.monotonicMs();
    this.acceptsLoss = acceptsLoss;
    const comparison = await inTime(this.clock, REPLY_MS, this.result);
    this.isReported = comparison !== null;
    return { comparison, listedNames: this.store.listedNames };
  }

  private get deadlineMs(): number {
    // The result can no longer prevent the recovery, so it must not prolong the outage.
    if (this.acceptsLoss) return this.startedAtMs + LIMIT_MS;
    return (this.found?.atMs ?? this.store.answeredAtMs ?? this.startedAtMs) + LIMIT_MS;
  }

  /** Never rejects. */
  private async compare(objects: ArchiveObjects, log: SurvivingLog): Promise<ArchiveComparison> {
    const { clock } = this;
    const onLead = (lead: ArchiveLead): void => {
      this.found = { lead, atMs: clock.monotonicMs() };
    };
    const compared = Archive.read(objects, clock.wallMs())
      .then((archive) => compareArchive(archive, log, onLead))
      .catch((error: unknown) => this.found?.lead ?? failedComparison(error));
    while (this.isAwaited && clock.monotonicMs() < this.deadlineMs) {
      const result = await inTime(clock, REPLY_MS, compared);
      if (result !== null) return result;
    }
    const cause = this.acceptsLoss ? 'it was not read within' : 'the store did not answer for';
    const reason = `${cause} ${LIMIT_MS / 1_000} s`;
    const hasAnswered = this.store.answeredAtMs !== null;
    return this.found?.lead ?? { state: 'unreachable', reason, hasAnswered };
  }
}

function survivingLog({ storage, replica: { paxos } }: LineageInstance): SurvivingLog {
  const { tail } = storage.log;
  // A server whose disk has stalled knows decided entries that a recovery would not find there.
  const hash =
    paxos.status.decidedSlot < tail.slot ? paxos.status.hashAt(paxos.status.decidedSlot) : null;
  const decided = hash === null ? tail : { slot: paxos.status.decidedSlot, hash };
  return { clusterId: storage.identity.clusterId, storage, decided };
}

/** Has what a command needs to restore the archive on this server. */
export interface ArchiveReport extends Pick<ArchiveConfig, 'location' | 'keyFile'> {
  /** Null while the archive is being read. */
  readonly comparison: ArchiveComparison | null;
  /** The progress of that reading. */
  readonly listedNames: number;
  readonly dataDir: string;
  readonly dataLogDir: string;
}
