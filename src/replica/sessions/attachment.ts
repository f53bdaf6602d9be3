import type { Lease } from '../../liveness/expiry.ts';
import type { Outcome } from '../../state/outcome.ts';
import type { Watcher } from '../watches/watcher.ts';

/** A client's connection, as the replica sees it. */
export interface Client extends Watcher {
  /** Set by the replica: the number of the opening in flight, or 0. */
  opening: number;
  /** The session is attached. Null means that it is unknown or that the password is wrong. */
  onAttached(attachment: Attachment | null): void;
  /** The next write of this connection has been applied; the outcome is valid during the call. */
  onOutcome(outcome: Outcome): void;
  /** More than one request of this connection is waiting. */
  readonly isPipelining?: boolean;
  /** The client has closed its side of the connection, and can send no request or ping. */
  readonly isInputEnded?: boolean;
  /** This connection's oldest read barrier has been released. */
  onBarrier(): void;
  /** The leader has confirmed a report, so held output can be retried. */
  onFresh(): void;
  /** The session has expired, or may have, or a newer local connection has taken it over. */
  onDetached(): void;
}

/** A session that is attached to a connection of this replica: one generation of it. */
export class Attachment {
  readonly high: number;
  readonly low: number;
  readonly generation: number;
  readonly timeoutMs: number;
  readonly client: Client;
  /** Holds the time of the session's last local activity. */
  lease: Lease;
  /** The number of the last write submitted. */
  sequence = 0;
  hasMoved = false;
  /** When this session was last reported to the leader. */
  reportedMs: number = Number.NEGATIVE_INFINITY;
  /** The send time of the latest confirmed report that includes this session. */
  confirmedMs: number = Number.NEGATIVE_INFINITY;
  /** Requests may be answered for this long after `confirmedMs`, or a quarter of the timeout. */
  windowMs: number = Number.POSITIVE_INFINITY;
  /** The end of the last grant that was sent. Infinity before the first. */
  grantedMs: number = Number.POSITIVE_INFINITY;
  /** Reports with a lower number carry grants that have been shortened since. */
  revokedBelow = 0;
  /** When the last request other than a ping arrived. */
  usedMs: number = Number.NEGATIVE_INFINITY;
  /** When a request last had to wait for such a report. */
  askedMs: number = Number.NEGATIVE_INFINITY;
  /** Requests are held until a report sent at or after this time is confirmed. */
  heldSinceMs: number = Number.NEGATIVE_INFINITY;
  /** The time of the last write that was submitted unconfirmed. Null once a grant covers it. */
  unconfirmedWriteMs: number | null = null;

  constructor(outcome: Outcome, client: Client, lease: Lease) {
    this.high = outcome.sessionHigh;
    this.low = outcome.sessionLow;
    this.generation = outcome.generation;
    this.timeoutMs = outcome.timeoutMs;
    this.client = client;
    this.lease = lease;
  }

  /**
   * The session was attached on another server. As in ZooKeeper, this connection stays open for
   * reads and pings: if it were closed, its client would take the session back at once. Apply
   * rejects its writes by their generation, which closes it. It may still end the session.
   */
  moved(lease: Lease): void {
    this.hasMoved = true;
    this.lease = lease;
  }
}
