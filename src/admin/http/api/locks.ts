import * as z from 'zod';
import { kindOf, NodeKind } from '../../../state/node-kind.ts';
import type { Row } from '../../../state/tree/layout.ts';
import { sessionHex } from '../../four-letter/format.ts';
import type { Contender, Lock, Locks } from '../api-types.ts';
import { visitEphemerals } from '../session-paths.ts';
import { TreeView } from '../tree-view.ts';
import { type Route, route } from './route.ts';

const LOCKS_MAX = 200;
const CONTENDERS_MAX = 5_000;
const SHOWN_MAX = 100;
const EPHEMERALS_MAX = 100_000;
const TEXT_BYTES_MAX = 1_024;
const LABEL_CHARS = 100;
const SEQUENCE = /\d{10}$/;
/** Read locks and semaphore leases of Curator, kazoo and ZooKeeper's recipe. */
const SHARED = /(__READ__|__rlock__|\bread-|\blease-)\d{10}$/;

const contenders = z.array(
  z.object({ name: z.string(), session: z.string(), sinceMs: z.int(), label: z.string() }),
);
const lock = z.object({
  path: z.string(),
  holders: contenders,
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
  (call) => findLocks(new TreeView(call)),
);

async function findLocks(view: TreeView): Promise<Locks> {
  const { tree } = view;
  const parents = new Set<Row>();
  let truncated = false;
  for (const session of view.context.state.sessions.values()) {
    truncated ||= tree.listSize(session.list) > EPHEMERALS_MAX;
    await visitEphemerals(view, session, EPHEMERALS_MAX, (row) => {
      if (parents.has(tree.parent(row)) || !SEQUENCE.test(view.name(row))) return;
      if (parents.size < LOCKS_MAX) parents.add(tree.parent(row));
      else truncated = true;
    });
    if (view.shouldPause()) await view.pause();
  }
  const items: Lock[] = [];
  for (const parent of parents) {
    await view.pause();
    if (!view.mayList(parent) || !view.mayRead(parent)) continue;
    if (view.isFull || tree.childCount(parent) > CONTENDERS_MAX) truncated = true;
    else items.push(lockAt(view, parent));
  }
  items.sort((a, b) => b.waiterCount - a.waiterCount || (a.path < b.path ? -1 : 1));
  return { items: items.filter(({ holders }) => holders.length > 0), truncated };
}

/** Runs without a pause, so that holders and waiters are those of one moment. */
function lockAt(view: TreeView, parent: Row): Lock {
  const { tree } = view;
  const queue: { row: Row; name: string; sequence: number }[] = [];
  for (let row = tree.firstChild(parent); row !== 0; row = tree.nextSibling(row)) {
    const isEphemeral = kindOf(tree.ownerHigh(row), tree.ownerLow(row)) === NodeKind.ephemeral;
    if (!isEphemeral || tree.nameLength(row) > TEXT_BYTES_MAX) continue;
    const name = view.name(row);
    const digits = SEQUENCE.exec(name);
    if (digits !== null) queue.push({ row, name, sequence: Number(digits[0]) });
  }
  queue.sort((a, b) => a.sequence - b.sequence);
  const exclusive = queue.findIndex(({ name }) => !SHARED.test(name));
  const held = exclusive < 0 ? queue.length : Math.max(exclusive, 1);
  const shown = (part: typeof queue): Contender[] =>
    part.slice(0, SHOWN_MAX).map(({ row, name }) => contenderOf(view, row, view.keep(name)));
  return {
    path: view.keep(view.path(parent)),
    holders: shown(queue.slice(0, held)),
    waiters: shown(queue.slice(held)),
    waiterCount: queue.length - held,
  };
}

function contenderOf(view: TreeView, row: Row, name: string): Contender {
  const { tree } = view;
  if (!view.mayRead(row)) return { name, session: '', sinceMs: 0, label: '' };
  return {
    name,
    session: sessionHex(tree.ownerHigh(row), tree.ownerLow(row)),
    sinceMs: tree.ctime(row),
    label: tree.dataLength(row) > TEXT_BYTES_MAX ? '' : view.data(row).slice(0, LABEL_CHARS),
  };
}
