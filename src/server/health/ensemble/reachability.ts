import { addressText } from '../../../common/base/format.ts';
import { Quorums } from '../../../core/paxos/quorum.ts';
import { codesWhere } from '../reasons.ts';
import type { FollowerStatus } from '../report.ts';
import {
  type EnsemblePoll,
  hasAny,
  isActive,
  lacksReport,
  type PolledMember,
  REJECTED,
  rejectionsByVoters,
} from './facts.ts';

/** What the answers of all servers show about one of them. */
export type Reachability =
  /** It leads, or is in sync with the leader. */
  | 'up'
  /** It has answered, but is not up. */
  | 'behind'
  /** It has not answered, but there is evidence that it may be running. */
  | 'unchecked'
  /** It has not answered, and its peers have no connection to it either. */
  | 'down'
  /** It has not answered, and nothing else is known. */
  | 'silent';

const FOLLOWING = codesWhere((row) => row.hearsLeader);
const NOT_FOLLOWING = codesWhere((row) => row.hearsLeader === false || row.isLeaderless);

/** Combines what each server says about itself with what its peers say about it. */
export class MemberReachability {
  /** A server that has answered is in touch with a leader that has a quorum. */
  readonly hasWorkingLeader: boolean;
  private readonly poll: EnsemblePoll;
  private readonly links: readonly FollowerStatus[];

  constructor(poll: EnsemblePoll) {
    this.poll = poll;
    this.links = poll.members.flatMap(({ followers }) => followers ?? []);
    this.hasWorkingLeader = this.findsWorkingLeader();
  }

  /** The leader's view of a member. */
  linkOf(member: PolledMember): FollowerStatus | undefined {
    return this.links.find(({ id }) => id === member.id);
  }

  isQuorum(some: readonly Pick<PolledMember, 'id'>[]): boolean {
    const { quorum } = this.poll;
    return quorum !== null && new Quorums(quorum).isWriteQuorum(memberIdsOf(some));
  }

  all(...wanted: Reachability[]): PolledMember[] {
    return this.poll.members.filter((member) => wanted.includes(this.of(member)));
  }

  of(member: PolledMember): Reachability {
    const link = this.linkOf(member);
    const isInSync = link?.isConnected && link.isSynced;
    if (member.error === undefined) return isActive(member) && isInSync !== false ? 'up' : 'behind';
    if (isInSync ?? member.isDynamic) return 'up';
    if (this.isRunning(member)) return 'unchecked';
    const { members, quorum } = this.poll;
    if (link !== undefined) return link.isConnected ? 'silent' : 'down';
    const isVoter = quorum?.voters.some(({ id }) => id === member.id) === true;
    if (!isVoter || !this.hasWorkingLeader) return 'silent';
    // Followers need no link to each other, so the leader's quorum may include this voter.
    const known = members.filter((one) => isActive(one) || this.isRunning(one));
    if (!this.isQuorum(known)) return 'unchecked';
    return members.some(({ votesWith }) => votesWith !== undefined) ? 'down' : 'silent';
  }

  /** Whether a member reports a failed handshake with a voter. */
  isRejectedByVoter(member: PolledMember): boolean {
    return rejectionsByVoters(member, this.poll).length > 0;
  }

  private isRunning({ id, obstacle }: PolledMember): boolean {
    if (obstacle === 'refused') return true;
    if (id === undefined) return false;
    return this.poll.members.some(
      ({ votesWith, service }) =>
        // The leader's view, if it is known, overrules that of a follower.
        (this.links.length === 0 && votesWith?.includes(id)) ||
        service?.reasons.some(
          ({ code, servers }) => REJECTED.includes(code) && servers?.includes(id),
        ),
    );
  }

  private findsWorkingLeader(): boolean {
    const { members } = this.poll;
    if (!members.some(hearsLeader)) return false;
    // A leader that has just lost its quorum still leads for a moment.
    const hasQuorum = ({ id, followers }: PolledMember): boolean =>
      this.isQuorum([
        { id },
        ...(followers ?? []).filter((one) => one.isConnected && one.isSynced),
      ]);
    const leaders = members.filter(({ followers }) => followers != null);
    if (leaders.length > 0) return leaders.some(hasQuorum);
    // The leader and its quorum must be among the servers that have not denied it.
    return this.isQuorum(members.filter((one) => one.error !== undefined || hearsLeader(one)));
  }
}

export function memberIdsOf(members: readonly Pick<PolledMember, 'id'>[]): Set<number> {
  return new Set(members.flatMap(({ id }) => id ?? []));
}

function hearsLeader(member: PolledMember): boolean {
  if (member.mode === 'standalone' || hasAny(member, NOT_FOLLOWING)) return false;
  return isActive(member) || hasAny(member, FOLLOWING);
}

/**
 * Names the running servers whose own problems the poll could not see, and says how to get their
 * reports. Null if there are none. A server that is down has nothing to report.
 */
export function missingReportsText(poll: EnsemblePoll): string | null {
  const withoutWord = poll.members.filter(lacksReport);
  const unanswered = new MemberReachability(poll)
    .all('up', 'unchecked')
    .filter(({ error }) => error !== undefined);
  const parts = [
    withoutWord.length > 0 &&
      `no report from ${serversText(withoutWord)}; pass --data-dir DIR on a server, or add hlth to 4lw.commands.whitelist`,
    unanswered.length > 0 &&
      `no answer from ${serversText(unanswered)}; pass a reachable address of each in --server`,
  ];
  return parts.filter((part) => part !== false).join('; ') || null;
}

function serversText(members: readonly PolledMember[]): string {
  const names = members.map(({ id, peer }) => id ?? (peer ? addressText(peer) : '?'));
  return `${names.length === 1 ? 'server' : 'servers'} ${names.join(', ')}`;
}
