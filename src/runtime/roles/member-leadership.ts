import { type Candidacy, DEFAULT_PRIORITY } from '../../cluster/leadership/candidacy.ts';
import { PLACEMENT_CHECK_MS, Placement } from '../../cluster/leadership/placement.ts';
import { LeaderTransfer } from '../../cluster/leadership/transfer.ts';
import type { Hello } from '../../cluster/transport/hello.ts';
import type { Peers } from '../../cluster/transport/peers.ts';
import { HELD_UP_MS_MAX } from '../../replica/pipeline/writes.ts';
import type { Replica } from '../../replica/replica.ts';
import type { PeeringOptions } from './peering.ts';
import type { ReplicatedRole } from './replicated.ts';

export interface MemberLeadershipOptions extends Pick<PeeringOptions, 'io' | 'storage'> {
  readonly role: ReplicatedRole;
  readonly replica: Replica;
  readonly peers: Peers;
  /** Null if the peer is not connected, or runs a version that reports none. */
  readonly reportedBy: (serverId: number) => Candidacy | null;
  /** True if this server is connected to an election quorum. */
  readonly canElect: () => boolean;
  readonly refuse: (hello: Hello) => string | null;
}

/** Runs `cluster/leadership` for one replica instance of a member. */
export class MemberLeadership {
  readonly transfer: LeaderTransfer;
  private readonly options: MemberLeadershipOptions;
  private readonly stopChecks: () => void;

  constructor(options: MemberLeadershipOptions) {
    this.options = options;
    const { role, replica, peers, storage, refuse } = options;
    const { clock, logger } = options.io;
    const { serverId } = role;
    const candidacyOf = (id: number): Candidacy => (id === serverId ? this.own : this.ofPeer(id));
    const placement = new Placement({ serverId, replica, logger, candidacyOf });
    this.stopChecks = clock.every(PLACEMENT_CHECK_MS, () => placement.check());
    this.transfer = new LeaderTransfer({
      self: role,
      clusterId: storage.identity.clusterId,
      addressOf: (id) => peers.welcomeOf(id)?.address,
      replica,
      clock,
      logger,
      candidacyOf,
      refuse,
    });
    this.transfer.start();
    if (role.config.leaderPriority === 0) replica.paxos.campaignLast();
  }

  get own(): Candidacy {
    const { role, storage, replica, canElect } = this.options;
    const hasGoodDisk = storage.log.hasRoom && replica.runAhead.stalledMs <= HELD_UP_MS_MAX;
    return { priority: role.config.leaderPriority, isHealthy: hasGoodDisk && canElect() };
  }

  stop(): void {
    this.stopChecks();
    this.transfer.stop();
  }

  private ofPeer(id: number): Candidacy {
    const { reportedBy, peers } = this.options;
    return reportedBy(id) ?? { priority: DEFAULT_PRIORITY, isHealthy: peers.hasRoom(id) };
  }
}
