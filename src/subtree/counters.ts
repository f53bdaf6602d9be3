/**
 * A parent's sequence counter is the number of children ever created under it, and no request sets
 * it. In a copy it would restart below the copied names: a queue would hand out new items first,
 * and later fail with NodeExists. Creating and deleting a child in one multi raises it by one.
 */
import type { Stat } from '../protocol/records.ts';
import { OPEN_ACL } from './acl.ts';
import { unless } from './errors.ts';
import { childPath, parentOf } from './paths.ts';
import type { Target } from './plan.ts';
import type { StepOptions } from './steps.ts';
import { type Change, requestBytes, type Tree } from './tree.ts';

/** For all counters of one write together. */
export const COUNTER_STEPS_MAX = 100_000;
const STEPS_PER_REQUEST = 500;
/** The leading zero tells a sequence number from a Unix time. */
const SEQUENCE_SUFFIX = /0\d{9}$/;

export interface Counter {
  /** A parent of sequential znodes. */
  readonly path: string;
  /** The least number that follows all of its copied children. */
  readonly next: number;
  /** False if that takes too many steps, or if the ACL denies it. */
  readonly isRaised: boolean;
}

/** `cversion` counts creations and deletions. */
export function counterOf({ cversion, numChildren }: Stat): number {
  return (cversion + numChildren) / 2;
}

/** The counters that the targets would leave too low, with the steps that each needs. */
export function planCounters(targets: readonly Target[]): (Counter & { steps: number })[] {
  const parents = new Map<string, { next: number; created: number }>();
  for (const { path, action } of targets) {
    const parent = parents.get(parentOf(path)) ?? { next: 0, created: 0 };
    parent.next = Math.max(parent.next, Number(SEQUENCE_SUFFIX.exec(path)?.[0] ?? -1) + 1);
    if (action === 'create') parent.created++;
    parents.set(parentOf(path), parent);
  }
  let budget = COUNTER_STEPS_MAX;
  return targets.flatMap(({ path, current }) => {
    const { next = 0, created = 0 } = parents.get(path) ?? {};
    const counter = current ? counterOf(current.stat) : 0;
    const steps = Math.ceil(next - counter - created);
    if (steps <= 0) return [];
    const isRaised = steps <= budget;
    if (isRaised) budget -= steps;
    return [{ path, next, steps, isRaised }];
  });
}

/** Returns false if the ACL or a quota denies it. */
export async function raiseCounter(
  tree: Tree,
  { path: parent, steps }: { readonly path: string; readonly steps: number },
  { signal }: StepOptions,
): Promise<boolean> {
  const path = childPath(parent, '.quoll-counter');
  const step: Change[] = [
    { kind: 'create', path, data: null, acl: OPEN_ACL },
    { kind: 'delete', path, version: 0 },
  ];
  const fitting = Math.floor(tree.requestBytesMax / requestBytes(tree, step));
  const batch = Math.max(1, Math.min(STEPS_PER_REQUEST, fitting));
  for (let left = steps; left > 0; left -= batch) {
    signal?.throwIfAborted();
    const changes = Array.from({ length: Math.min(left, batch) }, () => step).flat();
    if ((await unless(tree.commit(changes), 'noAuth', 'quotaExceeded')) === null) return false;
  }
  return true;
}
