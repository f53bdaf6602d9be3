import { setMaxListeners } from 'node:events';
import type { ServerResponse } from 'node:http';
import { Duplex } from 'node:stream';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import type { Stream } from '../../../common/io/network.ts';
import type { RefusalLog } from '../../refusals/log.ts';
import type { RefusalCode } from '../../refusals/reasons.ts';
import type { HttpError } from './errors.ts';
import type { HttpConnection } from './host.ts';

/** Every response begins with these bytes, so they can be sent before its status is known. */
const RESPONSE_START = Buffer.from('HTTP/1.1 ');
/** Completes `RESPONSE_START` to an interim response, which HTTP/1.1 callers must skip. */
const INTERIM_END = Buffer.from('100 Continue\r\n\r\n');
/** A response of this type is written in whole lines of JSON, which may begin with spaces. */
export const JSON_LINES_TYPE = 'application/x-ndjson';
/** How long a request may make no progress if its caller cannot be probed. */
const STALL_MS = 30_000;
/** A faster response to a read leaves in one piece. */
const PROBE_FROM_MS = 100;
/** The pause after each byte of `RESPONSE_START`. A reset takes a round trip to arrive. */
const PROBE_PAUSES_MS = [1, 20, 100, 400, 1_500, 3_000, 5_000, 10_000, 10_000];
/** Enough for a reset to cross a local network. */
const PROBES_BEFORE_WRITE = 3;
/** With these the server turns a caller away. Other errors are the results of operations. */
const REFUSING_STATUSES = [401, 403, 413, 429, 431, 503];

/** Presents a `Stream` to `node:http`, so that HTTPS shares the TLS code of the client port. */
export class HttpSocket extends Duplex implements HttpConnection {
  readonly stream: Stream;
  /** The unfinished responses, oldest first. Only the request of the first one runs. */
  readonly responses: ServerResponse[] = [];
  /** Output and complete headers restart it, so a request that trickles in times out too. */
  private readonly timer: NodeJS.Timeout | undefined;
  private readonly refusalLog: RefusalLog;
  private readonly aborter = new AbortController();
  private isInputEnded = false;
  /** When the running request has called `detectDeparture`, if it has. */
  private detectsSinceMs: number | null = null;
  private probeTimer: NodeJS.Timeout | undefined;
  /** How much of the next response has been sent as probes. */
  private probedBytes = 0;
  /** The probes in the body of the current response. */
  private probedSpaces = 0;
  private hasProgressed = false;
  private onWritten: (() => void) | null = null;

  constructor(stream: Stream, idleTimeoutMs: number, refusalLog: RefusalLog) {
    super();
    this.refusalLog = refusalLog;
    this.stream = stream;
    // Each waiting request adds listeners, and their number is limited.
    setMaxListeners(0, this, this.signal);
    if (idleTimeoutMs > 0) this.timer = setTimeout(() => this.onIdle(), idleTimeoutMs).unref();
  }

  /** Aborted when the caller has left. */
  get signal(): AbortSignal {
    return this.aborter.signal;
  }

  get isWorking(): boolean {
    const [response] = this.responses;
    if (response === undefined || response.writableEnded || this.onWritten !== null) return false;
    // An event stream never ends, and its caller resumes it.
    if (isEventStream(response)) return false;
    return response.req.complete || response.req.readableLength > 0;
  }

  /** Pipelined requests run one at a time, so that each sees the writes before it. */
  enqueue(response: ServerResponse, run: () => void): void {
    const previous = this.responses.at(-1);
    const start = (): void => {
      if (!this.writable) return;
      this.timer?.refresh();
      run();
    };
    this.responses.push(response);
    response.once('close', () => {
      this.responses.shift();
      this.detectsSinceMs = null;
      this.probedSpaces = 0;
      this.hasProgressed = false;
      clearTimeout(this.probeTimer);
    });
    if (previous === undefined) start();
    else previous.once('close', start);
  }

  /** For a request that must stop if its caller leaves. Returns `signal`. */
  detectDeparture(): AbortSignal {
    this.detectsSinceMs = performance.now();
    if (this.isInputEnded) this.probeAfter(PROBE_FROM_MS);
    return this.signal;
  }

  /** Logs the error of a response, if it is a refusal. Its message may quote the request. */
  noteError(
    { status, code }: HttpError,
    isRefusal: boolean = REFUSING_STATUSES.includes(status),
  ): void {
    if (isRefusal)
      this.refusalLog.note('http-refused', this.stream.remoteAddress, { status, reason: code });
  }

