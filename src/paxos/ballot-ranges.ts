import { type Ballot, sameBallot } from './ballot.ts';

/** Decided slots whose entries were all first proposed under one ballot. */
export interface BallotRange extends Ballot {
  readonly first: number;
  last: number;
}

/**
 * Adds later slots to `ranges`. A leader's entries are consecutive, so the same ballot also covers
 * any slots in between.
 */
export function extendRanges(
  ranges: BallotRange[],
  ballot: Ballot,
  first: number,
  last: number = first,
): void {
  const latest = ranges.at(-1);
  if (latest !== undefined && sameBallot(latest, ballot)) latest.last = last;
  else ranges.push({ first, last, round: ballot.round, replica: ballot.replica });
}

/** The part of `earlier` up to `slot`, and then `later`. */
export function joinRanges(
  earlier: readonly BallotRange[],
  slot: number,
  later: readonly BallotRange[],
): BallotRange[] {
  const ranges: BallotRange[] = [];
  for (const one of earlier) {
    if (one.first <= slot) extendRanges(ranges, one, one.first, Math.min(one.last, slot));
  }
  for (const one of later) extendRanges(ranges, one, one.first, one.last);
  return ranges;
}

/** True if the two lists give one slot different ballots, which proves two histories. */
export function rangesConflict(a: readonly BallotRange[], b: readonly BallotRange[]): boolean {
  return a.some((x) => b.some((y) => x.first <= y.last && y.first <= x.last && !sameBallot(x, y)));
}
