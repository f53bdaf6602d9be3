import type { EnsembleSource } from '../../admin/ensemble-status.ts';
import type { VoterDisks } from '../../cluster/leadership/candidacy.ts';
import type { LeaderTransfer } from '../../cluster/leadership/transfer.ts';
import type { LineageDriver } from '../../cluster/lineage/driver.ts';
import type { ObserverMaster } from '../../cluster/observers/observers.ts';
import type { StartOver } from '../../cluster/start-over.ts';
import type { StartWaitState } from '../../cluster/start-wait.ts';
import type { PeerEndpoint } from '../../cluster/transport/listener.ts';
import type { PeerAddress, PeerConnections } from '../../cluster/transport/peers.ts';
import type { Condition } from '../../health/service-state.ts';
import type { LogSharing } from './log-sharing.ts';

/** What the client service reads of a member's or a dynamic observer's connections. */
export interface Peering {
  readonly endpoint: PeerEndpoint;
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
  readonly voterDisks: VoterDisks;
}

/** What only a member has. */
export interface MemberPeers extends NonNullable<EnsembleSource['member']> {
  readonly peers: PeerConnections;
  readonly observers: ObserverMaster;
  readonly leaderTransfer: LeaderTransfer;
  /** True if another server leads and has disk space. */
  readonly leaderHasDiskSpace: boolean;
  configuredOthers(): PeerAddress[];
  isConnected(serverId: number): boolean;
}

/** What a server's procedure has connected to its replica. */
export interface Connected extends LogSharing {
  /** Null on a standalone server. */
  readonly peering: Peering | null;
  /** Null on a dynamic observer too. */
  readonly member: MemberPeers | null;
  /** Null unless the server has a server line. */
  readonly lineage: Pick<LineageDriver, 'refusesClients' | 'mayDepart'> | null;
}

/** What the catch-up and the admission ask of the instance. */
export interface Restarts {
  readonly startOver: StartOver;
  /** False if the instance is already shutting down or restarting. */
  readonly mayRestart: () => boolean;
  /** Whether a peer's snapshot may replace a longer log. */
  readonly prefersSnapshot: () => boolean;
}
