import { errorOf } from '../../../common/base/error-of.ts';
import { inTime } from '../../../common/io/clock.ts';
import type { Logger } from '../../../common/io/logger.ts';
import { withResolvers } from '../../../common/io/resolvers.ts';
import type { PeerQuestions } from '../../cluster/transport/questions.ts';
import { markExported } from '../../datadir/export-fence.ts';
import type { OfflineIo } from '../../datadir/offline.ts';
import { exportOwn, installOwn, type Place, removeExport, requiredFlagsOf } from './files.ts';
import type { RunProgress } from './messages.ts';
import { decide, type Report, reportOf } from './protocol.ts';
import { type RunRecord, recordAbandonment, writeRunRecord } from './record.ts';
import { ReportExchange } from './report-exchange.ts';

const CHECK_EVERY_MS = 50;
/** A peer whose disk hangs still answers, so the export as a whole has a limit too. */
const EXPORT_PATIENCES_MAX = 10;
/** How long an abandonment waits for confirmations. The next replica tells the others. */
const TELLING_MS_MAX = 500;
/** A command that has not asked for this long was interrupted. */
const COMMAND_SILENCE_MS_MAX = 10_000;
const FAILURE_CHARS_MAX = 500;

export interface ParticipantIo extends OfflineIo {
  readonly logger: Logger;
  /** Aborted when the process is told to stop. */
  readonly stopped: AbortSignal | undefined;
  readonly absolutePath?: ((path: string) => string) | undefined;
}

/**
 * Carries out `decide` on a server whose replica is stopped. Only `run` takes steps, one at a time.
 * If a step cannot be written, the process ends, and the next one continues from the disk.
 */
export class Participant {
  private readonly io: ParticipantIo;
  private readonly place: Place;
  private readonly record: RunRecord;
  private readonly exchange: ReportExchange;
  private readonly startedAtMs: number;
  private news = withResolvers<void>();
  private failure: string | null = null;
  /** When a command last asked, unless it has been told the end of the run. */
  private askedAtMs: number;

  constructor(io: ParticipantIo, place: Place, record: RunRecord, hasCommand: boolean) {
    this.io = io;
    this.place = place;
    this.record = record;
    this.exchange = new ReportExchange(record, io.clock, () => this.news.resolve());
    this.startedAtMs = io.clock.monotonicMs();
    this.askedAtMs = hasCommand ? this.startedAtMs : -Infinity;
  }

  get own(): Report {
    return this.exchange.own;
  }

  /** For the command. The process does not exit before a command that follows has the result. */
  takeProgress(): RunProgress {
    const { own, exchange } = this;
    const { participants, down } = this.record.run;
    const { reports } = exchange;
    const finished = reports.filter(({ step }) => step === 'finished');
    const isOver = finished.length === participants.length;
    // The last answer needs a moment to leave.
    const leftMs = isOver ? COMMAND_SILENCE_MS_MAX - CHECK_EVERY_MS : 0;
    this.askedAtMs = this.io.clock.monotonicMs() - leftMs;
    const unreachable = exchange.silentBefore('finished', 'abandoned');
    return { serverId: own.serverId, participants, down, reports, unreachable };
  }

  cancel(): void {
    this.exchange.cancel();
  }

  /** Returns when the run is abandoned or over, or when the process is told to stop. */
  async run(questions: PeerQuestions | null): Promise<void> {
    const { io, exchange } = this;
    const stopExchange = questions === null ? null : exchange.start(questions);
    try {
      await this.begin();
      for (;;) {
        const { own, others } = exchange;
        const decision = decide({ own, others, interruption: this.interruption });
        if (decision.kind === 'abandon') return await this.abandon(decision.reason);
        if (decision.kind === 'exit') return await this.exit();
        if (decision.kind === 'commit') await this.commit();
        else if (decision.kind === 'install') await this.install();
        else if (io.stopped?.aborted) return;
        else await this.nextNews();
      }
    } finally {
      stopExchange?.();
    }
  }

  private get interruption(): string | null {
    const { io, exchange, own, failure } = this;
    if (failure !== null) return `server ${own.serverId} could not export: ${failure}`;
    if (io.stopped?.aborted) return `server ${own.serverId} was told to stop`;
    if (exchange.isCancelled) return 'the operator has cancelled the run';
    const [silent] = exchange.silentBefore('exported', 'committed');
    if (silent !== undefined) return `server ${own.serverId} got no answer from server ${silent}`;
    const limitMs = this.record.patienceMs * EXPORT_PATIENCES_MAX;
    const isLate = io.clock.monotonicMs() - this.startedAtMs > limitMs;
    return isLate ? `the exports were not complete after ${Math.round(limitMs / 1000)} s` : null;
  }

