import type { Clock } from '../../io/clock.ts';
import type { Peer, Stream } from '../../io/network.ts';
import { FrameStream, FrameType } from './frames.ts';
import { encodeHello, type Hello, Purpose } from './hello.ts';
import type { PeerIo } from './listener.ts';

const QUERY_EVERY_MS = 500;
/** Each query may cost the peer a handshake, so a hung peer must not collect many. */
const QUICK_QUERIES = 10;
const SLOW_QUERY_EVERY_MS = 2_000;
const QUERIES_OPEN_MAX = 4;
/** A peer that resumes after a pause answers on all its connections within this time. */
const RESUME_MS = 200;

export interface PeerProbeOptions {
  readonly io: PeerIo;
  readonly clock: Clock;
  readonly address: Peer;
  /** The hello of the connection that waits. */
  readonly hello: Hello;
  /** That connection has still delivered nothing. The probe ends when it has. */
  readonly isSilent: () => boolean;
  /** The peer has answered a query but not an earlier one, and the connection is still silent. */
  readonly onReturned: () => void;
}

/**
 * Finds the end of an outage when connections succeed but nothing arrives on them. The peer may
 * be paused, or a proxy on this host may accept them, so only the peer's own answer counts. It gets
 * a query on a new connection twice a second. Returns a function that ends the probe.
 */
export function probePeer(options: PeerProbeOptions): () => void {
  const { clock, isSilent, onReturned } = options;
  const open: (() => void)[] = [];
  let queries = 0;
  let isAnswered = false;
  const stop = (): void => {
    isAnswered = true;
    stopTimer();
    for (const abandon of open.splice(0)) abandon();
  };
  const answered = (earlierQueries: number): void => {
    if (isAnswered) return;
    isAnswered = true;
    stopTimer();
    stopTimer = clock.after(RESUME_MS, () => {
      stop();
      // If the first is answered, the link is only slow, or TCP is about to retransmit.
      if (earlierQueries > 0 && isSilent()) onReturned();
    });
  };
  const next = (): void => {
    if (!isSilent()) {
      stop();
      return;
    }
    if (open.length === QUERIES_OPEN_MAX) open.shift()?.();
    const earlierQueries = queries;
    open.push(query(options, () => answered(earlierQueries)));
    stopTimer = clock.after(++queries < QUICK_QUERIES ? QUERY_EVERY_MS : SLOW_QUERY_EVERY_MS, next);
  };
  let stopTimer = clock.after(QUERY_EVERY_MS, next);
  return stop;
}

/** Any frame is an answer, even a refusal. Without a cluster id, the query has no other effect. */
function query({ io, address, hello }: PeerProbeOptions, onAnswer: () => void): () => void {
  const opened = (stream: Stream): FrameStream => {
    const frames = new FrameStream(stream, io, { onFrame: onAnswer, onClose: () => {} });
    abandon = () => frames.destroy();
    // A dynamic observer's credentials do not permit a member's query.
    const purpose = hello.purpose === Purpose.observing ? Purpose.joining : Purpose.probe;
    const question = { ...hello, purpose, clusterId: null };
    encodeHello(frames.begin(FrameType.hello), question, io.level);
    frames.end();
    return frames;
  };
  let abandon = io.network.connect(address, opened, () => {});
  return () => abandon();
}
