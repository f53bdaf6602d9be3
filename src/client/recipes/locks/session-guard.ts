import type { Client } from '../../client.ts';

/** The fraction of the session timeout that is left for the holder to stop. */
const MARGIN = 0.1;
/** Timers stop while the machine sleeps, so one long timer would fire long after it resumes. */
const CHECK_INTERVAL_MS = 1_000;
const CLOSING = 'the client is closing';

/** The reason of a holder's signal: another client may now hold the lock. */
export class LockLostError extends Error {
  /** The znode that represented the lock. */
  readonly path: string;

  constructor(path: string, why: string, options?: ErrorOptions) {
    super(`${path} is no longer held: ${why}; stop the work that it protects`, options);
    this.name = 'LockLostError';
    this.path = path;
  }
}

/**
 * Fires a signal before any server can expire the session of an ephemeral znode. A server may
 * expire it one session timeout after the last answered request was sent, and the signal fires at
 * 90% of that. A lost connection alone does not fire it, because the session survives while the
 * client finds another server.
 *
 * An Apache ZooKeeper follower keeps answering for a while after it has lost its leader, so an
 * expiry during that time cannot be detected.
 */
export class SessionGuard {
  /** Resolves when the signal has fired or the guard has stopped. */
  readonly ended: Promise<void>;
  private readonly zk: Client;
  private readonly path: string;
  private readonly sessionId: bigint;
  private readonly controller = new AbortController();
  private readonly endings: (() => void)[];
  private lostBy: string | null = null;
  /** Set by a loss or by `stop`. After the signal of a closing client, a loss can still follow. */
  private isOver = false;
  private stopTimer: () => void = () => {};
  private resolveEnded: () => void = () => {};

  constructor(zk: Client, path: string, sessionId: bigint) {
    this.zk = zk;
    this.path = path;
    this.sessionId = sessionId;
    this.ended = new Promise((resolve) => {
      this.resolveEnded = resolve;
    });
    this.endings = [zk.onState(() => this.watch()), zk.onClosing(() => this.watch())];
    this.watch();
  }

  get signal(): AbortSignal {
    return this.controller.signal;
  }

  /**
   * Checks the clock now. After a pause or a blocked event loop, this notices before the timer
   * does. False once the guard has stopped.
   */
  get isSafe(): boolean {
    this.check();
    return this.endings.length > 0;
  }

  /**
   * Why another client may have become the holder, or null. Checks the clock now. The client's
   * `close` is no loss until the session ends.
   */
  get loss(): string | null {
    this.check();
    return this.lostBy;
  }

  /** Records a loss and fires the signal, unless the guard has stopped or has recorded one. */
  fire(why: string): void {
    if (this.isOver) return;
    this.end();
    if (why !== CLOSING) {
      this.isOver = true;
      this.lostBy = why;
    }
    this.controller.abort(new LockLostError(this.path, why));
  }

  /** Stops the guard without firing the signal. */
  stop(): void {
    // Nothing watches the session once `close` has fired the signal.
    if (this.signal.aborted) this.check();
    this.isOver = true;
    this.end();
  }

  private check(): void {
    if (this.isOver) return;
    const danger = this.danger();
    if (danger !== null) this.fire(danger);
  }

  private end(): void {
    this.stopTimer();
    for (const end of this.endings.splice(0)) end();
    this.resolveEnded();
  }

  private watch(): void {
    this.stopTimer();
    if (this.isSafe) {
      const delayMs = Math.min(Math.ceil(this.leftMs), CHECK_INTERVAL_MS);
      this.stopTimer = this.zk.clock.after(delayMs, () => this.watch());
    }
  }

  private get leftMs(): number {
    return this.zk.sessionSafeMs - this.zk.sessionTimeoutMs * MARGIN;
  }

  private danger(): string | null {
    if (this.zk.sessionId !== this.sessionId) return 'its session has ended';
    if (this.zk.hasEndedSession) return 'the client has closed';
    if (this.leftMs > 0) return this.zk.isClosing ? CLOSING : null;
    return 'no server has confirmed the session for 90% of the session timeout';
  }
}
