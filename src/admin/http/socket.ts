import { Duplex } from 'node:stream';
import type { Stream, StreamHandler } from '../../io/network.ts';

/** How long a caller that has closed its output waits for a response. It may be gone. */
const HALF_CLOSED_MS_MAX = 1_000;

/** Presents a `Stream` to `node:http`, so that HTTPS shares the TLS code of the client port. */
export class HttpSocket extends Duplex implements StreamHandler {
  readonly stream: Stream;
  /** Only output restarts it, so a request that trickles in times out too. */
  private readonly timer: NodeJS.Timeout | undefined;
  private readonly aborter = new AbortController();
  private slowTasks = 0;
  private onWritten: (() => void) | null = null;

  constructor(stream: Stream, idleTimeoutMs: number) {
    super();
    this.stream = stream;
    // Each pipelined request adds listeners, and their number is limited.
    this.setMaxListeners(0);
    if (idleTimeoutMs > 0) this.timer = setTimeout(() => this.onIdle(), idleTimeoutMs).unref();
  }

  /** Aborted when the connection closes. */
  get signal(): AbortSignal {
    return this.aborter.signal;
  }

  /** Suspends the idle timeout while the caller waits for the server. */
  keepOpenDuring<T>(task: Promise<T>): Promise<T> {
    this.slowTasks++;
    return task.finally(() => {
      this.slowTasks--;
      if (!this.destroyed) this.timer?.refresh();
    });
  }

  private onIdle(): void {
    if (this.slowTasks > 0) this.timer?.refresh();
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

  /** A probe still gets its response. Tasks and streams stop, as for a caller that has left. */
  onEnd(): void {
    this.push(null);
    this.aborter.abort();
    setTimeout(() => this.stream.end(), this.slowTasks > 0 ? 0 : HALF_CLOSED_MS_MAX).unref();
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
    if (bytes.length === 0 || this.stream.write(bytes)) done();
    else this.onWritten = done;
  }

  override _final(done: () => void): void {
    this.stream.end();
    done();
  }

  override _destroy(_error: Error | null, done: () => void): void {
    clearTimeout(this.timer);
    this.aborter.abort();
    this.stream.destroy();
    done();
  }
}
