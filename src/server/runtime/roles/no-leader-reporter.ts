import { addressText } from '../../../common/base/format.ts';
import { checksIn } from '../../../common/io/schedule.ts';
import { isVoterIn } from '../../../core/paxos/configuration.ts';
import type { StartWaitState } from '../../cluster/start-wait.ts';
import type { PeerAddress } from '../../cluster/transport/peers.ts';
import { type Diagnosis, diagnose } from '../../health/diagnosis.ts';
import type { Condition } from '../../health/service-state.ts';
import { rejectedCredentials } from '../endpoint/rejected-credentials.ts';
import type { KnownPeers } from './known-peers.ts';
import type { MemberPort } from './member-parts.ts';

/** An election takes about a second. After this long without a leader, an operator must act. */
const CHECKS_BEFORE_WARNING = checksIn('quorumCheck', 10_000);
/** However long the wait at a start is, time for an election remains after it. */
const CHECKS_IN_START_WAIT_MAX = checksIn('quorumCheck', 6_000);

interface ReportedPeering {
  readonly known: KnownPeers;
  readonly refusalConditions: readonly Condition[];
  readonly startWaitState: StartWaitState | null;
  isConnected(serverId: number): boolean;
  isMember(serverId: number): boolean;
}

/** Tells the operator why a member has no leader. */
export class NoLeaderReporter {
  private readonly role: MemberPort;
  private readonly peering: ReportedPeering;
  private checksWithoutLeader = 0;
  private loggedCause = '';

  constructor(role: MemberPort, peering: ReportedPeering) {
    this.role = role;
    this.peering = peering;
  }

  /** While there is no leader, logs the unreachable voters and the addresses that were tried. */
  logUnreachableVoters(): void {
    const { replica } = this.peering.known;
    const checksMax = this.peering.startWaitState === null ? Infinity : CHECKS_IN_START_WAIT_MAX;
    const checks = Math.min(this.checksWithoutLeader + 1, checksMax);
    this.checksWithoutLeader = replica.hasLeader ? 0 : checks;
    const { diagnosis } = this;
    const isNew = diagnosis?.cause !== this.loggedCause;
    this.loggedCause = diagnosis?.cause ?? '';
    if (diagnosis === null || !isNew) return;
    const missing = this.peering.known
      .others()
      .filter(
        ({ serverId }) =>
          isVoterIn(replica.paxos.status.configuration, serverId) &&
          !this.peering.isConnected(serverId),
      );
    const lines = missing.map(({ serverId, addresses }) => [serverId, addresses.map(addressText)]);
    const notReached: unknown = Object.fromEntries(lines);
    const { logger } = this.role.peerIo;
    if (missing.length > 0) {
      logger.warn({ notReached }, 'no leader for 10 seconds; check the unreachable voters');
    }
    const { message, ...fields } = diagnosis;
    // A pod with a new address has this cause until DNS follows, which needs no operator.
    if (diagnosis.cause === 'unreached-address') logger.warn(fields, message);
    else logger.error(fields, message);
  }

  /** Why there is no leader, once that has lasted. */
  get diagnosis(): Diagnosis | null {
    const { replica, admission } = this.peering.known;
    if (replica.hasLeader || this.checksWithoutLeader < CHECKS_BEFORE_WARNING) return null;
    const { serverId, unresolvedHosts, lineage, peerIo, servers } = this.role;
    // These have reasons of their own.
    if (lineage.plan.barsElections || rejectedCredentials(peerIo, servers).length > 0) return null;
    if (this.peering.refusalConditions.length > 0) return null;
    const idsOf = (test: (member: PeerAddress) => boolean): number[] =>
      this.peering.known.others().flatMap((member) => (test(member) ? [member.serverId] : []));
    return diagnose({
      serverId,
      quorums: replica.paxos.status.configuration.quorums,
      reached: idsOf(({ serverId: id }) => this.peering.isMember(id)),
      unreachedBy: idsOf(({ serverId: id }) => admission.gate.isUnreachedBy(id)),
      unresolved: idsOf(({ addresses }) => addresses.some(({ host }) => unresolvedHosts.has(host))),
      isCorrupt: replica.paxos.status.isCorrupt,
      admission: admission.status,
    });
  }
}
