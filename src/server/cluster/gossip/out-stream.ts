import { viewOf } from '../../../common/base/bytes.ts';
import { GOSSIP_STREAM_BYTES_MAX } from '../../../common/base/limits.ts';
import { DecodeError, type Reader } from '../../../common/base/reader.ts';
import type { Clock } from '../../../common/io/clock.ts';
import type { Peer } from '../../../common/io/network.ts';
import { frameBytes } from '../../../core/gossip/codec.ts';
import type { GossipMessage } from '../../../core/gossip/messages.ts';
import { type FrameHandler, FrameStream, FrameType } from '../transport/frames.ts';
import type { PeerIo } from '../transport/listener.ts';
import type { GossipFrameCodec } from './frames.ts';

/** The size of the random challenge that the accepting side sends on each connection. */
export const CHALLENGE_BYTES = 16;
const LONG_PUSH_BYTES = 65_536;
const LONG_PUSHES_MAX = 256;

/**
 * The associated data for a stream's frame number `index`. A recorded frame therefore cannot be
 * replayed on another connection, or at another position.
 */
export function associatedDataOf(challenge: Uint8Array, index: number): Uint8Array {
  const associatedData = new Uint8Array(CHALLENGE_BYTES + 8);
  associatedData.set(challenge);
  viewOf(associatedData).setFloat64(CHALLENGE_BYTES, index);
  return associatedData;
}

export interface OutStreamOptions {
  readonly io: PeerIo;
  readonly clock: Clock;
  readonly frames: GossipFrameCodec;
  readonly address: Peer;
  /** Called exactly once. `wasOpen` says whether the peer had sent its challenge. */
  readonly onClosed: (wasOpen: boolean) => void;
}

/** An outgoing connection to one member. It does not reconnect. */
export class OutStream implements FrameHandler {
  /** The time of the last `send` or keepalive. */
  usedMs: number;
  private readonly options: OutStreamOptions;
  private readonly giveUp: () => void;
  private stream: FrameStream | null = null;
  private challenge: Uint8Array | null = null;
  /** The number of the next frame, which is part of its associated data. */
  private index = 0;
  private queue: GossipMessage[] = [];
  private queuedBytes = 0;
  /** When the latest long pushes were sent, by their slots, oldest first. */
  private readonly longPushes = new Map<string, number>();
  private isClosed = false;

  constructor(options: OutStreamOptions) {
    const { io, clock, address } = options;
    this.options = options;
    this.usedMs = io.nowMs();
    const abandon = io.network.connect(
      address,
      (stream) => {
        const opened = new FrameStream(stream, io, this);
        this.stream = opened;
        return opened;
      },
      () => this.onClose(),
    );
    // Also give up on a peer that accepts the connection but sends no challenge.
    const limitMs = io.timeouts.limitMs('handshake', address);
    const stopWaiting = clock.after(limitMs, () => {
      if (this.challenge !== null) return;
      io.timeouts.timedOut('handshake', address, limitMs);
      this.close();
    });
    this.giveUp = () => {
      stopWaiting();
      abandon();
    };
  }

  get isIdle(): boolean {
    return this.queue.length === 0 && (this.stream?.bufferedBytes ?? 0) === 0;
  }

  /** Bytes that have not left yet. */
  get waitingBytes(): number {
    return this.queuedBytes + (this.stream?.bufferedBytes ?? 0);
  }

  send(message: GossipMessage): void {
    if (this.isClosed) return;
    this.usedMs = this.options.io.nowMs();
    if (this.isInTransit(message)) return;
    // Disconnect a peer that does not read. It requests the missing entries when it recovers.
    if (this.waitingBytes > GOSSIP_STREAM_BYTES_MAX) {
      this.options.io.refusalLog.note('peer-not-reading', this.options.address.host);
      this.close();
    } else if (this.challenge === null) {
      this.queue.push(message);
      this.queuedBytes += frameBytes(message);
    } else this.write(message);
  }

  /** Keeps the receiver, and any firewall on the way, from closing a quiet connection. */
  keepAlive(): void {
    if (this.challenge === null) return;
    this.usedMs = this.options.io.nowMs();
    this.stream?.begin(FrameType.alive);
    this.stream?.end();
  }

  close(): void {
    if (this.isClosed) return;
    this.giveUp();
    if (this.stream === null) this.onClose();
    else this.stream.destroy();
  }

  onFrame(type: number, payload: Reader): void {
    if (type !== FrameType.gossipChallenge || this.challenge !== null) {
      throw new DecodeError(`unexpected frame type ${type} on an outgoing gossip stream`);
    }
    const { at } = payload;
    payload.skip(CHALLENGE_BYTES);
    this.challenge = payload.bytes.slice(at, at + CHALLENGE_BYTES);
    this.put(this.options.frames.greeting(this.nextAssociatedData(this.challenge)));
    const { queue } = this;
    this.queue = [];
    this.queuedBytes = 0;
    for (const message of queue) this.write(message);
  }

  onClose(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.giveUp();
    this.queue = [];
    this.queuedBytes = 0;
    this.options.onClosed(this.challenge !== null);
  }

  /**
   * A receiver repeats its request several times a second. On a slow link, a copy of a long entry
   * for each request would leave no bandwidth for consensus.
   */
  private isInTransit(message: GossipMessage): boolean {
    if (message.type !== 'push' || frameBytes(message) < LONG_PUSH_BYTES) return false;
    const { longPushes, usedMs } = this;
    const { syncLimitMs } = this.options.io.timeouts.configured;
    for (const [slots, sentMs] of this.isIdle ? longPushes : []) {
      if (usedMs - sentMs < syncLimitMs) break;
      longPushes.delete(slots);
    }
    const slots = `${message.entries[0]?.slot} ${message.entries.length}`;
    if (longPushes.has(slots)) return true;
    const [oldest] = longPushes.keys();
    if (oldest !== undefined && longPushes.size >= LONG_PUSHES_MAX) longPushes.delete(oldest);
    longPushes.set(slots, usedMs);
    return false;
  }

  private write(message: GossipMessage): void {
    if (this.challenge === null) return;
    this.put(this.options.frames.streamed(message, this.nextAssociatedData(this.challenge)));
  }

  private nextAssociatedData(challenge: Uint8Array): Uint8Array {
    return associatedDataOf(challenge, this.index++);
  }

  private put(bytes: Uint8Array): void {
    const { stream } = this;
    if (stream === null) return;
    stream.begin(FrameType.gossip).raw(bytes);
    stream.end();
  }
}
