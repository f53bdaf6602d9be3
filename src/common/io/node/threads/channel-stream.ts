import { writeBuffers } from '../../../base/buffer-pool.ts';
import { partOf } from '../../../base/bytes.ts';
import type { Writer } from '../../../base/writer.ts';
import type { PeerCredentials, Stream, StreamHandler } from '../../network.ts';
import { type ChannelUser, NO_BYTES, type ThreadChannel } from './channel.ts';
import { PAYLOAD_BYTES_MAX } from './ring.ts';

/** The kinds of records. The README describes the protocol. */
export const Kind = { header: 1, data: 2, credit: 3, end: 4, close: 5 } as const;

/** Bytes of one stream that may be sent and not yet delivered. */
export const WINDOW_BYTES = 131_072;
/** The window of all streams while the receiver holds more than HELD_BYTES_MAX in total. */
export const SMALL_WINDOW_BYTES = 16_384;
export const HELD_BYTES_MAX = 2_097_152;
/** Below the small window, so that a sender that has stopped always gets credit. */
const CREDIT_BYTES_MIN = SMALL_WINDOW_BYTES / 2;
/** A socket reports the end of its input after the turn that answers its last bytes. */
const TURNS_BEFORE_END = 3;

/** Held input is delivered from here, because the handler may destroy the stream and its buffer. */
const delivery = new Uint8Array(PAYLOAD_BYTES_MAX);

export function decodeHeader<Header>(payload: Uint8Array): Header {
  return JSON.parse(Buffer.from(payload).toString());
}

type Step = 'no' | 'due' | 'done';

/**
 * One end of a connection's stream between the main thread and an I/O thread. Records that wait for
 * room in the ring are fields of their stream, so no queue of records can grow.
 */
export class ChannelStream implements Stream, ChannelUser {
  readonly remoteAddress: string;
  readonly remotePort: number;
  credentials: PeerCredentials | undefined = undefined;
  /** On the main thread: asks the kernel about the I/O thread's socket. */
  declare queuedBytes?: () => number;
  isDue = false;
  unsentHeader: Uint8Array | null = null;
  private readonly channel: ThreadChannel<ChannelStream>;
  private readonly id: number;
  private handler: StreamHandler | null = null;
  private onRemoved: ((stream: ChannelStream) => void) | undefined;
  /** The caller's own buffers, which it keeps until `onDrain`. */
  private unsent: Uint8Array[] | null = null;
  private uncreditedBytes = 0;
  private ending: Step = 'no';
  private closing: Step = 'no';
  private isPaused = false;
  /** Input that arrived while the stream was paused. */
  private held: Writer | null = null;
  /** Delivered input for which the sender has no credit yet. */
  private deliveredBytes = 0;
  private peerEnding: Step = 'no';
  private turnsBeforeEnd = TURNS_BEFORE_END;

  constructor(
    channel: ThreadChannel<ChannelStream>,
    id: number,
    remoteAddress = '',
    remotePort = 0,
  ) {
    this.channel = channel;
    this.id = id;
    this.remoteAddress = remoteAddress;
    this.remotePort = remotePort;
  }

  get hasUnsent(): boolean {
    return this.unsent !== null;
  }

  /** Nothing is sent or received before this. */
  attach(handler: StreamHandler, onRemoved?: (stream: ChannelStream) => void): void {
    this.handler = handler;
    this.onRemoved = onRemoved;
    this.channel.users.set(this.id, this);
    this.channel.defer(this);
  }

  /**
   * Sends `header` ahead of all data: the descriptor one way, and the credentials the other. False
   * if it is too long for a record.
   */
  sendHeader(header: object): boolean {
    const bytes = Buffer.from(JSON.stringify(header));
    if (bytes.length > PAYLOAD_BYTES_MAX) return false;
    this.unsentHeader = bytes;
    this.channel.defer(this);
    return true;
  }

  write(bytes: Uint8Array): boolean {
    if (this.ending !== 'no' || this.closing !== 'no') return true;
    const isNext = this.unsent === null && this.unsentHeader === null && this.handler !== null;
    const rest = isNext ? this.sendData(bytes) : bytes;
    if (rest === null) return true;
    this.unsent ??= [];
    this.unsent.push(rest);
    return false;
  }

  writev(parts: readonly Uint8Array[]): boolean {
    for (const part of parts) this.write(part);
    return this.unsent === null;
  }

  /** Frees the buffer of the last `write`, which returned false, ahead of `onDrain`. */
  copyUnsent(): void {
    const last = this.unsent?.pop();
    if (last !== undefined) this.unsent?.push(new Uint8Array(last));
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
    if (this.held !== null || this.peerEnding === 'due') this.channel.defer(this);
  }

  end(): void {
    if (this.ending !== 'no') return;
    this.ending = 'due';
    this.channel.defer(this);
  }

  destroy(): void {
    if (this.closing !== 'no') return;
    this.closing = 'due';
    this.discard();
    this.channel.defer(this);
  }

  /** Removes and returns the input that a paused stream has not delivered. */
  takeHeld(): Uint8Array {
    const bytes = this.held?.written().slice() ?? NO_BYTES;
    this.dropHeld();
    return bytes;
  }

