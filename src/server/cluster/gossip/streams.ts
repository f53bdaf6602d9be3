import { Prng } from '../../../common/base/prng.ts';
import type { Reader } from '../../../common/base/reader.ts';
import type { Clock } from '../../../common/io/clock.ts';
import type { Listener, Stream, StreamHandler } from '../../../common/io/network.ts';
import { startTask } from '../../../common/io/scheduler.ts';
import type { Secrets } from '../../../common/io/secrets.ts';
import type { Frame } from '../../../core/gossip/codec.ts';
import type { GossipMessage } from '../../../core/gossip/messages.ts';
import { parseAddress } from '../transport/address.ts';
import { type FrameHandler, FrameStream, FrameType } from '../transport/frames.ts';
import type { PeerIo } from '../transport/listener.ts';
import type { GossipFrameCodec } from './frames.ts';
import { associatedDataOf, CHALLENGE_BYTES, OutStream } from './out-stream.ts';

/** Limits of incoming connections before and after authentication, and of outgoing ones. */
export const UNAUTHENTICATED_MAX = 64;
export const INCOMING_MAX = 1_024;
export const OUTGOING_MAX = 256;
/** How long to wait before dialling an address that did not answer. */
const RETRY_MS = 1_000;

export interface GossipStreamsOptions {
  readonly io: PeerIo;
  readonly clock: Clock;
  readonly secrets: Secrets;
  readonly frames: GossipFrameCodec;
  readonly receive: (frame: Frame) => void;
  /** The streams to these addresses stay open, so that no entry waits for a handshake. */
  readonly keptAddresses: () => readonly string[];
  /** `isReceiving` has become true. */
  readonly onReceiving: () => void;
}

/** Gossip's TCP streams: one per peer and direction, opened on demand. */
export class GossipStreams {
  private readonly options: GossipStreamsOptions;
  private readonly outgoing = new Map<string, OutStream>();
  /** When an address may be tried again. */
  private readonly refused = new Map<string, number>();
  private readonly unauthenticated = new Set<FrameStream>();
  /** The incoming connections that have authenticated. */
  private readonly known = new Set<FrameStream>();
  /** Those of them whose last read ended inside a long frame. */
  private readonly receiving = new Set<FrameStream>();
  private readonly prng = new Prng(1);
  private listener: Listener | null = null;
  private stopSweep: (() => void) | null = null;

  constructor(options: GossipStreamsOptions) {
    this.options = options;
  }

  async open(host: string | undefined, port: number): Promise<void> {
    const { io, clock } = this.options;
    const options = { host, port, backlog: undefined };
    this.listener = await io.network.listen(options, (stream) => this.accept(stream));
    this.stopSweep = startTask(clock, 'gossipStreams', (stalledMs) => this.sweep(stalledMs));
  }

  get count(): number {
    return this.outgoing.size + this.known.size;
  }

  get isReceiving(): boolean {
    for (const stream of this.receiving) if (stream.isReceivingLongFrame) return true;
    return false;
  }

  send(address: string, message: GossipMessage): void {
    const open = this.outgoing.get(address) ?? this.dial(address);
    open?.send(message);
  }

  async close(): Promise<void> {
    this.stopSweep?.();
    for (const stream of [...this.outgoing.values()]) stream.close();
    for (const stream of [...this.unauthenticated, ...this.known]) stream.destroy();
    await this.listener?.close();
  }

  private dial(text: string): OutStream | null {
    const { io, clock, frames } = this.options;
    const address = parseAddress(text);
    if (address === null || this.refused.has(text) || !this.makeRoom()) return null;
    let isOver = false;
    const stream = new OutStream({
      io,
      clock,
      frames,
      address,
      onClosed: (wasOpen) => {
        isOver = true;
        this.outgoing.delete(text);
        if (!wasOpen) this.refused.set(text, io.nowMs() + RETRY_MS);
      },
    });
    if (!isOver) this.outgoing.set(text, stream);
    return stream;
  }

  private makeRoom(): boolean {
    if (this.outgoing.size < OUTGOING_MAX) return true;
    let oldest: OutStream | null = null;
    for (const stream of this.outgoing.values()) {
      if (stream.isIdle && (oldest === null || stream.usedMs < oldest.usedMs)) oldest = stream;
    }
    oldest?.close();
    return oldest !== null;
  }

