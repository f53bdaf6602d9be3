import { SEQUENCE_MAX, SEQUENCE_WARNING } from '../../common/base/sequence-limit.ts';
import { ALERT_THRESHOLDS } from './alert-thresholds.ts';
import { CLIENT_HANDLING, type ClientHandling } from './reasons/row.ts';
import { REASONS, type ReasonCode } from './reasons.ts';

const MIB = 2 ** 20;
const FREE_SHARE_MIN = 0.1;
const FREE_BYTES_MIN = 2 ** 30;

/** Where the process is in its lifecycle. `running` does not imply that there is a leader. */
export type ServerPhase =
  | 'starting'
  | 'bootstrapping'
  | 'recovering'
  | 'running'
  | 'installing-snapshot'
  | 'stopping'
  | 'stopped';

/**
 * A reason that holds now. Anyone may read it in `hlth`, so it names no znode, client or file. Only
 * `data-directory-lost` names paths, because the token that would authorize a caller is lost too.
 */
export interface Condition {
  readonly code: ReasonCode;
  /** Values for the constant message, such as `93 % used`. */
  readonly detail?: string;
  /** Replaces the constant message, except in the log. */
  readonly message?: string;
  /** Replaces the constant advice. */
  readonly advice?: string;
  /** The servers to look at. */
  readonly servers?: readonly number[];
  /** Replaces the row's value, where the effect on clients depends on the other servers. */
  readonly clients?: ClientHandling;
}

/** The conditions that hold now; usually none. */
export type ConditionSource = () => readonly Condition[];

export function conditionIf(holds: boolean, code: ReasonCode): Condition[] {
  return holds ? [{ code }] : [];
}

/** What a server's role knows of the leader. */
export interface ReplicationFacts {
  readonly isVoter: boolean;
  readonly hasLeader: boolean;
  readonly hasLeadersLog: boolean;
  /** See `LagMeter`. Absent on a standalone server. */
  readonly lagMs?: number;
  readonly reachesLeader: boolean;
  readonly isReadOnly: boolean;
  /** It leads, and has `leaderServes=no`. */
  readonly leavesClientsToFollowers: boolean;
  /** False once a full or stalled disk has kept it from applying for seconds. */
  readonly canApply: boolean;
}

export interface Volume {
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** The part of `freeBytes` that the history for undo occupies until the space is needed. */
  readonly historyBytes?: number;
}

/** The part of an archiver's status that can need an operator. */
export interface ArchiveFacts {
  readonly lagMs: number;
  readonly isBehind: boolean;
  readonly error?: string | null;
  readonly isMissing?: boolean;
  readonly restoreObstacle?: string | null;
  readonly unreplacedHistories?: readonly string[];
  readonly missingKeys?: Record<'ofNewestState' | 'ofAnyState', readonly string[]> | null;
  readonly isRetentionOverdue?: boolean;
  readonly hasUndeletable?: boolean;
  readonly isMaintenanceSuspended?: boolean;
  readonly isDateInDoubt?: boolean;
}

export interface ServiceFacts extends ReplicationFacts {
  readonly phase: ServerPhase;
  readonly isDiskFull: boolean;
  /** The log's reserve is used up too. */
  readonly isDiskExhausted: boolean;
  readonly isDiskStalled: boolean;
  /** Of its volumes, the one with less free space. Null if that is unknown. */
  readonly volume: Volume | null;
  /** The size of its files. */
  readonly usedBytes: number;
  /** Free space does not show whether the next one fits: a quota or the inodes may be used up. */
  readonly hasSnapshotFailed: boolean;
  readonly treeBytes: number;
  readonly isTreeFull: boolean;
  /** The highest of any znode. */
  readonly sequenceCounter: number;
  /** Its server lines control the membership, and differ from it. */
  readonly hasMembershipMismatch: boolean;
  /** Null if it does not archive. */
  readonly archive: ArchiveFacts | null;
  /** What the other parts of the server report. */
  readonly conditions: readonly Condition[];
}

export const HEALTHY: ServiceFacts = {
  phase: 'running',
  isVoter: true,
  hasLeader: true,
  hasLeadersLog: true,
  reachesLeader: true,
  isReadOnly: false,
  leavesClientsToFollowers: false,
  canApply: true,
  isDiskFull: false,
  isDiskExhausted: false,
  isDiskStalled: false,
  volume: null,
  usedBytes: 0,
  hasSnapshotFailed: false,
  treeBytes: 0,
  isTreeFull: false,
  sequenceCounter: 0,
  hasMembershipMismatch: false,
  archive: null,
  conditions: [],
};

