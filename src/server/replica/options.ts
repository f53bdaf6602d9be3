import type { Clock } from '../../common/io/clock.ts';
import type { Entry } from '../../core/paxos/entry.ts';
import type { Paxos } from '../../core/paxos/paxos.ts';
import type { ApplyOutcome, ExceededQuota } from '../../core/state/outcome.ts';
import type { State } from '../../core/state/state.ts';
import type { PeerPort } from './peer-port.ts';
import type { OutcomeAudit } from './pipeline/outcome-dispatcher.ts';
import type { DurableStore } from './pipeline/writes.ts';
import type { IdentityOf } from './reconfiguration.ts';
import type { SessionIdGenerator } from './sessions/session-ids.ts';
import type { SlowAppends } from './stats.ts';
import type { EventLoopTurn } from './turn.ts';
import type { WatchTuning } from './watches/watch-manager.ts';

export interface ReplicaOptions {
  readonly serverId: number;
  /** True for a dynamic observer. */
  readonly isDynamic: boolean;
  readonly state: State;
  readonly paxos: Paxos;
  readonly store: DurableStore;
  /** False while the disk is full. */
  readonly hasDiskSpace: () => boolean;
  /** False on a standalone server. */
  readonly hasPeers: boolean;
  readonly clock: Clock;
  /** Shared with the peer connections, so that a turn's output is sent at its end. */
  readonly turn: EventLoopTurn;
  readonly sessionIds: SessionIdGenerator;
  /**
   * The number from which this instance counts its chunks. Differs between instances by more than
   * one instance can count up; see `Outbox`.
   */
  readonly firstNumber: number;
  /** Session reports and read index requests count from here. */
  readonly messageNumberBase: number;
  readonly tickTimeMs: number;
  /** The interval of `reportTouches`. */
  readonly heartbeatMs: number;
  /** How long a new leader lets a reconfig wait for followers. */
  readonly reconfigSyncMs: number;
  /** ZooKeeper's `syncLimit`, for `ConfirmationLagLimit` and `WritePathMonitor`. */
  readonly syncLimitMs: number;
  /** CommandFlag bits of this server's configuration, stamped into every command it leads. */
  readonly flags: number;
  /** When an append counts as slow, and what happens then. */
  readonly slowAppends: SlowAppends;
  /** See `LeaderDuties`. */
  readonly conversionCommand: Uint8Array | null;
  /** The log can no longer be trusted: the process has to stop and recover from disk. */
  readonly onFatal: (error: Error) => void;
  /** State digests differ from this slot on, with no majority; null when that is resolved. */
  readonly onDispute: (slot: number | null) => void;
  /** Entries from this peer did not match their hash. */
  readonly onCorruptEntries: (peer: number) => void;
  /** The size from which a batch is hashed by its GMAC tag. The simulator lowers it. */
  readonly taggedBytesMin?: number | undefined;
  /** Absent: the defaults. The simulator lowers them. */
  readonly watchTuning?: WatchTuning | undefined;
  readonly onSoftQuota: (exceeded: ExceededQuota) => void;
  readonly audit?: OutcomeAudit | undefined;
  /** Called between two slots, never in the middle of one: the place to begin a snapshot. */
  readonly onApplied: (entry: Entry) => void;
}

/** The replica's peers. Only a member has more than the port. */
export interface ReplicaPeers {
  readonly port: PeerPort;
  /** Looks up the identity of a non-member that follows this replica. */
  readonly identityOf?: IdentityOf;
  /** Entries are decided, and about to be applied; their bytes may change then. */
  readonly onDecided?: (entries: readonly Entry[]) => void;
  /** See `PaxosOptions.onStuck`. */
  readonly onStuck?: () => void;
}

/** What the client port must learn from the log. */
export interface ClientPortEvents {
  /** Called after each write of the tenant policy. */
  readonly onPolicy: () => void;
  /** Called at the end of any session, after its connection is told. */
  readonly onSessionEnded: (outcome: ApplyOutcome) => void;
}
