import { writeBuffers } from '../../../base/buffer-pool.ts';
import { Writer } from '../../../base/writer.ts';
import type { Clock } from '../../clock.ts';
import type { Stream, StreamHandler } from '../../network.ts';
import type { ChannelStream } from './channel-stream.ts';

/** How long a socket that the server has closed may take to accept what was written before. */
const LINGER_MS = 100;
const SMALL_BYTES = 512;
const SPARE_MAX = 256;

/** TLS keeps every write's buffer to the end of the turn, and most replies are small. */
const spare: Writer[] = [];

/** In an I/O thread, passes bytes and back-pressure between a socket and the main thread. */
export class Relay {
  /** The handler of the socket. */
  readonly socketHandler: StreamHandler;
  private readonly socket: Stream;
  private readonly main: ChannelStream;
  private readonly clock: Pick<Clock, 'after'>;
  /** The copy that the socket is writing. */
  private writing: Writer | null = null;
  private hasInput = false;
  private cancelLinger: (() => void) | null = null;

  constructor(socket: Stream, main: ChannelStream, clock: Pick<Clock, 'after'>) {
    this.socket = socket;
    this.main = main;
    this.clock = clock;
    this.socketHandler = {
      onData: (bytes) => this.toMain(bytes),
      onDrain: () => this.socketDrained(),
      onEnd: () => main.end(),
      onClose: () => {
        this.cancelLinger?.();
        main.destroy();
      },
    };
    main.attach({
      onData: (bytes) => this.toSocket(bytes),
      onDrain: () => socket.resume(),
      onEnd: () => socket.end(),
      onClose: () => this.close(),
    });
  }

  private toMain(bytes: Uint8Array): void {
    const { socket, main } = this;
    if (!this.hasInput && socket.credentials !== undefined) main.sendHeader(socket.credentials);
    this.hasInput = true;
    if (main.write(bytes)) return;
    main.copyUnsent();
    socket.pause();
  }

  private toSocket(bytes: Uint8Array): void {
    const { length } = bytes;
    const copy =
      length > SMALL_BYTES ? writeBuffers.take(length) : (spare.pop() ?? new Writer(SMALL_BYTES));
    copy.raw(bytes);
    if (this.socket.write(copy.lend())) release(copy);
    else {
      this.writing = copy;
      this.main.pause();
    }
  }

  private socketDrained(): void {
    if (this.writing !== null) release(this.writing);
    this.writing = null;
    if (this.cancelLinger === null) this.main.resume();
    else this.socket.destroy();
  }

  /** The server was told that its writes are gone, so they must reach a client that reads. */
  private close(): void {
    const { socket } = this;
    const rest = this.main.takeHeld();
    const isSent = rest.length > 0 ? socket.write(rest) : this.writing === null;
    if (isSent) socket.destroy();
    else this.cancelLinger = this.clock.after(LINGER_MS, () => socket.destroy());
  }
}

function release(copy: Writer): void {
  copy.clear();
  if (copy.bytes.length !== SMALL_BYTES) writeBuffers.release(copy);
  else if (spare.length < SPARE_MAX) spare.push(copy);
}