/** A condition with its texts, so that another version can show a code that it does not know. */
export interface Reason extends Condition {
  readonly severity: 'warning' | 'note';
  /** The code in `quoll status --json`. */
  readonly finding: string;
  readonly message: string;
  readonly advice: string;
}

/** Other versions read it from `hlth` and from their peers, so only add fields. */
export interface ServiceState {
  /** A new client gets a session that is not read-only. Readiness follows only this. */
  readonly acceptsSessions: boolean;
  /** False if it refuses writes, or those that need memory. */
  readonly acceptsWrites: boolean;
  /** It votes and can make entries durable. The stop guards follow only this. */
  readonly countsForQuorum: boolean;
  /** It answers connected clients, if only their reads. ZooKeeper calls this "serving". */
  readonly servesReads: boolean;
  readonly clients: ClientHandling;
  /** See `LagMeter`. Absent on a standalone server. */
  readonly lagMs?: number | undefined;
  /** The most severe first. */
  readonly reasons: readonly Reason[];
}

/** What a server does for clients and peers, and why. All health reports derive from this. */
export function serviceState(facts: ServiceFacts): ServiceState {
  const conditions = conditionsOf(facts).sort((a, b) => rank(b) - rank(a));
  const rows = conditions.map(({ code }) => REASONS[code]);
  const handlings = conditions.map(clientsOf);
  const clients = handlings[0] ?? 'served';
  return {
    acceptsSessions: clients === 'served' && !rows.some((row) => row.delaysSessions),
    acceptsWrites: rows.every((row) => row.acceptsWrites),
    countsForQuorum: facts.isVoter && rows.every((row) => row.countsForQuorum),
    servesReads: allowsReads(handlings),
    clients,
    lagMs: facts.lagMs,
    reasons: conditions.map(reasonOf),
  };
}

/**
 * Whether `mntr` and the other words and HTTP commands that need a replica are answered. It differs
 * from `servesReads` only on a server that disconnects its clients because its data directory is
 * lost. Its memory may become the last copy, so operators must still be able to inspect it.
 */
export function answersCommands({ reasons }: ServiceState): boolean {
  return allowsReads(reasons.map(({ code }) => REASONS[code].clients));
}

function allowsReads(handlings: readonly ClientHandling[]): boolean {
  if (handlings.includes('disconnected')) return false;
  return handlings.includes('read-only') || !handlings.includes('waiting');
}

export function clientsOf({ code, clients }: Condition): ClientHandling {
  return clients ?? REASONS[code].clients;
}

function conditionsOf(facts: ServiceFacts): Condition[] {
  const { phase, conditions } = facts;
  const isExplained = conditions.some(({ code }) => REASONS[code].isLeaderless);
  const codes: ReasonCode[] = [];
  // A take-over waits for its peers while it is still starting.
  const isBlocked =
    phase === 'starting' && conditions.some(({ code }) => code === 'bootstrap-blocked');
  if (phase === 'bootstrapping' || isBlocked) codes.push(...(isExplained ? [] : [phase]));
  else if (phase !== 'running') codes.push(phase === 'stopped' ? 'stopping' : phase);
  else if (facts.isReadOnly) codes.push('read-only');
  else if (!facts.hasLeader && !isExplained) codes.push('no-leader');
  else if (facts.hasLeader && !facts.hasLeadersLog) codes.push('catching-up');
  if (!facts.reachesLeader) codes.push('leader-unreachable');
  if (!facts.canApply) codes.push('cannot-apply');
  if (facts.leavesClientsToFollowers) codes.push('leader-serves-no');
  if (facts.isDiskExhausted) codes.push('disk-exhausted');
  if (facts.isDiskFull) codes.push('disk-full');
  if (facts.isDiskStalled) codes.push('disk-stalled');
  if (facts.hasSnapshotFailed) codes.push('snapshot-failed');
  if (facts.isTreeFull) codes.push('tree-full');
  if (facts.hasMembershipMismatch) codes.push('membership-mismatch');
  const unreported = codes.filter((code) => !conditions.some((one) => one.code === code));
  return [
    ...conditions,
    ...unreported.map((code) => ({ code })),
    ...spaceConditions(facts),
    ...sequenceConditions(facts),
    ...archiveConditions(facts),
  ];
}