  /** Closes the connection, and logs why. */
  closeFor(code: RefusalCode): void {
    if (!this.destroyed) this.refusalLog.note(code, this.stream.remoteAddress);
    this.destroy();
  }

  /** A step of the running request has finished. */
  recordProgress(): void {
    this.hasProgressed = true;
  }

  /** A request can wait in the kernel of a busy or stopped server until its caller has given up. */
  async hasCallerLeft(): Promise<boolean> {
    await pollSockets();
    if (this.isInputEnded) {
      for (let i = 0; i < PROBES_BEFORE_WRITE && !this.signal.aborted; i++) {
        if (i > 0) await sleep(PROBE_PAUSES_MS[i - 1]);
        if (this.probedBytes <= i) this.probe();
      }
      await pollSockets();
    }
    return this.signal.aborted;
  }

  /**
   * A caller that has left and one that has only closed its output look the same, until they are
   * sent something: the first resets the connection, which fails the next write.
   */
  private probe(): void {
    const [response] = this.responses;
    if (!this.writable || response === undefined || response.writableEnded) return;
    if (!response.headersSent) this.probeBefore(response);
    // The other bodies are written without long pauses, so they need no probes.
    else if (response.getHeader('content-type') === JSON_LINES_TYPE) {
      this.probeAfter(PROBE_PAUSES_MS[this.probedSpaces++ % PROBE_PAUSES_MS.length] as number);
      response.write(' ');
    }
  }

  private probeBefore({ req }: ServerResponse): void {
    const pauseMs = PROBE_PAUSES_MS[this.probedBytes];
    if (pauseMs !== undefined) {
      this.probeAfter(pauseMs);
      this.stream.write(RESPONSE_START.subarray(this.probedBytes, ++this.probedBytes));
    } else if (req.httpVersion === '1.1') {
      this.probedBytes = 0;
      this.probeAfter(0);
      this.stream.write(INTERIM_END);
    } else if (this.hasProgressed) {
      // HTTP/1.0 has no interim responses, so from here on the caller could leave unnoticed.
      this.hasProgressed = false;
      this.probeAfter(STALL_MS);
    } else this.aborter.abort();
  }

  private probeAfter(delayMs: number): void {
    clearTimeout(this.probeTimer);
    this.probeTimer = setTimeout(() => this.probe(), Math.max(delayMs, 0)).unref();
  }

  /** Callers resend a request whose connection closes without a response, even a write. */
  private onIdle(): void {
    if (this.isWorking) this.timer?.refresh();
    else if (this.responses.length > 0) this.closeFor('http-stalled');
    else this.destroy();
  }

  onData(bytes: Uint8Array): void {
    if (!this.push(bytes)) this.stream.pause();
  }

  onDrain(): void {
    const { onWritten } = this;
    this.onWritten = null;
    onWritten?.();
  }

  /** Node.js closes the connection after the last response. */
  onEnd(): void {
    const [response] = this.responses;
    this.isInputEnded = true;
    // An event stream has no last byte that its caller could be waiting for.
    if (response && isEventStream(response) && !response.writableEnded) this.aborter.abort();
    else if (this.detectsSinceMs !== null)
      this.probeAfter(this.detectsSinceMs + PROBE_FROM_MS - performance.now());
    this.push(null);
  }

  onClose(): void {
    this.destroy();
  }

  /** Part of `net.Socket`, which HTTP libraries call. */
  destroySoon(): void {
    this.end();
  }

  override _read(): void {
    this.stream.resume();
  }

  override _write(bytes: Buffer, _encoding: string, done: () => void): void {
    this.timer?.refresh();
    const rest = this.probedBytes === 0 ? bytes : bytes.subarray(this.probedBytes);
    this.probedBytes -= bytes.length - rest.length;
    if (rest.length === 0 || this.stream.write(rest)) done();
    else this.onWritten = done;
  }

  override _final(done: () => void): void {
    this.stream.end();
    done();
  }

  override _destroy(_error: Error | null, done: () => void): void {
    clearTimeout(this.timer);
    clearTimeout(this.probeTimer);
    this.aborter.abort();
    this.stream.destroy();
    done();
  }
}

function isEventStream(response: ServerResponse): boolean {
  return response.getHeader('content-type') === 'text/event-stream';
}

/** The event loop reads and closes sockets between two rounds of `setImmediate`. */
async function pollSockets(): Promise<void> {
  await setImmediate();
  await setImmediate();
}
