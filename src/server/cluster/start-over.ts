export const RESTARTING = 'restarting the server in place';

export interface StartOverRequest {
  /** For the log. */
  readonly reason: string;
  /**
   * Runs while storage is closed and unlocked, and no client or peer is connected. A crash may
   * interrupt it, so the next start must be able to handle whatever it has written so far.
   */
  readonly change: () => Promise<void>;
}

/** Replaces the data with a peer's snapshot, which has been received and verified. */
export interface SnapshotInstall {
  /** Runs while storage is still open, and no client or peer is connected. */
  readonly install: () => Promise<unknown>;
}

/**
 * Stops the replica, closes the quorum port, runs `change` or `install`, and starts again. The
 * client and HTTP ports stay open. The README of `runtime` says what else the next start keeps.
 *
 * The result is that of the request. The server starts again even if the request fails, and exits
 * if that start is refused. Rejects without running it during a shutdown or another restart.
 */
export type StartOver = (request: StartOverRequest | SnapshotInstall) => Promise<void>;

/** The reason for a log that conflicts with that of a leader. */
export const CONFLICTING = 'conflicting-history';

export interface SetAsideCause {
  /** A constant word, fit for a metric's label, such as `conflicting-history`. */
  readonly reason: string;
  readonly detail?: string;
}
