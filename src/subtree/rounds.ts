/** Lists the write requests that `applyPlan` will send, so that the check can predict their delays. */
import { BATCH_CHANGES, batchesOf, fitsOneRequest } from './batches.ts';
import { type PlannedCounter, stepBatches } from './counters.ts';
import { windowsOf } from './steps.ts';
import type { Change, Tree } from './tree.ts';

/** Requests that are in flight together. One without changes sets an ACL or releases a guard. */
export type Round = readonly (readonly Change[])[];

interface Writes {
  readonly changes: readonly Change[];
  readonly counters: readonly PlannedCounter[];
  readonly acls: readonly string[];
  readonly hasQuota: boolean;
}

export async function roundsOf(
  tree: Tree,
  { changes, counters, acls, hasQuota }: Writes,
): Promise<Round[]> {
  const isOne = fitsOneRequest(tree, changes);
  const batches = isOne ? [changes] : await batchesOf(tree, changes, hasQuota ? 1 : BATCH_CHANGES);
  const steps = counters.flatMap((counter) => [...stepBatches(tree, counter)]);
  const release: Round[] = isOne ? [] : [[[]]];
  return [
    ...windowsOf(batches, hasQuota ? undefined : 1),
    ...windowsOf(steps, 1),
    ...windowsOf(acls.map(() => [])),
    ...release,
  ];
}
