import type { Reader } from '../../../common/base/reader.ts';
import type { Clock } from '../../../common/io/clock.ts';
import type { Peer } from '../../../common/io/network.ts';
import { dial } from './dial.ts';
import { type FrameHandler, type FrameStream, FrameType } from './frames.ts';
import type { Hello } from './hello.ts';
import type { PeerIo } from './listener.ts';
import type { ReplyTraits } from './purposes.ts';

/** A server answers an operator by then, because the command waits for five seconds. */
export const OPERATOR_ANSWER_MS_MAX = 4_500;
/** For all steps of a question with a `timeoutMs` together. */
const OPERATOR_QUESTION_MS_MAX = 4_000;

/** A request that consists of a hello and is answered with one frame. */
export interface RpcRequest<T> extends ReplyTraits {
  readonly hello: Hello;
  /** Decodes the reply. A `DecodeError` makes the peer count as silent. */
  readonly decode: (payload: Reader) => T;
  /**
   * If set, the question counts as silent after the normal limit, so that a hung peer delays no
   * decision for longer. A reply that arrives within a raised limit is passed here.
   */
  readonly onLateReply?: (reply: T) => void;
  /** Reports the beginning and the end of a TLS or SASL handshake, whatever its outcome. */
  readonly onHandshake?: (isRunning: boolean) => void;
  /** Sends a frame right after the hello. */
  readonly request?: (frames: FrameStream) => void;
  /** Sends what does not fit in the hello, once the peer has sent `welcome`. */
  readonly onWelcome?: (frames: FrameStream) => void;
}

export type RpcResult<T> =
  | { readonly kind: 'reply'; readonly reply: T }
  | { readonly kind: 'refused'; readonly reason: string }
  /** No connection, or no valid reply in time. `isUnanswered`: not even a refusal has come. */
  | { readonly kind: 'silent'; readonly isUnanswered?: boolean };

/** Asks servers one question per connection. */
export class PeerRpcClient {
  private readonly io: PeerIo;
  private readonly clock: Clock;
  private readonly inFlight = new Set<() => void>();

  constructor(io: PeerIo, clock: Clock) {
    this.io = io;
    this.clock = clock;
  }

  /**
   * Never rejects. The limit applies to each step, because a secure connection to a far peer takes
   * up to nine round trips, while a dead or hung peer should cost the limit only once.
   */
  ask<T>(address: Peer, question: RpcRequest<T>): Promise<RpcResult<T>> {
    const { hello, replyType, decode, timeoutMs, limit = 'question', isLong = false } = question;
    const { onWelcome, request, onLateReply } = question;
    const { timeouts, nowMs } = this.io;
    const steps = new StepTimer(this.clock, nowMs);
    const limitMs = timeoutMs ?? timeouts.limitMs(limit, address);
    const { normalMs } = timeouts.configured[limit];
    return new Promise((resolve) => {
      let isOverdue = false;
      const overdue = (): void => {
        isOverdue = true;
        resolve({ kind: 'silent', isUnanswered: true });
      };
      const cancelOverdue =
        onLateReply !== undefined && limitMs > normalMs ? steps.after(normalMs, overdue) : null;
      let isInHandshake = false;
      const noteHandshake = (isRunning: boolean): void => {
        if (isRunning !== isInHandshake) question.onHandshake?.(isRunning);
        isInHandshake = isRunning;
      };
      const finish = (isUnanswered = false): void => {
        if (!this.inFlight.delete(finish)) return;
        noteHandshake(false);
        cancelTimeout();
        cancelOverdue?.();
        cancelDeadline?.();
        close();
        resolve({ kind: 'silent', ...(isUnanswered && { isUnanswered }) });
      };
      const onFrame = (type: number, payload: Reader): void => {
        timeouts.waited(limit, address, steps.longestMs);
        if (type === replyType && isOverdue) onLateReply?.(decode(payload));
        else if (type === replyType) resolve({ kind: 'reply', reply: decode(payload) });
        if (type === FrameType.refused)
          resolve({ kind: 'refused', reason: payload.ustring() ?? '' });
        finish();
      };
      const cancelTimeout = steps.after(limitMs, () => {
        if (timeoutMs === undefined) timeouts.timedOut(limit, address, limitMs);
        finish(true);
      });
      const cancelDeadline =
        timeoutMs === undefined
          ? null
          : this.clock.after(OPERATOR_QUESTION_MS_MAX, () => finish(true));
      const handler = (frames: FrameStream): FrameHandler => {
        steps.next();
        noteHandshake(false);
        // The hello is written when this callback returns.
        if (request) this.clock.afterTurn(() => this.inFlight.has(finish) && request(frames));
        return {
          onFrame: (type, payload) =>
            type === FrameType.welcome && onWelcome ? onWelcome(frames) : onFrame(type, payload),
          onClose: () => finish(),
        };
      };
      const close = dial(this.io, this.clock, address, hello, handler, finish, {
        isTrusted: isLong,
        onHandshake: () => {
          steps.next();
          noteHandshake(true);
        },
      });
      this.inFlight.add(finish);
    });
  }

  /** Ends the questions in flight as silent. */
  stop(): void {
    for (const finish of this.inFlight) finish();
  }
}

/** Times an exchange whose limits apply to each of its steps. */
export class StepTimer {
  private readonly clock: Clock;
  private readonly nowMs: () => number;
  private begunAtMs: number;
  private longestEndedMs = 0;

  constructor(clock: Clock, nowMs: () => number) {
    this.clock = clock;
    this.nowMs = nowMs;
    this.begunAtMs = nowMs();
  }

  /** Includes the current step. */
  get longestMs(): number {
    return Math.max(this.longestEndedMs, this.nowMs() - this.begunAtMs);
  }

  next(): void {
    this.longestEndedMs = this.longestMs;
    this.begunAtMs = this.nowMs();
  }

  /** Calls `expired` once a step has taken `limitMs`, unless the returned function is called. */
  after(limitMs: number, expired: () => void): () => void {
    let timedFromMs = this.begunAtMs;
    const check = (): void => {
      const leftMs = this.begunAtMs + limitMs - this.nowMs();
      if (timedFromMs === this.begunAtMs || leftMs <= 0) expired();
      else cancel = this.clock.after(leftMs, check);
      timedFromMs = this.begunAtMs;
    };
    let cancel = this.clock.after(limitMs, check);
    return () => cancel();
  }
}
