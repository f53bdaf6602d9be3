import type { ServerLargeMessage, SessionList, Top } from '../../admin/activity/report.ts';
import type { ArchiveReport } from '../../archive/archive-check.ts';
import type { Transferred } from '../../cluster/leadership/transfer.ts';
import type { LeadingObserver } from '../../cluster/lineage/observer-check.ts';
import type { RecoveryPlan } from '../../cluster/lineage/recovery-plan.ts';
import type { Rejoining } from '../../cluster/lineage/rejoining.ts';
import type { EnsembleConflict } from '../../cluster/lineage/service-plan.ts';
import type { ComparedSide, ConflictSide, Keep } from '../../cluster/lineage/sides.ts';
import type { PolledMember } from '../../health/ensemble/facts.ts';
import type { HealthReport } from '../../health/report.ts';
import type { HandBackChoices, Readiness, RunProgress } from '../hand-back/messages.ts';

/** The JSON of an operator request (`port/accept/operator-request.ts`), without its credentials. */
export type OperatorCommand =
  /** With `keep`, the server first asks its peers again, and says what that choice would do. */
  | { readonly command: 'status'; readonly keep?: Keep }
  | { readonly command: 'shed'; readonly percent: number; readonly overSeconds: number }
  | { readonly command: 'shed-progress' }
  | { readonly command: 'health' }
  | { readonly command: 'top' }
  | { readonly command: 'large-messages' }
  | { readonly command: 'sessions'; readonly match: string }
  | { readonly command: 'end-session'; readonly id: string }
  | { readonly command: 'begin-archive' }
  | ({ readonly command: 'check-hand-back' } & HandBackChoices)
  /** `confirmed` is the `configurationId` of the check that the operator has seen. */
  | ({ readonly command: 'hand-back'; readonly confirmed: number } & HandBackChoices)
  | { readonly command: 'hand-back-progress' }
  | { readonly command: 'cancel-hand-back' }
  | ({ readonly command: 'plan-recovery' } & RecoveryChoices)
  /** A `to` of null lets the leader choose. */
  | { readonly command: 'transfer-leadership'; readonly to: number | null }
  /** `confirmed` is the `fingerprint` of the plan that the operator has seen. */
  | ({ readonly command: 'recover'; readonly confirmed: string } & RecoveryChoices)
  /** `confirmed` is the `fingerprint` of the status that the operator has seen. */
  | { readonly command: 'resolve'; readonly keep: Keep; readonly confirmed?: string | undefined };

export interface RecoveryChoices {
  /** Prefers this server's history to those that conflict with it. */
  readonly keep?: 'this' | undefined;
  /** Goes on although the archive has later writes. */
  readonly acceptLoss?: boolean | undefined;
}

/** As in an auth packet. */
export interface OperatorCredential {
  readonly scheme: string;
  readonly auth: string;
}

export interface OperatorStatus {
  readonly serverId: number;
  /** In hexadecimal; null while the server is empty or restarting. */
  readonly clusterId: string | null;
  readonly isServing: boolean;
  readonly conflict: EnsembleConflict | null;
  /** Of the conflict, this server's first. */
  readonly sides: readonly ComparedSide[];
  /** Identifies the running servers in `sides`. Absent without a conflict. */
  readonly fingerprint?: string;
  /** Only if the request has `keep`, and the server has not restarted its role meanwhile. */
  readonly rejoining?: Omit<Rejoining, 'lines'> & { readonly lines: readonly string[] };
  readonly setAside: readonly string[];
  /** Why the last `recover` has failed. */
  readonly failure: string | null;
}

export interface QuorumRecoveryReport extends RecoveryPlan {
  /** Null without an archive, or if the other servers rule out a recovery. */
  readonly archive: ArchiveReport | null;
  /** Absent if the other servers rule out a recovery. */
  readonly observers?: readonly LeadingObserver[];
  readonly fingerprint: string;
  /** Of the last transaction that this server has applied; the time is 0 if it has none. */
  readonly zxid: number;
  readonly timeMs: number;
  /** Empty unless histories conflict. */
  readonly sides: readonly ConflictSide[];
}

export const TOP_ROWS_MAX = 1_000;
export const SESSION_ID: RegExp = /^0x[\da-f]{1,16}$/i;
export const SHED_SECONDS_MAX = 3_600;

/** Of the latest `shed`, in connections. */
export interface ShedProgress {
  readonly planned: number;
  readonly closed: number;
  readonly isRunning: boolean;
}

export interface OperatorHealth {
  /** The server's answers to these two words. */
  readonly hlth: HealthReport;
  readonly mbrs: string;
  /** What the members report on their quorum ports. Empty if the server cannot ask them. */
  readonly members: readonly PolledMember[];
}

export interface OperatorResults {
  readonly health: OperatorHealth;
  readonly status: OperatorStatus;
  readonly 'plan-recovery': QuorumRecoveryReport;
  readonly recover: OperatorStatus;
  readonly resolve: OperatorStatus;
  readonly shed: ShedProgress;
  readonly top: Top;
  readonly 'large-messages': readonly ServerLargeMessage[];
  readonly sessions: SessionList;
  readonly 'end-session': { readonly id: string };
  readonly 'begin-archive': { readonly url: string };
  readonly 'check-hand-back': Readiness;
  /** These three are null if the process knows of no run. */
  readonly 'hand-back': RunProgress | null;
  readonly 'hand-back-progress': RunProgress | null;
  readonly 'cancel-hand-back': RunProgress | null;
  readonly 'shed-progress': ShedProgress;
  readonly 'transfer-leadership': Transferred;
}

export type OperatorReply<T> = { readonly result: T } | { readonly error: string };
