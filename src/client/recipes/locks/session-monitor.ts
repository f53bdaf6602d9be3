import type { Client } from '../../client.ts';

/** The fraction of the session timeout that is left for the holder to stop. */
const MARGIN = 0.1;
/** Timers stop while the machine sleeps, so one long timer would fire long after it resumes. */
const CHECK_INTERVAL_MS = 1_000;
export const CLOSING = 'the client is closing';

const MONITORS = new WeakMap<Client, SessionMonitor>();

/** Why the grants of a session must end now, or null. Checks the clock. */
export function dangerOf(zk: Client, sessionId: bigint): string | null {
  if (zk.sessionId !== sessionId) return 'its session has ended';
  if (zk.hasEndedSession) return 'the client has closed';
  if (leftMs(zk) > 0) return zk.isClosing ? CLOSING : null;
  return 'no server has confirmed the session for 90% of the session timeout';
}

/**
 * Calls `check` when the client's present session may be in danger. Returns a function that
 * unsubscribes.
 */
export function onDanger(zk: Client, check: () => void): () => void {
  const monitor = MONITORS.get(zk) ?? new SessionMonitor(zk);
  MONITORS.set(zk, monitor);
  return monitor.add(check);
}

/**
 * The one timer for all grants of a client, which exists while there is a grant. They share the
 * session's deadline, so a check costs the same for any number of them.
 */
class SessionMonitor {
  private readonly zk: Client;
  private readonly checks = new Set<() => void>();
  private readonly endings: readonly (() => void)[];
  /** The session at the last check. */
  private sessionId: bigint;
  private stopTimer: () => void = () => {};

  constructor(zk: Client) {
    this.zk = zk;
    this.sessionId = zk.sessionId;
    this.endings = [zk.onState(() => this.watch()), zk.onClosing(() => this.watch())];
  }

  add(check: () => void): () => void {
    this.checks.add(check);
    // If the machine has slept since the timer was set, the deadline may now come before it.
    this.setTimer();
    return () => {
      if (!this.checks.delete(check) || this.checks.size > 0) return;
      this.stopTimer();
      for (const end of this.endings) end();
      MONITORS.delete(this.zk);
    };
  }

  private watch(): void {
    const isSafe = dangerOf(this.zk, this.sessionId) === null;
    this.sessionId = this.zk.sessionId;
    if (!isSafe) for (const check of [...this.checks]) check();
    if (this.checks.size > 0) this.setTimer();
  }

  private setTimer(): void {
    this.stopTimer();
    const delayMs = Math.min(Math.ceil(leftMs(this.zk)), CHECK_INTERVAL_MS);
    this.stopTimer = this.zk.clock.after(delayMs, () => this.watch());
  }
}

function leftMs(zk: Client): number {
  return zk.sessionSafeMs - zk.sessionTimeoutMs * MARGIN;
}