  private async begin(): Promise<void> {
    const { io, place, record, own, exchange } = this;
    if (own.step !== 'exporting') {
      io.logger.info({ step: own.step }, 'hand-back: continuing after a restart');
      return;
    }
    const endIfAbandoned = (): void => {
      const situation = { own, others: exchange.others, interruption: this.interruption };
      if (decide(situation).kind === 'abandon') throw new AbandonedError();
    };
    try {
      await writeRunRecord(io.disk, place.dataDir, record);
      io.logger.info({ participants: record.run.participants }, 'hand-back: exporting');
      const data = await exportOwn(io, place, record.run, endIfAbandoned);
      // A restart abandons the run in this step as in the one before, so the record can stay.
      exchange.publish({ ...own, step: 'exported', data });
      io.logger.info({ data }, 'hand-back: exported');
    } catch (error) {
      if (!(error instanceof AbandonedError)) this.failure = textOf(error);
    }
  }

  private async commit(): Promise<void> {
    await this.take({ ...this.own, step: 'committed' });
    this.io.logger.info({}, 'hand-back: committed');
  }

  /** There is no way back from here, so after an error the export is left to the operator. */
  private async install(): Promise<void> {
    const { io, place } = this;
    const { absolutePath = (path) => path } = io;
    io.logger.info({}, 'hand-back: all participants have committed');
    const absolute = {
      dataDir: absolutePath(place.dataDir),
      dataLogDir: absolutePath(place.dataLogDir),
    };
    let failure: string | null = null;
    const isInstalled = await installOwn(io, place, absolute).catch((error: unknown) => {
      io.logger.error({ error }, 'hand-back: cannot install the export');
      failure = textOf(error);
      return false;
    });
    const requiredFlags = await requiredFlagsOf(io.disk, place.dataDir);
    const result = { isInstalled, ...absolute, requiredFlags };
    await this.take({ ...this.own, step: 'finished', failure, result });
    io.logger.info({ isInstalled }, 'hand-back: finished on this server');
  }

  private async exit(): Promise<void> {
    const { io, place } = this;
    await this.tellAll(this.record.patienceMs);
    const isAwaited = () => io.clock.monotonicMs() - this.askedAtMs < COMMAND_SILENCE_MS_MAX;
    while (isAwaited() && !io.stopped?.aborted) await this.nextNews();
    // From now on a start is refused at once, and takes no port from ZooKeeper.
    await markExported(io.disk, place.dataDir);
    io.logger.info({}, 'hand-back: complete; disable Quoll, and start ZooKeeper');
  }

  private async abandon(reason: string): Promise<void> {
    const { io, place, record, exchange } = this;
    await abandonOnDisk(io, place, record, reason);
    exchange.publish(reportOf(this.own.serverId, 'abandoned', reason));
    // Otherwise the others would recover only after this server has.
    await this.tellAll(TELLING_MS_MAX);
  }

  private async take(own: Report): Promise<void> {
    await writeRunRecord(this.io.disk, this.place.dataDir, { ...this.record, own });
    this.exchange.publish(own);
  }

  private async tellAll(limitMs: number): Promise<void> {
    const { clock, stopped } = this.io;
    const untilMs = clock.monotonicMs() + limitMs;
    while (!this.exchange.hasToldAll && clock.monotonicMs() < untilMs && !stopped?.aborted)
      await this.nextNews();
  }

  private async nextNews(): Promise<void> {
    await inTime(this.io.clock, CHECK_EVERY_MS, this.news.promise);
    this.news = withResolvers();
  }
}

export async function abandonOnDisk(
  { disk, logger }: ParticipantIo,
  { dataDir }: Place,
  { run }: RunRecord,
  reason: string,
): Promise<void> {
  await recordAbandonment(disk, dataDir, run.id);
  logger.warn({ reason }, 'hand-back: abandoned; serving again');
  // What is left only takes space, and the next run removes it.
  await removeExport(disk, dataDir).catch(() => {});
}

class AbandonedError extends Error {}

function textOf(error: unknown): string {
  return errorOf(error).message.slice(0, FAILURE_CHARS_MAX);
}
