import type { Clock } from '../../../common/io/clock.ts';
import type { Peer, Stream, StreamHandler } from '../../../common/io/network.ts';
import { EMPTY_CLIENT_HELLO } from '../../../common/io/tls-probe.ts';
import { FrameStream, FrameType } from './frames.ts';
import { encodeHello, type Hello, Purpose } from './hello.ts';
import type { PeerIo } from './listener.ts';

const QUERY_EVERY_MS = 500;
/** Each query costs the peer a connection, so a hung peer must not collect many. */
const QUICK_QUERIES = 10;
const SLOW_QUERY_EVERY_MS = 2_000;
const QUERIES_OPEN_MAX = 4;
/** A peer that resumes after a pause answers on all its connections within this time. */
const RESUME_MS = 200;
/** A timer that is later than this shows that this process has not run. */
const STALL_MS = 200;

/** One outgoing connection, or the attempt to open it. */
export interface Attempt {
  readonly io: PeerIo;
  readonly clock: Clock;
  readonly address: Peer;
  readonly hello: Hello;
}

export interface PeerProbeOptions extends Attempt {
  /** The connection has still delivered nothing. The probe ends when it has. */
  readonly isSilent: () => boolean;
  /** The peer has answered a query but not an earlier one, and the connection is still silent. */
  readonly onReturned: () => void;
}

interface Query {
  isAnswered: boolean;
  abandon: () => void;
}

/**
 * Finds the end of an outage when connections succeed but nothing arrives on them. The peer may
 * be paused, or a proxy on this host may accept them, so only the peer's own answer counts. It gets
 * a query on a new connection twice a second. Returns a function that ends the probe.
 */
export function probePeer(options: PeerProbeOptions): () => void {
  const { io, clock, isSilent, onReturned } = options;
  const open: Query[] = [];
  let queries = 0;
  let isEnding = false;
  const stop = (): void => {
    isEnding = true;
    stopTimer();
    for (const { abandon } of open.splice(0)) abandon();
  };
  const answered = (): void => {
    if (isEnding) return;
    isEnding = true;
    stopTimer();
    stopTimer = clock.after(RESUME_MS, () => {
      const wasOutage = hasOvertakenQuery(open);
      stop();
      if (wasOutage && isSilent()) onReturned();
    });
  };
  const next = (dueMs: number): void => {
    if (!isSilent()) {
      stop();
      return;
    }
    // After a local stall the answer may wait unread, and a query would use scarce CPU time.
    if (io.nowMs() - dueMs <= STALL_MS) {
      if (open.length === QUERIES_OPEN_MAX) open.shift()?.abandon();
      open.push(sendQuery(options, answered));
      queries++;
    }
    stopTimer = schedule();
  };
  const schedule = (): (() => void) => {
    const delayMs = queries < QUICK_QUERIES ? QUERY_EVERY_MS : SLOW_QUERY_EVERY_MS;
    const dueMs = io.nowMs() + delayMs;
    return clock.after(delayMs, () => next(dueMs));
  };
  let stopTimer = schedule();
  return stop;
}

/** A slow or paused peer answers in order. Only lost packets let a later query overtake. */
function hasOvertakenQuery(queries: readonly Query[]): boolean {
  return queries.some((query, i) => !query.isAnswered && queries[i + 1]?.isAnswered === true);
}

/**
 * A query avoids the TLS handshake. On a server that is short of CPU time, those handshakes would
 * delay the connection that waits, and so cause further queries.
 */
function sendQuery({ io, address, hello }: PeerProbeOptions, onAnswer: () => void): Query {
  const belowTls = io.dialsTls === true ? io.plainNetwork : undefined;
  const answered = (): void => {
    query.isAnswered = true;
    onAnswer();
  };
  const opened = (stream: Stream): StreamHandler => {
    if (belowTls !== undefined) {
      query.abandon = () => stream.destroy();
      stream.write(EMPTY_CLIENT_HELLO);
      return { onData: answered, onDrain: () => {}, onClose: () => {} };
    }
    // Any frame is an answer, even a refusal. Without a cluster id, the hello has no other effect.
    const frames = new FrameStream(stream, io, { onFrame: answered, onClose: () => {} });
    query.abandon = () => frames.destroy();
    // A dynamic observer's credentials do not permit a member's query.
    const purpose = hello.purpose === Purpose.observing ? Purpose.joining : Purpose.probe;
    encodeHello(frames.begin(FrameType.hello), { ...hello, purpose, clusterId: null });
    frames.end();
    return frames;
  };
  const query: Query = {
    isAnswered: false,
    abandon: (belowTls ?? io.network).connect(address, opened, () => {}),
  };
  return query;
}
