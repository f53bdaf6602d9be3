import { Reader } from '../base/reader.ts';
import { Writer } from '../base/writer.ts';
import type { InstantPeer } from '../io/memory/instant-network.ts';

/** One frame of the server, taken apart as far as every reply allows. */
export interface Frame {
  readonly xid: number;
  readonly zxid: number;
  readonly err: number;
  readonly body: Uint8Array;
}

/** Cuts what a peer has received into whole frames; the first is the ConnectResponse. */
export function rawFrames(peer: InstantPeer): Uint8Array[] {
  return frameRanges(peer).map(([from, to]) => peer.received.slice(from, to));
}

/** Replies and notifications after the ConnectResponse. */
export function replies(peer: InstantPeer): Frame[] {
  // Tests call this after each of thousands of requests, and a reader for each frame is costly.
  const reader = new Reader(peer.received);
  return frameRanges(peer)
    .slice(1)
    .map(([from, to]) => {
      reader.at = from;
      const [xid, zxid, err] = [reader.i32(), reader.i64(), reader.i32()];
      if (reader.at > to) throw new Error('a reply is shorter than its header');
      return { xid, zxid, err, body: peer.received.slice(reader.at, to) };
    });
}

function frameRanges(peer: InstantPeer): [from: number, to: number][] {
  const reader = new Reader(peer.received);
  const ranges: [number, number][] = [];
  while (reader.remaining >= 4) {
    const length = reader.i32();
    if (length > reader.remaining) break;
    ranges.push([reader.at, reader.at + length]);
    reader.skip(length);
  }
  return ranges;
}

/** A frame with its length in front. */
export function frame(write: (writer: Writer) => void): Uint8Array {
  const writer = new Writer();
  writer.i32(0);
  write(writer);
  writer.patchI32(0, writer.at - 4);
  return writer.written().slice();
}

export interface ConnectOptions {
  readonly timeoutMs?: number;
  readonly high?: number;
  readonly low?: number;
  readonly password?: Uint8Array;
  readonly lastZxidSeen?: number;
  readonly readOnlyByte?: boolean;
  /** The client would take a server that only reads. */
  readonly readOnly?: boolean;
}

export function connectRequest(options: ConnectOptions = {}): Uint8Array {
  return frame((writer) => {
    writer.i32(0);
    writer.i64(options.lastZxidSeen ?? 0);
    writer.i32(options.timeoutMs ?? 10_000);
    writer.i64Halves(options.high ?? 0, options.low ?? 0);
    writer.buffer(options.password ?? new Uint8Array(16));
    if (options.readOnlyByte !== false) writer.bool(options.readOnly ?? false);
  });
}

export function request(xid: number, opcode: number, body?: (writer: Writer) => void): Uint8Array {
  return frame((writer) => {
    writer.i32(xid);
    writer.i32(opcode);
    body?.(writer);
  });
}

const OPEN_ACL = (writer: Writer): void => {
  writer.i32(1);
  writer.i32(31);
  writer.ustring('world');
  writer.ustring('anyone');
};

export function createBody(path: string, data: string, flags = 0): (writer: Writer) => void {
  return (writer) => {
    writer.ustring(path);
    writer.ustring(data);
    OPEN_ACL(writer);
    writer.i32(flags);
  };
}

export function pathBody(path: string, watch?: boolean): (writer: Writer) => void {
  return (writer) => {
    writer.ustring(path);
    if (watch !== undefined) writer.bool(watch);
  };
}

export function setBody(path: string, data: string, version = -1): (writer: Writer) => void {
  return (writer) => {
    writer.ustring(path);
    writer.ustring(data);
    writer.i32(version);
  };
}
