import * as z from 'zod';
import { longText } from '../../../base/format.ts';
import { utf8Encode } from '../../../base/utf8.ts';
import { kindOf, NodeKind } from '../../../state/node-kind.ts';
import type { Row } from '../../../state/tree/layout.ts';
import type { ApiLock, Contender, Locks } from '../api-types.ts';
import { visitEphemerals } from '../session-paths.ts';
import { AuthorizedTreeView } from '../tree-view.ts';
import {
  areLeases,
  divideLock,
  divideSemaphore,
  type QueueEntry,
  sequenceOf,
} from './lock-queue.ts';
import { type Route, route } from './route.ts';

const LOCKS_MAX = 200;
const CONTENDERS_MAX = 5_000;
const SHOWN_MAX = 100;
const EPHEMERALS_MAX = 100_000;
const TEXT_BYTES_MAX = 1_024;
const LABEL_CHARS = 100;

interface Entry extends QueueEntry {
  readonly row: Row;
}

const contenders = z.array(
  z.object({ name: z.string(), session: z.string(), sinceMs: z.int(), label: z.string() }),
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
    response: z.object({ items: z.array(lock), truncated: z.boolean() }),
  },
  (call) => findLocks(new AuthorizedTreeView(call)),
);

async function findLocks(view: AuthorizedTreeView): Promise<Locks> {
  const { tree } = view;
  const parents = new Set<Row>();
  let truncated = false;
  for (const session of view.context.state.sessions.values()) {
    truncated ||= tree.listSize(session.list) > EPHEMERALS_MAX;
    await visitEphemerals(view, session, EPHEMERALS_MAX, (row) => {
      const parent = tree.parent(row);
      if (parents.has(parent) || sequenceOf(view.name(row), tree.cversion(parent)) === null) return;
      if (parents.size < LOCKS_MAX) parents.add(parent);
      else truncated = true;
    });
    if (view.shouldPause()) await view.pause();
  }
  const items: ApiLock[] = [];
  for (const parent of parents) {
    await view.pause();
    if (!view.mayList(parent) || !view.mayRead(parent)) continue;
    if (view.isFull || tree.childCount(parent) > CONTENDERS_MAX) truncated = true;
    else if (!areLeases(siblingQueue(view, parent, 'locks', 'leases')))
      items.push(lockAt(view, parent));
  }
  items.sort((a, b) => b.waiterCount - a.waiterCount || (a.path < b.path ? -1 : 1));
  return {
    items: items.filter(({ holderCount, waiterCount }) => holderCount + waiterCount > 0),
    truncated,
  };
}

/** Runs without a pause, so that holders and waiters are those of one moment. */
function lockAt(view: AuthorizedTreeView, parent: Row): ApiLock {
  const queue = queueAt(view, parent);
  const { holders, waiters } = areLeases(queue)
    ? divideSemaphore(queue, siblingQueue(view, parent, 'leases', 'locks'))
    : divideLock(queue);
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
