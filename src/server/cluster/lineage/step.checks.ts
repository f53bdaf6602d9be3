import { check } from '../../../common/base/check.ts';
import { hasQuorum, isStronger } from './relatives.ts';
import type { Neighbor, ServiceHold, ServicePlan } from './service-plan.ts';
import type { LineageAction, LineageState, LineageStep, StepFacts } from './step.ts';
import { isOfEnsemble } from './summary.ts';

/** Compares a step with the rules in `server/cluster/lineage/README.md`. */
export function checkStep(before: LineageState, facts: StepFacts, step: LineageStep): void {
  const { state, actions } = step;
  check(before.look !== 'over' || state.look === 'over', 'the look for relatives never resumes');
  check(state.releasedMs >= before.releasedMs, 'a release is never taken back');
  for (const action of actions) checkAction(facts, action);
  if (actions.some(({ kind }) => kind === 'leave')) {
    check(actions.length === 1, 'a server that leaves does nothing else');
    check(state.plan === before.plan, 'a server that leaves keeps its holds');
    return;
  }
  for (const hold of state.plan.holds) checkHold(before, facts, state, hold);
  for (const one of facts.neighbors) {
    const isFresh = one.isInContact && isRecent(facts, one) && one.contactMs > state.releasedMs;
    const isServing = one.relation === 'ancestor' && one.reply.hasLeader && canHold(facts, one);
    const isHeld = state.plan.holds.some(({ source }) => source === one.text);
    check(isHeld || !(isFresh && isServing), 'a successor does not serve beside its ancestor');
  }
  checkEffects(state.plan);
}

function checkHold(
  before: LineageState,
  facts: StepFacts,
  state: LineageState,
  hold: ServiceHold,
): void {
  check(hold.contactMs > state.releasedMs, 'resolve ends the holds of earlier contacts');
  check(isRecent(facts, hold), 'a hold expires unless the two ensembles name each other');
  // Two server ids may be listed or announced at one address.
  const sources = facts.neighbors.filter((one) => one.text === hold.source && canHold(facts, one));
  check(sources.length > 0, 'a hold ends when its source is empty, or is held by this ensemble');
  const isNew = !before.plan.holds.some(({ source }) => source === hold.source);
  const isJustified = (one: Neighbor): boolean => {
    if (isNew) return one.isInContact && hasCause(facts, one);
    const lastsWithoutCause = one.relation !== 'member' && one.relation !== 'successor';
    return hasCause(facts, one) || (lastsWithoutCause && isOfEnsemble(hold, one.reply.clusterId));
  };
  check(sources.some(isJustified), 'a hold has the cause that its row in the table requires');
}

/** The column "A hold begins if". */
function hasCause(facts: StepFacts, one: Neighbor): boolean {
  const { relation, reply, isListed } = one;
  if (relation === 'ancestor') return reply.hasLeader;
  if (relation === 'sibling') return reply.hasLeader && isStronger(reply, facts.summary);
  if (relation === 'member') return isListed && reply.live.heldBy.some((by) => by.isFirstHand);
  if (relation === 'successor') return isListed && hasFormed(facts, one) && isAbandoned(facts);
  return relation === 'unrelated' && facts.isSoleCreator && one.hasDialled && hasQuorum(reply);
}

function checkEffects({ holds, barsElections, conflict, misplaced }: ServicePlan): void {
  const isReplaced = holds.some(({ by }) => by === 'successor');
  check(
    barsElections === (isReplaced || misplaced?.code === 'foreign-volume'),
    'only a successor or a foreign volume keeps a server out of elections, and both do',
  );
  const refusesClients = holds.some(({ by }) => by !== 'successor');
  const saysSo = conflict?.code === 'contested-ensemble' || conflict?.code === 'split-ensemble';
  check(refusesClients === saysSo, 'the reason says whether a server refuses clients');
}

function checkAction(facts: StepFacts, action: LineageAction): void {
  const listed = facts.neighbors.filter(({ isListed }) => isListed);
  if (action.kind === 'leave') {
    const isEntitled = ({ relation, isNamed }: Neighbor): boolean =>
      relation === 'member' || (isNamed && ['ancestor', 'successor', 'sibling'].includes(relation));
    const givers = listed.filter(({ reply }) => reply.live.setsAside.includes(facts.runId));
    check(givers.some(isEntitled), 'only a member or a named relative orders a server to leave');
  } else if (action.kind === 'giveWay') {
    const replaces = (one: Neighbor): boolean =>
      one.reply === action.successor &&
      one.relation === 'successor' &&
      one.isInContact &&
      one.hasDialled &&
      hasQuorum(one.reply) &&
      hasFormed(facts, one) &&
      (one.isNamed || isAbandoned(facts));
    check(listed.some(replaces), 'a server gives way only to a listed successor that dials it');
  }
}

function canHold({ summary }: StepFacts, { reply }: Neighbor): boolean {
  const isHeldByUs = reply.live.heldBy.some((rival) => isOfEnsemble(rival, summary.clusterId));
  return reply.clusterId !== null && !isHeldByUs;
}

function isRecent({ nowMs, timeouts }: StepFacts, contact: ServiceHold | Neighbor): boolean {
  return contact.isNamed || nowMs - contact.contactMs < timeouts.summaryAgeMs;
}

function hasFormed({ summary }: StepFacts, { reply }: Neighbor): boolean {
  if (reply.isRecovering && !summary.hasLeader) return true;
  return reply.ancestors.some((one) => one.hasFormed && isOfEnsemble(one, summary.clusterId));
}

/** Neither this server nor a member that it reaches has had a leader lately. */
function isAbandoned({ summary, neighbors, timeouts }: StepFacts): boolean {
  const members = neighbors.filter((one) => one.relation === 'member' && one.isListed);
  const summaries = [
    summary,
    ...members.filter((one) => one.isInContact).map(({ reply }) => reply),
  ];
  return summaries.every(({ live }) => live.leaderlessMs >= timeouts.abandonedMs);
}
