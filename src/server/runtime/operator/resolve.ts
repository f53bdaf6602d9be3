import { commandText } from '../../../common/base/command-text.ts';
import type { OperatorFields } from '../../admin/operator-actions.ts';
import { keepsOwnSide, rejoiningOf, runsOf, shownBy } from '../../cluster/lineage/comparison.ts';
import { type LineageDriver, NO_ORDER } from '../../cluster/lineage/driver.ts';
import { hasQuorum } from '../../cluster/lineage/relatives.ts';
import type { EnsembleConflict, Neighbor } from '../../cluster/lineage/service-plan.ts';
import { KEEP_CHOICES, type Keep } from '../../cluster/lineage/sides.ts';
import { isOfEnsemble, type LineageSummary } from '../../cluster/lineage/summary.ts';
import { serverIdsOf } from '../../cluster/peer-poll.ts';
import { CommandRefusedError } from './dispatcher.ts';

export const CHANGED = 'the servers have changed since the comparison; run the command again';

/** Carries out the operator's choice on the servers that are in contact now, and stores nothing. */
export async function resolve(
  lineage: LineageDriver,
  args: OperatorFields,
  from: string,
): Promise<void> {
  const keep = KEEP_CHOICES.find((one) => one === args.keep);
  if (keep === undefined)
    throw new CommandRefusedError(`keep must be one of ${KEEP_CHOICES.join(', ')}`);
  await lineage.ask();
  // The server has started over, and its next lineage would know nothing of the choice.
  if (lineage.self.peerPoll.isStopped) throw new CommandRefusedError(CHANGED);
  const { neighbors } = lineage;
  const { conflict } = lineage.plan;
  if (conflict === null) throw new CommandRefusedError('this server knows of no second ensemble');
  const { fingerprint } = shownBy(lineage, conflict);
  if ((args.confirmed ?? fingerprint) !== fingerprint) throw new CommandRefusedError(CHANGED);
  const refusal = refusalOf(lineage, conflict, keep);
  if (refusal !== null) throw new CommandRefusedError(refusal);
  lineage.io.logger.warn({ keep, from }, 'the operator has chosen between two ensembles');
  const members = neighbors.inContact('member');
  const rivals = neighbors.inContact(conflict.rival);
  const keepsOwn = keepsOwnSide(conflict, keep);
  const [kept, losers] = keepsOwn ? [members, rivals] : [rivals, members];
  const tell = async (
    all: Neighbor[],
    hasActed: (now: LineageSummary, to: Neighbor) => boolean,
  ) => {
    const told = await Promise.all(all.map((to) => neighbors.tell(to, (now) => hasActed(now, to))));
    const failed = all.find((_, i) => !told[i]);
    if (failed)
      throw new CommandRefusedError(
        `${failed.text} did not confirm the choice; see "quoll status"`,
      );
  };
  try {
    lineage.conflictReporter.linesToSet = rejoiningOf(lineage, conflict, keep).lines;
    lineage.order = { ...NO_ORDER, setsAside: runsOf(losers) };
    await tell(losers, (now, to) => !isOfEnsemble(now, to.reply.clusterId));
    lineage.order = { ...NO_ORDER, releases: runsOf(kept) };
    if (keepsOwn) lineage.release();
    else lineage.leave();
    await tell(kept, ({ live }) => !live.heldBy.some(({ isFirstHand }) => isFirstHand));
  } finally {
    lineage.order = NO_ORDER;
    if (lineage.departure === null) lineage.conflictReporter.linesToSet = [];
  }
}

function refusalOf(lineage: LineageDriver, conflict: EnsembleConflict, keep: Keep): string | null {
  const { side, rival } = conflict;
  const { plan, summary, neighbors, order } = lineage;
  const members = neighbors.inContact('member');
  const rivals = neighbors.inContact(rival);
  const keepsOwn = keepsOwnSide(conflict, keep);
  const witnesses = members.filter(({ text }) => plan.holds.some(({ source }) => source === text));
  if (order !== NO_ORDER) return 'another "quoll resolve" is running on this server';
  if (side === 'sibling' && (keep === 'old' || keep === 'new'))
    return 'both ensembles were made from the same one, so neither is old or new; use --keep this or --keep other';
  if (rivals.length === 0 && witnesses.length > 0 && !plan.holds.some((one) => one.isFirstHand))
    return `this server is not in contact with the other ensemble; run the command on server ${serverIdsOf(witnesses).join(' or ')}`;
  const isFit = ({ reply }: Neighbor) => hasQuorum(reply);
  if (keepsOwn ? rivals.length > 0 && !hasQuorum(summary) : !rivals.some(isFit))
    return `the ${keep === 'this' ? 'chosen' : keep} ensemble has no reachable quorum, so no server gives way to it; start its servers, or keep the other one`;
  if (keepsOwn && rival === 'unrelated' && rivals.length > 0)
    return 'this ensemble was not made from the other one; correct DNS or the server lines of that one';
  const stranger = rivals.find(({ isNamed, hasCalled }) => !isNamed || !hasCalled);
  if (keepsOwn && stranger !== undefined)
    return `the ensemble at ${stranger.text} does not list this one by name, so it keeps its data; correct DNS or the server lines, or give it up with "${commandText`quoll resolve --keep ${side === 'sibling' ? 'other' : side}`}" on one of its servers`;
  return null;
}
