/** A shorter log is not worth a second connection. */
const BACKLOG_BYTES_MIN = 33_554_432;
/** The leader's rate is measured over this much. */
const SAMPLE_BYTES = 4_194_304;
/** A follower may take twice as long as the leader would, within these bounds. */
const ALLOWED_MS_MIN = 10_000;
/** Below the limit of `LogPace`, so that a slow follower is left before the history is given up. */
const ALLOWED_MS_MAX = 50_000;
/** A log that takes the leader longer would leave an equal follower no margin. */
const LEADER_MS_MAX = 45_000;
/** How far a follower may fall behind the required rate. */
const DELAY_MS_MAX = 2_000;
/** A longer time between two checks is a pause of this process, which is not the sender's fault. */
const CHECK_MS_MAX = 200;

/**
 * Decides when a long transfer of the log moves from the leader, whose link and CPU every write
 * needs, to a follower. The leader begins, which shows the backlog and the rate to expect.
 */
export class LeaderRate {
  private first: { readonly atMs: number; readonly backlogBytes: number } | null = null;

  /** Entries have arrived. Returns the bytes per ms to require of a follower, or null to stay. */
  note(nowMs: number, backlogBytes: number): number | null {
    this.first ??= { atMs: nowMs, backlogBytes };
    const gainedBytes = this.first.backlogBytes - backlogBytes;
    if (backlogBytes < BACKLOG_BYTES_MIN || gainedBytes < SAMPLE_BYTES) return null;
    const restMs = (backlogBytes * (nowMs - this.first.atMs)) / gainedBytes;
    if (restMs > LEADER_MS_MAX) return null;
    return backlogBytes / Math.min(Math.max(2 * restMs, ALLOWED_MS_MIN), ALLOWED_MS_MAX);
  }
}

/** Judges whether the follower keeps the required rate. A silent follower is a slow one. */
export class FollowerRate {
  private readonly bytesPerMs: number;
  private checkedAtMs: number;
  private backlogBytes: number | null = null;
  private delayMs = 0;

  constructor(nowMs: number, bytesPerMs: number) {
    this.checkedAtMs = nowMs;
    this.bytesPerMs = bytesPerMs;
  }

  get isLate(): boolean {
    return this.delayMs > CHECK_MS_MAX;
  }

  get isTooSlow(): boolean {
    return this.delayMs > DELAY_MS_MAX;
  }

  /** `isPaused`: the transfer waits for this server, which another sender would not change. */
  note(nowMs: number, backlogBytes: number | null, isPaused: boolean): void {
    const elapsedMs = isPaused ? 0 : Math.min(nowMs - this.checkedAtMs, CHECK_MS_MAX);
    const before = this.backlogBytes;
    this.checkedAtMs = nowMs;
    this.backlogBytes = backlogBytes;
    if (backlogBytes === null) this.delayMs += elapsedMs;
    // The handshakes do not count against the rate.
    else if (before === null) this.delayMs = 0;
    else {
      const gainedMs = (before - backlogBytes) / this.bytesPerMs;
      this.delayMs = Math.max(0, this.delayMs + elapsedMs - gainedMs);
    }
  }
}