  private accept(stream: Stream): StreamHandler | null {
    if (this.known.size >= INCOMING_MAX) {
      this.options.io.refusalLog.note('peer-port-full', stream.remoteAddress);
      return null;
    }
    // Evict one, so that connections that never authenticate cannot block the others. Choose at
    // random: evicting the oldest would leave a distant peer no time to authenticate during a
    // flood.
    if (this.unauthenticated.size >= UNAUTHENTICATED_MAX)
      this.prng.pick([...this.unauthenticated]).drop('peer-port-full');
    const { io, secrets, frames, receive } = this.options;
    const challenge = secrets.randomBytes(CHALLENGE_BYTES);
    const opened: FrameStream = new FrameStream(stream, io, {
      onFrame: () => {},
      onClose: () => {
        this.unauthenticated.delete(opened);
        this.known.delete(opened);
        this.receiving.delete(opened);
      },
    });
    const { handler } = opened;
    opened.handler = new IncomingStreamHandler(challenge, frames, {
      onGreeted: () => {
        this.unauthenticated.delete(opened);
        this.known.add(opened);
        opened.trust();
      },
      onRefused: () => opened.drop('gossip-dropped', { reason: frames.lastDrop }),
      onClose: () => handler.onClose(),
      receive,
    });
    this.unauthenticated.add(opened);
    opened.begin(FrameType.gossipChallenge).raw(challenge);
    opened.end();
    return {
      onData: (bytes) => this.read(opened, bytes),
      onDrain: () => opened.onDrain(),
      onClose: () => opened.onClose(),
    };
  }

  private read(stream: FrameStream, bytes: Uint8Array): void {
    stream.onData(bytes);
    if (!stream.isReceivingLongFrame || !this.known.has(stream)) {
      this.receiving.delete(stream);
      return;
    }
    this.receiving.add(stream);
    this.options.onReceiving();
  }

  private keepOpen(usedBeforeMs: number): void {
    for (const address of this.options.keptAddresses()) {
      const stream = this.outgoing.get(address) ?? this.dial(address);
      if (stream?.isIdle === true && stream.usedMs < usedBeforeMs) stream.keepAlive();
    }
  }

  private sweep(stalledMs: number): void {
    const { timeouts } = this.options.io;
    const { gossipIdleMs, gossipSilenceMs } = timeouts.configured;
    const nowMs = this.options.io.nowMs();
    for (const [text, untilMs] of this.refused) if (nowMs >= untilMs) this.refused.delete(text);
    this.keepOpen(nowMs - gossipIdleMs);
    for (const stream of [...this.outgoing.values()]) {
      // A stopped process keeps its connections open, which would pin the data queued for it.
      const quietMsMax = stream.isIdle ? gossipIdleMs : gossipSilenceMs;
      if (nowMs - stream.usedMs > quietMsMax) stream.close();
    }
    // Data that arrived during a stall has not been read yet.
    const readMs = nowMs - stalledMs;
    for (const frames of [...this.unauthenticated]) {
      const caller = { host: frames.stream.remoteAddress, port: 0 };
      if (timeouts.hasExpired('hello', caller, readMs - frames.heardMs))
        frames.drop('peer-unidentified');
    }
    for (const stream of [...this.known]) {
      if (readMs - stream.heardMs > gossipSilenceMs) stream.drop('peer-silent');
    }
  }
}

interface IncomingHooks {
  onGreeted(): void;
  onRefused(): void;
  onClose(): void;
  receive(frame: Frame): void;
}

/** Handles the frames of an incoming connection. */
class IncomingStreamHandler implements FrameHandler {
  private readonly challenge: Uint8Array;
  private readonly frames: GossipFrameCodec;
  private readonly hooks: IncomingHooks;
  /** The number of the next frame, which is part of its associated data. */
  private index = 0;

  constructor(challenge: Uint8Array, frames: GossipFrameCodec, hooks: IncomingHooks) {
    this.challenge = challenge;
    this.frames = frames;
    this.hooks = hooks;
  }

  onFrame(type: number, payload: Reader): void {
    const { frames, hooks, index } = this;
    const associatedData = associatedDataOf(this.challenge, this.index++);
    const bytes = payload.bytes.subarray(payload.at, payload.end);
    if (type !== FrameType.gossip) {
      frames.drop('malformed');
      hooks.onRefused();
    } else if (index === 0) {
      if (frames.isGreeting(bytes, associatedData)) hooks.onGreeted();
      else hooks.onRefused();
    } else {
      const frame = frames.openStreamed(bytes, associatedData);
      if (frame === null) hooks.onRefused();
      else hooks.receive(frame);
    }
  }

  onClose(): void {
    this.hooks.onClose();
  }
}
