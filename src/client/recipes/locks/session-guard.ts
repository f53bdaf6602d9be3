import type { Client } from '../../client.ts';
import { CLOSING, dangerOf, onDanger } from './session-monitor.ts';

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
  private lostBy: string | null = null;
  /** Set by a loss or by `stop`. After the signal of a closing client, a loss can still follow. */
  private isOver = false;
  private hasEnded = false;
  private unsubscribe: () => void = () => {};
  private resolveEnded: () => void = () => {};

  constructor(zk: Client, path: string, sessionId: bigint) {
    this.zk = zk;
    this.path = path;
    this.sessionId = sessionId;
    this.ended = new Promise((resolve) => {
      this.resolveEnded = resolve;
    });
    if (this.isSafe) this.unsubscribe = onDanger(zk, () => this.check());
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
    return !this.hasEnded;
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
    const danger = dangerOf(this.zk, this.sessionId);
    if (danger !== null) this.fire(danger);
  }

  private end(): void {
    this.hasEnded = true;
    this.unsubscribe();
    this.resolveEnded();
  }
}
