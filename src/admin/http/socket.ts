import { Duplex } from 'node:stream';
import type { Stream, StreamHandler } from '../../io/network.ts';

/** Presents a `Stream` to `node:http`, so that HTTPS shares the TLS code of the client port. */
export class HttpSocket extends Duplex implements StreamHandler {
  readonly stream: Stream;
  /** Only output restarts it, so a request that trickles in times out too. */
  private readonly timer: NodeJS.Timeout | undefined;
  private onWritten: (() => void) | null = null;

  constructor(stream: Stream, idleTimeoutMs: number) {
    super();
    this.stream = stream;
    if (idleTimeoutMs > 0) this.timer = setTimeout(() => this.destroy(), idleTimeoutMs).unref();
  }

  onData(bytes: Uint8Array): void {
    if (!this.push(bytes)) this.stream.pause();
  }

  onDrain(): void {
    const { onWritten } = this;
    this.onWritten = null;
    onWritten?.();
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
    this.stream.destroy();
    done();
  }
}
