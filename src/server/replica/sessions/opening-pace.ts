import type { EventLoopTurn, Flushable } from '../turn.ts';

export const OPENINGS_PER_TURN = 32;
/** The applier takes at least 16 commands in a turn, so it catches up with two such servers. */
export const OPENINGS_PER_BUSY_TURN = 8;

/** An overloaded server has long turns, and the limit must not make handshakes time out. */
const OPENING_WAIT_MS_MAX = 1_500;
/** A client gives each server only a part of its session timeout. */
const WAIT_TIMEOUT_SHARE = 1 / 8;

export interface OpeningPaceOptions {
  readonly turn: EventLoopTurn;
  /** True while decided entries wait to be applied. */
  readonly isApplying: () => boolean;
  /** A new turn has begun after a refusal. */
  readonly onShare: (nowMs: number) => void;
}

/**
 * Limits how many sessions a server opens or attaches in one turn. The log is applied in order, so
 * every write would otherwise wait for the thousands of sessions that have left a dead server.
 *
 * A small limit on the openings in flight would do that too, but would cost a round trip or a sync
 * for every few sessions. A server that only waits for a link or a disk has short turns, so this
 * limit hardly delays it.
 */
export class OpeningPace implements Flushable {
  private readonly options: OpeningPaceOptions;
  private turnNumber = 0;
  private taken = 0;
  private isWaiting = false;

  constructor(options: OpeningPaceOptions) {
    this.options = options;
  }

  /** True if one more opening may be submitted now. Otherwise `onShare` follows. */
  take(waitedMs: number, timeoutMs: number): boolean {
    if (waitedMs >= Math.min(OPENING_WAIT_MS_MAX, timeoutMs * WAIT_TIMEOUT_SHARE)) return true;
    const { turn, isApplying } = this.options;
    if (turn.number !== this.turnNumber) {
      this.turnNumber = turn.number;
      this.taken = 0;
    }
    if (this.taken < (isApplying() ? OPENINGS_PER_BUSY_TURN : OPENINGS_PER_TURN)) {
      this.taken++;
      return true;
    }
    if (!this.isWaiting) turn.add(this);
    this.isWaiting = true;
    return false;
  }

  flush(): void {
    this.isWaiting = false;
    this.options.onShare(this.options.turn.nowMs);
  }
}
