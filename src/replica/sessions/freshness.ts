import type { Attachment, Client } from './attachment.ts';

/** Reports to the leader which sessions have been active on this replica. */
export interface TouchReport {
  readonly number: number;
  readonly sessions: readonly Attachment[];
}

/** A report that is waiting for confirmation. */
interface Sent extends TouchReport {
  readonly leftMs: number;
}

/** A session that has been idle for longer than this fraction of its timeout is not reported. */
const ALIVE_SHARE = 1 / 3;
/** A continuously active session is reported again after this fraction of its timeout. */
const REPORT_SHARE = 1 / 8;
/**
 * In an ensemble, this fraction of a session's timeout is added to its deadline. A replica relies
 * on a confirmed report for the same length of time.
 */
export const EXPIRY_SLACK: number = 1 / 4;

/**
 * Keeps a replica from answering a session that may have expired. Let T be the session timeout. The
 * leader expires a session 5T/4 after it was last reported. Quoll's client trusts its session until
 * T after it sent the last request that was answered.
 *
 * So a request is answered only if the last confirmed report **that includes its session** was sent
 * less than T/4 ago: T/4 + T = 5T/4. Confirmed means that the leader has since checked with a
 * quorum that it still leads. Reports of other sessions do not restart this session's timer.
 *
 * ZooKeeper's clients trust their session until 2T/3 after they last received anything. Outcomes
 * and watch events can be delayed, so they are sent only if **any** confirmed report was sent less
 * than T/4 ago. A live client was active, and reported, at most T/3 before that report.
 */
export class Freshness {
  /** The send time of the latest confirmed report. Infinity if no confirmation is needed. */
  private confirmedMs = Number.NEGATIVE_INFINITY;
  private lastNumber = 0;
  private lastMs = Number.NEGATIVE_INFINITY;
  private readonly sent = new Map<number, Sent>();
  private waiting = new Set<Client>();
  /** The first client has started to wait, so send a report without waiting for the heartbeat. */
  onAwaited: () => void = () => {};
  /** The session may have expired before the leader received its latest report. */
  onDoubt: (attachment: Attachment) => void = () => {};

  /**
   * Returns false if the request must wait. The client then gets `onFresh` when it should retry.
   */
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

  /** Like `mayAnswer`, for output that can be delayed: write outcomes and watch events. */
  maySend({ timeoutMs, client }: Attachment, nowMs: number): boolean {
    if (nowMs - this.confirmedMs < timeoutMs * EXPIRY_SLACK) return true;
    this.wait(client, false);
    return false;
  }

  /** The report to send now, or null if none is needed. */
  report(attachments: Iterable<Attachment>, nowMs: number): TouchReport | null {
    const sessions: Attachment[] = [];
    let everyMs = Number.POSITIVE_INFINITY;
    for (const attachment of attachments) {
      const { timeoutMs, lease, reportedMs, client } = attachment;
      const againMs = timeoutMs * REPORT_SHARE;
      everyMs = Math.min(everyMs, againMs);
      if (nowMs - lease.heardMs > timeoutMs * ALIVE_SHARE) continue;
      // Report a session again only after new activity, or a dead client would never expire.
      const isReported = lease.heardMs <= reportedMs || nowMs - reportedMs < againMs;
      // A waiting client is always reported, since a new leader may have ignored the last report.
      if (isReported && !this.waiting.has(client)) continue;
      attachment.reportedMs = nowMs;
      sessions.push(attachment);
    }
    // Each report costs the leader a round trip to a quorum. Send an empty one only if a client is
    // waiting, or if the last confirmation will soon be too old for some session.
    const isNeeded = sessions.length > 0 || this.waiting.size > 0 || nowMs >= this.lastMs + everyMs;
    if (!isNeeded) return null;
    this.lastMs = nowMs;
    const report = { number: this.nextNumber(), sessions, leftMs: nowMs };
    this.sent.set(report.number, report);
    return report;
  }

  /** Allocates a report number. Only reports made by `report` confirm local sessions. */
  nextNumber(): number {
    return ++this.lastNumber;
  }

  /**
   * Confirms only the sessions in this report, because the leader may have ignored earlier ones. A
   * session that was unconfirmed for 5T/4 may have an expiry in the log that is not applied here
   * yet. Only the log can settle that, so its client must attach again.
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

  /** Reports all sessions again. Called for a new leader or a new connection to it. */
  forget(attachments: Iterable<Attachment>): void {
    this.sent.clear();
    this.lastMs = Number.NEGATIVE_INFINITY;
    for (const attachment of attachments) {
      attachment.reportedMs = attachment.askedMs = Number.NEGATIVE_INFINITY;
    }
  }

  /** This replica runs without peers, so it needs no confirmation. */
  always(): void {
    this.raise(Number.POSITIVE_INFINITY);
  }

  /** Requires confirmations from now on. All earlier local activity was seen by the leader. */
  notAlways(attachments: Iterable<Attachment>, nowMs: number): void {
    if (this.confirmedMs !== Number.POSITIVE_INFINITY) return;
    this.confirmedMs = nowMs;
    for (const attachment of attachments) attachment.confirmedMs = attachment.lease.heardMs;
  }

  /**
   * A report was sent after the client started to wait, and omitted its session, so the next would
   * too. Requesting another immediately would start a busy loop of reports and confirmations.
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
