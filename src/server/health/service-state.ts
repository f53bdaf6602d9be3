import { CLIENT_HANDLING, type ClientHandling } from './reasons/row.ts';
import { REASONS, type ReasonCode } from './reasons.ts';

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

export interface ServiceFacts extends ReplicationFacts {
  readonly phase: ServerPhase;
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
  return [...conditions, ...codes.map((code) => ({ code }))];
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
