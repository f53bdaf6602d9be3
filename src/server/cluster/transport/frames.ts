import { POOLED_BYTES_MIN, writeBuffers } from '../../../common/base/buffer-pool.ts';
import { copyBytes, partOf, viewOf } from '../../../common/base/bytes.ts';
import { crc32Combine } from '../../../common/base/crc32.ts';
import {
  COMMANDS_AHEAD_BYTES,
  PEER_FRAME_BYTES_MAX,
  PEER_OUTPUT_BYTES_MAX,
} from '../../../common/base/limits.ts';
import { DecodeError, Reader } from '../../../common/base/reader.ts';
import { SlabAllocator } from '../../../common/base/slab.ts';
import { Writer } from '../../../common/base/writer.ts';
import type { Checksums } from '../../../common/io/checksums.ts';
import type { LogFields } from '../../../common/io/logger.ts';
import type { Stream, StreamHandler } from '../../../common/io/network.ts';
import type { Message } from '../../../core/paxos/messages.ts';
import type { RefusalLog } from '../../refusals/log.ts';
import type { RefusalCode } from '../../refusals/reasons.ts';
import type { EventLoopTurn, Flushable } from '../../replica/turn.ts';
import { decodeAndVerify } from './long-message.ts';

/**
 * The types of frames between replicas. Never reuse a number: 21 and 28 were used for session ids.
 */
export const FrameType = {
  hello: 1,
  welcome: 2,
  refused: 3,
  /** A keepalive. From the dialler, it also carries that member's status. */
  alive: 4,
  message: 5,
  forward: 6,
  report: 7,
  confirmReport: 8,
  requestReadIndex: 9,
  readIndex: 10,
  fetch: 11,
  entries: 12,
  snapshot: 13,
  snapshotChunk: 14,
  fetchEnd: 15,
  bootstrap: 16,
  digests: 17,
  digestMismatch: 18,
  joining: 19,
  relayed: 20,
  relayEpoch: 22,
  follow: 23,
  mustFetch: 24,
  chunk: 25,
  touches: 26,
  observerReadIndex: 27,
  pauseEntries: 29,
  progress: 30,
  pull: 31,
  voterDigests: 32,
  probeReply: 33,
  /** These three are sent only on a return path. */
  endorsedReport: 34,
  requestEndorsement: 35,
  endorsement: 36,
  /** Follows the welcome to a member or an observer. Version 0.11.0 sends it; it is ignored. */
  packedReports: 37,
  backlog: 38,
  logPin: 39,
  lineage: 40,
  gossipKeys: 47,
  /** Frames on the gossip port. The numbers in between are used elsewhere. */
  gossipChallenge: 48,
  gossip: 49,
  findSessions: 50,
  foundSessions: 51,
  aboutClients: 52,
  clientsReport: 53,
  transfer: 60,
  transferReply: 61,
  handBack: 62,
  handBackReply: 63,
  voterReport: 70,
  archived: 80,
} as const;

/** `length:u32 crc32:u32 type:u8 payload`; length and checksum cover type and payload. */
const HEADER_BYTES = 8;
/** The frame size limit for a peer that has not identified itself. */
export const GREETING_BYTES_MAX = 65_536;
/** The initial size. The buffer grows with the traffic. */
const BUFFER_BYTES = 4_096;
/** Room for a frame's header and its fixed fields. */
const HEADROOM_BYTES = 512;
const KEPT_BYTES_MAX = 4_194_304;
/**
 * Frames up to this size, such as heartbeats and acknowledgements, share a slab because they are
 * not retained. Any frame with an entry is longer: its body is retained for lagging peers, and
 * would pin the slab.
 */
export const PASSING_BYTES_MAX = 128;
/** A partial frame counts as long from this size, and as arriving for this long after a read. */
const LONG_BYTES_MIN = 4_096;
const ARRIVING_MS = 1_000;
const passing = new SlabAllocator();

/** A standalone `refused` frame, for a peer whose handshake has failed. */
export function refusalFrame(checksums: Checksums, reason: string): Uint8Array {
  const writer = new Writer(HEADER_BYTES + 1 + 4 * reason.length);
  writer.at = HEADER_BYTES;
  writer.u8(FrameType.refused);
  writer.ustring(reason);
  complete(writer, 0, checksums.crc32(writer.bytes, HEADER_BYTES, writer.at, 0));
  return writer.written();
}

/** Fills in the header of the frame that begins at `frameAt`, now that it is whole. */
function complete(writer: Writer, frameAt: number, crc: number): void {
  writer.patchI32(frameAt, writer.at - frameAt - HEADER_BYTES);
  writer.patchI32(frameAt + 4, crc | 0);
}

export interface FrameHandler {
  /** Large frames arrive in a `buffer` from `writeBuffers`, which the handler may release. */
  readonly poolsFrames?: boolean;
  /**
   * A complete frame. The handler may keep its bytes, and throws DecodeError if they are invalid.
   */
  onFrame(type: number, payload: Reader, buffer?: Writer): void;
  /** Replaces `onFrame` for the Paxos messages that arrive in a `buffer`. */
  readonly onLongMessage?: ((message: Message, buffer: Writer) => void) | undefined;
  onClose(): void;
}

