import { DecodeError, type Reader } from '../../base/reader.ts';
import type { Writer } from '../../base/writer.ts';
import type { Anchor } from '../../paxos/entry.ts';
import { takeBytes } from '../transport/fields.ts';
import { sameId, takeId } from '../transport/hello.ts';
import { type Position, putPosition, takePosition } from './position.ts';

/** Older ones are forgotten. */
const ANCESTORS_MAX = 32;
const HASH_BYTES = 32;

/** The state between a successor and one ancestor. It only advances, and a choice is final. */
export const Succession = {
  /** The successor has not had a leader yet. */
  unserved: 0,
  served: 1,
  /** A voter of the ancestor runs and does not give way. The successor refuses clients. */
  contested: 2,
  /** The operator has chosen the successor. */
  keptNew: 3,
  /** The operator has chosen the ancestor. */
  keptOld: 4,
} as const;
export type Succession = (typeof Succession)[keyof typeof Succession];

/** An ensemble from whose data this one was made, by a rescue or a restore. */
export interface Ancestor {
  readonly clusterId: Uint8Array;
  /** The last entry of the ancestor that the successor contains. */
  readonly end: Anchor;
  /** Up to this slot, the entries are the same on all members of the ancestor. */
  readonly decidedSlot: number;
  /** Of the member whose whole log was used; null for a backup, or a part of a log. */
  readonly position: Position | null;
  readonly succession: Succession;
}

export function findAncestor(
  ancestors: readonly Ancestor[],
  clusterId: Uint8Array | null,
): Ancestor | undefined {
  return ancestors.find((one) => clusterId !== null && sameId(one.clusterId, clusterId));
}

/** The ancestors of an ensemble that is made from `parent`, newest first. */
export function descend(
  parent: Omit<Ancestor, 'succession'>,
  inherited: readonly Ancestor[],
): Ancestor[] {
  // Data that was given up is wanted after all, so that choice must not discard it again.
  const renewed = inherited.map((one) =>
    one.succession === Succession.keptOld ? { ...one, succession: Succession.unserved } : one,
  );
  return [{ ...parent, succession: Succession.unserved }, ...renewed].slice(0, ANCESTORS_MAX);
}

/** Adds what a peer of the same ensemble knows. Returns `own` itself if that is nothing new. */
export function mergeAncestors(
  own: readonly Ancestor[],
  other: readonly Ancestor[],
): readonly Ancestor[] {
  const advanced = own.map((one) => {
    const succession = findAncestor(other, one.clusterId)?.succession ?? one.succession;
    const advances = succession > one.succession && one.succession <= Succession.contested;
    return advances ? { ...one, succession } : one;
  });
  const added = other.filter(({ clusterId }) => findAncestor(own, clusterId) === undefined);
  const merged = [...advanced, ...added].slice(0, ANCESTORS_MAX);
  return merged.every((one, i) => one === own[i]) ? own : merged;
}

/** `count:u8 (clusterId:16 slot:f64 hash:32 decidedSlot:f64 position succession:u8)*` */
export function putAncestors(writer: Writer, ancestors: readonly Ancestor[]): void {
  writer.u8(ancestors.length);
  for (const { clusterId, end, decidedSlot, position, succession } of ancestors) {
    writer.raw(clusterId);
    writer.f64(end.slot);
    writer.raw(end.hash);
    writer.f64(decidedSlot);
    putPosition(writer, position);
    writer.u8(succession);
  }
}

export function takeAncestors(reader: Reader): Ancestor[] {
  return Array.from({ length: reader.u8() }, () => ({
    clusterId: takeId(reader),
    end: { slot: reader.f64(), hash: takeBytes(reader, HASH_BYTES).slice() },
    decidedSlot: reader.f64(),
    position: takePosition(reader),
    succession: takeSuccession(reader),
  }));
}

function takeSuccession(reader: Reader): Succession {
  const value = reader.u8();
  if (value > Succession.keptOld) throw new DecodeError(`unknown succession ${value}`);
  return value as Succession;
}
