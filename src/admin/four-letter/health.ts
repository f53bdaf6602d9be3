import { hasReason, isDiskBlocked, type ServiceState } from '../../server/service/state.ts';
import type { UndoHistoryShortfall } from '../../storage/undo/undo-shortfall-monitor.ts';
import type { Diagnosis } from '../diagnosis.ts';
import type { ReplicaFacts } from '../replica-facts.ts';
import {
  type FollowerStatus,
  knownMode,
  type ServerMode,
  type ServerPhase,
  type ServerStatus,
  usedBytesOf,
  type Volume,
} from '../status.ts';

export interface ArchiveHealth {
  readonly lagMs: number;
  readonly isBehind: boolean;
  readonly isUploader: boolean;
  readonly isFailing: boolean;
  readonly restoresAtBootstrap?: boolean;
}

/** The answer to `hlth`. Other versions of `quoll status` read it, so only add fields. */
export interface HealthReport extends Partial<ReplicaFacts> {
  readonly version: string;
  readonly phase: ServerPhase;
  /** Absent up to version 0.9.0. */
  readonly uptimeMs?: number;
  /** Absent up to version 0.2.0. */
  readonly service?: ServiceState;
  /** As in `srvr`, which a leader with `leaderServes=no` does not answer. */
  readonly mode?: ServerMode | undefined;
  readonly enforcesQuota?: boolean | undefined;
  readonly serverId: number;
  /** -1 without a TLS port. */
  readonly securePort: number;
  /** A TLS port is configured, but no key store. */
  readonly isSecurePortClosed?: boolean | undefined;
  /** See `ServerConfig`. */
  readonly fingerprint?: readonly string[] | undefined;
  readonly usedBytes: number;
  readonly volume: Volume | null;
  /** How far back `quoll undo` can go with its files. Absent up to version 0.7.0. */
  readonly historyMs?: number | undefined;
  /** Only while that history is cut below a day. Absent up to version 0.8.0. */
  readonly undoShortfall?: UndoHistoryShortfall | undefined;
  readonly refusesWrites: boolean;
  readonly isDiskStalled?: boolean;
  readonly diagnosis?: Diagnosis | undefined;
  /** The highest of any znode. */
  readonly sequenceCounter?: number | undefined;
  /** Absent if the server does not archive. */
  readonly archive?: ArchiveHealth | undefined;
  /** See `EnsembleStatus`. Both are absent up to version 0.6.0. */
  readonly connectedTo?: readonly number[] | undefined;
  readonly differingLine?: string | undefined;
  readonly ensemble: {
    readonly membership: string;
    /** 0 means a majority. */
    readonly electionSize: number;
    readonly writeSize: number;
    readonly hasMismatch: boolean;
    readonly followers: readonly FollowerStatus[] | null;
    /** See `AdmissionStatus`. Absent up to version 0.4.0. */
    readonly votesWith?: readonly number[] | undefined;
  } | null;
}

/** `hlth`: one line of JSON. It is enabled by default, so it names no znode, client or file. */
export function healthText(status: ServerStatus): string {
  return `${JSON.stringify(healthReportOf(status))}\n`;
}

export function healthReportOf(status: ServerStatus): HealthReport {
  const { conf, ensemble } = status;
  const service = status.service();
  const { electionSize = 0, writeSize = 0 } = ensemble?.quorumSizes?.() ?? {};
  return {
    version: status.version,
    phase: status.phase,
    uptimeMs: status.uptimeMs,
    service,
    mode: knownMode(status, service) ?? undefined,
    ...status.replicaFacts?.(),
    enforcesQuota: status.enforcesQuota,
    serverId: conf.serverId,
    securePort: conf.secureClientPort,
    isSecurePortClosed: status.isSecurePortClosed,
    fingerprint: status.fingerprint,
    usedBytes: usedBytesOf(status, conf),
    volume: status.volume?.() ?? null,
    historyMs: status.storage.historyMs() ?? undefined,
    undoShortfall: status.storage.undoShortfall?.() ?? undefined,
    refusesWrites: hasReason(service, 'disk-full'),
    isDiskStalled: isDiskBlocked(service),
    diagnosis: status.diagnosis?.() ?? undefined,
    sequenceCounter: status.sequenceCounter?.(),
    archive: archiveHealth(status),
    connectedTo: ensemble?.connectedTo?.(),
    differingLine: ensemble?.differingLine?.(),
    ensemble: ensemble && {
      membership: ensemble.membershipText(),
      electionSize,
      writeSize,
      hasMismatch: ensemble.hasMembershipMismatch(),
      followers: ensemble.followers(),
      votesWith: ensemble.admission?.()?.votesWith,
    },
  };
}

function archiveHealth({ archive }: ServerStatus): ArchiveHealth | undefined {
  if (archive == null) return undefined;
  const { lagMs, isBehind, isUploader, error, restoresAtBootstrap } = archive;
  return { lagMs, isBehind, isUploader, isFailing: error !== null, restoresAtBootstrap };
}
