import * as z from 'zod';
import { longText } from '../../../../common/base/format.ts';
import { utf8Encode } from '../../../../common/base/utf8.ts';
import { kindOf, NodeKind } from '../../../../core/state/node-kind.ts';
import type { Row } from '../../../../core/state/tree/layout.ts';
import type { ApiLock, Contender, Locks } from '../api-types.ts';
import { visitEphemerals } from '../session-paths.ts';
import { AuthorizedTreeView } from '../tree-view.ts';
import {
  areLeases,
  type Division,
  divideLock,
  divideSemaphore,
  type QueueEntry,
  sequenceOf,
} from './lock-queue.ts';
import { type Route, route } from './route.ts';
import { clientSchema, clientsOf, identifySchema, onlyTenantOf } from './session-clients.ts';

const LOCKS_MAX = 200;
const PARENTS_MAX = 100_000;
const CONTENDERS_MAX = 5_000;
const SHOWN_MAX = 100;
const EPHEMERALS_MAX = 100_000;
const TEXT_BYTES_MAX = 1_024;
const LABEL_CHARS = 100;
const MATCH_CHARS_MAX = 256;

interface Entry extends QueueEntry {
  readonly row: Row;
}

const contenders = z.array(
  z.object({
    name: z.string(),
    session: z.string(),
    sinceMs: z.int(),
    label: z.string(),
    client: clientSchema,
  }),
);
const lock = z.object({
  path: z.string(),
  holders: contenders,
  holderCount: z.int(),
  waiters: contenders,
  waiterCount: z.int(),
});

export const LOCKS_ROUTE: Route = route(
  {
    method: 'GET',
    path: '/locks',
    summary: 'List the holders and waiters of locks and elections',
    query: z.object({
      identify: identifySchema,
      match: z
        .string()
        .max(MATCH_CHARS_MAX)
        .default('')
        .describe('Only locks whose path contains this text, in any case.'),
    }),
    response: z.object({
      items: z.array(lock),
      truncated: z.boolean(),
      filtered: z.boolean().describe('ACLs or the tenant policy may hide further locks.'),
    }),
  },
  async (call, { identify, match }): Promise<Locks> => {
    const clients = identify ? (await clientsOf(call, '')).byId : null;
    const locks = await findLocks(
      new AuthorizedTreeView(call),
      onlyTenantOf(call) !== null,
      match.toLowerCase(),
    );
    if (clients !== null)
      for (const one of locks.items.flatMap(({ holders, waiters }) => [...holders, ...waiters]))
        one.client = clients.get(one.session) ?? null;
    return locks;
  },
);

/** A tenant's list always counts as filtered, so that it learns nothing of other tenants' locks. */
async function findLocks(
  view: AuthorizedTreeView,
  isOfTenant: boolean,
  match: string,
): Promise<Locks> {
  const { tree } = view;
  const { parents, isComplete, hasHidden } = await findParents(view);
  let truncated = !isComplete;
  let filtered = isOfTenant || hasHidden;
  /** Null unless the row is still that of a lock which the caller may read. */
  const divisionOf = (parent: Row): Division<Entry> | null => {
    if (tree.parent(parent) < 0) return null;
    if (!view.mayList(parent) || !view.mayRead(parent)) filtered = true;
    else if (match !== '' && !view.path(parent).toLowerCase().includes(match)) return null;
    else if (tree.childCount(parent) > CONTENDERS_MAX) truncated = true;
    else return divisionAt(view, parent);
    return null;
  };
  let ranked: { parent: Row; waiters: number }[] = [];
  const keepBusiest = (): void => {
    truncated ||= ranked.length > LOCKS_MAX;
    ranked = ranked.sort((a, b) => b.waiters - a.waiters).slice(0, LOCKS_MAX);
  };
  for (const parent of parents) {
    if (view.shouldPause(1 + tree.childCount(parent))) await view.pause();
    const division = divisionOf(parent);
    if (division !== null) ranked.push({ parent, waiters: division.waiters.length });
    if (ranked.length > 2 * LOCKS_MAX) keepBusiest();
  }
  keepBusiest();
  const items: ApiLock[] = [];
  for (const { parent } of ranked) {
    await view.pause();
    const division = divisionOf(parent);
    if (view.isFull) truncated = true;
    else if (division !== null) items.push(lockAt(view, parent, division));
  }
  items.sort((a, b) => b.waiterCount - a.waiterCount || (a.path < b.path ? -1 : 1));
  return { items, truncated, filtered };
}

