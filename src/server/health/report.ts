import type { UndoHistoryShortfall } from '../storage/undo/undo-shortfall-monitor.ts';
import type { Diagnosis } from './diagnosis.ts';
import type { ServerPhase, ServiceState } from './service-state.ts';

interface FeatureLevels {
  /** The level of the ensemble, as far as this server has applied. */
  readonly current: number;
  /** The highest that this server allows. The commands of version 0.11.0 read this and the next. */
  readonly allowed: number;
  /** The highest that its version has. */
  readonly supported: number;
}

export interface ArchiveHealth {
  readonly lagMs: number;
  readonly isBehind: boolean;
  readonly isUploader: boolean;
  readonly isFailing: boolean;
  readonly restoresAtBootstrap?: boolean;
}

/**
 * What a server says of its health: in `hlth`, to its peers and to an operator. Other versions read
 * it, so only add fields.
 */
export interface HealthReport {
  readonly version: string;
  readonly phase: ServerPhase;
  readonly uptimeMs: number;
  readonly service: ServiceState;
  /** As in `srvr`, which a leader with `leaderServes=no` does not answer. */
  readonly mode?: ServerMode | undefined;
  /** Only the start of the cluster id, which anyone may read here. Absent before recovery. */
  readonly ensembleId?: string;
  readonly featureLevels?: FeatureLevels;
  readonly enforcesQuota?: boolean | undefined;
  readonly serverId: number;
  /** -1 without a TLS port. */
  readonly securePort: number;
  /** A TLS port is configured, but no key store. */
  readonly isSecurePortClosed?: boolean | undefined;
  readonly usedBytes: number;
  readonly volume: Volume | null;
  /** How far back `quoll undo` can go with its files. */
  readonly historyMs?: number | undefined;
  /** Only while that history is cut below a day. */
  readonly undoShortfall?: UndoHistoryShortfall | undefined;
  readonly diagnosis?: Diagnosis | undefined;
  /** The highest of any znode. */
  readonly sequenceCounter?: number | undefined;
  /** Absent if the server does not archive. */
  readonly archive?: ArchiveHealth | undefined;
  /** See `EnsembleStatus`. */
  readonly connectedTo?: readonly number[] | undefined;
  readonly differingLine?: string | undefined;
  readonly ensemble: {
    readonly membership: string;
    /** 0 means a majority. */
    readonly electionSize: number;
    readonly writeSize: number;
    readonly hasMismatch: boolean;
    readonly followers: readonly FollowerStatus[] | null;
    /** See `AdmissionStatus`. */
    readonly votesWith?: readonly number[] | undefined;
  } | null;
}

export type ServerMode = 'standalone' | 'leader' | 'follower' | 'observer' | 'read-only';

/** A follower's progress. */
export interface FollowerStatus {
  readonly id: number;
  readonly role: 'voter' | 'observer' | 'learner';
  /** Its log is the leader's, as far as was sent. */
  readonly isSynced: boolean;
  readonly isConnected: boolean;
  /** Slots that the leader has and that are not known to be durable there. */
  readonly lagSlots: number;
}

export interface Volume {
  readonly freeBytes: number;
  readonly totalBytes: number;
}
