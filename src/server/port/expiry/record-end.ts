import { addressText } from '../../../common/base/format.ts';
import type { Stream } from '../../../common/io/network.ts';
import type { RefusalCode } from '../../refusals/reasons.ts';
import type { Caller } from '../caller.ts';
import { elapsedMs } from '../dispatch/pending.ts';
import type { ConnectionWait } from '../input/waits.ts';
import { type Closer, describeEnd, END_REASONS } from './connection-end.ts';

/** A gap in a client's input that was longer than its session timeout. */
export interface Silence {
  readonly lengthMs: number;
  readonly endedAtMs: number;
}

interface EndingConnection extends Caller {
  readonly stream: Stream;
  readonly lastSilence: Silence | null;
}

/** Tells the expiry log how a connection ends. Call it before its pending requests are dropped. */
export function recordEnd(
  { attachment, context, stream, pending, lastSilence }: EndingConnection,
  input: { readonly receivedMs: number; readonly wait: ConnectionWait | null },
  closer: Closer,
  code: RefusalCode | undefined,
): void {
  if (attachment === null) return;
  const { expiryLog, replica } = context;
  const nowMs = replica.clock.monotonicMs();
  const { awaitsLogSinceUs } = pending;
  // A grant after the silence shows that the session has survived it.
  const wokeTooLate = lastSilence !== null && !attachment.covers(lastSilence.endedAtMs);
  const end = describeEnd({
    closer,
    reason: code && END_REASONS[code],
    timeoutMs: attachment.timeoutMs,
    silentMs: nowMs - input.receivedMs,
    endedSilenceMs: wokeTooLate ? lastSilence.lengthMs : 0,
    wait: input.wait,
    unconfirmedMs: nowMs - attachment.confirmedUntilMs,
    logWaitMs: awaitsLogSinceUs === null ? 0 : elapsedMs(nowMs, awaitsLogSinceUs),
    serverPauseMs: expiryLog.recentPauseMs(nowMs),
    hasLeader: context.isolation() === null,
  });
  const from = addressText({ host: stream.remoteAddress, port: stream.remotePort });
  expiryLog.connectionEnded(attachment, from, end);
}
