import type { Timeouts } from '../../config/timeouts.ts';
import { type AnsweredPoll, serverIdsOf } from '../peer-poll.ts';
import { findAncestor } from './ancestor.ts';
import { hasQuorum, isStronger, type Relation } from './relatives.ts';
import { isOfEnsemble, type LineageSummary, type Rival } from './summary.ts';

/** The latest summary from an address, which may have fallen silent since. */
export interface Neighbor extends AnsweredPoll<LineageSummary> {
  /** The address, as `host:port`. */
  readonly text: string;
  readonly relation: Relation;
  /** At an address from the files or the log, not one that a caller has announced. */
  readonly isListed: boolean;
  readonly isNamed: boolean;
  /** It answers. If it is not listed, it also keeps calling. */
  readonly isInContact: boolean;
  readonly contactMs: number;
  /** Its ensemble calls this server, and does so under this server's id. */
  readonly hasCalled: boolean;
  readonly hasDialled: boolean;
  /** Since this ensemble first answered there. */
  readonly seenForMs: number;
}

export interface LineageFacts {
  readonly summary: LineageSummary;
  readonly neighbors: readonly Neighbor[];
  readonly nowMs: number;
  readonly timeouts: Timeouts;
  /** `quoll resolve` has released the holds of all contacts up to this time. */
  readonly releasedMs: number;
  /** It has created an ensemble alone, as a server does that has lost its data and its peers. */
  readonly isSoleCreator: boolean;
  /** Connected members whose decided entries differ from those here. */
  readonly conflicts: readonly number[];
}

/** A reason to refuse clients or, if `by` is a successor, to stay out of elections. */
export interface ServiceHold extends Rival {
  readonly by: Relation;
  /** The address whose answer is the reason: the rival's, or that of a member that reached it. */
  readonly source: string;
  readonly contactMs: number;
}

const CONFLICTS = {
  unrelated: { side: 'new', held: 'contested-ensemble', seen: null },
  ancestor: { side: 'new', held: 'contested-ensemble', seen: 'old-server' },
  sibling: { side: 'sibling', held: 'split-ensemble', seen: 'sibling-ensemble' },
  successor: { side: 'old', held: 'replaced-ensemble', seen: 'replaced-ensemble' },
} as const;
type Row = (typeof CONFLICTS)[keyof typeof CONFLICTS];

export interface LineageFinding {
  readonly code: Row['held'] | NonNullable<Row['seen']> | 'foreign-volume' | 'foreign-server';
  readonly servers: readonly number[];
  /** Their addresses. */
  readonly detail: string;
}

export interface ServicePlan {
  readonly holds: readonly ServiceHold[];
  readonly barsElections: boolean;
  /** What `quoll resolve` can settle: `side` is this server's, and `rival` the other. */
  readonly conflict:
    | (LineageFinding & { readonly side: Row['side']; readonly rival: Relation })
    | null;
  /** Volumes that are in the wrong place. */
  readonly misplaced: LineageFinding | null;
  /** This server sets its data aside for it, unless it has a later write. */
  readonly successor?: Neighbor | undefined;
}

/** Whether a server elects and serves, given what other servers have answered. Pure. */
export function planService(facts: LineageFacts, before: readonly ServiceHold[]): ServicePlan {
  const holds = facts.neighbors.flatMap((one) => {
    const held = before.find(({ source }) => source === one.text);
    const cause = causeOf(facts, one, held);
    if (cause === 'ends') return [];
    const isFresh = cause !== 'stays' && one.isInContact && one.contactMs > facts.releasedMs;
    const hold = isFresh ? { ...cause, source: one.text, contactMs: one.contactMs } : held;
    if (hold === undefined || hold.contactMs <= facts.releasedMs) return [];
    return hold.isNamed || facts.nowMs - hold.contactMs < facts.timeouts.summaryAgeMs ? [hold] : [];
  });
  const conflict = conflictOf(facts, holds);
  const misplaced = misplacedOf(facts, holds);
  const isReplaced = holds.some(({ by }) => by === 'successor');
  const barsElections = isReplaced || misplaced?.code === 'foreign-volume';
  return { holds, barsElections, conflict, misplaced, successor: successorToJoin(facts) };
}

/** The table of states in `server/cluster/lineage/README.md`: what one answer does to a hold. */
function causeOf(
  facts: LineageFacts,
  one: Neighbor,
  held: ServiceHold | undefined,
): (Rival & Pick<ServiceHold, 'by'>) | 'stays' | 'ends' {
  const { reply, relation: by, serverId, text: address, isNamed } = one;
  const { clusterId, hasLeader } = reply;
  if (clusterId === null) return 'ends';
  const begins = { by, clusterId, serverId, address, isNamed, isFirstHand: true };
  const stays = held !== undefined && isOfEnsemble(held, clusterId) ? 'stays' : 'ends';
  const { heldBy } = reply.live;
  // Two ensembles that wait for each other would both be down.
  if (heldBy.some((rival) => isOfEnsemble(rival, facts.summary.clusterId))) return 'ends';
  if (by === 'ancestor') return hasLeader ? begins : stays;
  if (by === 'sibling')
    return hasLeader && (stays === 'stays' || isStronger(reply, facts.summary)) ? begins : stays;
  if (by === 'successor') return replaces(facts, one) && isLeaderless(facts) ? begins : 'ends';
  if (by === 'unrelated')
    return facts.isSoleCreator && one.hasDialled && hasQuorum(reply) ? begins : stays;
  const rival = heldBy.find(({ isFirstHand }) => isFirstHand);
  if (by !== 'member' || !one.isListed || rival === undefined) return 'ends';
  const isAncestor = findAncestor(facts.summary.ancestors, rival.clusterId) !== undefined;
  return { ...rival, by: isAncestor ? 'ancestor' : 'sibling', isFirstHand: false };
}

