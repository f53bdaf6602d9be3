import { each, finish, type Work } from '../../io/slices.ts';
import { EXPIRY_SLACK } from '../../liveness/expiry.ts';
import type { Touch } from '../../liveness/messages.ts';
import type { Attachment, Client } from './attachment.ts';
import { type Grants, PING_SHARE } from './grants.ts';

interface SentTouch extends Touch {
  readonly attachment: Attachment;
}

/** Reports to the leader which sessions have been active on this replica. */
export interface TouchReport {
  readonly number: number;
  readonly sessions: readonly SentTouch[];
}

/** A report that is waiting for confirmation. */
interface Sent extends TouchReport {
  readonly leftMs: number;
  /** It has every session that was due, and so allows output to the sessions that it omits. */
  readonly isFull: boolean;
}

/** Without grants, an active session is reported again after this fraction of its timeout. */
const REPORT_SHARE = 1 / 8;
/** A client that resumes handles its held request and writes to its socket. */
export const RESUME_COST = 25;

/**
 * Keeps a replica from answering a session that may have expired. A request is answered only within
 * the window of the last confirmed report **that includes its session**, and the leader keeps the
 * session for its timeout beyond that window. Confirmed means that the leader has checked with a
 * quorum that it still led when the report was sent. The README derives the rules.
 */
export class Freshness {
  /** Null until the feature level has grants; every window is then a quarter of the timeout. */
  grants: Grants | null = null;
  /** Attachments without a connection, until their final grant is confirmed. */
  private readonly closed = new Set<Attachment>();
  /** The send time of the latest confirmed full report. Infinity if no confirmation is needed. */
  private confirmedMs = Number.NEGATIVE_INFINITY;
  /** When the latest confirmation arrived. */
  private answeredMs = Number.NEGATIVE_INFINITY;
  private lastNumber: number;
  private lastMs = Number.NEGATIVE_INFINITY;
  private readonly sent = new Map<number, Sent>();
  /** Sessions are being reported again, and no confirmation has arrived since. */
  private mayBeIgnored = false;
  private waiting = new Set<Client>();
  /** The sessions that have had to wait since the last report. */
  private readonly asked = new Set<Attachment>();
  /** A waiting client has requested a report since the last confirmation. */
  private isRequested = false;
  /** Clients whose output has waited for their first grant, which the next report carries. */
  private readonly firstGranted: Client[] = [];
  /** Output waits, which `reportAwaited` might not release. */
  needsFullReport = false;
  /** The first client has started to wait, so send a report without waiting for the heartbeat. */
  onAwaited: () => void = () => {};
  /** The session may have expired before the leader received its latest report. */
  onDoubt: (attachment: Attachment) => void = () => {};
  /** Resumes the waiting clients. A delay is safe, because each checks its session again. */
  run: (work: Work) => void = finish;

  constructor(numberBase = 0) {
    this.lastNumber = numberBase;
  }

  /**
   * Returns false if the request must wait. The client then gets `onFresh` when it should retry.
   */
  mayAnswer(attachment: Attachment, nowMs: number): boolean {
    if (this.confirmedMs === Number.POSITIVE_INFINITY) return true;
    const { timeoutMs, lease, confirmedMs } = attachment;
    if (nowMs - lease.heardMs >= timeoutMs * PING_SHARE) attachment.heldSinceMs = nowMs;
    const isHeld = confirmedMs < attachment.heldSinceMs;
    if (!isHeld && nowMs - confirmedMs < windowOf(attachment)) return true;
    const isPatient = this.isPassedOver(attachment) || this.isUnderWay(attachment, nowMs);
    lease.heardMs = Math.max(lease.heardMs, nowMs);
    this.wait(attachment, isPatient);
    attachment.askedMs = nowMs;
    return false;
  }

  /**
   * Whether a write that `mayAnswer` has refused may be submitted already, so that it is replicated
   * while its session is confirmed. `maySend` then holds the output until a grant covers the write.
   */
  submitUnconfirmed(attachment: Attachment, nowMs: number): boolean {
    // Its client may have given the session up, and no longer expects the write to take effect.
    if (nowMs - attachment.confirmedMs >= attachment.timeoutMs) return false;
    attachment.unconfirmedWriteMs = nowMs;
    return true;
  }

  /** Like `mayAnswer`, for output that can be delayed: write outcomes and watch events. */
  maySend(attachment: Attachment, nowMs: number): boolean {
    if (attachment.unconfirmedWriteMs !== null) {
      if (!this.mayAnswer(attachment, Math.max(nowMs, attachment.unconfirmedWriteMs))) return false;
      attachment.unconfirmedWriteMs = null;
    }
    const { timeoutMs, confirmedMs } = attachment;
    const grants = attachment.grantedMs === Number.POSITIVE_INFINITY ? null : this.grants;
    const slackMs = grants?.slackOf(timeoutMs) ?? timeoutMs * EXPIRY_SLACK;
    if (nowMs - this.confirmedMs < slackMs) return true;
    const keptMs = windowOf(attachment) + timeoutMs * PING_SHARE;
    if (grants !== null && nowMs - confirmedMs < keptMs) return true;
    this.needsFullReport = true;
    this.wait(attachment, false);
    return false;
  }

