const WINDOW_MS = 10_000;
/** A link that is moved, or lost for a moment, replaces a connection that lives once or twice. */
const TIMES = 5;
const LOG_EVERY_MS = 60_000;

/**
 * Notices a member that is two processes, on copies of one data directory: each connects in the
 * place of the other, again and again. Both vote as one, so what one has acknowledged the other may
 * deny.
 */
export class DuplicateIdDetector {
  private readonly replacedMs = new Map<number, readonly number[]>();
  private readonly quietUntilMs = new Map<number, number>();

  /**
   * A new connection has taken the place of one that was alive. True if it is time to say what that
   * means.
   */
  replaced(serverId: number, nowMs: number): boolean {
    const before = this.replacedMs.get(serverId) ?? [];
    const recent = [...before.filter((ms) => nowMs - ms < WINDOW_MS), nowMs];
    this.replacedMs.set(serverId, recent.slice(-TIMES));
    if (recent.length < TIMES || nowMs < (this.quietUntilMs.get(serverId) ?? 0)) return false;
    this.quietUntilMs.set(serverId, nowMs + LOG_EVERY_MS);
    return true;
  }
}
