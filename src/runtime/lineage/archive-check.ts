import { Archive } from '../../archive/archive.ts';
import { type ArchiveComparison, compareArchive } from '../../archive/compare.ts';
import { hexOf } from '../../base/bytes.ts';
import { errorOf } from '../../base/error-of.ts';
import type { SurvivingLog } from '../../cluster/lineage/position.ts';
import type { ArchiveConfig } from '../../config/archive-location.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import type { Clock } from '../../io/clock.ts';
import { openArchive } from '../archive/open.ts';
import type { Platform, StartupResults, TestSettings } from '../io.ts';
import type { ArchiveReport } from '../operator/messages.ts';
import type { LineageInstance } from './history-reporter.ts';

type ArchiveCheckIo = Platform &
  Pick<StartupResults, 'archiveKeys'> &
  Pick<TestSettings, 'archiveTuning'>;

/** The command asks again. Up to version 0.5.0, it waits only five seconds for an answer. */
const REPLY_MS = 1_000;
/** A store that does not answer delays a recovery by this time. */
const LIMIT_MS = 30_000;

interface Check {
  /** The hash of the last entry in the log that is compared. */
  readonly tail: string;
  readonly startedMs: number;
  readonly result: Promise<ArchiveComparison>;
  isReported: boolean;
}

/** Compares this server's log with its archive, using the server's own credentials and keys. */
export class ArchiveCheck {
  private readonly config: ServerConfig;
  private check: Check | null = null;

  constructor(config: ServerConfig) {
    this.config = config;
  }

  /**
   * Null without an archive. `io` is the role's, which has the archive's keys. `isConfirmed`
   * repeats the result that the operator has just seen.
   */
  async report(
    io: ArchiveCheckIo,
    instance: LineageInstance,
    isConfirmed: boolean,
  ): Promise<ArchiveReport | null> {
    const { archive, dataDir, dataLogDir } = this.config;
    if (archive == null) return null;
    const { clock } = io;
    const tail = hexOf(instance.storage.log.tail.hash);
    const nowMs = clock.monotonicMs();
    const isAwaited =
      this.check?.isReported === false && nowMs - this.check.startedMs < 2 * LIMIT_MS;
    if (this.check?.tail !== tail || !(isAwaited || isConfirmed)) {
      const result = this.compare(io, archive, survivingLog(instance));
      this.check = { tail, startedMs: nowMs, result, isReported: false };
    }
    const { check } = this;
    const comparison = await within(clock, REPLY_MS, check.result);
    check.isReported = comparison !== null;
    const { location, keyFile } = archive;
    return { comparison, location, keyFile, dataDir, dataLogDir };
  }

  /** Never rejects. */
  private async compare(
    io: ArchiveCheckIo,
    config: ArchiveConfig,
    log: SurvivingLog,
  ): Promise<ArchiveComparison> {
    const { clock } = io;
    let lead: ArchiveComparison | null = null;
    let reason = `it was not read within ${LIMIT_MS / 1_000} s`;
    try {
      const objects = openArchive(config, this.config, io);
      const compared = Archive.read(objects, clock.wallMs()).then((archive) =>
        compareArchive(archive, log, (found) => {
          lead = found;
        }),
      );
      const result = await within(clock, LIMIT_MS, compared).finally(() => objects.store.close());
      if (result !== null) return result;
    } catch (error) {
      reason = errorOf(error).message;
    }
    return lead ?? { state: 'unreachable', reason };
  }
}

function survivingLog({ storage, replica: { paxos } }: LineageInstance): SurvivingLog {
  const { tail } = storage.log;
  // A server whose disk has stalled knows decided entries that a recovery would not find there.
  const hash = paxos.decidedSlot < tail.slot ? paxos.hashAt(paxos.decidedSlot) : null;
  const decided = hash === null ? tail : { slot: paxos.decidedSlot, hash };
  return { clusterId: storage.identity.clusterId, storage, decided };
}

/** Null if the task has not ended in time. */
function within<T>(clock: Clock, limitMs: number, task: Promise<T>): Promise<T | null> {
  return new Promise((resolve, reject) => {
    const cancel = clock.after(limitMs, () => resolve(null));
    task.finally(cancel).then(resolve, reject);
  });
}