/** A successor counts once it has formed. `quoll recover` may need the other survivors for that. */
function replaces({ summary }: LineageFacts, { relation, isListed, reply }: Neighbor): boolean {
  if (relation !== 'successor' || !isListed) return false;
  const hasFormed = findAncestor(reply.ancestors, summary.clusterId)?.hasFormed === true;
  return hasFormed || (reply.isRecovering && !summary.hasLeader);
}

function isLeaderless({ summary, neighbors, timeouts }: LineageFacts): boolean {
  const members = neighbors.filter((one) => one.relation === 'member' && one.isListed);
  const summaries = [
    summary,
    ...members.filter((one) => one.isInContact).map(({ reply }) => reply),
  ];
  return summaries.every(({ live }) => live.leaderlessMs >= timeouts.abandonedMs);
}

function successorToJoin(facts: LineageFacts): Neighbor | undefined {
  const wants = (one: Neighbor) => one.isInContact && one.hasDialled && hasQuorum(one.reply);
  const found = facts.neighbors.filter((one) => replaces(facts, one) && wants(one));
  return found.find(({ isNamed }) => isNamed || isLeaderless(facts));
}

/** Only a member, or a relative that this ensemble names, can pass on an operator's choice. */
export function ordersToLeave(one: Neighbor, runId: number): boolean {
  const isRelative = ['ancestor', 'successor', 'sibling'].includes(one.relation);
  const isEntitled = one.isListed && (one.relation === 'member' || (isRelative && one.isNamed));
  return isEntitled && one.reply.live.setsAside.includes(runId);
}

function conflictOf(
  { neighbors, timeouts }: LineageFacts,
  holds: readonly ServiceHold[],
): ServicePlan['conflict'] {
  const rivals = Object.keys(CONFLICTS) as (keyof typeof CONFLICTS)[];
  const lasting = neighbors.filter(({ seenForMs }) => seenForMs >= timeouts.givesWayMs);
  for (const rival of rivals) {
    const { side, held: code } = CONFLICTS[rival];
    const found = holds.filter(({ by }) => by === rival);
    const isNew = rival === 'successor' && !lasting.some(({ relation }) => relation === rival);
    if (found.length > 0 && !isNew) return { side, rival, ...findingOf(code, found) };
  }
  for (const rival of rivals.toReversed()) {
    const { side, seen: code } = CONFLICTS[rival];
    const found = lasting.filter(({ relation, isInContact }) => relation === rival && isInContact);
    if (found.length > 0 && code !== null) return { side, rival, ...findingOf(code, found) };
  }
  return null;
}

function misplacedOf(facts: LineageFacts, holds: readonly ServiceHold[]): LineageFinding | null {
  const { summary, neighbors, conflicts, isSoleCreator } = facts;
  const residents = neighbors.filter((one) => one.isListed && one.relation === 'resident');
  if (residents.length > 0 && !summary.hasLeader) return findingOf('foreign-volume', residents);
  const isUnrelated = ({ relation, reply }: Neighbor): boolean =>
    relation === 'unrelated' && !mayBeSeed(summary) && !mayBeSeed(reply);
  const isForeign = (one: Neighbor): boolean =>
    one.isListed
      ? one.relation === 'clone' || isUnrelated(one) || conflicts.includes(one.serverId)
      : isUnrelated(one) && one.hasDialled && isSoleCreator && holds.length === 0;
  const foreign = neighbors.filter((one) => one.isInContact && isForeign(one));
  return foreign.length > 0 ? findingOf('foreign-server', foreign) : null;
}

/**
 * The data is not loaded, and no ensemble has used it. An import waits in that state for the voters
 * to choose one, under a cluster id that no other has.
 */
function mayBeSeed({ details }: LineageSummary): boolean {
  return details.znodes === 0 && details.used.current.length === 0;
}

function findingOf(
  code: LineageFinding['code'],
  servers: readonly (Neighbor | ServiceHold)[],
): LineageFinding {
  const addresses = new Set(servers.map((one) => ('text' in one ? one.text : one.address)));
  return { code, servers: serverIdsOf(servers), detail: [...addresses].join(', ') };
}

/** This ensemble and a relative are both running. `side` is this server's. */
export type EnsembleConflict = NonNullable<ServicePlan['conflict']>;
