import type { Diagnosis } from '../../admin/diagnosis.ts';
import type { AdmissionStatus } from '../../cluster/admission/status.ts';
import type { LeaderTransfer } from '../../cluster/leadership/transfer.ts';
import type { PeerAddress } from '../../cluster/transport/peers.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import type { Anchor, Entry } from '../../paxos/entry.ts';
import type { PeerPort } from '../../replica/peer-port.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Membership } from '../../state/membership.ts';
import type { Storage } from '../../storage/storage.ts';
import type { GossipAgent } from '../gossip/agent.ts';
import type { Io } from '../io.ts';
import type { StartOver } from '../startup/start-over.ts';

/** The period of the consensus clock. */
export const TICK_MS = 20;

export interface PeeringOptions {
  readonly io: Io;
  readonly storage: Storage;
  readonly membership: () => Membership | null;
  /** What has been applied at the start. */
  readonly applied: Anchor;
  /**
   * A peer's snapshot is about to take the place of this replica's data, by `install`: nobody may
   * be served any more from what goes, and the next instance begins from disk.
   */
  readonly restartFromSnapshot: (install: () => Promise<unknown>) => Promise<void>;
  readonly startOver: StartOver;
  /** False if the instance is already shutting down or restarting. */
  readonly mayRestart: () => boolean;
  /** Others need a newer snapshot than there is. */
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
  /** The configured servers, at the addresses that this server may dial. */
  others?(): readonly PeerAddress[];
  /** The same, at the addresses in the log and the files. */
  configuredOthers?(): readonly PeerAddress[];
  /** False: what the leader says comes here, and nothing from here gets there. */
  readonly reachesLeader: boolean;
  /** The server lines control the membership and differ from it. Absent: not a member. */
  readonly hasMembershipMismatch?: boolean;
  /** Another one leads, and its log has room. */
  readonly leaderHasRoom: boolean;
  /** Whoever is no member may have the log by gossip; null: it takes no part. */
  start(replica: Replica, config: ServerConfig, gossip: GossipAgent | null): void;
  /** Closes the peer connections, except for a transfer in progress. */
  disconnect(): void;
  stop(): void;
  /** Before a shutdown: resolves when the replica no longer leads, or after a timeout. */
  transferLeadership(replica: Replica): Promise<void>;
  /** The log has changed who belongs to the ensemble, or it is read for the first time. */
  membersChanged(): void;
  /** Entries are decided, and about to be applied. */
  decided(entries: readonly Entry[]): void;
  /** Which replica bears an id and is no member: for whoever is about to become one. */
  identityOf(serverId: number): Uint8Array | undefined;
}
