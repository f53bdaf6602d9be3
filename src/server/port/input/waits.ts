/**
 * Why a connection's next request does not run yet. `FrameReader` tests all conditions, and keeps
 * the first that holds. Whatever ends a condition only has to cause a call of `FrameReader.wake`,
 * usually through a flush (`markDirty`), and that tests them all again.
 *
 * `quoll sessions` shows these names.
 */
export type ConnectionWait =
  | Stall
  | RequestWait
  | TenantWait
  /** The server is stopping, or sheds the connection. It will be closed, and is never woken. */
  | 'shutdown';

/** Stops every request, even one that has not arrived completely. */
export type Stall =
  /**
   * The session is being created or resumed. The reply to the handshake wakes it. Before that, the
   * handshake itself may wait for a slice.
   */
  | 'handshake'
  /** A SASL token is verified off the event loop. The reply to it wakes the connection. */
  | 'authentication'
  /** The client has too much unread output. The socket wakes it when it has taken a part. */
  | 'unread-replies'
  /** The leader has not confirmed the session recently. `onLeaseConfirmed` wakes it. */
  | 'leader'
  /**
   * The connection has too many unanswered requests, or has some and the next must follow their
   * replies. Each reply wakes it.
   */
  | 'earlier-requests'
  /**
   * All connections together have too many unanswered requests or writes. That stops only those
   * with a request of their own, so that a reply wakes them.
   */
  | 'server-limit';

/** Begins only when the request, or the header of one above the size limit, has arrived. */
type RequestWait =
  /**
   * A read above the size limit waits for memory. `LargeReadScheduler` wakes it when some is freed.
   */
  | 'read-memory'
  /** Earlier watch events must be sent first. The last of them wakes it, or a timer does. */
  | 'watch-events'
  /** It has had its share of this event loop turn. The flush at the end of the turn wakes it. */
  | 'turn'
  /** A large setWatches waits for a slice, which wakes it. */
  | 'watch-restore'
  /** A large write that may be refused waits for a read index. `onBarrier` wakes it. */
  | 'write-check';

/** The `TenantGate` holds the request, and only the gate wakes the connection. */
export type TenantWait =
  /** The tenant has all its sessions. The sweep of `TenantAccounts` admits or ends this one. */
  | 'tenant-sessions'
  /**
   * The tenant's reads or writes per second are used up. The timer of the `RateLimitQueue` wakes
   * it.
   */
  | 'tenant-rate'
  /** The tenant has had its share of this turn. Its `FairShareQueue` wakes it in a later one. */
  | 'tenant-turn'
  /**
   * The write would grow a subtree beyond `slowFrom`. The timer of the `GrowthThrottle` wakes it.
   */
  | 'tenant-growth';

/**
 * Whether the wait depends on other servers, a disk or the client's link, and so may be long. As in
 * a `TenantWait`, the stream is then read up to a bound, so that pings and a close are seen.
 */
export function readsAhead(wait: ConnectionWait): boolean {
  return LONG_WAITS.has(wait);
}

const LONG_WAITS = new Set<ConnectionWait>([
  'handshake',
  'unread-replies',
  'leader',
  'earlier-requests',
  'server-limit',
]);
