/**
 * Lists the write requests that `applyPlan` will send, so that the check can predict their delays.
 */

import { parentPath } from '../base/path.ts';
import { BATCH_CHANGES, batchesOf, fitsOneRequest, stagesOf } from './batches.ts';
import { changesOfSteps, counterBatches } from './counters.ts';
import { witnessOf } from './guard.ts';
import { eachPaced } from './pace.ts';
import { windowsOf } from './phase-runner.ts';
import type { CopyPlan } from './plan.ts';
import type { PlannedChange } from './tree.ts';
import { plannedGrowthOf } from './usage.ts';

/** A multi, or a request that takes or releases a guard. One without changes sets an ACL. */
export type PlannedWrite = readonly PlannedChange[] | { readonly guardedZnodes: number };

/** Requests that are in flight together. */
export interface Round<T = PlannedWrite> {
  readonly requests: readonly T[];
  /** Of a batch under a guard: the requests with which the run goes on after a timeout. */
  readonly renewal?: readonly T[] | undefined;
}

/** `acls` are the znodes whose ACL is set afterwards. */
export async function roundsOf(
  plan: CopyPlan,
  acls: readonly string[],
  hasQuota: boolean,
): Promise<Round[]> {
  const { tree, inherited, changes: all } = plan;
  const stages = fitsOneRequest(tree, all)
    ? []
    : await stagesOf(plan, plan.whole, await batchesOf(tree, all, hasQuota ? 1 : BATCH_CHANGES));
  const guarded = inherited.concat(stages.flatMap((stage) => stage.guarded));
  const descendants = new Map(guarded.map((path) => [path, 0]));
  await eachPaced(plan.current.keys(), (path) => addDescendants(descendants, path, 1));
  const guarding = (paths: readonly string[]): PlannedWrite[] =>
    paths.map((path) => ({ guardedZnodes: descendants.get(path) ?? 0 }));
  const rounds = inWindows(guarding(inherited));
  let held = inherited;
  for (const stage of stages) {
    const next = [...new Set([...inherited, ...stage.guarded])];
    rounds.push(
      ...inWindows(guarding(held.filter((path) => !next.includes(path)))),
      ...inWindows(guarding(next.filter((path) => !held.includes(path)))),
    );
    held = next;
    await eachPaced(windowsOf(stage.batches, hasQuota ? undefined : 1), (requests) => {
      const changes = requests.flat();
      for (const change of changes)
        addDescendants(descendants, change.path, plannedGrowthOf(change, plan.current).znodes);
      const isRetried = !hasQuota && witnessOf(changes, next) !== undefined;
      rounds.push({ requests, renewal: isRetried ? guarding(next) : undefined });
    });
  }
  const steps = (await counterBatches(tree, plan.counters)).map(changesOfSteps);
  return rounds.concat(
    stages.length === 0 ? { requests: [all] } : [],
    inWindows(steps, 1),
    inWindows(acls.map(() => [])),
    inWindows(guarding(held)),
  );
}

export function inWindows(requests: readonly PlannedWrite[], window?: number): Round[] {
  return windowsOf(requests, window).map((some) => ({ requests: some }));
}

/** Counts them for those ancestors of the path that `counts` has. */
function addDescendants(counts: Map<string, number>, path: string, znodes: number): void {
  for (let at = path; at !== '/'; ) {
    at = parentPath(at);
    if (counts.has(at)) counts.set(at, (counts.get(at) ?? 0) + znodes);
  }
}