/** The parents of the ephemeral sequential znodes that the caller may read. */
async function findParents(
  view: AuthorizedTreeView,
): Promise<{ parents: Set<Row>; isComplete: boolean; hasHidden: boolean }> {
  const { tree } = view;
  const found = { parents: new Set<Row>(), isComplete: true, hasHidden: false };
  const contends = (row: Row): boolean =>
    sequenceOf(view.name(row), tree.cversion(tree.parent(row))) !== null;
  const visit = (row: Row): void => {
    if (found.parents.has(tree.parent(row)) || !contends(row)) return;
    if (found.parents.size < PARENTS_MAX) found.parents.add(tree.parent(row));
    else found.isComplete = false;
  };
  const onHidden = (row: Row): void => {
    found.hasHidden ||= contends(row);
  };
  for (const session of view.context.state.sessions.values()) {
    found.isComplete &&= tree.listSize(session.list) <= EPHEMERALS_MAX;
    await visitEphemerals(view, session, EPHEMERALS_MAX, visit, onHidden);
    if (view.shouldPause()) await view.pause();
  }
  return found;
}

/**
 * Runs without a pause, so that holders and waiters are those of one moment. Null if there are
 * none, and for the inner lock of a semaphore.
 */
function divisionAt(view: AuthorizedTreeView, parent: Row): Division<Entry> | null {
  if (areLeases(siblingQueue(view, parent, 'locks', 'leases'))) return null;
  const queue = queueAt(view, parent);
  if (queue.length === 0) return null;
  return areLeases(queue)
    ? divideSemaphore(queue, siblingQueue(view, parent, 'leases', 'locks'))
    : divideLock(queue);
}

function lockAt(
  view: AuthorizedTreeView,
  parent: Row,
  { holders, waiters }: Division<Entry>,
): ApiLock {
  const shown = (part: readonly Entry[]): Contender[] =>
    part.slice(0, SHOWN_MAX).map(({ row, name }) => contenderOf(view, row, view.keep(name)));
  return {
    path: view.keep(view.path(parent)),
    holders: shown(holders),
    holderCount: holders.length,
    waiters: shown(waiters),
    waiterCount: waiters.length,
  };
}

/**
 * A semaphore has two directories, `leases` and `locks`. Empty unless `row` is the one named `own`.
 */
function siblingQueue(view: AuthorizedTreeView, row: Row, own: string, other: string): Entry[] {
  const { tree } = view;
  if (tree.nameLength(row) !== own.length || view.name(row) !== own) return [];
  const path = utf8Encode(view.path(row).slice(0, -own.length) + other);
  const sibling = tree.find(path, 0, path.length);
  if (sibling === 0 || !view.mayRead(sibling) || tree.childCount(sibling) > CONTENDERS_MAX)
    return [];
  return queueAt(view, sibling);
}

function queueAt(view: AuthorizedTreeView, parent: Row): Entry[] {
  const { tree } = view;
  const queue: Entry[] = [];
  for (let row = tree.firstChild(parent); row !== 0; row = tree.nextSibling(row)) {
    const isEphemeral = kindOf(tree.ownerHigh(row), tree.ownerLow(row)) === NodeKind.ephemeral;
    if (!isEphemeral || tree.nameLength(row) > TEXT_BYTES_MAX || !view.maySee(row)) continue;
    const name = view.name(row);
    const sequence = sequenceOf(name, tree.cversion(parent));
    const session = longText(tree.ownerHigh(row), tree.ownerLow(row));
    if (sequence !== null) queue.push({ row, name, sequence, session, czxid: tree.czxid(row) });
  }
  return queue.sort((a, b) => a.sequence - b.sequence);
}

function contenderOf(view: AuthorizedTreeView, row: Row, name: string): Contender {
  const { tree } = view;
  if (!view.mayRead(row)) return { name, session: '', sinceMs: 0, label: '' };
  return {
    name,
    session: longText(tree.ownerHigh(row), tree.ownerLow(row)),
    sinceMs: tree.ctime(row),
    label: tree.dataLength(row) > TEXT_BYTES_MAX ? '' : view.data(row).slice(0, LABEL_CHARS),
  };
}
