import type { QuorumSpec } from '../../core/paxos/quorum.ts';
import { canServe } from '../../core/paxos/quorum.ts';
import { REASONS } from './reasons.ts';

/** What a member knows after it has been without a leader for longer than an election takes. */
export interface DiagnosisFacts {
  readonly serverId: number;
  readonly quorums: QuorumSpec;
  /** The other servers to which it has a connection. */
  readonly reached: readonly number[];
  /** The servers that accept its connection, but have not found it at its listed address. */
  readonly unreachedBy: readonly number[];
  /** The servers whose host names do not resolve. */
  readonly unresolved: readonly number[];
  /** Its own log may lack acknowledged entries, so it does not vote. */
  readonly isCorrupt: boolean;
  readonly admission: AdmissionFacts;
}

/** `AdmissionStatus` in `server/cluster/admission` describes these fields. */
interface AdmissionFacts {
  readonly conflicts: readonly number[];
  readonly unlisted: readonly number[];
  readonly unlistedBy: readonly number[];
  readonly duplicates: readonly number[];
  readonly awaited: readonly number[];
  readonly isRolledBack: boolean;
}

/** The reasons (`REASONS`) that `hlth` also reports as its `diagnosis`. */
export type Cause =
  | 'conflicting-history'
  | 'unlisted-address'
  | 'unreached-address'
  | 'awaiting-listed-voters'
  | 'rolled-back'
  | 'rolled-back-with-conflict'
  | 'unresolved-names'
  | 'no-quorum'
  | 'corrupt-log'
  | 'no-election'
  | 'replaced-ensemble'
  | 'contested-ensemble'
  | 'duplicate-process'
  | 'voter-without-vote';

/** Why a server needs an operator, and what to do. It names no file, because `hlth` reports it. */
export interface Diagnosis {
  readonly cause: Cause;
  readonly message: string;
  readonly advice: string;
  /** The servers to look at. */
  readonly servers: readonly number[];
}

function found(cause: Cause, servers: readonly number[]): Diagnosis {
  const { message, advice } = REASONS[cause];
  return { cause, message, advice, servers };
}

/** What any member knows, with or without a leader. */
export interface Observations {
  /** With an ensemble that replaced this one, or that this one replaced. */
  readonly conflict: { readonly code: string; readonly servers: readonly number[] } | null;
  /** From `diagnose`; null while there is a leader, or an election may still succeed. */
  readonly leaderless: Diagnosis | null;
  readonly admission: AdmissionFacts | null;
}

/** The most urgent problem of a server, or null. Pure. */
export function mostUrgent({ conflict, leaderless, admission }: Observations): Diagnosis | null {
  if (conflict?.code === 'replaced-ensemble' || conflict?.code === 'contested-ensemble')
    return found(conflict.code, conflict.servers);
  if (leaderless !== null) return leaderless;
  const { duplicates = [], unlisted = [] } = admission ?? {};
  if (duplicates.length > 0) return found('duplicate-process', duplicates);
  return unlisted.length > 0 ? found('voter-without-vote', unlisted) : null;
}

/** Finds the most specific cause that explains the facts. Pure. */
export function diagnose(facts: DiagnosisFacts): Diagnosis {
  const { serverId, quorums, reached, unresolved, isCorrupt, admission } = facts;
  const { conflicts, unlisted, unlistedBy, awaited, isRolledBack } = admission;
  const voters = quorums.voters.map(({ id }) => id);
  const present = voters.filter((id) => id === serverId || reached.includes(id));
  const missing = voters.filter((id) => !present.includes(id));
  if (conflicts.length > 0 && isRolledBack) return found('rolled-back-with-conflict', conflicts);
  if (conflicts.length > 0) return found('conflicting-history', conflicts);
  if (unlisted.length > 0) return found('unlisted-address', unlisted);
  if (unlistedBy.length > 0) return found('unlisted-address', [serverId]);
  if (canServe(quorums, present)) {
    if (awaited.length > 0) return found('awaiting-listed-voters', awaited);
    if (isRolledBack) return found('rolled-back', [serverId]);
    if (isCorrupt) return found('corrupt-log', [serverId]);
    const searching = voters.filter((id) => facts.unreachedBy.includes(id));
    return searching.length > 0
      ? found('unreached-address', searching)
      : found('no-election', present);
  }
  const nameless = missing.filter((id) => unresolved.includes(id));
  return canServe(quorums, [...present, ...nameless])
    ? found('unresolved-names', nameless)
    : found('no-quorum', missing);
}
