import { DecodeError, type Reader } from '../../base/reader.ts';
import { utf8Encode } from '../../base/utf8.ts';
import type { Writer } from '../../base/writer.ts';
import type { Anchor } from '../../paxos/entry.ts';
import type { NamedServer } from '../../protocol/ensemble-text.ts';
import { addressesOfAll, putAddresses, takeAddresses } from '../admission/used-addresses.ts';
import { putAnchor, takeAnchor } from '../transport/fields.ts';
import { sameId, takeId } from '../transport/hello.ts';
import { type Position, putPosition, takePosition } from './position.ts';

/** Older ones are forgotten. */
const ANCESTORS_MAX = 32;
/** With these limits, the file stays within the 8 KiB that version 0.2.0 reads. */
const OPENINGS_MAX = 48;
const ADDRESS_BYTES_MAX = 400;
const DETAILED_ANCESTORS = 2;
/** Set in the succession byte if a choice follows. */
const HAS_CHOICE = 0x80;

/** The state between a successor and one ancestor. It only advances, unless it is reopened. */
export const Succession = {
  /** The successor has not had a leader yet. */
  unserved: 0,
  served: 1,
  /** The ancestor has been seen serving. The successor refuses clients. */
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
  /** The operator's latest choice; absent before the first. */
  readonly choice?: Choice;
  /** The first entries of its last leaders up to `end`. They show where another log branches. */
  readonly openings?: readonly Anchor[];
  /** Its quorum addresses in its own spelling, which tell it from its clones. */
  readonly addresses?: readonly string[];
}

export interface Choice {
  readonly timeMs: number;
  /** How many choices have been reopened. A state with more of them is the later one. */
  readonly reopenings: number;
}

export function findAncestor(
  ancestors: readonly Ancestor[],
  clusterId: Uint8Array | null,
): Ancestor | undefined {
  return ancestors.find((one) => clusterId !== null && sameId(one.clusterId, clusterId));
}

/** The ancestors of an ensemble that is made from `parent`, which had `members`. Newest first. */
export function descend(
  parent: Omit<Ancestor, 'succession'>,
  inherited: readonly Ancestor[],
  members: readonly NamedServer[] = [],
): Ancestor[] {
  // Data that was given up is wanted after all, so that choice must not discard it again.
  const renewed = inherited.map((one) =>
    one.succession === Succession.keptOld ? { ...one, succession: Succession.unserved } : one,
  );
  let bytes = 0;
  const addresses = [...new Set([...(parent.addresses ?? []), ...addressesOfAll(members)])].filter(
    (one) => {
      bytes += 4 + utf8Encode(one).length;
      return bytes <= ADDRESS_BYTES_MAX;
    },
  );
  const newest = { ...parent, addresses, succession: Succession.unserved };
  return [newest, ...renewed].slice(0, ANCESTORS_MAX);
}

/** Adds what a peer of the same ensemble knows. Returns `own` itself if that is nothing new. */
export function mergeAncestors(
  own: readonly Ancestor[],
  other: readonly Ancestor[],
): readonly Ancestor[] {
  const advanced = own.map((one) => {
    const news = findAncestor(other, one.clusterId);
    if (news === undefined || !isLater(news, one)) return one;
    return { ...one, succession: news.succession, ...(news.choice && { choice: news.choice }) };
  });
  const added = other.filter(({ clusterId }) => findAncestor(own, clusterId) === undefined);
  const merged = [...advanced, ...added].slice(0, ANCESTORS_MAX);
  return merged.every((one, i) => one === own[i]) ? own : merged;
}

function isLater(news: Ancestor, known: Ancestor): boolean {
  // Data that has been given up may be set aside already.
  if (known.succession === Succession.keptOld) return false;
  if (known.succession === Succession.keptNew) return reopeningsOf(news) > reopeningsOf(known);
  return compareStates(news, known) > 0;
}

/** Orders what two members of a successor know about one ancestor. */
export function compareStates(a: Ancestor, b: Ancestor): number {
  return reopeningsOf(a) - reopeningsOf(b) || a.succession - b.succession;
}

function reopeningsOf({ choice }: Ancestor): number {
  return choice?.reopenings ?? 0;
}

/** The state after the operator has chosen at `timeMs`. */
export function chosen(ancestor: Ancestor, succession: Succession, timeMs: number): Ancestor {
  return { ...ancestor, succession, choice: { timeMs, reopenings: reopeningsOf(ancestor) } };
}

/** Contests the successor again, although the operator has chosen it, or lets them choose again. */
export function reopened(ancestor: Ancestor): Ancestor {
  if (ancestor.succession !== Succession.keptNew) return ancestor;
  const choice = { timeMs: ancestor.choice?.timeMs ?? 0, reopenings: reopeningsOf(ancestor) + 1 };
  return { ...ancestor, succession: Succession.contested, choice };
}

/**
 * `count:u8 (clusterId:16 slot:f64 hash:32 decidedSlot:f64 position succession:u8
 * [timeMs:f64 reopenings:i32])*`
 */
export function putAncestors(writer: Writer, ancestors: readonly Ancestor[]): void {
  writer.u8(ancestors.length);
  for (const { clusterId, end, decidedSlot, position, succession, choice } of ancestors) {
    writer.raw(clusterId);
    putAnchor(writer, end);
    writer.f64(decidedSlot);
    putPosition(writer, position);
    writer.u8(choice === undefined ? succession : succession | HAS_CHOICE);
    if (choice === undefined) continue;
    writer.f64(choice.timeMs);
    writer.i32(choice.reopenings);
  }
}

export function takeAncestors(reader: Reader): Ancestor[] {
  return Array.from({ length: reader.u8() }, () => ({
    clusterId: takeId(reader),
    end: takeAnchor(reader),
    decidedSlot: reader.f64(),
    position: takePosition(reader),
    ...takeSuccession(reader),
  }));
}

/** `(count:u8 (slot:f64 hash:32)* addresses)*`, of the newest ones. Released versions ignore it. */
export function putAncestorDetails(writer: Writer, ancestors: readonly Ancestor[]): void {
  for (const { openings = [], addresses = [] } of ancestors.slice(0, DETAILED_ANCESTORS)) {
    writer.u8(Math.min(openings.length, OPENINGS_MAX));
    for (const opening of openings.slice(-OPENINGS_MAX)) putAnchor(writer, opening);
    putAddresses(writer, addresses);
  }
}

export function withDetails(reader: Reader, ancestors: readonly Ancestor[]): Ancestor[] {
  return ancestors.map((one, i) => {
    if (i >= DETAILED_ANCESTORS || reader.remaining === 0) return one;
    const openings = Array.from({ length: reader.u8() }, () => takeAnchor(reader));
    return { ...one, openings, addresses: takeAddresses(reader) ?? [] };
  });
}

function takeSuccession(reader: Reader): Pick<Ancestor, 'succession' | 'choice'> {
  const byte = reader.u8();
  const value = byte & ~HAS_CHOICE;
  if (value > Succession.keptOld) throw new DecodeError(`unknown succession ${value}`);
  const succession = value as Succession;
  if ((byte & HAS_CHOICE) === 0) return { succession };
  return { succession, choice: { timeMs: reader.f64(), reopenings: reader.i32() } };
}