/** One connection between replicas, as frames. Output leaves at the end of the turn. */
export class FrameStream implements StreamHandler, Flushable {
  readonly stream: Stream;
  handler: FrameHandler;
  /** When data was last received, on the monotonic clock. */
  heardMs: number;
  /** Counts the reads that ended inside a frame. Keepalives alone do not raise it. */
  partialReads = 0;
  /** Called when all buffered output has been sent. Null unless a sender paces itself by it. */
  onOutputDrained: (() => void) | null = null;
  /** This side has closed the connection. */
  isDestroyed = false;
  private readonly checksums: Checksums;
  private readonly turn: EventLoopTurn;
  private readonly refusalLog: RefusalLog;
  /** What an invalid frame means. Before a valid one, another protocol may be calling. */
  private invalidFrame: RefusalCode = 'not-a-peer';
  private frameBytesMax = GREETING_BYTES_MAX;
  private writer = new Writer(BUFFER_BYTES);
  /** The output buffer that the socket is still sending. */
  private inFlight: Writer | null = null;
  /** Whether a flush is scheduled for the end of the turn. */
  private dirty = false;
  /** The offset in `writer` of the frame that is being written. */
  private frameAt = 0;
  /** The checksum of that frame, up to the offset `crcEnd`. */
  private crc = 0;
  private crcEnd = 0;
  private isClosed = false;
  private ending = false;
  /**
   * Whether a sender waits for the output to drain. `takesCommands` has returned false, so a turn
   * is due then.
   */
  private isAwaited = false;
  /** The frame that is arriving: its header, then its body. */
  private readonly header = new Uint8Array(HEADER_BYTES);
  private readonly headerView = viewOf(this.header);
  private body: Uint8Array | null = null;
  private bodyBuffer: Writer | undefined;
  private filled = 0;
  private reads = 0;
  private rawBytesRead: number | undefined;
  private hasPartialRecord = false;
  /** When the first bytes of the arriving frame were received. */
  private begunMs = 0;
  private readonly reader = new Reader();
  private readonly now: () => number;

  constructor(
    stream: Stream,
    options: {
      checksums: Checksums;
      turn: EventLoopTurn;
      nowMs: () => number;
      refusalLog: RefusalLog;
    },
    handler: FrameHandler,
  ) {
    this.stream = stream;
    this.checksums = options.checksums;
    this.turn = options.turn;
    this.refusalLog = options.refusalLog;
    this.now = options.nowMs;
    this.heardMs = options.nowMs();
    this.handler = handler;
  }

  /** Allows long frames, once the peer has identified itself. */
  trust(): void {
    this.frameBytesMax = PEER_FRAME_BYTES_MAX;
  }

  get isTrusted(): boolean {
    return this.frameBytesMax === PEER_FRAME_BYTES_MAX;
  }

  /** Bytes not yet sent. */
  get bufferedBytes(): number {
    return this.writer.at + (this.inFlight?.at ?? 0);
  }

  /** False if more commands would delay later messages. A turn is scheduled when output drains. */
  takesCommands(): boolean {
    this.isAwaited = this.bufferedBytes > COMMANDS_AHEAD_BYTES;
    return !this.isAwaited;
  }

  /** Starts a frame; write the payload, then call `end`. */
  begin(type: number, expectedBytes = 0): Writer {
    this.writer = writeBuffers.reserve(this.writer, expectedBytes + HEADROOM_BYTES);
    const { writer } = this;
    this.frameAt = writer.at;
    writer.at += HEADER_BYTES;
    this.crc = 0;
    this.crcEnd = writer.at;
    writer.u8(type);
    return writer;
  }

  /** The last `length` bytes that were written have this checksum, so they are not read again. */
  reuseCrc(crc: number, length: number): void {
    const { bytes, at } = this.writer;
    const before = this.checksums.crc32(bytes, this.crcEnd, at - length, this.crc);
    this.crc = crc32Combine(before, crc, length);
    this.crcEnd = at;
  }

  end(): void {
    const { writer, checksums, crcEnd } = this;
    complete(writer, this.frameAt, checksums.crc32(writer.bytes, crcEnd, writer.at, this.crc));
    // Disconnect a peer that does not read, instead of buffering without limit.
    if (this.bufferedBytes > PEER_OUTPUT_BYTES_MAX) this.drop('peer-not-reading');
    else this.markDirty();
  }

  flush(): void {
    this.dirty = false;
    if (this.isClosed || this.inFlight !== null || this.writer.at === 0) {
      this.endIfDone();
      return;
    }
    const { writer } = this;
    if (this.stream.write(writer.written())) {
      this.recycle(writer);
      this.endIfDone();
      this.hasLeft();
    } else {
      this.inFlight = writer;
      this.writer = new Writer(BUFFER_BYTES);
    }
  }

