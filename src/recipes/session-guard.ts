import type { Client } from '../client/client.ts';

/** A tenth of the session's time-out is left for whoever has to stop. */
const MARGIN = 0.1;
/** Timers stop while the machine sleeps, so one long timer would fire long after it resumes. */
const CHECK_INTERVAL_MS = 1_000;

/** What was held may be another's from now on: the reason of a signal that has fired. */
export class LockLostError extends Error {
  /** Of the znode that stood for it. */
  readonly path: string;

  constructor(path: string, why: string) {
    super(`${path} is no longer held: ${why}; stop the work that it protects`);
    this.name = 'LockLostError';
    this.path = path;
  }
}

/**
 * Watches over an ephemeral znode of one session: its signal fires before any server can have
 * expired the session. A connection that breaks is no reason yet: the session lives on, and the
 * client has until then to find another server. (Followers of Apache ZooKeeper that have lost their
 * leader answer for a while by themselves: of what has ended behind their backs nobody here knows.)
 *
 * ```
 *  a request is sent ┬──────────── time-out ────────────┤ a server may expire the session
 *  and answered:     └──────── nine tenths ─────────┤ the signal fires, if no later one was
 * ```
 */
export class SessionGuard {
  private readonly zk: Client;
  private readonly path: string;
  private readonly sessionId: bigint;
  private readonly controller = new AbortController();
  private readonly endings: (() => void)[];
  private stopTimer: () => void = () => {};

  constructor(zk: Client, path: string, sessionId: bigint) {
    this.zk = zk;
    this.path = path;
    this.sessionId = sessionId;
    this.endings = [
      zk.onState(() => this.watch()),
      zk.onClosing(() => this.fire('the client is closing')),
    ];
    this.watch();
  }

  get signal(): AbortSignal {
    return this.controller.signal;
  }

  /**
   * By the clock, at this moment. A process that was stopped, or a loop that was blocked, finds out
   * here first: its timers run late. Never when it is off duty.
   */
  get isSafe(): boolean {
    const danger = this.danger();
    if (danger !== null) this.fire(danger);
    return this.endings.length > 0;
  }

  /** The signal fires, unless it has, or the guard is off duty. */
  fire(why: string): void {
    if (this.endings.length === 0) return;
    this.stop();
    this.controller.abort(new LockLostError(this.path, why));
  }

  /** Ends the duty: the signal won't fire any more. */
  stop(): void {
    this.stopTimer();
    for (const end of this.endings.splice(0)) end();
  }

  private watch(): void {
    this.stopTimer();
    const danger = this.danger();
    if (danger !== null) this.fire(danger);
    else if (this.endings.length > 0) {
      const delayMs = Math.min(Math.ceil(this.leftMs), CHECK_INTERVAL_MS);
      this.stopTimer = this.zk.clock.after(delayMs, () => this.watch());
    }
  }

  private get leftMs(): number {
    return this.zk.sessionSafeMs - this.zk.sessionTimeoutMs * MARGIN;
  }

  private danger(): string | null {
    if (this.zk.sessionId !== this.sessionId) return 'its session has ended';
    if (this.zk.state === 'closed') return 'the client has closed';
    if (this.leftMs > 0) return null;
    return 'no server has confirmed the session for 90% of the session timeout';
  }
}
