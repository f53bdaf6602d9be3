import type { DecidedLog } from '../decided.ts';

/** A server at the end of a run. */
export interface Bootstrap {
  readonly id: number;
  /** Its disk is corrupt or lost, so it may lag. */
  readonly isExcused: boolean;
  /** It must catch up even if it is not a member. */
  readonly follows?: boolean;
}

/**
 * After the faults have ended, every member has applied all that was decided by `untilUs`.
 *
 * Source: validity of total order broadcast (Cachin, Guerraoui and Rodrigues 2011, section 6.1): if
 * one correct process delivers a message, every correct process eventually does.
 */
export function checkConvergence(
  decided: DecidedLog,
  members: ReadonlySet<number>,
  standings: readonly Bootstrap[],
  untilUs: number,
): string[] {
  const target = decided.entries.findLast(({ atUs }) => atUs <= untilUs)?.slot ?? 0;
  return standings.flatMap(({ id, isExcused, follows }) => {
    const reached = decided.reachedBy(id);
    if (isExcused || (follows !== true && !members.has(id)) || reached >= target) return [];
    return [`server ${id} has applied slot ${reached}, and ${target} was decided long ago`];
  });
}
