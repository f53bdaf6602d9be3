import { printEnsemble } from '../../common/protocol/ensemble-text.ts';
import { isVoterIn } from '../../core/paxos/configuration.ts';
import type { PaxosStatus } from '../../core/paxos/status.ts';
import { membershipText } from '../../core/state/membership.ts';
import type { AdmissionStatus } from '../cluster/admission/status.ts';
import { lineDifferences } from '../cluster/bootstrap/texts.ts';
import type { EnsembleConfig } from '../config/server-config.ts';
import type { Diagnosis } from '../health/diagnosis.ts';
import type { FollowerStatus, ServerMode } from '../health/report.ts';
import type { Replica } from '../replica/replica.ts';
import type { ReplicaStats } from '../replica/stats.ts';

export interface EnsembleSource {
  readonly replica: Replica;
  readonly availability: { readonly mode: ServerMode };
  /** Null for a standalone server. */
  readonly peering: { readonly isBackedOff: boolean; isConnected(id: number): boolean } | null;
  /** Null for a dynamic observer, too. */
  readonly member: {
    readonly admissionStatus: AdmissionStatus;
    readonly hasMembershipMismatch: boolean;
    readonly noLeaderReporter: { readonly diagnosis: Diagnosis | null };
  } | null;
}

/** What a member or a dynamic observer knows of its ensemble. */
export class EnsembleStatus {
  readonly config: EnsembleConfig;
  readonly paxos: PaxosStatus;
  readonly stats: ReplicaStats;
  private readonly source: EnsembleSource;

  constructor(config: EnsembleConfig, source: EnsembleSource) {
    this.config = config;
    this.paxos = source.replica.paxos.status;
    this.stats = source.replica.stats;
    this.source = source;
  }

  isObserver(): boolean {
    return !isVoterIn(this.paxos.configuration, this.config.serverId);
  }

  /** How many voters there are. */
  voters(): number {
    return this.paxos.configuration.quorums.voters.length;
  }

  /** 0 if no leader is known, or -1 if 0 is a voter's id. */
  leaderId(): number {
    return this.paxos.leaderId ?? (isVoterIn(this.paxos.configuration, 0) ? -1 : 0);
  }

  /** The data of /zookeeper/config. */
  membershipText(): string {
    const { membership } = this.source.replica.state;
    return membership === null ? printEnsemble(this.config, 0) : membershipText(membership);
  }

  /** ZooKeeper's `peer_state`. */
  peerState(): string {
    const { replica, availability } = this.source;
    if (this.paxos.role === 'leader')
      return replica.isLeading ? 'leading - broadcast' : 'leading - synchronization';
    if (this.paxos.leaderId === null) return 'looking - election';
    return availability.mode === 'observer' ? 'observing - broadcast' : 'following - broadcast';
  }

  isConnected(serverId: number): boolean {
    return this.source.peering?.isConnected(serverId) === true;
  }

  /** The members to whose quorum ports this server is connected. */
  connectedTo(): number[] {
    const members = this.source.replica.state.membership?.members ?? this.config.servers;
    return members.map(({ id }) => id).filter((id) => this.isConnected(id));
  }

  /** The server lines control the membership and differ from it. */
  hasMembershipMismatch(): boolean {
    return this.source.member?.hasMembershipMismatch === true;
  }

  /** A line in which this server's files differ from the membership, in words. */
  differingLine(): string | undefined {
    const { membership } = this.source.replica.state;
    if (membership === null || !this.hasMembershipMismatch()) return undefined;
    const { desiredServers: servers = this.config.servers, hierarchical, serverId } = this.config;
    const files = printEnsemble({ servers, hierarchical }, 0);
    const decided = membershipText({ ...membership, version: 0 });
    return lineDifferences(files, decided, [serverId], 'the ensemble')[0];
  }

  /** Null on a dynamic observer. */
  admission(): AdmissionStatus | null {
    return this.source.member?.admissionStatus ?? null;
  }

  /** Null unless this server leads. */
  followers(): FollowerStatus[] | null {
    if (this.paxos.role !== 'leader') return null;
    const { configuration, progress, lastSlot } = this.paxos;
    return [...progress].map(({ id, isSynced, match, isCounted, isRolledBack }) => {
      const isVoter = isVoterIn(configuration, id);
      return {
        id,
        role: isVoter ? 'voter' : configuration.observers.includes(id) ? 'observer' : 'learner',
        // A voter whose votes are ignored is no reason to restart the next one.
        isSynced: isSynced && match > 0 && ((isCounted && !isRolledBack) || !isVoter),
        isConnected: this.isConnected(id),
        lagSlots: Math.max(0, lastSlot - match),
      };
    });
  }
}
