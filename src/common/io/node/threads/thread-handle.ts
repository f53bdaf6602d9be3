import { closeSync } from 'node:fs';
import type { Stream, StreamHandler } from '../../network.ts';
import { realTime } from '../real-time.ts';
import { kernelQueueBytes } from '../sockets/queued-bytes.ts';
import { startThread, type Thread } from '../thread.ts';
import { allocateChannel, type ChannelMemory, ThreadChannel } from './channel.ts';
import { ChannelStream, decodeHeader, Kind } from './channel-stream.ts';
import type { FromIoThread, Handover, ThreadData, TlsFailure, ToIoThread } from './messages.ts';
import { RingReader } from './ring.ts';

/** An I/O thread keeps almost nothing beyond a turn. V8's default lets this grow to 48 MB. */
const YOUNG_GENERATION_MB = 3;
/** Ids stay small integers. One is reused only after a billion other connections. */
const ID_MASK = 0x3fff_ffff;
/** Checks are counted instead of time, so that a pause of the whole process is no hang. */
const HANG_CHECK_MS = 2_000;
const HANG_CHECKS = 10;
const RESOLVED = Promise.resolve();

export interface ThreadHandleEvents {
  onTlsFailure(failure: TlsFailure): void;
  onExit(error: Error | null): void;
}

export interface AcceptedConnection extends Handover {
  readonly remoteAddress: string;
  readonly remotePort: number;
}

/** The main thread's end of one I/O thread. */
export class ThreadHandle {
  readonly channel: ThreadChannel<ChannelStream>;
  private readonly memory: ChannelMemory = allocateChannel();
  private readonly thread: Thread;
  private lastId = 0;
  private hasExited = false;
  private hang: Error | null = null;

  constructor(module: URL, events: ThreadHandleEvents) {
    this.channel = new ThreadChannel(this.memory, 'main', {
      afterTurn: realTime.setImmediate,
      // The server writes all replies of a turn in one callback.
      afterBatch: (task) => void RESOLVED.then(task),
      wakePeer: () => this.send(null),
    });
    const onMessage = (message: unknown): void => {
      if (message === null) this.channel.wake();
      else events.onTlsFailure(message as NonNullable<FromIoThread>);
    };
    const watchdog = this.startWatchdog();
    const onEnd = (error: Error | null): void => {
      realTime.clearInterval(watchdog);
      this.closeStreams();
      events.onExit(this.hang ?? error);
    };
    const data: ThreadData = { memory: this.memory };
    const limits = { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB };
    this.thread = startThread(module, data, { onMessage, onEnd }, limits);
  }

  send(message: ToIoThread): void {
    this.thread.send(message);
  }

  /** Takes over the descriptor. Returns null if the connection was rejected, and is closed. */
  adopt(
    { descriptor, mode, remoteAddress, remotePort }: AcceptedConnection,
    accept: (stream: Stream) => StreamHandler | null,
    onClosed: (stream: ChannelStream) => void,
  ): ChannelStream | null {
    do this.lastId = (this.lastId + 1) & ID_MASK;
    while (this.channel.users.has(this.lastId));
    const stream = new ChannelStream(this.channel, this.lastId, remoteAddress, remotePort);
    stream.queuedBytes = () => kernelQueueBytes(descriptor);
    const handler = this.hasExited ? null : accept(stream);
    if (handler === null) {
      closeSync(descriptor);
      return null;
    }
    stream.sendHeader({ descriptor, mode } satisfies Handover);
    stream.attach(handler, onClosed);
    return stream;
  }

  terminate(): Promise<void> {
    return this.thread.terminate();
  }

  /** Ends a thread that has stopped reading its ring. The server would otherwise look healthy. */
  private startWatchdog(): NodeJS.Timeout {
    let lastAt: number | null = null;
    let checks = 0;
    return realTime.setInterval(() => {
      const { unreadAt } = this.channel;
      checks = unreadAt !== null && unreadAt === lastAt ? checks + 1 : 0;
      lastAt = unreadAt;
      if (checks !== HANG_CHECKS) return;
      this.hang = new Error(`it has hung for ${(HANG_CHECKS * HANG_CHECK_MS) / 1_000} s`);
      void this.terminate();
    }, HANG_CHECK_MS);
  }

  /** Node.js has closed the sockets of the thread, but not those that were on their way to it. */
  private closeStreams(): void {
    this.hasExited = true;
    const headers: Uint8Array[] = [];
    for (const stream of this.channel.users.values()) {
      if (stream.unsentHeader !== null) headers.push(stream.unsentHeader);
      stream.remove();
    }
    new RingReader(this.memory.toIo).read((kind, _id, _value, payload) => {
      if (kind === Kind.header) headers.push(payload.slice());
    });
    for (const header of headers) closeSync(decodeHeader<Handover>(header).descriptor);
  }
}
