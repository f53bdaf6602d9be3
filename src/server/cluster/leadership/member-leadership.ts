import type { Clock } from '../../../common/io/clock.ts';
import type { Logger } from '../../../common/io/logger.ts';
import { schedulerOf } from '../../../common/io/scheduler.ts';
import type { Scope } from '../../../common/io/scope.ts';
import { Quorums } from '../../../core/paxos/quorum.ts';
import type { EnsembleConfig } from '../../config/server-config.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Storage } from '../../storage/storage.ts';
import type { PeerEndpoint } from '../transport/listener.ts';
import type { PeerConnections } from '../transport/peers.ts';
import {
  type Candidacy,
  defaultPriority,
  isQuorumFull,
  type Space,
  successorWithSpace,
  type VoterDisks,
} from './candidacy.ts';
import { LeaderPlacement } from './placement.ts';
import { LeaderTransfer } from './transfer.ts';

export interface MemberLeadershipOptions {
  readonly io: { readonly clock: Clock; readonly logger: Logger };
  readonly storage: Storage;
  readonly role: PeerEndpoint & { readonly config: Pick<EnsembleConfig, 'leaderPriority'> };
  readonly replica: Replica;
  readonly scope: Scope;
  readonly peers: PeerConnections;
  /** Null if the peer is not connected, or runs a version that reports none. */
  readonly reportedBy: (serverId: number) => Candidacy | null;
  /** True if this server is connected to an election quorum. */
  readonly canElect: () => boolean;
}

/** Places and transfers the leadership for one replica instance of a member. */
export class MemberLeadership implements VoterDisks {
  readonly transfer: LeaderTransfer;
  private readonly options: MemberLeadershipOptions;

  constructor(options: MemberLeadershipOptions) {
    this.options = options;
    const { role, replica, peers, storage, scope } = options;
    const { clock, logger } = options.io;
    const { serverId } = role;
    const candidacyOf = (id: number): Candidacy => this.candidacyOf(id);
    const placement = new LeaderPlacement({ serverId, replica, logger, candidacyOf });
    const task = schedulerOf(clock).start('leaderPlacement', () => {
      // A reconfig can change the weight, and with it the priority.
      replica.paxos.campaignLast(this.priority === 0);
      placement.check(1 + task.takeSkipped());
      if (!placement.hasPreferredVoter) task.rest();
    });
    scope.own(task);
    this.transfer = new LeaderTransfer({
      self: role,
      clusterId: storage.identity.clusterId,
      addressOf: (id) => peers.welcomeOf(id)?.address,
      replica,
      clock,
      logger,
      candidacyOf,
    });
    scope.own(this.transfer).start();
    replica.paxos.campaignLast(this.priority === 0);
  }

  private get priority(): number {
    const { role, replica } = this.options;
    const { quorums } = replica.paxos.status.configuration;
    return role.config.leaderPriority ?? defaultPriority(quorums, role.serverId);
  }

  get own(): Candidacy {
    const { role, storage, replica, canElect } = this.options;
    const { diskStallMs } = role.peerIo.timeouts.configured;
    const isStalled = replica.runAhead.stalledMs > diskStallMs || replica.writes.isSuspended;
    const hasGoodDisk = storage.log.hasDiskSpace && !isStalled;
    return { priority: this.priority, isHealthy: hasGoodDisk && canElect() };
  }

  get isQuorumFull(): boolean {
    return isQuorumFull(this.options.replica.paxos.status.configuration.quorums, this.spaceOf);
  }

  get hasHealthyQuorum(): boolean {
    const { replica, reportedBy } = this.options;
    const { quorums } = replica.paxos.status.configuration;
    const healthy = quorums.voters.flatMap(({ id }) => (reportedBy(id)?.isHealthy ? [id] : []));
    return new Quorums(quorums).isWriteQuorum(new Set(healthy));
  }

  get successorWithSpace(): number | null {
    const { replica, storage } = this.options;
    // A promise would wait behind an append that has no space.
    const canPromise = !storage.log.isExhausted;
    return successorWithSpace(replica.paxos.status, (id) => this.candidacyOf(id), canPromise);
  }

  private readonly spaceOf = (id: number): Space => {
    const { role, storage, reportedBy, peers } = this.options;
    if (id === role.serverId) return storage.log.hasDiskSpace ? 'free' : 'full';
    if (peers.hasDiskSpace(id)) return 'free';
    // A report outlasts a connection, so it does not show that this one has had a keepalive.
    return peers.isFull(id) && reportedBy(id) !== null ? 'full' : 'unknown';
  };

  private candidacyOf(id: number): Candidacy {
    const { role, replica, reportedBy, peers } = this.options;
    if (id === role.serverId) return this.own;
    const priority = defaultPriority(replica.paxos.status.configuration.quorums, id);
    return reportedBy(id) ?? { priority, isHealthy: peers.hasDiskSpace(id) };
  }
}