  /** The connection has closed, so the next report ends the attachment's grant. */
  release(attachment: Attachment): void {
    this.waiting.delete(attachment.client);
    this.asked.delete(attachment);
    if (this.grants === null || this.confirmedMs === Number.POSITIVE_INFINITY) return;
    attachment.usedMs = Number.NEGATIVE_INFINITY;
    this.closed.add(attachment);
  }

  /** The report to send now, or null if none is needed. */
  report(attachments: Iterable<Attachment>, nowMs: number): TouchReport | null {
    this.noteUnconfirmed(nowMs);
    const sessions: SentTouch[] = [];
    let everyMs = Number.POSITIVE_INFINITY;
    for (const attachment of attachments) {
      everyMs = Math.min(everyMs, attachment.timeoutMs * REPORT_SHARE);
      this.addTouch(sessions, attachment, nowMs);
    }
    for (const attachment of this.closed) {
      const isUnconfirmed = attachment.confirmedMs < attachment.reportedMs;
      if (!this.addTouch(sessions, attachment, nowMs) && !isUnconfirmed)
        this.closed.delete(attachment);
      if (nowMs - attachment.lease.heardMs > attachment.timeoutMs) this.closed.delete(attachment);
    }
    // Each report costs the leader a round trip to a quorum. Send an empty one only if a client is
    // waiting, if the leader has confirmed none yet, or if the last confirmation will soon be too
    // old for some session.
    const isAwaited = this.waiting.size > 0 || this.mayBeIgnored;
    const isNeeded = sessions.length > 0 || isAwaited || nowMs >= this.lastMs + everyMs;
    return isNeeded ? this.send(sessions, nowMs, true) : null;
  }

  /**
   * Like `report`, for only the sessions that have had to wait. Thousands of clients can ask for a
   * report in every turn, so its cost must not grow with the number of the other sessions.
   */
  reportAwaited(isAttached: (one: Attachment) => boolean, nowMs: number): TouchReport | null {
    this.noteUnconfirmed(nowMs);
    const sessions: SentTouch[] = [];
    for (const attachment of this.asked)
      if (isAttached(attachment)) this.addTouch(sessions, attachment, nowMs);
    return sessions.length > 0 || this.waiting.size > 0 ? this.send(sessions, nowMs, false) : null;
  }

  /**
   * How long a confirmation has been expected and none has arrived. Null while no report has been
   * confirmed since the leader, or the connection to it, has changed.
   */
  unansweredMs(nowMs: number): number | null {
    if (this.mayBeIgnored) return null;
    return Math.max(0, nowMs - Math.max(this.oldestSentMs, this.answeredMs));
  }

  /** A new leader ignores reports until it has opened, so their age says nothing about the link. */
  private noteUnconfirmed(nowMs: number): void {
    this.grants?.noteUnconfirmed(this.mayBeIgnored ? 0 : nowMs - this.oldestSentMs);
  }

  /** Infinity if no report waits for confirmation. */
  private get oldestSentMs(): number {
    const [oldest] = this.sent.values();
    return oldest?.leftMs ?? Number.POSITIVE_INFINITY;
  }

  private send(sessions: readonly SentTouch[], nowMs: number, isFull: boolean): TouchReport {
    if (isFull) this.needsFullReport = false;
    this.asked.clear();
    this.lastMs = nowMs;
    const report = { number: this.nextNumber(), sessions, leftMs: nowMs, isFull };
    this.sent.set(report.number, report);
    if (this.firstGranted.length > 0) this.resume(this.firstGranted.splice(0));
    return report;
  }

  /** Allocates a report number. Only reports made by this class confirm local sessions. */
  nextNumber(): number {
    return ++this.lastNumber;
  }

  /**
   * A session of this report whose last window ended a timeout ago may have an expiry in the log
   * that is not applied here yet. Only the log can settle that, so its client must attach again.
   */
  doubtLapsed(number: number, nowMs: number): void {
    for (const { attachment } of this.sent.get(number)?.sessions ?? []) {
      const unconfirmedMs = nowMs - attachment.confirmedMs - windowOf(attachment);
      if (unconfirmedMs >= attachment.timeoutMs) this.onDoubt(attachment);
    }
  }

  /** Confirms only this report's sessions, because the leader may have ignored earlier ones. */
  confirmed(number: number, nowMs: number): void {
    const report = this.sent.get(number);
    if (report === undefined) return;
    this.doubtLapsed(number, nowMs);
    this.answeredMs = nowMs;
    this.mayBeIgnored = false;
    for (const older of this.sent.keys()) if (older <= number) this.sent.delete(older);
    this.grants?.noteRoundTrip(nowMs - report.leftMs);
    for (const { attachment, grant } of report.sessions) {
      if (number < attachment.revokedBelow) continue;
      attachment.confirmedMs = report.leftMs;
      if (grant !== undefined) attachment.windowMs = grant.windowMs;
      if (coversLastWrite(attachment)) attachment.unconfirmedWriteMs = null;
    }
    this.raise(report.isFull ? report.leftMs : this.confirmedMs);
  }

