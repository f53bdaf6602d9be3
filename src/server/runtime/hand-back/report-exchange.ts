import { type Clock, sleep } from '../../../common/io/clock.ts';
import type { Peer } from '../../../common/io/network.ts';
import { asJson, type PeerQuestions, takeJson } from '../../cluster/transport/questions.ts';
import { type Exchange, isExchange, validated } from './messages.ts';
import { isNews, type Report, type Step } from './protocol.ts';
import type { RunRecord } from './record.ts';

/** A peer's port is closed for a moment while it stops. One that is down is asked less often. */
const RETRY_MS_MIN = 10;
const RETRY_MS_MAX = 500;

interface PeerRow {
  report: Report | null;
  heardAtMs: number;
  /** The latest step of this server that the peer has confirmed. */
  told: Step | null;
}

/**
 * Keeps the reports of one run, and exchanges them with the other participants. Question and
 * answer both carry all reports, so one working direction or a path through a third is enough.
 */
export class ReportExchange {
  own: Report;
  isCancelled = false;
  private readonly record: RunRecord;
  private readonly clock: Clock;
  private readonly onNews: () => void;
  private readonly rows = new Map<number, PeerRow>();
  private questions: PeerQuestions | null = null;
  /** Counts what there was to tell. Each change starts new rounds, and ends the earlier ones. */
  private version = 0;

  constructor(record: RunRecord, clock: Clock, onNews: () => void) {
    this.record = record;
    this.own = record.own;
    this.clock = clock;
    this.onNews = onNews;
    for (const { serverId } of record.peers)
      this.rows.set(serverId, { report: null, heardAtMs: clock.monotonicMs(), told: null });
  }

  get others(): (Report | null)[] {
    return Array.from(this.rows.values(), ({ report }) => report);
  }

  get reports(): Report[] {
    return [this.own, ...this.others.filter((report) => report !== null)];
  }

  /** Whether those that are known to wait have this server's latest report. */
  get hasToldAll(): boolean {
    return [...this.rows.values()].every(
      ({ report, told }) =>
        report === null || report.step === 'abandoned' || told === this.own.step,
    );
  }

  /** The participants that have been silent for too long, unless they have taken these steps. */
  silentBefore(...steps: Step[]): number[] {
    const sinceMs = this.clock.monotonicMs() - this.record.patienceMs;
    const isSilent = ({ report, heardAtMs }: PeerRow): boolean =>
      heardAtMs < sinceMs && (report === null || !steps.includes(report.step));
    return [...this.rows].flatMap(([serverId, row]) => (isSilent(row) ? serverId : []));
  }

  /** Returns the function that stops asking and answering. */
  start(questions: PeerQuestions): () => void {
    this.questions = questions;
    questions.answer('handBackReports', (request, { serverId }) => {
      const theirs = validated(takeJson(request), isExchange);
      // A caller without the id of the run learns nothing, not even that id.
      return asJson(this.receive(serverId, theirs) ? this.message : { ...theirs, reports: [] });
    });
    this.tell();
    return () => {
      this.questions = null;
      questions.stop();
    };
  }

  /** The step must be durable. */
  publish(own: Report): void {
    this.own = own;
    this.tell();
  }

  cancel(): void {
    if (this.isCancelled) return;
    this.isCancelled = true;
    this.tell();
    this.onNews();
  }

  private get message(): Exchange {
    return { runId: this.record.run.id, reports: this.reports, isCancelled: this.isCancelled };
  }

  private tell(): void {
    this.version++;
    for (const { serverId, addresses } of this.record.peers)
      for (const address of addresses) void this.keepAsking(serverId, address, this.version);
  }

  private async keepAsking(serverId: number, address: Peer, version: number): Promise<void> {
    let retryMs = RETRY_MS_MIN;
    while (this.questions !== null && version === this.version) {
      const answer = await this.questions.ask(
        'handBackReports',
        serverId,
        address,
        (reply) => validated(takeJson(reply), isExchange),
        asJson(this.message),
      );
      if (answer.kind === 'reply') this.receive(serverId, answer.reply);
      else if (answer.kind === 'silent' && !answer.isUnanswered) this.noteClosedPort(serverId);
      await sleep(this.clock, retryMs);
      retryMs = Math.min(retryMs * 2, RETRY_MS_MAX);
    }
  }

  /** A participant that has finished closes its port once it has every report. */
  private noteClosedPort(serverId: number): void {
    const row = this.rows.get(serverId);
    if (row?.report?.step !== 'finished' || this.own.step !== 'finished') return;
    row.told = this.own.step;
    this.onNews();
  }

  /** False unless the message is from a participant that has joined this run. */
  private receive(from: number, { runId, reports, isCancelled }: Exchange): boolean {
    const sender = this.rows.get(from);
    if (sender === undefined || runId !== this.record.run.id || reports.length === 0) return false;
    sender.heardAtMs = this.clock.monotonicMs();
    for (const report of reports) {
      const { serverId, step } = report;
      if (serverId === this.own.serverId && step === this.own.step) sender.told = step;
      const row = this.rows.get(serverId);
      if (row === undefined || !isNews(report, row.report)) continue;
      row.report = report;
      row.heardAtMs = sender.heardAtMs;
    }
    if (isCancelled) this.cancel();
    this.onNews();
    return true;
  }
}