  /** Closes once all output has been sent. */
  finish(): void {
    this.ending = true;
    this.markDirty();
  }

  /** Closes the connection because of the peer, and logs why. */
  drop(code: RefusalCode, fields?: LogFields): void {
    if (!this.isClosed) this.refusalLog.note(code, this.stream.remoteAddress, fields);
    this.destroy();
  }

  /** Closes a connection that this side no longer needs. */
  destroy(): void {
    if (this.isClosed) return;
    this.isDestroyed = true;
    this.stream.destroy();
    this.onClose();
  }

  onDrain(): void {
    const sent = this.inFlight;
    this.inFlight = null;
    if (sent !== null && this.writer.at === 0) this.recycle(sent);
    else if (sent !== null) writeBuffers.release(sent);
    const isEmpty = this.writer.at === 0;
    this.flush();
    if (isEmpty) this.hasLeft();
  }

  private hasLeft(): void {
    if (this.isAwaited) this.turn.wake();
    this.isAwaited = false;
    this.onOutputDrained?.();
  }

  onClose(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.handler.onClose();
  }

  onData(bytes: Uint8Array): void {
    this.heardMs = this.now();
    this.rawBytesRead = this.stream.rawBytesRead;
    this.hasPartialRecord = false;
    let at = 0;
    while (at < bytes.length && !this.isClosed) at = this.take(bytes, at);
    if (this.body === null) return;
    if (this.reads++ === 0) this.begunMs = this.heardMs;
    this.partialReads++;
  }

  /**
   * Counts a part of an encrypted record as a read. On a congested link, TCP may deliver only two
   * packets a second, and a record of 16 kB then takes longer than the timeouts.
   */
  noteRawBytes(): void {
    const { rawBytesRead } = this.stream;
    if (rawBytesRead === this.rawBytesRead) return;
    this.rawBytesRead = rawBytesRead;
    this.hasPartialRecord = true;
    this.heardMs = this.now();
    this.partialReads++;
  }

  /** Also true between the bursts of TCP's slow start, which are a round trip apart. */
  get isReceivingLongFrame(): boolean {
    const isInside = this.hasPartialRecord || this.filled >= LONG_BYTES_MIN;
    return isInside && this.now() - this.heardMs < ARRIVING_MS;
  }

  /** The incomplete frame: the bytes that have arrived, in how many reads and what time. */
  get arriving(): { readonly bytes: number; readonly reads: number; readonly tookMs: number } {
    return { bytes: this.filled, reads: this.reads, tookMs: this.heardMs - this.begunMs };
  }

  /** Takes what belongs to the frame that is arriving; returns where the next one begins. */
  private take(bytes: Uint8Array, at: number): number {
    const target = this.body ?? this.header;
    const count = Math.min(target.length - this.filled, bytes.length - at);
    copyBytes(bytes, at, at + count, target, this.filled);
    this.filled += count;
    if (this.filled < target.length) return at + count;
    this.filled = 0;
    if (this.body === null) this.beginBody();
    else this.deliver(this.body);
    return at + count;
  }

  private beginBody(): void {
    const length = this.headerView.getUint32(0);
    if (length < 1 || length > this.frameBytesMax) {
      this.drop(this.invalidFrame);
      return;
    }
    if (length >= POOLED_BYTES_MIN && this.handler.poolsFrames === true) {
      this.bodyBuffer = writeBuffers.take(length);
      this.body = partOf(this.bodyBuffer.bytes, 0, length);
      return;
    }
    this.body = length <= PASSING_BYTES_MAX ? passing.take(length) : new Uint8Array(length);
  }

  private deliver(body: Uint8Array): void {
    const buffer = this.bodyBuffer;
    this.body = null;
    this.bodyBuffer = undefined;
    this.reads = 0;
    const crc = this.headerView.getUint32(4);
    const { checksums, handler, reader } = this;
    reader.reset(body, viewOf(body), 0, body.length);
    const type = reader.u8();
    try {
      if (type === FrameType.message && buffer !== undefined && handler.onLongMessage !== undefined)
        handler.onLongMessage(decodeAndVerify(checksums, reader, crc), buffer);
      else if (checksums.crc32(body, 0, body.length, 0) !== crc) this.drop(this.invalidFrame);
      else if (type !== FrameType.alive || reader.remaining > 0)
        handler.onFrame(type, reader, buffer);
      this.invalidFrame = 'peer-invalid-frame';
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.drop(this.invalidFrame);
    }
  }

  private recycle(writer: Writer): void {
    // Do not keep a buffer that grew for one large frame.
    const isUsual = writer.bytes.length <= KEPT_BYTES_MAX;
    if (isUsual) writer.clear();
    this.writer = isUsual ? writer : new Writer(BUFFER_BYTES);
  }

  private markDirty(): void {
    if (this.dirty || this.isClosed) return;
    this.dirty = true;
    this.turn.add(this);
  }

  private endIfDone(): void {
    if (this.ending && this.inFlight === null && this.writer.at === 0 && !this.isClosed) {
      this.stream.end();
    }
  }
}
