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
 * Stops the replica and its role, runs `change`, and starts again as a new process would, with the
 * configuration that this process was started with. The client and HTTP ports stay open.
 *
 * The result is that of `change`. The server starts again even if `change` fails, and exits if that
 * start is refused. Rejects without running `change` during a shutdown or another restart.
 */
export type StartOver = (request: StartOverRequest | SnapshotInstall) => Promise<void>;

/** The reason for a log that conflicts with that of a leader. */
export const CONFLICTING = 'conflicting-history';

export interface SetAsideCause {
  /** A constant word, fit for a metric's label, such as `conflicting-history`. */
  readonly reason: string;
  readonly detail?: string;
}
