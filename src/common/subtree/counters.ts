/**
 * A parent's sequence counter is the number of children ever created under it. If it restarts, a
 * queue hands out new items first, and numbers are issued twice. Quoll's exact write sets it.
 * Without that, creating and deleting a child in one multi raises it by one.
 */

import { childPath } from '../base/path.ts';
import { OPEN_ACL } from '../protocol/acl.ts';
import { Perm } from '../protocol/constants.ts';
import { type AclList, isOpenFor } from './acl.ts';
import { groupsOf } from './batches.ts';
import { unless } from './errors.ts';
import { byPath, mapPaced } from './pace.ts';
import { PhaseRunner, type StepOptions } from './phase-runner.ts';
import { probe } from './probe.ts';
import { closedParents } from './temporary-acl.ts';
import { type LiveZnode, type PlannedChange, requestBytes, type TreeClient } from './tree.ts';

/** For all counters of one write together. */
export const COUNTER_STEPS_MAX = 100_000;
/** More need the user's consent. */
export const EXTRA_WRITES_MAX = 10_000;
const STEPS_PER_REQUEST = 500;
/** The leading zero tells a sequence number from a Unix time. */
const SEQUENCE_SUFFIX = /0\d{9}$/;

export interface Counter {
  readonly path: string;
  /** The number that its next sequential child should get. */
  readonly next: number;
  /** False if that takes too many steps, or if the ACL denies it. */
  readonly isRaised: boolean;
}

export interface PlannedCounter extends Counter {
  readonly steps: number;
}

/** A counter that the other writes leave too low. */
export interface LowCounter {
  readonly path: string;
  readonly value: number;
  /** The least number that follows all of its copied children. */
  readonly least: number;
  readonly wanted: number;
}

/** The number after that of a sequential znode; 0 for another. */
export function numberAfter(path: string): number {
  return Number(SEQUENCE_SUFFIX.exec(path.slice(-10))?.[0] ?? -1) + 1;
}

/** Shares out the steps: first to keep the order of the copied children, then to be exact. */
export function planSteps(counters: readonly LowCounter[]): PlannedCounter[] {
  let budget = COUNTER_STEPS_MAX;
  const afford = (steps: number): number => {
    if (steps <= 0 || steps > budget) return 0;
    budget -= steps;
    return steps;
  };
  const first = counters.map(({ value, least }) => afford(least - value));
  return counters.map(({ path, value, wanted }, i) => {
    const some = first[i] as number;
    const steps = some + afford(wanted - value - some);
    return { path, next: wanted, steps, isRaised: value + steps >= wanted };
  });
}

export function extraWritesOf(counters: readonly PlannedCounter[]): number {
  return counters.reduce((sum, { steps }) => sum + 2 * steps, 0);
}

/** Gives up the counters whose ACL denies a step. */
export async function withDeniedSteps(
  { tree, current }: { tree: TreeClient; current: ReadonlyMap<string, LiveZnode> },
  { changes, counters }: { changes: readonly PlannedChange[]; counters: readonly PlannedCounter[] },
): Promise<readonly PlannedCounter[]> {
  if (extraWritesOf(counters) === 0) return counters;
  const stepped = await byPath(counters.filter(({ steps }) => steps > 0));
  const opened = await closedParents(changes);
  const creations = await mapPaced(changes, (one) => (one.kind === 'create' ? one : null));
  const created = await byPath(creations.filter(({ path }) => stepped.has(path)));
  const refusals = new Map<AclList, Promise<unknown>>();
  const denied = new Set<string>();
  await new PhaseRunner({}, 'compare', null).each([...stepped.keys()], async (path) => {
    const create = created.get(path);
    const acl = (create ?? current.get(path))?.acl ?? [];
    const isOpen = isOpenFor(acl, Perm.create) && isOpenFor(acl, Perm.delete);
    if (isOpen || (create && opened.has(create))) return;
    // A new znode's parent may not exist yet, so its ACL is tried at the top of the copy.
    const top = creations.slice(0, create ? 1 : 0).map((one) => ({ ...one, acl, data: null }));
    const step = stepChanges(top[0]?.path ?? path, 1);
    if (!refusals.has(acl)) refusals.set(acl, probe(tree, [...top, ...step], 'noAuth'));
    if (await refusals.get(acl)) denied.add(path);
  });
  return counters.map((one) =>
    denied.has(one.path) ? { ...one, steps: 0, isRaised: false } : one,
  );
}

function stepChanges(parent: string, steps: number): PlannedChange[] {
  const path = childPath(parent, '.quoll-counter');
  const step: PlannedChange[] = [
    { kind: 'create', path, data: null, acl: OPEN_ACL },
    { kind: 'delete', path, version: 0 },
  ];
  return Array.from({ length: steps }, () => step).flat();
}

export function changesOfSteps(counters: readonly PlannedCounter[]): PlannedChange[] {
  return counters.flatMap(({ path, steps }) => stepChanges(path, steps));
}

/** The steps for each multi. Counters that need only a few share one, and save round trips. */
export function counterBatches(
  tree: TreeClient,
  counters: readonly PlannedCounter[],
): Promise<PlannedCounter[][]> {
  const { requestBytesMax } = tree;
  const stepBytes = ({ path }: Counter): number =>
    Math.max(
      requestBytes(tree, stepChanges(path, 1)),
      Math.floor(requestBytesMax / STEPS_PER_REQUEST),
    );
  const parts = counters.flatMap((counter) => {
    const most = Math.max(1, Math.floor(requestBytesMax / stepBytes(counter)));
    const length = Math.ceil(counter.steps / most);
    return Array.from({ length }, (_, i) => ({
      ...counter,
      steps: Math.min(most, counter.steps - i * most),
    }));
  });
  return groupsOf(parts, (part) => part.steps * stepBytes(part), requestBytesMax);
}

/** Returns the paths of those that an ACL or a quota denies. */
export async function raiseCounters(
  tree: TreeClient,
  counters: readonly PlannedCounter[],
  { signal }: StepOptions,
): Promise<Set<string>> {
  const denied = new Set<string>();
  const commit = (parts: readonly PlannedCounter[]): Promise<void> =>
    tree.commit(changesOfSteps(parts));
  for (const batch of await counterBatches(tree, counters)) {
    signal?.throwIfAborted();
    if ((await unless(commit(batch), 'noNode', 'noAuth', 'quotaExceeded')) !== null) continue;
    await new PhaseRunner({}, 'write', null).each(batch, async (part) => {
      // The server may delete an empty container or TTL znode at any time.
      const raised = unless(commit([part]), 'noNode').then(() => true);
      if (!(await unless(raised, 'noAuth', 'quotaExceeded'))) denied.add(part.path);
    });
  }
  return denied;
}
