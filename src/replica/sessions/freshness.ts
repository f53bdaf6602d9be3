import type { Attachment, Client } from './attachment.ts';

/** A report to the leader: which sessions were heard of here. */
export interface TouchReport {
  readonly number: number;
  readonly sessions: readonly Attachment[];
}

/** A report on its way. */
interface Sent extends TouchReport {
  readonly leftMs: number;
}

/** A session that has been silent for longer than this part of its time-out is not reported. */
const ALIVE_SHARE = 1 / 3;
/** One that speaks all the time is reported again after this part of its time-out. */
const REPORT_SHARE = 1 / 8;
/**
 * So much longer than its time-out a session lives where replicas report for each other; and for so
 * long a replica goes by what the leader has confirmed.
 */
export const EXPIRY_SLACK: number = 1 / 4;

/**
 * No zombie sessions. The leader expires a session that it has not heard of for 5T/4, and were a
 * replica to answer while the leader hears nothing from it, the client would go on believing in a
 * session that is gone: for T from when it sent the last request that was answered.
 *
 * So a request is answered only while the last report **that names its session** and that a leader
 * with a quorum has confirmed is younger than T/4: (sent < report + T/4) + T = report + 5T/4. One
 * that names others says nothing of this session: the leader's clock runs since it heard its name.
 *
 * Other clients believe in their session for 2T/3 from when they last heard anything. So outcomes
 * and events, which may come late, leave only while any report that was confirmed is younger than
 * T/4: a client that is alive had spoken, and been named, T/3 before that report at the earliest.
 */
export class Freshness {
  /** When the newest confirmed report left; Infinity where nobody has to be asked. */
  private confirmedMs = Number.NEGATIVE_INFINITY;
  private lastNumber = 0;
  private lastMs = Number.NEGATIVE_INFINITY;
  private readonly sent = new Map<number, Sent>();
  private waiting = new Set<Client>();
  /** Somebody waits for a report where nobody did: it need not wait for the next heartbeat. */
  onAwaited: () => void = () => {};
  /** The session of this one may have expired before the leader heard of it again. */
  onDoubt: (attachment: Attachment) => void = () => {};

  /** False: the request has to wait; `client` hears by `onFresh` when to look again. */
  mayAnswer(attachment: Attachment, nowMs: number): boolean {
    if (this.confirmedMs === Number.POSITIVE_INFINITY) return true;
    const { timeoutMs, lease, confirmedMs } = attachment;
    if (nowMs - lease.heardMs >= timeoutMs * ALIVE_SHARE) attachment.heldSinceMs = nowMs;
    const isHeld = confirmedMs < attachment.heldSinceMs;
    if (!isHeld && nowMs - confirmedMs < timeoutMs * EXPIRY_SLACK) return true;
    lease.heardMs = Math.max(lease.heardMs, nowMs);
    this.wait(attachment.client, this.isPassedOver(attachment));
    attachment.askedMs = nowMs;
    return false;
  }

  /** The same for what the client has not just asked for: outcomes of its writes, and events. */
  maySend({ timeoutMs, client }: Attachment, nowMs: number): boolean {
    if (nowMs - this.confirmedMs < timeoutMs * EXPIRY_SLACK) return true;
    this.wait(client, false);
    return false;
  }

  /** What to tell the leader now; null: nothing that it has to know, or anybody here waits for. */
  report(attachments: Iterable<Attachment>, nowMs: number): TouchReport | null {
    const sessions: Attachment[] = [];
    let everyMs = Number.POSITIVE_INFINITY;
    for (const attachment of attachments) {
      const { timeoutMs, lease, reportedMs, client } = attachment;
      const againMs = timeoutMs * REPORT_SHARE;
      everyMs = Math.min(everyMs, againMs);
      if (nowMs - lease.heardMs > timeoutMs * ALIVE_SHARE) continue;
      // Who has died is not kept alive by being named again.
      const isReported = lease.heardMs <= reportedMs || nowMs - reportedMs < againMs;
      // But a leader that has yet to begin ignores reports, and who waits has to be heard of.
      if (isReported && !this.waiting.has(client)) continue;
      attachment.reportedMs = nowMs;
      sessions.push(attachment);
    }
    // Each report costs the leader a question to its quorum. One without names is worth that only
    // when the confirmation of the last one is about to be too old for somebody here.
    const isNeeded = sessions.length > 0 || this.waiting.size > 0 || nowMs >= this.lastMs + everyMs;
    if (!isNeeded) return null;
    this.lastMs = nowMs;
    const report = { number: this.nextNumber(), sessions, leftMs: nowMs };
    this.sent.set(report.number, report);
    return report;
  }

  /** Of a report that says nothing of the sessions here: its confirmation is no word on them. */
  nextNumber(): number {
    return ++this.lastNumber;
  }

  /**
   * No word on those that earlier reports have named: the leader may have ignored them. Nor on who
   * was in none for as long as sessions live: its end may be in the log already, and is yet to be
   * applied here. Only the log can tell, so its client has to attach anew.
   */
  confirmed(number: number, nowMs: number): void {
    const report = this.sent.get(number);
    if (report === undefined) return;
    for (const older of this.sent.keys()) if (older <= number) this.sent.delete(older);
    for (const attachment of report.sessions) {
      const { timeoutMs, confirmedMs } = attachment;
      attachment.confirmedMs = report.leftMs;
      if (nowMs - confirmedMs >= timeoutMs * (1 + EXPIRY_SLACK)) this.onDoubt(attachment);
    }
    this.raise(report.leftMs);
  }

  /** What was told to another leader, or on another way to it, has to be told again. */
  forget(attachments: Iterable<Attachment>): void {
    this.sent.clear();
    this.lastMs = Number.NEGATIVE_INFINITY;
    for (const attachment of attachments) {
      attachment.reportedMs = attachment.askedMs = Number.NEGATIVE_INFINITY;
    }
  }

  /** This replica decides alone: its own word is the leader's. */
  always(): void {
    this.raise(Number.POSITIVE_INFINITY);
  }

  /** Others have to be asked from now on. Until now the leader has heard what was heard here. */
  notAlways(attachments: Iterable<Attachment>, nowMs: number): void {
    if (this.confirmedMs !== Number.POSITIVE_INFINITY) return;
    this.confirmedMs = nowMs;
    for (const attachment of attachments) attachment.confirmedMs = attachment.lease.heardMs;
  }

  /**
   * A report has left since it asked, and has not named it: the next one won't either. Were it to
   * ask again at once, this replica and the leader would do nothing but report and confirm.
   */
  private isPassedOver({ askedMs, reportedMs }: Attachment): boolean {
    return askedMs <= this.lastMs && reportedMs < askedMs;
  }

  private wait(client: Client, isPatient: boolean): void {
    if (this.waiting.size === 0 && !isPatient) this.onAwaited();
    this.waiting.add(client);
  }

  private raise(confirmedMs: number): void {
    this.confirmedMs = Math.max(this.confirmedMs, confirmedMs);
    if (this.waiting.size === 0) return;
    const { waiting } = this;
    this.waiting = new Set();
    for (const client of waiting) client.onFresh();
  }
}
