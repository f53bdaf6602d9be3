/** Divides the changes of a write into transactions. */

import { isWithin, parentPath } from '../base/path.ts';
import { eachPaced } from './pace.ts';
import { type PlannedChange, requestBytes, type TreeClient } from './tree.ts';

/** A longer multi would delay the other clients. */
export const ATOMIC_CHANGES_MAX = 3_000;
export const BATCH_CHANGES = 500;
/** Room for the guard's check, and for a temporary ACL entry in each change. */
const BATCH_FILL = 0.5;
/** Half of what a server lets one client hold. */
const STAGE_GUARDS = 32;

export function fitsOneRequest(tree: TreeClient, changes: readonly PlannedChange[]): boolean {
  return (
    changes.length <= ATOMIC_CHANGES_MAX && requestBytes(tree, changes) <= tree.requestBytesMax
  );
}

export function batchesOf<T extends PlannedChange>(
  tree: TreeClient,
  changes: readonly T[],
  changesMax: number = BATCH_CHANGES,
): Promise<T[][]> {
  return groupsOf(changes, (one) => requestBytes(tree, [one]), batchBytesOf(tree), changesMax);
}

export function batchBytesOf({ requestBytesMax }: TreeClient): number {
  return requestBytesMax * BATCH_FILL;
}

/** An item above `bytesMax` has a group of its own. */
export async function groupsOf<T>(
  items: readonly T[],
  bytesOf: (item: T) => number,
  bytesMax: number,
  itemsMax: number = BATCH_CHANGES,
): Promise<T[][]> {
  const groups: T[][] = [];
  let bytes = 0;
  await eachPaced(items, (item) => {
    const size = bytesOf(item);
    const last = groups.at(-1);
    bytes += size;
    if (last && last.length < itemsMax && bytes <= bytesMax) last.push(item);
    else {
      groups.push([item]);
      bytes = size;
    }
  });
  return groups;
}

/** Batches that are written under the same guards. */
export interface BatchStage {
  readonly guarded: readonly string[];
  readonly batches: readonly (readonly PlannedChange[])[];
}

/** The smallest subtree with all changes in `root`. Undefined if there are none. */
export async function commonRoot(
  root: string,
  changes: Iterable<{ readonly path: string }>,
): Promise<string | undefined> {
  let common: string | undefined;
  await eachPaced(changes, ({ path }) => {
    if (!isWithin(path, root)) return;
    common ??= path;
    while (!isWithin(path, common)) common = parentPath(common);
  });
  return common;
}

/**
 * Without `whole`, guards each new subtree that takes several batches. That needs only the
 * permission to create it, and the rest of a live destination keeps working.
 */
export async function stagesOf(
  { root, hasExactWrites }: { readonly root: string; readonly hasExactWrites: boolean },
  whole: string | undefined,
  batches: BatchStage['batches'],
): Promise<BatchStage[]> {
  if (whole || !hasExactWrites) return [{ guarded: whole ? [whole] : [], batches }];
  const split: { path: string; firstBatch: number }[] = [];
  // Guarding a subtree that is replaced would need the admin permission on it.
  const deleted = new Set<string>();
  let top: (typeof split)[number] | undefined;
  await eachPaced(batches.entries(), ([at, batch]) => {
    for (const [index, { kind, path }] of batch.entries()) {
      if (!isWithin(path, root)) continue;
      if (kind === 'delete' && top === undefined) deleted.add(path);
      if (top === undefined || !isWithin(path, top.path))
        top = kind === 'create' && !deleted.has(path) ? { path, firstBatch: at } : undefined;
      else if (index === 0 && split.at(-1) !== top) split.push(top);
    }
  });
  const stages: BatchStage[] = [];
  for (let i = 0; i === 0 || i < split.length; i += STAGE_GUARDS) {
    const from = i === 0 ? 0 : split[i]?.firstBatch;
    const to = split[i + STAGE_GUARDS]?.firstBatch;
    // The last subtree of the previous stage may end in the first batch of this one.
    const guarded = split.slice(Math.max(i - 1, 0), i + STAGE_GUARDS).map(({ path }) => path);
    stages.push({ guarded, batches: batches.slice(from, to) });
  }
  return stages;
}