  /** Reports all sessions again. Called for a new leader or a new connection to it. */
  forget(attachments: Iterable<Attachment>): void {
    this.sent.clear();
    this.lastMs = Number.NEGATIVE_INFINITY;
    for (const attachment of [...attachments, ...this.closed]) {
      attachment.reportedMs = attachment.askedMs = Number.NEGATIVE_INFINITY;
      this.mayBeIgnored = true;
    }
  }

  /** This replica runs without peers, so it needs no confirmation. */
  always(): void {
    this.closed.clear();
    this.sent.clear();
    this.mayBeIgnored = false;
    this.raise(Number.POSITIVE_INFINITY);
  }

  /** Requires confirmations from now on. All earlier local activity was seen by the leader. */
  notAlways(attachments: Iterable<Attachment>, nowMs: number): void {
    if (this.confirmedMs !== Number.POSITIVE_INFINITY) return;
    this.confirmedMs = nowMs;
    for (const attachment of attachments) attachment.confirmedMs = attachment.lease.heardMs;
  }

  /** Adds the session to the next report if that is due, and returns whether it was. */
  private addTouch(touches: SentTouch[], attachment: Attachment, nowMs: number): boolean {
    const { high, low, client } = attachment;
    // A waiting client is always reported, since a new leader may have ignored the last report.
    const isWaiting = this.waiting.size > 0 && this.waiting.has(client);
    const isLive = nowMs - attachment.lease.heardMs <= attachment.timeoutMs * PING_SHARE;
    if (this.grants === null) {
      if (!isLive || !(isWaiting || isActiveAgain(attachment, nowMs))) return false;
      touches.push({ high, low, attachment });
    } else {
      const isFirst = attachment.grantedMs === Number.POSITIVE_INFINITY;
      const grant = this.grants.next(attachment, isWaiting && isLive, this.lastNumber + 1, nowMs);
      if (grant === null) return false;
      if (isFirst && isWaiting && this.needsFullReport) this.firstGranted.push(client);
      touches.push({ high, low, attachment, grant });
    }
    attachment.reportedMs = nowMs;
    return true;
  }

  /**
   * A report was sent after the client started to wait, and omitted its session, so the next would
   * too. Requesting another immediately would start a busy loop of reports and confirmations.
   */
  private isPassedOver({ askedMs, reportedMs }: Attachment): boolean {
    return askedMs <= this.lastMs && reportedMs < askedMs;
  }

  /**
   * The request has waited before, and a report in flight may release it. If each confirmation of
   * an earlier report caused another, the reports on a slow link would grow with every heartbeat.
   */
  private isUnderWay(attachment: Attachment, nowMs: number): boolean {
    const { lease, askedMs, reportedMs, heldSinceMs, grantedMs } = attachment;
    if (askedMs < lease.heardMs || grantedMs <= nowMs) return false;
    return reportedMs >= Math.max(this.oldestSentMs, heldSinceMs);
  }

  private wait(attachment: Attachment, isPatient: boolean): void {
    if (!isPatient && (this.waiting.size === 0 || !this.isRequested)) {
      this.isRequested = true;
      this.onAwaited();
    }
    this.waiting.add(attachment.client);
    this.asked.add(attachment);
  }

  private raise(confirmedMs: number): void {
    this.confirmedMs = Math.max(this.confirmedMs, confirmedMs);
    this.isRequested = false;
    if (this.waiting.size === 0) return;
    const { waiting } = this;
    this.waiting = new Set();
    this.resume(waiting);
  }

  /** After a failover, every active client is waiting. */
  private resume(clients: Iterable<Client>): void {
    this.run(each(clients, RESUME_COST, (client) => client.onFresh()));
  }
}

function windowOf({ windowMs, timeoutMs }: Attachment): number {
  return Math.min(windowMs, timeoutMs * EXPIRY_SLACK);
}

/** `mayAnswer` would have allowed the write, had the last confirmation arrived before it. */
function coversLastWrite(attachment: Attachment): boolean {
  const { unconfirmedWriteMs, confirmedMs, heldSinceMs } = attachment;
  if (unconfirmedWriteMs === null || confirmedMs < heldSinceMs) return false;
  return unconfirmedWriteMs - confirmedMs < windowOf(attachment);
}

/** A session is reported again only after new activity, or a dead client would never expire. */
function isActiveAgain({ lease, reportedMs, timeoutMs }: Attachment, nowMs: number): boolean {
  return lease.heardMs > reportedMs && nowMs - reportedMs >= timeoutMs * REPORT_SHARE;
}
