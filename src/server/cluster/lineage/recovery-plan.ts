import { sameBytes } from '../../../common/base/bytes.ts';
import { canServe, type QuorumSpec, Quorums } from '../../../core/paxos/quorum.ts';
import { findAncestor } from './ancestor.ts';
import { comparePositions, type ReplicaPosition } from './position.ts';
import type { LineageSummary } from './summary.ts';

export type SurvivorState =
  | 'intact'
  | 'corrupt'
  /** It has this cluster id, but another history: one of the two volumes is a clone's. */
  | 'conflicting'
  | 'empty'
  | 'unreachable'
  /** It runs, but one of the two servers does not accept the other's credentials. */
  | 'rejecting'
  /** It runs, but this server's connections to it are closed or time out. */
  | 'handshake-failed'
  /** It has a leader. */
  | 'serving'
  | 'starting'
  /** It answers, but refuses to tell its position. */
  | 'unknown'
  | 'recovering'
  | 'recovered'
  /** It has the data of an unrelated ensemble. */
  | 'foreign';

export interface Survivor {
  readonly serverId: number;
  readonly isVoter: boolean;
  readonly state: SurvivorState;
  readonly position: ReplicaPosition | null;
}

/** What a server answered; `refused` if it runs but gave no summary. */
export interface PeerAnswer {
  readonly serverId: number;
  readonly answer: LineageSummary | 'refused' | 'rejecting' | 'handshake-failed' | 'silent';
  /** Whether its history conflicts with this server's; null if the hashes do not tell. */
  readonly conflicts?: boolean | null;
  /** Its volume was last used at other addresses, so its leader is another ensemble's. */
  readonly isClone?: boolean;
}

export interface RecoveryPlan {
  /** The server that would be recovered comes first. */
  readonly servers: readonly Survivor[];
  /** Why it must not be recovered; null if it may be. */
  readonly refusal: string | null;
  /** Voters whose whole log could not be compared. */
  readonly uncompared: readonly number[];
  /** False if every write quorum includes a voter that was compared. */
  readonly mayLoseWrites: boolean;
}

/**
 * Decides whether `own` may become a new ensemble, given what its peers have answered. `isChosen`:
 * the operator prefers its history to those that conflict with it.
 */
export function planRecovery(
  own: LineageSummary,
  peers: readonly PeerAnswer[],
  spec: QuorumSpec,
  isChosen = false,
): RecoveryPlan {
  const voters = spec.voters.map(({ id }) => id);
  const self = { serverId: own.serverId, answer: { ...own, isRecovering: false } };
  const absent = voters
    .filter((id) => ![self, ...peers].some(({ serverId }) => serverId === id))
    .map((serverId) => ({ serverId, answer: 'silent' as const }));
  const servers = [self, ...peers, ...absent].map((peer): Survivor => {
    const { serverId, answer } = peer;
    const state = stateOf(peer, own.clusterId);
    const isCompared = typeof answer !== 'string' && (state === 'intact' || state === 'corrupt');
    const position = isCompared ? answer.position : null;
    return { serverId, isVoter: voters.includes(serverId), state, position };
  });
  const intact = new Set(idsOf(servers, 'intact'));
  const unproven = peers.filter((one) => one.conflicts === null).map((one) => one.serverId);
  const uncompared = voters.filter((id) => !intact.has(id) || unproven.includes(id));
  const quorums = new Quorums(spec);
  const hasQuorum = canServe(spec, intact);
  return {
    servers,
    refusal: refusalOf(servers, hasQuorum, isChosen),
    uncompared,
    mayLoseWrites:
      quorums.isWriteQuorum(new Set(uncompared)) || idsOf(servers, 'conflicting').length > 0,
  };
}

function stateOf(
  { answer, conflicts, isClone }: PeerAnswer,
  clusterId: Uint8Array | null,
): SurvivorState {
  if (answer === 'silent') return 'unreachable';
  if (answer === 'rejecting' || answer === 'handshake-failed') return answer;
  if (answer === 'refused') return 'unknown';
  if (answer.clusterId === null) return 'empty';
  if (findAncestor(answer.ancestors, clusterId) !== undefined) return 'recovered';
  if (clusterId === null || !sameBytes(answer.clusterId, clusterId)) return 'foreign';
  if (answer.hasLeader && !isClone) return 'serving';
  if (answer.isRecovering) return 'recovering';
  if (conflicts || isClone) return 'conflicting';
  if (answer.position === null) return 'starting';
  return answer.isCorrupt ? 'corrupt' : 'intact';
}

const REFUSALS: readonly (readonly [SurvivorState, string])[] = [
  ['serving', 'has a leader, or had one a moment ago, so a quorum may be alive'],
  [
    'rejecting',
    'is running, but its cluster key, certificate or SASL credentials do not match those of this server, so a quorum may be alive; correct them, and run "quoll status"',
  ],
  [
    'handshake-failed',
    'is running, but completes no handshake with this server, so a quorum may be alive; compare gossip.keyFile, sslQuorum and quorum.auth.* on both, and run "quoll status" against it',
  ],
  ['recovered', 'has already been recovered; run "quoll status" against it'],
  ['recovering', 'is being recovered by another command'],
  ['foreign', 'belongs to another ensemble; stop it, or correct the server lines, and retry'],
  ['starting', 'is still loading its data; retry when it has finished'],
  ['unknown', 'runs, but does not report its position; check its log, or stop it and retry'],
];

function refusalOf(
  servers: readonly Survivor[],
  hasQuorum: boolean,
  isChosen: boolean,
): string | null {
  for (const [state, text] of REFUSALS) {
    const [id] = idsOf(servers, state);
    if (id !== undefined) return `server ${id} ${text}`;
  }
  if (hasQuorum) {
    const ids = idsOf(servers, 'intact').join(', ');
    return `a quorum is alive (servers ${ids}); if it elects no leader, run "quoll status"`;
  }
  const conflicting = idsOf(servers, 'conflicting').join(', ');
  if (conflicting !== '' && !isChosen)
    return `the log of this server conflicts with that of server ${conflicting}, and neither is more complete; add --keep this on a server whose data you want to keep`;
  const [best] = servers.toSorted((a, b) => compareSurvivors(b, a));
  if (best === undefined || best.position === null) return 'no reachable server has data';
  if (best === servers[0]) return null;
  return `server ${best.serverId} has a more complete log; run this command there`;
}

function compareSurvivors(a: Survivor, b: Survivor): number {
  if (a.position === null || b.position === null)
    return Number(a.position !== null) - Number(b.position !== null);
  const intact = Number(a.state === 'intact') - Number(b.state === 'intact');
  return comparePositions(a.position, b.position) || intact;
}

function idsOf(servers: readonly Survivor[], state: SurvivorState): number[] {
  return servers.filter((one) => one.state === state).map(({ serverId }) => serverId);
}
