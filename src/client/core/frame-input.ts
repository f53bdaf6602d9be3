import { copyBytes, viewOf } from '../../common/base/bytes.ts';
import { DecodeError, type Reader } from '../../common/base/reader.ts';

const LENGTH_BYTES = 4;
/** The xid, zxid and error code: all that is kept of an oversized reply. */
const HEADER_BYTES = 16;
/** No server sends a frame this large, so the peer is not speaking this protocol. */
const FRAME_BYTES_ABSURD = 1_073_741_824;
/** A larger reassembly buffer is reused only while each frame fills half of it. */
const KEPT_BYTES_MAX = 65_536;

/**
 * Splits a byte stream into frames, and copies only those that span chunks. Of an oversized frame
 * it returns the header and skips the rest, so that one call fails and the connection survives.
 */
export class FrameInput {
  /** The last frame was oversized, and only its header was returned. */
  isCut = false;
  private readonly bytesMax: number;
  private readonly isExempt: () => boolean;
  private chunk: Uint8Array = new Uint8Array(0);
  private view: DataView = viewOf(this.chunk);
  private at = 0;
  private pieces: Uint8Array = new Uint8Array(0);
  private piecesView: DataView = viewOf(this.pieces);
  /** Bytes of an unfinished frame, its length included. */
  private have = 0;
  /** The bytes of an oversized frame that remain to be skipped. */
  private skipping = 0;

  /** `isExempt` is asked about an oversized frame, and must not change its answer during one. */
  constructor(bytesMax: number, isExempt: () => boolean = () => false) {
    this.bytesMax = bytesMax;
    this.isExempt = isExempt;
  }

  /** Adds received bytes, which must stay valid until the next `push`. */
  push(chunk: Uint8Array): void {
    this.chunk = chunk;
    this.view = viewOf(chunk);
    this.at = 0;
  }

  /** Resets the state for a new connection. */
  clear(): void {
    this.push(new Uint8Array(0));
    this.have = 0;
    this.skipping = 0;
  }

  /** Points the reader at the next frame's payload. Returns false if more bytes are needed. */
  next(reader: Reader): boolean {
    this.isCut = false;
    if (this.skipping > 0) this.skip();
    if (this.have > 0) return this.nextOfPieces(reader);
    const rest = this.chunk.length - this.at;
    if (rest < LENGTH_BYTES) return this.keep(rest, LENGTH_BYTES);
    const length = this.checked(this.view.getInt32(this.at));
    const end = this.at + LENGTH_BYTES + length;
    if (length > this.bytesMax || end > this.chunk.length) {
      this.keep(LENGTH_BYTES, LENGTH_BYTES);
      return this.nextOfPieces(reader);
    }
    reader.reset(this.chunk, this.view, this.at + LENGTH_BYTES, end);
    this.at = end;
    // Even an idle client gets here, with the reply to a ping.
    if (this.pieces.length > KEPT_BYTES_MAX) this.resize(0);
    return true;
  }

  private nextOfPieces(reader: Reader): boolean {
    if (!this.fill(LENGTH_BYTES)) return false;
    const length = this.checked(this.piecesView.getInt32(0));
    const isTooLong = length > this.bytesMax && !this.isExempt();
    const end = LENGTH_BYTES + (isTooLong ? Math.min(length, HEADER_BYTES) : length);
    if (!this.fill(end)) return false;
    reader.reset(this.pieces, this.piecesView, LENGTH_BYTES, end);
    this.have = 0;
    this.isCut = isTooLong;
    if (isTooLong) this.skipping = LENGTH_BYTES + length - end;
    return true;
  }

  /** Fills the reassembly buffer up to `count` bytes, as far as the chunk allows. */
  private fill(count: number): boolean {
    const missing = count - this.have;
    if (missing > 0) this.keep(Math.min(missing, this.chunk.length - this.at), count);
    return this.have >= count;
  }

  private keep(count: number, needed: number): false {
    const isLengthKnown = needed > LENGTH_BYTES;
    const isOversized = isLengthKnown && this.pieces.length > Math.max(KEPT_BYTES_MAX, 2 * needed);
    if (needed > this.pieces.length || isOversized) this.resize(needed);
    copyBytes(this.chunk, this.at, this.at + count, this.pieces, this.have);
    this.have += count;
    this.at += count;
    return false;
  }

  private resize(needed: number): void {
    const resized = new Uint8Array(Math.max(needed, 1024));
    resized.set(this.pieces.subarray(0, this.have));
    this.pieces = resized;
    this.piecesView = viewOf(resized);
  }

  private skip(): void {
    const count = Math.min(this.skipping, this.chunk.length - this.at);
    this.at += count;
    this.skipping -= count;
  }

  private checked(length: number): number {
    if (length < 0 || length > FRAME_BYTES_ABSURD)
      throw new DecodeError(`invalid frame length ${length}`);
    return length;
  }
}
