import { DecodeError, type Reader } from '../../base/reader.ts';
import type { Writer } from '../../base/writer.ts';
import type { Touch } from '../../liveness/messages.ts';
import type { Ballot } from '../../paxos/ballot.ts';
import { type BallotRange, LEADERS_MAX } from '../../paxos/ballot-ranges.ts';
import type { Anchor } from '../../paxos/entry.ts';
import { DIGESTS_MAX, type StateDigest } from '../../replica/digests/digest-votes.ts';

/** Touches in one frame. */
export const TOUCHES_MAX = 100_000;
/** In place of a generation, which starts at 1. */
const NO_GRANT = 0;
const HASH_BYTES = 32;
const RANGE_BYTES = 28;

/** `count:i32 item*` */
export function putList<T>(writer: Writer, items: readonly T[], put: (item: T) => void): void {
  writer.i32(items.length);
  for (const item of items) put(item);
}

export function takeList<T>(reader: Reader, take: () => T): T[] {
  const count = reader.i32();
  if (count < 0 || count > reader.remaining) throw new DecodeError(`a list of ${count} items`);
  const items: T[] = [];
  while (items.length < count) items.push(take());
  return items;
}

export function putBallot(writer: Writer, ballot: Ballot): void {
  writer.f64(ballot.round);
  writer.i32(ballot.replica);
}

export function takeBallot(reader: Reader): Ballot {
  return { round: reader.f64(), replica: reader.i32() };
}

/** `count:i32 (first:f64 last:f64 ballot)*` */
export function putBallotRanges(writer: Writer, ranges: readonly BallotRange[]): void {
  putList(writer, ranges, (range) => {
    writer.f64(range.first);
    writer.f64(range.last);
    putBallot(writer, range);
  });
}

/**
 * The list is a trailing field, which versions before 0.3.0 do not write. Only its latest ranges
 * are read, because a comparison of two lists takes the product of their lengths.
 */
export function takeBallotRanges(reader: Reader): BallotRange[] {
  if (reader.remaining === 0) return [];
  const take = (): BallotRange => ({
    first: reader.f64(),
    last: reader.f64(),
    ...takeBallot(reader),
  });
  const count = reader.i32();
  if (count < 0 || count * RANGE_BYTES > reader.remaining) throw new DecodeError(`${count} ranges`);
  const length = Math.min(count, LEADERS_MAX);
  reader.skip((count - length) * RANGE_BYTES);
  return Array.from({ length }, take);
}

export function putAnchor(writer: Writer, { slot, hash }: Anchor): void {
  writer.f64(slot);
  writer.raw(hash);
}

export function takeAnchor(reader: Reader): Anchor {
  return { slot: reader.f64(), hash: takeBytes(reader, HASH_BYTES).slice() };
}

export function putDigest(writer: Writer, { slot, high, low }: StateDigest): void {
  writer.f64(slot);
  writer.i64Halves(high, low);
}

export function takeDigest(reader: Reader): StateDigest {
  return { slot: reader.f64(), high: reader.i32(), low: reader.i32() };
}

export function takeDigests(reader: Reader): StateDigest[] {
  const count = reader.i32();
  if (count < 0 || count > DIGESTS_MAX) throw new DecodeError(`${count} digests`);
  const digests: StateDigest[] = [];
  for (let i = 0; i < count; i++) digests.push(takeDigest(reader));
  return digests;
}

export function putDigests(writer: Writer, digests: readonly StateDigest[]): void {
  writer.i32(digests.length);
  for (const digest of digests) putDigest(writer, digest);
}

export function putTouches(writer: Writer, touches: readonly Touch[]): void {
  writer.i32(touches.length);
  for (const { high, low } of touches) writer.i64Halves(high, low);
  // Versions below feature level 3 ignore the grants, which only keeps sessions for longer.
  if (touches.every(({ grant }) => grant === undefined)) return;
  for (const { grant } of touches) {
    writer.i32(grant?.generation ?? NO_GRANT);
    writer.f64(grant?.serial ?? 0);
    writer.i32(Math.ceil(grant?.windowMs ?? 0));
  }
}

export function takeTouches(reader: Reader): Touch[] {
  const count = reader.i32();
  if (count < 0 || count > TOUCHES_MAX || count * 8 > reader.remaining) {
    throw new DecodeError(`${count} touches`);
  }
  const touches: Touch[] = [];
  for (let i = 0; i < count; i++) touches.push({ high: reader.i32(), low: reader.i32() });
  if (reader.remaining === 0) return touches;
  return touches.map((touch) => {
    const grant = { generation: reader.i32(), serial: reader.f64(), windowMs: reader.i32() };
    return grant.generation === NO_GRANT ? touch : { ...touch, grant };
  });
}

/** Cuts what does not fit one frame; frames of one connection come in order. */
export function inFrames(touches: readonly Touch[]): (readonly Touch[])[] {
  const parts: (readonly Touch[])[] = [];
  for (let from = 0; from === 0 || from < touches.length; from += TOUCHES_MAX) {
    parts.push(touches.slice(from, from + TOUCHES_MAX));
  }
  return parts;
}

/** The rest of the payload; the bytes are the receiver's to keep. */
export function takeRest(reader: Reader): Uint8Array {
  return reader.bytes.subarray(reader.at, reader.end);
}

/** A view of the next bytes. */
export function takeBytes(reader: Reader, count: number): Uint8Array {
  const from = reader.at;
  reader.skip(count);
  return reader.bytes.subarray(from, from + count);
}