  /** The socket is closed, or its thread has ended. */
  remove(): void {
    if (!this.channel.users.delete(this.id)) return;
    this.closing = 'done';
    this.unsentHeader = null;
    this.discard();
    this.onRemoved?.(this);
    if (this.channel.side === 'main') this.handler?.onClose();
  }

  receive(kind: number, value: number, payload: Uint8Array): void {
    if (kind === Kind.close) {
      if (this.channel.side === 'main') this.remove();
      else this.handler?.onClose();
    } else if (this.closing !== 'no') return;
    else if (kind === Kind.data) {
      if (this.isPaused || this.held !== null) this.hold(payload);
      else this.deliver(payload);
    } else if (kind === Kind.credit) {
      this.uncreditedBytes -= value;
      if (this.unsent !== null) this.channel.defer(this);
    } else if (kind === Kind.end) {
      this.peerEnding = 'due';
      this.channel.defer(this);
    } else this.credentials = decodeHeader(payload);
  }

  advance(): void {
    if (this.handler === null) return;
    if (this.unsentHeader !== null && !this.send(Kind.header, 0, this.unsentHeader)) return;
    this.unsentHeader = null;
    while (this.held !== null && !this.isPaused) this.deliver(this.nextHeld(this.held));
    if (this.closing === 'no') this.sendDue();
    if (this.closing === 'no' && this.peerEnding === 'due') this.followPeerEnd();
    if (this.closing !== 'due' || !this.send(Kind.close, 0, NO_BYTES)) return;
    this.closing = 'done';
    if (this.channel.side === 'io') this.remove();
  }

  private send(kind: number, value: number, payload: Uint8Array): boolean {
    return this.channel.send(this, kind, this.id, value, payload);
  }

  private sendDue(): void {
    const { deliveredBytes, unsent } = this;
    if (deliveredBytes >= CREDIT_BYTES_MIN && this.send(Kind.credit, deliveredBytes, NO_BYTES)) {
      this.deliveredBytes = 0;
    }
    if (unsent !== null) {
      this.turnsBeforeEnd = TURNS_BEFORE_END;
      if (!this.sendAll(unsent)) return;
      this.unsent = null;
      this.handler?.onDrain();
    }
    const mayEnd = this.ending === 'due' && this.unsent === null && this.closing === 'no';
    if (mayEnd && this.send(Kind.end, 0, NO_BYTES)) this.ending = 'done';
  }

  private sendAll(unsent: Uint8Array[]): boolean {
    for (const [i, bytes] of unsent.entries()) {
      const rest = this.sendData(bytes);
      if (rest === null) continue;
      unsent.splice(0, i + 1, rest);
      return false;
    }
    return true;
  }

  /** Sends what the window and the ring allow, and returns the rest. */
  private sendData(bytes: Uint8Array): Uint8Array | null {
    const { length } = bytes;
    for (let at = 0; at < length; ) {
      const count = this.allowed(Math.min(length - at, PAYLOAD_BYTES_MAX));
      if (count <= 0) return partOf(bytes, at, length);
      const part = count === length ? bytes : partOf(bytes, at, at + count);
      if (!this.send(Kind.data, 0, part)) return partOf(bytes, at, length);
      this.uncreditedBytes += count;
      at += count;
    }
    return null;
  }

  private allowed(count: number): number {
    if (this.uncreditedBytes + count <= SMALL_WINDOW_BYTES) return count;
    const isTight = this.channel.peerHeldBytes > HELD_BYTES_MAX;
    return Math.min(count, (isTight ? SMALL_WINDOW_BYTES : WINDOW_BYTES) - this.uncreditedBytes);
  }

  private deliver(bytes: Uint8Array): void {
    this.deliveredBytes += bytes.length;
    if (this.deliveredBytes >= CREDIT_BYTES_MIN) this.channel.defer(this);
    this.handler?.onData(bytes);
  }

  private hold(bytes: Uint8Array): void {
    const { length } = bytes;
    this.held = writeBuffers.reserve(this.held ?? writeBuffers.take(length), length);
    this.held.raw(bytes);
    this.channel.addHeld(length);
  }

  private nextHeld(held: Writer): Uint8Array {
    const count = Math.min(held.at, delivery.length);
    delivery.set(partOf(held.bytes, 0, count));
    held.bytes.copyWithin(0, count, held.at);
    held.at -= count;
    this.channel.addHeld(-count);
    if (held.at === 0) this.dropHeld();
    return partOf(delivery, 0, count);
  }

  /** Like a socket, the stream ends its output after its input, unless the handler does that. */
  private followPeerEnd(): void {
    if (this.isPaused || this.held !== null) return;
    if (this.handler?.onEnd !== undefined) {
      this.peerEnding = 'done';
      this.handler.onEnd();
    } else if (this.unsent !== null) return;
    else if (--this.turnsBeforeEnd > 0) this.channel.defer(this);
    else {
      this.peerEnding = 'done';
      this.end();
    }
  }

  private discard(): void {
    this.unsent = null;
    this.dropHeld();
  }

  private dropHeld(): void {
    if (this.held === null) return;
    this.channel.addHeld(-this.held.at);
    writeBuffers.release(this.held);
    this.held = null;
  }
}
