import { type Heard, idsOf } from '../survey.ts';
import type { LineageNote } from './note.ts';
import { hasQuorum, type Relation } from './relatives.ts';
import { addressesIn } from './sides.ts';
import type { Verdict } from './verdict.ts';

/** An old server without later writes has given way by then. */
const GIVES_WAY_MS = 3_000;

/** The latest note from an address, which may have fallen silent since. */
export interface Neighbor extends Heard<LineageNote> {
  readonly relation: Relation;
  /** At an address from the files or the log, not one that a caller has announced. */
  readonly isListed: boolean;
  /** Its ensemble has reached this server, or has an address in common with it by name. */
  readonly knowsThisServer: boolean;
  /** Its ensemble takes this server for a member. */
  readonly hasDialled: boolean;
  /** How long it has answered with this relation. */
  readonly seenForMs: number;
}

export interface ServiceFacts {
  readonly note: LineageNote;
  /** It has seen an ancestor serving. */
  readonly isContested: boolean;
  /**
   * It has created an ensemble alone. A server that has lost its data, and whose file lists only
   * itself, does so if its former peers cannot reach it in time.
   */
  readonly isSoleCreator: boolean;
  /** About a successor; null if it has found none. */
  readonly verdict: Verdict | null;
  /** Connected members whose decided entries differ from those here. */
  readonly conflicts: readonly number[];
}

export type ServiceCause =
  | 'contested-ensemble'
  | 'split-ensemble'
  | 'replaced-ensemble'
  | 'sibling-ensemble'
  | 'old-server'
  | 'foreign-volume'
  | 'foreign-server';

export interface Finding {
  readonly code: ServiceCause;
  readonly servers: readonly number[];
  /** Their addresses. */
  readonly detail?: string;
}

export interface ServicePlan {
  readonly refusesClients: boolean;
  readonly holdsElections: boolean;
  /** A sole creator has been dialled by its former quorum, and must not serve its empty tree. */
  readonly isClaimed: boolean;
  /** See `Details.rivalRank`. */
  readonly rivalRank: number;
  /** What `quoll resolve` can settle; `side` is this server's. */
  readonly conflict: (Finding & { readonly side: 'old' | 'new' | 'sibling' }) | null;
  /** Volumes that are in the wrong place. */
  readonly misplaced: Finding | null;
}

export const UNDISPUTED: ServicePlan = {
  refusesClients: false,
  holdsElections: false,
  isClaimed: false,
  rivalRank: -1,
  conflict: null,
  misplaced: null,
};

/**
 * Whether a server elects and serves, given the other ensembles that it has seen. What has stopped
 * it stays in force while its source is silent, because that may go on serving out of reach. Pure.
 */
export function planService(
  facts: ServiceFacts,
  neighbors: readonly Neighbor[],
  before: ServicePlan,
): ServicePlan {
  const { verdict, note } = facts;
  const siblings = neighbors.filter(({ relation }) => relation === 'sibling');
  const rivalRank = Math.max(-1, ...siblings.map(({ reply }) => reply.details?.rank ?? 0));
  const claimants = facts.isSoleCreator ? neighbors.filter(isClaimant) : [];
  const isClaimed = before.isClaimed || claimants.some(({ reply }) => hasQuorum(reply));
  // The operator's choice turns the sibling that it has been waiting for into a successor.
  const wasSplit = before.conflict?.code === 'split-ensemble';
  const conflict = isClaimed
    ? { side: 'new' as const, ...found('contested-ensemble', claimants) }
    : conflictOf(facts, neighbors, rivalRank, wasSplit);
  const misplaced = isClaimed ? null : misplacedOf(facts, neighbors, claimants);
  const isSuccessor = (one: Neighbor) =>
    one.relation === 'successor' && one.isListed && isAnswering(one);
  const isUnjudged = verdict === null && !note.hasLeader && neighbors.some(isSuccessor);
  const isOut = isUnjudged || verdict?.kind === 'wait' || verdict?.kind === 'yield';
  return {
    refusesClients: conflict?.code === 'contested-ensemble' || conflict?.code === 'split-ensemble',
    holdsElections: isOut || misplaced?.code === 'foreign-volume',
    isClaimed,
    rivalRank,
    conflict,
    misplaced,
  };
}

function conflictOf(
  { note, isContested, verdict }: ServiceFacts,
  neighbors: readonly Neighbor[],
  rivalRank: number,
  wasSplit: boolean,
): ServicePlan['conflict'] {
  const all = (relation: Relation): Neighbor[] =>
    neighbors.filter((one) => one.relation === relation);
  const [ancestors, siblings] = [all('ancestor'), all('sibling')];
  if (isContested) return { side: 'new', ...found('contested-ensemble', ancestors) };
  const chosen = wasSplit ? all('successor') : [];
  const rank = note.details?.rank ?? 0;
  if (chosen.length > 0 || rivalRank >= rank)
    return { side: 'sibling', ...found('split-ensemble', [...siblings, ...chosen]) };
  // A sibling may list, or be listed by, only some of the members.
  const witnesses = all('member').filter(
    (one) => isAnswering(one) && (one.reply.details?.rivalRank ?? -1) >= rank,
  );
  if (witnesses.length > 0) return { side: 'sibling', ...found('split-ensemble', witnesses) };
  if (verdict !== null && verdict.kind !== 'stay' && verdict.kind !== 'yield')
    return { side: 'old', ...found('replaced-ensemble', all('successor')) };
  if (siblings.some(isAnswering))
    return { side: 'sibling', ...found('sibling-ensemble', siblings) };
  const old = ancestors.filter((one) => isAnswering(one) && one.seenForMs >= GIVES_WAY_MS);
  return old.length > 0 ? { side: 'new', ...found('old-server', old) } : null;
}

function misplacedOf(
  { note, conflicts }: ServiceFacts,
  neighbors: readonly Neighbor[],
  claimants: readonly Neighbor[],
): Finding | null {
  const listed = neighbors.filter(({ isListed }) => isListed);
  const residents = listed.filter(({ relation }) => relation === 'resident');
  if (residents.length > 0 && !note.hasLeader) return found('foreign-volume', residents);
  const isForeign = ({ relation, serverId }: Neighbor): boolean =>
    relation === 'clone' || relation === 'unrelated' || conflicts.includes(serverId);
  const foreign = [...listed.filter((one) => isAnswering(one) && isForeign(one)), ...claimants];
  return foreign.length > 0 ? found('foreign-server', foreign) : null;
}

export function isClaimant(one: Neighbor): boolean {
  return one.relation === 'unrelated' && one.hasDialled && isAnswering(one);
}

export function isAnswering({ state }: Neighbor): boolean {
  return state === 'reply';
}

function found(code: ServiceCause, servers: readonly Neighbor[]): Finding {
  const detail = addressesIn(servers).join(', ');
  return { code, servers: idsOf(servers), ...(detail !== '' && { detail }) };
}
