import type { Call } from './call.ts';
import type { WatchEvent, WatchTarget } from './watch-table.ts';

/**
 * The state of a client's session.
 * - `connecting`: there is no session yet. Calls wait.
 * - `connected`: the session is attached to a server.
 * - `suspended`: the connection is lost. The session may have expired, and another client may soon
 *   hold your locks. Calls wait.
 * - `lost`: the session has ended, and its ephemerals have been or will be deleted. Calls wait for
 *   the new session.
 * - `closed`: final.
 */
export type SessionState = 'connecting' | 'connected' | 'suspended' | 'lost' | 'closed';

/** Why a session drops its connection by itself. */
export type DropReason =
  /** An established connection has timed out. */
  | 'silent'
  /** A connection attempt has timed out. */
  | 'slow'
  | 'declined'
  | 'watchesRefused'
  | 'sessionMoved'
  | 'expired'
  | 'authentication'
  | 'preference';

export class StateDelivery {
  readonly kind = 'state';
  readonly state: SessionState;
  readonly sessionId: bigint;
  /** The ZooKeeper error code that caused it, or 0. */
  readonly code: number;

  constructor(state: SessionState, sessionId: bigint, code: number) {
    this.state = state;
    this.sessionId = sessionId;
    this.code = code;
  }
}

export class WatchDelivery {
  readonly kind = 'event';
  readonly targets: Iterable<WatchTarget>;
  readonly event: WatchEvent;

  constructor(targets: Iterable<WatchTarget>, event: WatchEvent) {
    this.targets = targets;
    this.event = event;
  }
}

export class WatchEndDelivery {
  readonly kind = 'end';
  readonly targets: Iterable<WatchTarget>;

  constructor(targets: Iterable<WatchTarget>) {
    this.targets = targets;
  }
}

/** An item that a session passes to its driver. The order of delivery matters. */
export type Delivery = Call | StateDelivery | WatchDelivery | WatchEndDelivery;
