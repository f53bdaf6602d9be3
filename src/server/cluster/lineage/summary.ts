import { sameBytes } from '../../../common/base/bytes.ts';
import type { Reader } from '../../../common/base/reader.ts';
import type { Writer } from '../../../common/base/writer.ts';
import { decodeId } from '../../../core/state/membership.ts';
import {
  putAddresses,
  putUsed,
  takeAddresses,
  takeUsed,
  type UsedAddresses,
} from '../admission/used-addresses.ts';
import type { Topic } from '../peer-poll.ts';
import { putList, takeList } from '../transport/fields.ts';
import {
  type Ancestor,
  putAncestorDetails,
  putAncestors,
  takeAncestors,
  withDetails,
} from './ancestor.ts';
import { type Dispute, putDispute, takeDispute } from './dispute.ts';
import { putPosition, type ReplicaPosition, takePosition } from './position.ts';

const HAS_LEADER = 0b1;
const IS_CORRUPT = 0b100;
const IS_RECOVERING = 0b1000;

/** What a server tells about the history that it holds. */
export interface LineageSummary {
  readonly serverId: number;
  /** The id of the server's ensemble, or null while it belongs to none. */
  readonly clusterId: Uint8Array | null;
  /** The ids of its server lines. */
  readonly listed: readonly number[];
  readonly ancestors: readonly Ancestor[];
  /** It has a leader, or had one so recently that it may only be electing the next. */
  readonly hasLeader: boolean;
  /** Its log may lack entries that it has acknowledged, so it does not vote. */
  readonly isCorrupt: boolean;
  /** `quoll recover` has run on this process, and the new ensemble has not formed yet. */
  readonly isRecovering: boolean;
  /** How far its log has advanced. Null while it has a leader, and until it has loaded its data. */
  readonly position: ReplicaPosition | null;
  /** Facts about its volume, quorum and tree. */
  readonly details: LineageDetails;
  readonly live: LiveStatus;
  /** What it reports to `quoll resolve`. Absent unless it knows of another ensemble. */
  readonly dispute?: Dispute | undefined;
}

export interface LineageDetails {
  readonly used: UsedAddresses;
  /** It serves under its present server lines, or its volume was last used with them. */
  readonly isAtHome: boolean;
  /** It has a leader, or reaches enough intact voters to elect one. */
  readonly hasQuorum: boolean;
  /** Its rank among the successors of one ancestor; see `siblingRank`. */
  readonly rank: number;
  /** The zxid of its last applied transaction. */
  readonly zxid: number;
  readonly timeMs: number;
  readonly znodes: number;
}

/** What a running server has in memory only. */
export interface LiveStatus {
  /** Random for each start, so that `quoll resolve` acts only on the servers that it has shown. */
  readonly runId: number;
  /** Since it last had a leader; infinite if it has had none since it started. */
  readonly leaderlessMs: number;
  /** The quorum addresses that it lists, its own among them. */
  readonly addresses: readonly string[];
  /** The servers because of which it refuses clients. */
  readonly heldBy: readonly Rival[];
  /** While `quoll resolve` runs on it: the runs that must set their data aside, or end holds. */
  readonly setsAside: readonly number[];
  readonly releases: readonly number[];
}

/** A server of another ensemble. */
export interface Rival {
  readonly clusterId: Uint8Array;
  readonly serverId: number;
  readonly address: string;
  /** The two ensembles name each other: they list the same quorum address, as text. */
  readonly isNamed: boolean;
  /** Whether the sender has reached the rival itself. False if only a member has reached it. */
  readonly isFirstHand: boolean;
}

export function isOfEnsemble(
  one: Pick<LineageSummary, 'clusterId'>,
  id: Uint8Array | null,
): boolean {
  return one.clusterId !== null && id !== null && sameBytes(one.clusterId, id);
}

/**
 * `serverId:i32 flags:u8 hasCluster:bool [clusterId:16] count:i32 id:i32* ancestors position
 * used isAtHome:bool hasQuorum:bool rank:f64 unused:f64 zxid:f64 timeMs:f64 znodes:f64
 * ancestorDetails runId:i32 leaderlessMs:f64 addresses heldBy setsAside releases [dispute]`
 */
export function putSummary(writer: Writer, summary: LineageSummary): void {
  const { hasLeader, isCorrupt, isRecovering, details, live } = summary;
  writer.i32(summary.serverId);
  writer.u8(+hasLeader * HAS_LEADER + +isCorrupt * IS_CORRUPT + +isRecovering * IS_RECOVERING);
  writer.bool(summary.clusterId !== null);
  if (summary.clusterId !== null) writer.raw(summary.clusterId);
  putList(writer, summary.listed, (id) => writer.i32(id));
  putAncestors(writer, summary.ancestors);
  putPosition(writer, summary.position);
  putUsed(writer, details.used);
  for (const flag of [details.isAtHome, details.hasQuorum]) writer.bool(flag);
  for (const one of [details.rank, -1, details.zxid, details.timeMs, details.znodes])
    writer.f64(one);
  putAncestorDetails(writer, summary.ancestors);
  writer.i32(live.runId);
  writer.f64(live.leaderlessMs);
  putAddresses(writer, live.addresses);
  putList(writer, live.heldBy, (rival) => {
    writer.raw(rival.clusterId);
    writer.i32(rival.serverId);
    writer.ustring(rival.address);
    for (const flag of [rival.isNamed, rival.isFirstHand]) writer.bool(flag);
  });
  for (const runs of [live.setsAside, live.releases]) putList(writer, runs, (id) => writer.i32(id));
  if (summary.dispute !== undefined) putDispute(writer, summary.dispute);
}

export function takeSummary(reader: Reader): LineageSummary {
  const serverId = reader.i32();
  const flags = reader.u8();
  const clusterId = reader.bool() ? decodeId(reader) : null;
  const listed = takeList(reader, () => reader.i32());
  const ancestors = takeAncestors(reader);
  const position = takePosition(reader);
  return {
    serverId,
    clusterId,
    listed,
    position,
    hasLeader: (flags & HAS_LEADER) !== 0,
    isCorrupt: (flags & IS_CORRUPT) !== 0,
    isRecovering: (flags & IS_RECOVERING) !== 0,
    details: takeDetails(reader),
    ancestors: withDetails(reader, ancestors),
    live: takeLive(reader),
    dispute: reader.remaining > 0 ? takeDispute(reader) : undefined,
  };
}

function takeDetails(reader: Reader): LineageDetails {
  const used = takeUsed(reader);
  const isAtHome = reader.bool();
  const hasQuorum = reader.bool();
  const rank = reader.f64();
  reader.f64(); // unused
  const zxid = reader.f64();
  return { used, isAtHome, hasQuorum, rank, zxid, timeMs: reader.f64(), znodes: reader.f64() };
}

function takeLive(reader: Reader): LiveStatus {
  return {
    runId: reader.i32(),
    leaderlessMs: reader.f64(),
    addresses: takeAddresses(reader) ?? [],
    heldBy: takeList(reader, () => ({
      clusterId: decodeId(reader),
      serverId: reader.i32(),
      address: reader.ustring() ?? '',
      isNamed: reader.bool(),
      isFirstHand: reader.bool(),
    })),
    setsAside: takeList(reader, () => reader.i32()),
    releases: takeList(reader, () => reader.i32()),
  };
}

export const LINEAGE: Topic<LineageSummary> = { name: 'lineage', decode: takeSummary };
