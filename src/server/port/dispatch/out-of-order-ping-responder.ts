import { Op } from '../../../common/protocol/constants.ts';
import type { Caller, PingCounts } from '../caller.ts';
import type { InputBuffer } from '../input/input.ts';
import type { ConnectionWait } from '../input/waits.ts';
import type { KeeperFraming } from '../keeper/framing.ts';
import { elapsedMs } from './pending.ts';

/** Half of the shortest time for which a client waits for a ping's reply, which is zkstream's. */
const OVERTAKE_TIMEOUT_SHARE = 1 / 16;
const LENGTH_BYTES = 4;
const REQUEST_HEADER_BYTES = 8;

/** What `OutOfOrderPingResponder` needs of the frame stage. */
export interface WaitingInput {
  /** The unhandled requests, if the first of them waits and the stream may still be read. */
  readonly backlog: InputBuffer | null;
  /** A tenant's limit holds the first of them. */
  readonly isHeld: boolean;
  readonly wait: ConnectionWait | null;
  readonly framing: KeeperFraming | null;
}

/**
 * Answers the pings of one connection that wait behind slow requests, so that its client stays
 * connected. Each ping gets exactly one reply, because some clients pair replies with requests by
 * position. Pings are all alike, so counting them is enough: the oldest are the answered ones.
 */
export class OutOfOrderPingResponder implements PingCounts {
  private readonly caller: Caller;
  private readonly frames: WaitingInput;
  /** The pings among the pending requests. */
  private deferred = 0;
  /** The pings that have been found in the backlog. */
  private buffered = 0;
  /** How many of both kinds have had their reply. */
  private answered = 0;
  private cancelTimer: (() => void) | null = null;

  constructor(caller: Caller, frames: WaitingInput) {
    this.caller = caller;
    this.frames = frames;
  }

  takeReceived(): boolean {
    if (this.buffered > 0) this.buffered--;
    const isAnswered = this.answered > this.deferred;
    if (isAnswered) this.answered--;
    return isAnswered;
  }

  addDeferred(): void {
    this.deferred++;
    this.answer();
  }

  takeDeferred(): boolean {
    this.deferred--;
    const isAnswered = this.answered > 0;
    if (isAnswered) this.answered--;
    return isAnswered;
  }

  /** The connection has a backlog. Most end sooner than the timer, and are never searched. */
  watch(): void {
    if (this.cancelTimer === null) this.checkAfter(this.limitMs);
  }

  /** Replies to the pings that are known to wait, or arranges to do so later. */
  answer(): void {
    const { caller } = this;
    if (caller.phase !== 'ready' || this.answered === this.deferred + this.buffered) return;
    const { attachment } = caller;
    const { clock, leases, liveness } = caller.context.replica;
    const nowMs = clock.monotonicMs();
    const delayMs = this.delayMs(nowMs);
    if (delayMs > 0) {
      this.checkAfter(delayMs);
      return;
    }
    if (attachment !== null) {
      // `onLeaseConfirmed` calls this again.
      if (!liveness.mayAnswer(attachment, nowMs)) return;
      leases.noteActivity(attachment, nowMs);
    }
    // The reply has no zxid. Some clients restore their watches from the last zxid of any reply,
    // and would miss events if it had overtaken a setWatches.
    for (; this.answered < this.deferred + this.buffered; this.answered++)
      if (caller.phase === 'ready') caller.replies.ping(0);
  }

  stop(): void {
    this.cancelTimer?.();
    this.cancelTimer = null;
  }

  private get limitMs(): number {
    const { attachment, readOnlySession } = this.caller;
    return ((attachment ?? readOnlySession)?.timeoutMs ?? 0) * OVERTAKE_TIMEOUT_SHARE;
  }

  /** How long the pings must still wait for the earlier requests, at least. */
  private delayMs(nowMs: number): number {
    const { pending, context, replies } = this.caller;
    const { limitMs } = this;
    const awaitsOutput = pending.isHeld && replies.output.account.wait !== null;
    const sinceUs = awaitsOutput ? pending.xid : pending.awaitsLogSinceUs;
    const leftMs = sinceUs === null ? limitMs : limitMs - elapsedMs(nowMs, sinceUs);
    const { isHeld, wait } = this.frames;
    if (leftMs > 0) return isHeld || wait === 'unread-replies' ? 0 : leftMs;
    // The client of a server that is not ready, or alone cannot write, may do better elsewhere.
    const { isStalled } = context.replica.liveness.writePath;
    return !isStalled && context.service().acceptsSessions ? 0 : limitMs;
  }

  private checkAfter(delayMs: number): void {
    this.cancelTimer ??= this.caller.context.replica.clock.after(Math.ceil(delayMs), () => {
      this.cancelTimer = null;
      const { backlog, framing } = this.frames;
      if (backlog !== null) this.buffered += findPings(backlog, framing);
      this.answer();
      if (this.frames.backlog !== null) this.watch();
    });
  }
}

/** Counts the pings among the complete frames that no earlier call has seen. */
function findPings(input: InputBuffer, framing: KeeperFraming | null): number {
  const { bytes, view, from, to } = input;
  const headerBytes = (framing?.xidHighBytes ?? 0) + REQUEST_HEADER_BYTES;
  let at = from + input.searchedBytes;
  let count = 0;
  while (at + LENGTH_BYTES <= to) {
    const length = view.getInt32(at);
    const end = at + LENGTH_BYTES + length;
    // The frame stage refuses a malformed frame when it gets there.
    if (length < headerBytes || end > to) break;
    const trailerBytes = framing?.trailerBytes(bytes, end, to) ?? 0;
    if (typeof trailerBytes !== 'number') break;
    const opcodeAt = at + LENGTH_BYTES + headerBytes - 4;
    if (view.getInt32(opcodeAt) === Op.ping) count++;
    at = end + trailerBytes;
  }
  input.searchedBytes = at - from;
  return count;
}
