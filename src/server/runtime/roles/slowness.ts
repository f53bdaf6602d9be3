import type { FrameStream } from '../../cluster/transport/frames.ts';
import { RESET_INTERVAL_MS } from '../../config/timeouts.ts';
import type { Condition } from '../../health/service-state.ts';
import { TICK_MS } from '../../replica/consensus-timer.ts';

/** A frame that takes this long shows a slow link. A pause in the middle of one takes few reads. */
const SLOW_FRAME_MS = 1_000;
const SLOW_FRAME_READS = 4;
const WINDOW_MS = 10_000;
/** One long pause is no shortage of CPU time, so it counts for no more than this. */
const PAUSE_MS_MAX = 2_000;
const STARVED_SHARE = 0.7;

/** Measures what makes a server slow, so that its status and its log can name the cause. */
export class SlownessMonitor {
  private readonly nowMs: () => number;
  private readonly links = new Map<number, { bytesPerMs: number; measuredMs: number }>();
  private windowMs: number;
  private tickedAtMs: number;
  private waitedMs = 0;
  /** The share of the last window by which the consensus timer was late. */
  private waitedShare = 0;

  constructor(nowMs: () => number) {
    this.nowMs = nowMs;
    this.windowMs = this.tickedAtMs = nowMs();
  }

  /** Call it from the consensus timer, which has planned to wait for this many ticks. */
  tick(ticks = 1): void {
    const nowMs = this.nowMs();
    this.waitedMs += Math.min(nowMs - this.tickedAtMs - ticks * TICK_MS, PAUSE_MS_MAX);
    this.tickedAtMs = nowMs;
    for (const [id, { measuredMs }] of this.links) {
      if (nowMs - measuredMs >= RESET_INTERVAL_MS) this.links.delete(id);
    }
    if (nowMs - this.windowMs < WINDOW_MS) return;
    this.waitedShare = this.waitedMs / (nowMs - this.windowMs);
    this.windowMs = nowMs;
    this.waitedMs = 0;
  }

  noteArriving(id: number, { bytes, reads, tookMs }: FrameStream['arriving']): void {
    if (tookMs < SLOW_FRAME_MS || reads < SLOW_FRAME_READS) return;
    this.links.set(id, { bytesPerMs: bytes / tookMs, measuredMs: this.nowMs() });
  }

  get conditions(): Condition[] {
    const conditions: Condition[] = [];
    if (this.waitedShare >= STARVED_SHARE) {
      const detail = `timers were late for ${Math.round(100 * this.waitedShare)} % of the time`;
      conditions.push({ code: 'starved-cpu', detail });
    }
    if (this.links.size > 0) {
      const slowest = Math.min(...[...this.links.values()].map(({ bytesPerMs }) => bytesPerMs));
      const detail = `${Math.round(8 * slowest)} kbit/s`;
      conditions.push({ code: 'slow-link', detail, servers: [...this.links.keys()] });
    }
    return conditions;
  }
}
