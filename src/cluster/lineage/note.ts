import type { Reader } from '../../base/reader.ts';
import type { Writer } from '../../base/writer.ts';
import { putUsed, takeUsed, type UsedAddresses } from '../admission/used-addresses.ts';
import { putList, takeList } from '../transport/fields.ts';
import { sameId, takeId } from '../transport/hello.ts';
import {
  type Ancestor,
  putAncestorDetails,
  putAncestors,
  takeAncestors,
  withDetails,
} from './ancestor.ts';
import { type Position, putPosition, takePosition } from './position.ts';

const FLAGS = [
  'hasLeader',
  'hasHadClients',
  'isDamaged',
  'isRecovering',
  'keepsOld',
  'keepsNew',
] as const;
const DETAIL_FLAGS = ['isAtHome', 'hasQuorum'] as const;
const DETAIL_NUMBERS = ['rank', 'rivalRank', 'zxid', 'timeMs', 'znodes'] as const;

/** What a server tells about the history that it holds. */
export interface LineageNote {
  readonly serverId: number;
  /** Null while the server belongs to no ensemble. */
  readonly clusterId: Uint8Array | null;
  /** The ids of its server lines. */
  readonly listed: readonly number[];
  readonly ancestors: readonly Ancestor[];
  /** It has a leader, or had one so recently that it may only be electing the next. */
  readonly hasLeader: boolean;
  /** A client has asked this process for a session. */
  readonly hasHadClients: boolean;
  /** Its log may lack entries that it has acknowledged, so it does not vote. */
  readonly isDamaged: boolean;
  /** `quoll recover` is about to act on it. */
  readonly isRecovering: boolean;
  /** `quoll resolve` runs on it, and chooses its own ensemble or the successor. */
  readonly keepsOld: boolean;
  readonly keepsNew: boolean;
  /** Null while it has a leader, and until it has loaded its data. */
  readonly position: Position | null;
  /** Null from released versions. */
  readonly details: Details | null;
}

export interface Details {
  readonly used: UsedAddresses;
  /** It serves under its present server lines, or its volume was last used with them. */
  readonly isAtHome: boolean;
  /** It has a leader, or reaches enough intact voters to elect one. */
  readonly hasQuorum: boolean;
  /** See `siblingRank`. */
  readonly rank: number;
  /** The highest rank of the siblings that it has seen itself; -1 without any. */
  readonly rivalRank: number;
  /** Of its last applied transaction. */
  readonly zxid: number;
  readonly timeMs: number;
  readonly znodes: number;
}

export function isOfEnsemble(note: LineageNote, clusterId: Uint8Array | null): boolean {
  return note.clusterId !== null && clusterId !== null && sameId(note.clusterId, clusterId);
}

/**
 * `serverId:i32 flags:u8 hasCluster:bool [clusterId:16] count:i32 id:i32* ancestors position
 * [used DETAIL_FLAGS:bool* DETAIL_NUMBERS:f64* ancestorDetails]`
 */
export function putNote(writer: Writer, note: LineageNote): void {
  writer.i32(note.serverId);
  writer.u8(FLAGS.reduce((bits, flag, i) => (note[flag] ? bits | (1 << i) : bits), 0));
  writer.bool(note.clusterId !== null);
  if (note.clusterId !== null) writer.raw(note.clusterId);
  putList(writer, note.listed, (id) => writer.i32(id));
  putAncestors(writer, note.ancestors);
  putPosition(writer, note.position);
  if (note.details === null) return;
  putUsed(writer, note.details.used);
  for (const flag of DETAIL_FLAGS) writer.bool(note.details[flag]);
  for (const number of DETAIL_NUMBERS) writer.f64(note.details[number]);
  putAncestorDetails(writer, note.ancestors);
}

export function takeNote(reader: Reader): LineageNote {
  const serverId = reader.i32();
  const bits = reader.u8();
  const has = (flag: (typeof FLAGS)[number]): boolean => (bits & (1 << FLAGS.indexOf(flag))) !== 0;
  const clusterId = reader.bool() ? takeId(reader) : null;
  const listed = takeList(reader, () => reader.i32());
  const [ancestors, position] = [takeAncestors(reader), takePosition(reader)];
  const details = reader.remaining > 0 ? takeDetails(reader) : null;
  return {
    ...{ serverId, clusterId, listed, position, details },
    ancestors: withDetails(reader, ancestors),
    hasLeader: has('hasLeader'),
    hasHadClients: has('hasHadClients'),
    isDamaged: has('isDamaged'),
    isRecovering: has('isRecovering'),
    keepsOld: has('keepsOld'),
    keepsNew: has('keepsNew'),
  };
}

function takeDetails(reader: Reader): Details {
  return Object.fromEntries([
    ['used', takeUsed(reader)],
    ...DETAIL_FLAGS.map((flag) => [flag, reader.bool()]),
    ...DETAIL_NUMBERS.map((number) => [number, reader.f64()]),
  ]);
}