function spaceConditions({ volume, usedBytes, treeBytes, isDiskFull }: ServiceFacts): Condition[] {
  if (volume === null || isDiskFull) return [];
  const { freeBytes, totalBytes, historyBytes = 0 } = volume;
  const free = `${Math.floor((freeBytes - historyBytes) / MIB)} MiB free`;
  const historyMib = Math.floor(historyBytes / MIB);
  const detail = historyMib === 0 ? free : `${free}, and ${historyMib} MiB of history for undo`;
  if (freeBytes < Math.min(FREE_SHARE_MIN * totalBytes, FREE_BYTES_MIN + usedBytes))
    return [{ code: 'low-disk', detail }];
  const isTight = freeBytes < 2 * treeBytes + ALERT_THRESHOLDS.snapshotMarginMiB * MIB;
  return isTight ? [{ code: 'low-snapshot-space', detail }] : [];
}

function sequenceConditions({ sequenceCounter }: ServiceFacts): Condition[] {
  if (sequenceCounter < SEQUENCE_WARNING) return [];
  const left = Math.max(0, SEQUENCE_MAX - sequenceCounter);
  return [{ code: 'sequence-near-end', detail: `${left} left` }];
}

function archiveConditions({ archive }: ServiceFacts): Condition[] {
  if (archive === null) return [];
  const { lagMs, isBehind, isMissing, error = null, restoreObstacle = null } = archive;
  const behind: Condition[] = isBehind
    ? [{ code: 'archive-behind', detail: `by ${Math.round(lagMs / 1_000)} s` }]
    : [];
  if (isMissing) return [{ code: 'archive-missing' }, ...behind];
  const failing: Condition[] = error === null ? [] : [{ code: 'archive-failing' }];
  const blocked: Condition[] =
    restoreObstacle === null ? [] : [{ code: 'archive-restore-blocked', detail: restoreObstacle }];
  const conditions = [...failing, ...behind, ...blocked];
  const { unreplacedHistories: histories = [] } = archive;
  if (histories.length > 0 && restoreObstacle === null)
    conditions.push({ code: 'archive-several-histories', detail: histories.join(', ') });
  const { ofNewestState = [], ofAnyState = [] } = archive.missingKeys ?? {};
  if (ofAnyState.length > 0) {
    const code = ofNewestState.length > 0 ? 'archive-key-missing' : 'archive-old-key-missing';
    conditions.push({ code, detail: `key ${ofAnyState.join(', ')}` });
  }
  if (archive.isRetentionOverdue) conditions.push({ code: 'archive-retention-overdue' });
  if (archive.hasUndeletable) conditions.push({ code: 'archive-objects-undeletable' });
  if (archive.isMaintenanceSuspended) conditions.push({ code: 'archive-maintenance-suspended' });
  if (archive.isDateInDoubt) conditions.push({ code: 'archive-date-in-doubt' });
  return conditions;
}

function rank(condition: Condition): number {
  const { acceptsWrites, severity } = REASONS[condition.code];
  const handling = CLIENT_HANDLING.indexOf(clientsOf(condition));
  return 4 * handling + (acceptsWrites ? 0 : 2) + Number(severity !== 'note');
}

function reasonOf(condition: Condition): Reason {
  const { severity, finding = condition.code, message, advice } = REASONS[condition.code];
  return { message, ...condition, severity, finding, advice: condition.advice ?? advice };
}

/** The message with its values. */
export function reasonText({ message, detail, servers = [] }: Reason): string {
  const values = [detail ?? '', servers.length > 0 ? `servers ${servers.join(', ')}` : ''];
  const text = values.filter((value) => value !== '').join('; ');
  return text === '' ? message : `${message} (${text})`;
}

export function hasReason({ reasons }: ServiceState, code: ReasonCode): boolean {
  return reasons.some((reason) => reason.code === code);
}

/** Writes fail because of a full disk, either this server's or other voters'. */
export function lacksDiskSpace(service: ServiceState): boolean {
  return service.reasons.some(({ finding }) => finding === 'writes-refused');
}
