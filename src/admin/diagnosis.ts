import type { AdmissionStatus } from '../cluster/admission/status.ts';
import { type QuorumSpec, Quorums } from '../paxos/quorum.ts';

/** What a member knows after it has been without a leader for longer than an election takes. */
export interface Facts {
  readonly serverId: number;
  readonly quorums: QuorumSpec;
  /** The other servers to which it has a connection. */
  readonly reached: readonly number[];
  /** The servers whose host names do not resolve. */
  readonly unresolved: readonly number[];
  /** Its own log may lack acknowledged entries, so it does not vote. */
  readonly isCorrupt: boolean;
  readonly admission?: Partial<AdmissionStatus>;
}

export type Cause =
  | 'conflicting-history'
  | 'unlisted-address'
  | 'awaiting-listed-voters'
  | 'rolled-back'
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

const RECOVER = 'run "quoll recover" on a running survivor, or "quoll rescue" on a stopped one';
const RESOLVE =
  'Run "quoll resolve --keep old" or "quoll resolve --keep new" on a server of the new ensemble.';
const CORRECT_LINES = 'Correct the server lines on all servers, and restart them.';
const CAUSES: Readonly<Record<Cause, Pick<Diagnosis, 'message' | 'advice'>>> = {
  'conflicting-history': {
    message: 'no leader: voters have conflicting histories',
    advice: 'Start all voters, and stop any that runs on a copied data directory.',
  },
  'unlisted-address': {
    message: 'no leader: voters are not at the addresses that their peers list',
    advice: CORRECT_LINES,
  },
  'awaiting-listed-voters': {
    message: 'no leader: waiting for the voters in the server lines',
    advice: 'Start them and check the network, or correct the server lines.',
  },
  'rolled-back': {
    message: 'no leader to repair this server, whose data directory was rolled back',
    advice: `Start all voters. If the intact ones are no quorum, ${RECOVER}.`,
  },
  'unresolved-names': {
    message: 'no leader: the host names of voters do not resolve',
    advice: 'Correct DNS or the server lines. On Kubernetes, set publishNotReadyAddresses: true.',
  },
  'no-quorum': {
    message: 'no quorum of the current voters',
    advice: `Start the missing voters with their data, and check the network. Edited server lines and empty servers cannot take effect until then. If their data is lost, ${RECOVER}.`,
  },
  'corrupt-log': {
    message: 'no leader to repair the corrupt log of this server',
    advice: `Start all voters. If the intact ones are no quorum, ${RECOVER}.`,
  },
  'no-election': {
    message: 'no leader, although a quorum of the voters is reachable',
    advice: `Run "quoll status" to see which voters have a corrupt log or a full disk, or cannot connect back. If the intact ones are no quorum, ${RECOVER}.`,
  },
  'replaced-ensemble': {
    message: 'a rescued or restored copy of this ensemble runs at a listed address',
    advice: RESOLVE,
  },
  'contested-ensemble': {
    message: 'rejecting clients, because the ensemble that this one replaced is running',
    advice: RESOLVE,
  },
  'duplicate-process': {
    message: 'two processes use the same server id',
    advice: 'Stop the one that runs on a copied data directory. The log has its address.',
  },
  'voter-without-vote': {
    message: 'voters follow without a vote, because they are not at their listed addresses',
    advice: CORRECT_LINES,
  },
};

function found(cause: Cause, servers: readonly number[]): Diagnosis {
  return { cause, ...CAUSES[cause], servers };
}

/** What any member knows, with or without a leader. */
export interface Observations {
  /** With an ensemble that replaced this one, or that this one replaced. */
  readonly conflict: { readonly side: 'old' | 'new'; readonly servers: readonly number[] } | null;
  /** From `diagnose`; null while there is a leader, or an election may still succeed. */
  readonly leaderless: Diagnosis | null;
  readonly admission: Partial<AdmissionStatus> | null;
}

/** The most urgent problem of a server, or null. Pure. */
export function mostUrgent({ conflict, leaderless, admission }: Observations): Diagnosis | null {
  if (conflict !== null)
    return found(
      conflict.side === 'old' ? 'replaced-ensemble' : 'contested-ensemble',
      conflict.servers,
    );
  if (leaderless !== null) return leaderless;
  const { duplicates = [], unlisted = [] } = admission ?? {};
  if (duplicates.length > 0) return found('duplicate-process', duplicates);
  return unlisted.length > 0 ? found('voter-without-vote', unlisted) : null;
}

/** Finds the most specific cause that explains the facts. Pure. */
export function diagnose(facts: Facts): Diagnosis {
  const { serverId, quorums, reached, unresolved, isCorrupt, admission = {} } = facts;
  const { conflicts = [], unlisted = [], unlistedBy = [], awaited = [] } = admission;
  const voters = quorums.voters.map(({ id }) => id);
  const present = voters.filter((id) => id === serverId || reached.includes(id));
  const missing = voters.filter((id) => !present.includes(id));
  const rules = new Quorums(quorums);
  const isQuorum = (ids: readonly number[]): boolean =>
    rules.isElectionQuorum(new Set(ids)) && rules.isWriteQuorum(new Set(ids));
  if (conflicts.length > 0) return found('conflicting-history', conflicts);
  if (unlisted.length > 0) return found('unlisted-address', unlisted);
  if (unlistedBy.length > 0) return found('unlisted-address', [serverId]);
  if (isQuorum(present)) {
    if (awaited.length > 0) return found('awaiting-listed-voters', awaited);
    if (admission.isRolledBack === true) return found('rolled-back', [serverId]);
    return isCorrupt ? found('corrupt-log', [serverId]) : found('no-election', present);
  }
  const nameless = missing.filter((id) => unresolved.includes(id));
  return isQuorum([...present, ...nameless])
    ? found('unresolved-names', nameless)
    : found('no-quorum', missing);
}
