import { sameBytes, viewOf } from '../../../common/base/bytes.ts';
import { GOSSIP_PACKET_BYTES_MAX } from '../../../common/base/limits.ts';
import { DecodeError, Reader } from '../../../common/base/reader.ts';
import { Writer } from '../../../common/base/writer.ts';
import type { Checksums } from '../../../common/io/checksums.ts';
import { decodeFrame, encodeFrame, type Frame } from '../../../core/gossip/codec.ts';
import type { MemberId } from '../../../core/gossip/member.ts';
import type { GossipMessage } from '../../../core/gossip/messages.ts';
import type { DecryptionFailure, GossipEncryption } from './encryption.ts';
import { ReplayDetector } from './replays.ts';

/** The reasons for dropping incoming data. Each has a counter. */
export type FrameDropReason = DecryptionFailure | 'otherCluster' | 'oversized' | 'replayed';

export const NO_DROPS: Readonly<Record<FrameDropReason, number>> = {
  noKey: 0,
  unexpectedKey: 0,
  wrongKey: 0,
  otherCluster: 0,
  oversized: 0,
  malformed: 0,
  replayed: 0,
};

const WRITER_BYTES_MAX = 1_048_576;
const NO_ASSOCIATED_DATA = new Uint8Array(0);
/** The offset of the cluster field, after the format byte. */
const CLUSTER_AT = 1;

export interface GossipFrameCodecOptions {
  readonly id: MemberId;
  readonly clusterId: Uint8Array;
  readonly checksums: Checksums;
  readonly encryption: GossipEncryption;
}

/** Encodes and decodes messages, and counts the incoming data that is dropped. */
export class GossipFrameCodec {
  readonly dropped: Record<FrameDropReason, number> = { ...NO_DROPS };
  /** Why the latest packet or frame was dropped. */
  lastDrop: FrameDropReason | null = null;
  private readonly options: GossipFrameCodecOptions;
  private readonly cluster: number;
  private readonly replays = new ReplayDetector();
  private writer = new Writer();
  private readonly reader = new Reader();

  constructor(options: GossipFrameCodecOptions) {
    const { checksums, clusterId } = options;
    this.options = options;
    this.cluster = checksums.crc32(clusterId, 0, clusterId.length, 0) | 0;
  }

  /** The number of members that the replay filter tracks. */
  get sendersKnown(): number {
    return this.replays.size;
  }

  /** Null if it would not fit a packet. */
  packet(message: GossipMessage): Uint8Array | null {
    const ciphertext = this.options.encryption.seal(this.encoded(message), NO_ASSOCIATED_DATA);
    return ciphertext.length > GOSSIP_PACKET_BYTES_MAX ? null : ciphertext;
  }

  streamed(message: GossipMessage, associatedData: Uint8Array): Uint8Array {
    return this.options.encryption.seal(this.encoded(message), associatedData);
  }

  /** Returns null if the packet is dropped. */
  openPacket(bytes: Uint8Array): Frame | null {
    if (bytes.length > GOSSIP_PACKET_BYTES_MAX) return this.drop('oversized');
    const opened = this.options.encryption.open(bytes, NO_ASSOCIATED_DATA);
    if (typeof opened === 'string') return this.drop(opened);
    const frame = this.decoded(opened.content);
    if (frame === null || opened.number === 0) return frame;
    const isNew = this.replays.isNew(frame.from, opened.incarnation, opened.number);
    return isNew ? frame : this.drop('replayed');
  }

  /** Needs no replay filter: a replayed frame has other associated data, and fails to decrypt. */
  openStreamed(bytes: Uint8Array, associatedData: Uint8Array): Frame | null {
    const opened = this.options.encryption.open(bytes, associatedData);
    return typeof opened === 'string' ? this.drop(opened) : this.decoded(opened.content);
  }

  /** A stream's first frame, with the cluster id. Long frames are accepted only after it. */
  greeting(associatedData: Uint8Array): Uint8Array {
    return this.options.encryption.seal(this.options.clusterId, associatedData);
  }

  isGreeting(bytes: Uint8Array, associatedData: Uint8Array): boolean {
    const opened = this.options.encryption.open(bytes, associatedData);
    if (typeof opened === 'string') {
      this.drop(opened);
      return false;
    }
    const { clusterId } = this.options;
    const { content } = opened;
    const isOurs = sameBytes(content, clusterId);
    if (!isOurs) this.drop('otherCluster');
    return isOurs;
  }

  drop(reason: FrameDropReason): null {
    this.dropped[reason] += 1;
    this.lastDrop = reason;
    return null;
  }

  private encoded(message: GossipMessage): Uint8Array {
    // Do not keep a buffer that a long entry enlarged.
    if (this.writer.bytes.length > WRITER_BYTES_MAX) this.writer = new Writer();
    const { writer } = this;
    writer.clear();
    encodeFrame(writer, this.cluster, this.options.id, message);
    return writer.written();
  }

  private decoded(content: Uint8Array): Frame | null {
    const view = viewOf(content);
    if (content.length < CLUSTER_AT + 4) return this.drop('malformed');
    if (view.getInt32(CLUSTER_AT) !== this.cluster) return this.drop('otherCluster');
    this.reader.reset(content, view, 0, content.length);
    try {
      return decodeFrame(this.reader, this.cluster);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      return this.drop('malformed');
    }
  }
}
