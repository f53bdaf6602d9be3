import type { Anchor } from '../../../common/base/anchor.ts';
import type { Membership } from '../../../core/state/membership.ts';
import type { GossipAgent, GossipReader } from '../../cluster/gossip/agent.ts';
import type { VoterDisks } from '../../cluster/leadership/candidacy.ts';
import type { DataGuard } from '../../cluster/security/data-guard.ts';
import type { StartOver } from '../../cluster/start-over.ts';
import type { StartWaitState } from '../../cluster/start-wait.ts';
import type { PeerAddress } from '../../cluster/transport/peers.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import type { Condition } from '../../health/service-state.ts';
import type { PeerPort } from '../../replica/peer-port.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Snapshotter } from '../../replica/snapshotter.ts';
import type { Storage } from '../../storage/storage.ts';
import type { Io } from '../io.ts';

export interface PeeringOptions {
  readonly io: Io;
  readonly storage: Storage;
  readonly membership: () => Membership | null;
  readonly guard: DataGuard;
  /** What has been applied at the start. */
  readonly applied: Anchor;
  readonly startOver: StartOver;
  /** A peer has added this object to its archive. */
  readonly onArchived: (name: string) => void;
  /** False if the instance is already shutting down or restarting. */
  readonly mayRestart: () => boolean;
  /** Whether a peer's snapshot may replace a longer log. */
  readonly prefersSnapshot: () => boolean;
  readonly historyBytes: number;
  readonly snapshotter: Pick<Snapshotter, 'ensure' | 'precedence'>;
}

/**
 * The connections of one replica instance to its peers: what members and dynamic observers have in
 * common. `MemberPeering` adds what only a member does. A standalone server has no peering.
 */
export interface Peering {
  readonly peers: PeerPort;
  /** Null while the peering is not running. */
  readonly replica: Replica | null;
  /** Null on a member, which gets the log from the leader. */
  readonly gossipReader: GossipReader | null;
  isConnected(serverId: number): boolean;
  /** The configured servers, at the addresses that this server may dial. */
  others(): readonly PeerAddress[];
  /** False if the leader's messages arrive here, but this server's do not arrive there. */
  readonly reachesLeader: boolean;
  /** The leader or its quorum is silent, and only a raised timeout keeps this server waiting. */
  readonly isLeaderOverdue: boolean;
  /** Null at any other time, and on a dynamic observer. */
  readonly startWaitState: StartWaitState | null;
  /** A peer is sending a snapshot, without which this server cannot apply later entries. */
  readonly awaitsSnapshot: boolean;
  /** How far the leader is known to have decided, which may be beyond this log; 0 if unknown. */
  readonly leaderDecidedSlot: number;
  /** A timeout is longer than configured, because peers have recently been slow or unreachable. */
  readonly isBackedOff: boolean;
  /** The slow links and the shortage of CPU time that this server has measured. */
  readonly slowConditions: readonly Condition[];
  /** Why this server has no leader, if that is because its peers give it no data. */
  readonly refusalConditions: readonly Condition[];
  /** Null while the peering is not running. */
  readonly voterDisks: VoterDisks | null;
  /** `gossip` carries the log to dynamic observers. It is null if this server does not gossip. */
  start(replica: Replica, config: ServerConfig, gossip: GossipAgent | null): void;
  /** Closes the connections of callers that would now be refused. */
  reauthorize(): void;
  stop(): void;
  /** Call when the log changes the membership, or when that is first read. */
  membersChanged(): void;
}
