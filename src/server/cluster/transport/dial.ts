import { systemCodesOf } from '../../../common/base/error-of.ts';
import type { Clock } from '../../../common/io/clock.ts';
import type { Peer, Stream } from '../../../common/io/network.ts';
import { failedCredential, refusedCredential } from './auth-failure-tracker.ts';
import { EncryptedStream } from './encrypted-stream.ts';
import { type FrameHandler, FrameStream, FrameType } from './frames.ts';
import { encodeHello, type Hello } from './hello.ts';
import type { PeerIo } from './listener.ts';
import { PROBE_EVERY_MS, probeNetwork } from './outage.ts';
import type { Attempt } from './peer-probe.ts';
import { joinRefusalIn } from './refusals.ts';
import { isRunningAt } from './running-check.ts';

/** Without an answer from the peer's host, these say nothing about whether the peer runs. */
const UNANSWERED = ['ETIMEDOUT', 'EHOSTUNREACH', 'EHOSTDOWN', 'ENETDOWN'];

type Phase = 'connect' | 'handshake';

export interface DialOptions {
  /** An untrusted peer may send only short frames. */
  readonly isTrusted?: boolean;
  /** Waits for the TCP connection no longer than the normal limit, even if that is raised. */
  readonly isBrief?: boolean;
  /** If the network drops the connection request, repeats it as soon as the network returns. */
  readonly isEager?: boolean;
  /** The TCP connection is up, and a TLS or SASL handshake begins. */
  readonly onHandshake?: () => void;
}

/**
 * Opens one connection to a peer, for one purpose. Either `handler` gets the connection and its
 * close event, or `failed` is called, with false if the address has refused the connection or does
 * not resolve. The returned function closes it.
 */
export function dial(
  io: PeerIo,
  clock: Clock,
  address: Peer,
  hello: Hello,
  handler: (frames: FrameStream) => FrameHandler,
  failed: (isUnanswered: boolean) => void,
  { isTrusted = true, isBrief = false, isEager = false, onHandshake }: DialOptions = {},
): () => void {
  const attempt = { io, clock, address, hello };
  let frames: FrameStream | null = null;
  let phase: Phase = 'connect';
  /** TLS and SASL each begin one. */
  let handshakes = 0;
  let sinceMs = io.nowMs();
  const wait = (): (() => void) => {
    const limitMs = phaseLimitMs(attempt, phase, isBrief);
    return clock.after(limitMs, () => {
      io.timeouts.timedOut(phase, address, limitMs);
      abandon();
      fail();
    });
  };
  const stopTimers = (): void => {
    stopWaiting();
    stopProbe();
  };
  const endPhase = (): void => {
    stopTimers();
    io.timeouts.waited(phase, address, io.nowMs() - sinceMs);
    sinceMs = io.nowMs();
  };
  const open = (stream: Stream): FrameStream => {
    endPhase();
    const opened = new FrameStream(stream, io, { onFrame: () => {}, onClose: () => {} });
    frames = opened;
    if (isTrusted) opened.trust();
    opened.handler = handler(opened);
    noteFirstAnswer(attempt, opened, handshakes > 0);
    encodeHello(opened.begin(FrameType.hello), hello);
    opened.end();
    return opened;
  };
  const fail = (error?: Error): void => {
    stopTimers();
    noteFailure(attempt, handshakes, error);
    failed(error === undefined || isUnanswered(error));
  };
  const reached = (): void => {
    endPhase();
    phase = 'handshake';
    handshakes++;
    stopWaiting = wait();
    onHandshake?.();
  };
  const probe = (): void => {
    stopProbe = probeNetwork(io, clock, address, () => {
      abandon();
      abandon = io.network.connect(address, open, fail, reached);
    });
  };
  let abandon = io.network.connect(address, open, fail, reached);
  let stopWaiting = wait();
  let stopProbe = isEager ? clock.after(PROBE_EVERY_MS, probe) : (): void => {};
  return () => {
    stopTimers();
    if (frames === null) abandon();
    else frames.destroy();
  };
}

function isUnanswered(error: Error): boolean {
  // A host without IPv6 has no route to a name's IPv6 address, whatever the peer does.
  const routed = systemCodesOf(error).filter((code) => code !== 'ENETUNREACH');
  return routed.length === 0 || routed.some((code) => UNANSWERED.includes(code));
}

function phaseLimitMs({ io, address }: Attempt, phase: Phase, isBrief: boolean): number {
  const isNormal = isBrief && phase === 'connect';
  return isNormal ? io.timeouts.configured[phase].normalMs : io.timeouts.limitMs(phase, address);
}

function noteUnanswered({ io, clock, address, hello }: Attempt): void {
  io.authFailures?.noteUnanswered(address, () => isRunningAt(io, clock, address, hello));
}

/** Without an `error`, the attempt has timed out. */
function noteFailure(attempt: Attempt, handshakes: number, error: Error | undefined): void {
  // If the peer closes the connection between the two handshakes, see `noteFirstAnswer`.
  const otherwise = handshakes > 1 ? 'certificate' : null;
  const isInHandshake = error !== undefined && handshakes > 0;
  const credential = isInHandshake ? (failedCredential(error) ?? otherwise) : null;
  // A SASL login may wait for a hung KDC. TLS times out only on a slow link or CPU, and the check
  // would add to that load.
  const isSlowTls = error === undefined && handshakes === 1 && attempt.io.dialsTls === true;
  if (credential === null && handshakes > 0 && !isSlowTls) noteUnanswered(attempt);
  else attempt.io.authFailures?.note(attempt.address, credential);
}

/** Records whether the peer accepts this server's credentials, and then steps out of the way. */
function noteFirstAnswer(attempt: Attempt, frames: FrameStream, isSecure: boolean): void {
  const { io, address } = attempt;
  const { authFailures } = io;
  if (authFailures === undefined) return;
  const { handler, stream } = frames;
  // Only SASL gives a dialled stream credentials, and a login follows the certificate's check.
  const endsWithTls = isSecure && stream.credentials === undefined;
  const openedMs = io.nowMs();
  frames.handler = {
    onFrame: (type, payload) => {
      const { at } = payload;
      const reason = type === FrameType.refused ? payload.ustring() : null;
      payload.at = at;
      authFailures.note(address, refusedCredential(reason ?? ''));
      const refusal = reason === null ? null : joinRefusalIn(reason);
      if (refusal !== null) io.refusedBy?.note(attempt.hello.toServerId, refusal);
      frames.handler = handler;
      handler.onFrame(type, payload);
    },
    onClose: () => {
      // A listener checks the caller's certificate after the handshake, and closes the connection
      // without a word. It does the same, but later, if a slow link delays the hello.
      const isPrompt = io.nowMs() - openedMs < io.timeouts.configured.hello.normalMs / 2;
      if (stream instanceof EncryptedStream && stream.isKeyRejected)
        authFailures.note(address, 'cluster-key');
      else if (!frames.isDestroyed && isPrompt && !endsWithTls) noteUnanswered(attempt);
      else if (!frames.isDestroyed) authFailures.note(address, isPrompt ? 'certificate' : null);
      handler.onClose();
    },
  };
}
