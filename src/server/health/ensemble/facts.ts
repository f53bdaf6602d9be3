import type { Peer } from '../../../common/io/network.ts';
import type { QuorumSpec } from '../../../core/paxos/quorum.ts';
import { codesWhere } from '../reasons.ts';
import type { FollowerStatus, HealthReport } from '../report.ts';
import type { Reason, ServiceState } from '../service-state.ts';

/** What one server reports about itself. A field is undefined if no enabled word reports it. */
export interface ProbeResult {
  readonly peer?: Peer;
  /** Why there is no answer. */
  readonly error?: string;
  /** Set if something answers at the address, so that starting the server is no remedy. */
  readonly obstacle?:
    | 'connection-limit'
    | 'certificate-expired'
    | 'tls-mismatch'
    | 'refused'
    | 'other-ensemble'
    | 'other-member';
  readonly id?: number | undefined;
  /** As in `srvr`; undefined while the server neither serves nor counts for a quorum. */
  readonly mode?: string | undefined;
  readonly version?: string | undefined;
  readonly membership?: string | undefined;
  readonly usedBytes?: number | undefined;
  readonly uptimeMs?: number | undefined;
  /** Undefined if there is no answer. */
  readonly service?: ServiceState;
  readonly health?: HealthReport | undefined;
  /** Its whitelist lacks `hlth`. */
  readonly hidesReport?: boolean;
  /** Apache ZooKeeper has answered. It reports no version while it does not serve. */
  readonly isZooKeeper?: boolean;
  /** Null unless it leads. */
  readonly followers?: readonly FollowerStatus[] | null | undefined;
  /** See `AdmissionStatus`. */
  readonly votesWith?: readonly number[] | undefined;
}

/** Operators' commands of other versions read it from a server, so only add fields. */
export interface PolledMember extends ProbeResult {
  /** Transactions behind the leader. */
  readonly lag?: number;
  /** Known only through gossip, which reports it alive. */
  readonly isDynamic?: boolean;
  /** What the server of another ensemble reports. It may know how the two are related. */
  readonly foreignReasons?: readonly Reason[];
}

/**
 * The facts for `assess`. Commands collect them on the client ports, servers on the quorum ports.
 */
export interface EnsemblePoll {
  readonly members: readonly PolledMember[];
  /** Null for a standalone server, or if no server reported the membership. */
  readonly quorum: QuorumSpec | null;
}

/** It follows or is a leader, whatever the state of its disk. */
export function isActive({ mode }: PolledMember): boolean {
  return mode !== undefined && mode !== 'read-only';
}

/** A running Quoll server whose own report is missing. Its `srvr` has a version only if it serves. */
export function lacksReport({ version, health, hidesReport }: ProbeResult): boolean {
  return health === undefined && (hidesReport === true || version?.includes('quoll') === true);
}

/** The answering servers by product, if some run ZooKeeper and some Quoll. */
export function mixOf(
  members: readonly PolledMember[],
): { readonly zooKeeper: PolledMember[]; readonly quoll: PolledMember[] } | null {
  const zooKeeper = members.filter((one) => one.isZooKeeper === true);
  const quoll = members.filter((one) => one.health !== undefined || lacksReport(one));
  return zooKeeper.length > 0 && quoll.length > 0 ? { zooKeeper, quoll } : null;
}

export function shortVersion({ version }: PolledMember): string | null {
  if (version === undefined) return null;
  const quoll = /-quoll-([^,]+)/.exec(version);
  return quoll ? `Quoll ${quoll[1]}` : `ZooKeeper ${version.replace(/[-,].*/, '')}`;
}

export function hasAny({ service }: PolledMember, codes: readonly string[]): boolean {
  return service?.reasons.some(({ code }) => codes.includes(code)) === true;
}

/** The reasons with which a server names running peers that do not share its credentials. */
export const REJECTED: readonly string[] = codesWhere((row) => row.rejected);

/** The reasons for which a server's own disk takes no writes, and those in which it is full. */
export const BLOCKED_DISK: readonly string[] = codesWhere((row) => row.ownDisk);
export const FULL_DISK: readonly string[] = codesWhere((row) => row.ownDisk === 'full');

/** The reasons with which a member names running voters that it cannot connect to. */
export function rejectionsByVoters({ service }: PolledMember, poll: EnsemblePoll): Reason[] {
  return (service?.reasons ?? []).filter(
    ({ code, servers }) =>
      REJECTED.includes(code) && (servers?.some((id) => mayVote(id, poll)) ?? true),
  );
}

/**
 * The rejections that may explain why no quorum is seen. Those of an observer do so only if they
 * name a voter that has not answered for itself.
 */
export function rejectionsOfQuorum(poll: EnsemblePoll): Reason[] {
  const { members } = poll;
  const isUnseenVoter = (id: number): boolean =>
    mayVote(id, poll) && !members.some((one) => one.id === id && one.error === undefined);
  return members.flatMap((member) =>
    rejectionsByVoters(member, poll).filter(
      ({ servers }) => mayVote(member.id, poll) || servers?.some(isUnseenVoter),
    ),
  );
}

function mayVote(id: number | undefined, { quorum }: EnsemblePoll): boolean {
  return quorum?.voters.some((voter) => voter.id === id) ?? true;
}
