import type { Diagnosis } from '../../admin/diagnosis.ts';
import type { AdmissionStatus } from '../../cluster/admission/status.ts';
import type { LeaderTransfer } from '../../cluster/leadership/transfer.ts';
import type { PeerAddress } from '../../cluster/transport/peers.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import type { Peer } from '../../io/network.ts';
import type { Anchor, Entry } from '../../paxos/entry.ts';
import type { PeerPort } from '../../replica/peer-port.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Condition } from '../../server/service/state.ts';
import type { Membership } from '../../state/membership.ts';
import type { Storage } from '../../storage/storage.ts';
import type { VoterDisks } from '../disk/policy.ts';
import type { GossipAgent } from '../gossip/agent.ts';
import type { Io } from '../io.ts';
import type { StartOver } from '../startup/start-over.ts';

/** The period of the consensus clock. */
export const TICK_MS = 20;

export interface PeeringOptions {
  readonly io: Io;
  readonly storage: Storage;
  readonly membership: () => Membership | null;
  /** The highest feature level that this server lets the ensemble reach. */
  readonly levelMax: number;
  /** What has been applied at the start. */
  readonly applied: Anchor;
  /**
   * Replaces this replica's data with a peer's snapshot, by `install`. Clients are no longer served
   * from the old state, and the next instance starts from disk.
   */
  readonly restartFromSnapshot: (install: () => Promise<unknown>) => Promise<void>;
  readonly startOver: StartOver;
  /** False if the instance is already shutting down or restarting. */
  readonly mayRestart: () => boolean;
  /** Writes a snapshot, because a peer needs a newer one. */
  readonly writeSnapshot: () => void;
}

/** The connections of one replica instance to its peers. */
export interface Peering {
  /** Why there is no leader, once that has lasted. */
  readonly diagnosis?: Diagnosis | null;
  readonly peers: PeerPort;
  /** Absent: not a member. */
  readonly admissionStatus?: AdmissionStatus;
  /** Absent: not a member. Null: not running. */
  readonly leaderTransfer?: LeaderTransfer | null;
  isConnected(serverId: number): boolean;
  /** The server is connected, and its volume is no clone's. */
  isMember?(serverId: number): boolean;
  /** The configured servers, at the addresses that this server may dial. */
  others?(): readonly PeerAddress[];
  /** The same, at the addresses in the log and the files. */
  configuredOthers?(): readonly PeerAddress[];
  /** The addresses that this server's files, log and volume know. */
  readonly knownAddresses?: readonly string[];
  /** The peers that count are a quorum with this server. */
  readonly hasQuorum?: boolean;
  /** Whether the server at an address has decided other entries; null if that cannot be told. */
  conflictsAt?(serverId: number, address: Peer): Promise<boolean | null>;
  /** False if the leader's messages arrive here, but this server's do not arrive there. */
  readonly reachesLeader: boolean;
  /** The leader or its quorum is silent, and only a raised timeout keeps this server waiting. */
  readonly isLeaderOverdue?: boolean;
  /** A peer is sending a snapshot, without which this server cannot apply later entries. */
  readonly awaitsSnapshot?: boolean;
  /** A timeout is longer than configured, because peers have recently been slow or unreachable. */
  readonly isBackedOff?: boolean;
  /** The slow links and the shortage of CPU time that this server has measured. */
  readonly slowConditions?: readonly Condition[];
  /** The server lines control the membership and differ from it. Absent: not a member. */
  readonly hasMembershipMismatch?: boolean;
  /** True if another server leads and has disk space. */
  readonly leaderHasRoom: boolean;
  /** Absent: a standalone server. Null: not running. */
  readonly voterDisks?: VoterDisks | null;
  /** `gossip` carries the log to dynamic observers. It is null if this server does not gossip. */
  start(replica: Replica, config: ServerConfig, gossip: GossipAgent | null): void;
  /** Closes the peer connections, except for a transfer in progress. */
  disconnect(): void;
  stop(): void;
  /** Before a shutdown: resolves when the replica no longer leads, or after a timeout. */
  transferLeadership(replica: Replica): Promise<void>;
  /** Call when the log changes the membership, or when that is first read. */
  membersChanged(): void;
  /** Saves the notes that outlast the log. Absent: not a member. */
  beforeSnapshot?(): Promise<void>;
  /** Entries are decided, and about to be applied. */
  decided(entries: readonly Entry[]): void;
  /** The replica id of a non-member with this server id, for the reconfig that will add it. */
  identityOf(serverId: number): Uint8Array | undefined;
}
