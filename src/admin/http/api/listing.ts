// Listings are in row order. A znode keeps its row for life, so a cursor stays valid whatever is
// created or deleted between pages, and the server stores nothing for it.
import { randomBytes } from 'node:crypto';
import * as z from 'zod';
import type { Row } from '../../../state/tree/layout.ts';
import type { Tree } from '../../../state/tree/tree.ts';
import type { Children, Entry, Page } from '../api-types.ts';
import { HttpError } from '../errors.ts';
import { TreeView } from '../tree-view.ts';
import { type Route, route } from './route.ts';
import { limitSchema, pathSchema, statOf, statSchema } from './schemas.ts';

/** Up to here, sorting the children is cheaper than scanning all rows. */
const SORTED_CHILDREN_MAX = 10_000;
const ROWS_PER_PAGE_MAX = 2_000_000;

const query = z.strictObject({
  path: pathSchema.default('/'),
  q: z.string().max(256).default('').describe('Part of the name, in any case.'),
  cursor: z
    .string()
    .regex(/^[\da-f]{8}-\d{1,10}$/, 'must be the next of a page')
    .optional(),
  limit: limitSchema,
});
const page = z.object({
  items: z.array(z.object({ name: z.string(), path: z.string(), stat: statSchema.nullable() })),
  next: z.string().nullable(),
});

/** Rows differ between servers, and after a snapshot is loaded. */
const treeTags = new WeakMap<Tree, string>();

export const LISTING_ROUTES: readonly Route[] = [
  route(
    {
      method: 'GET',
      path: '/children',
      summary: 'List a page of children',
      query,
      response: page.extend({ total: z.int() }),
    },
    async (call, request): Promise<Children> => {
      const view = await TreeView.at(call, request.path);
      const { tree } = view;
      const parent = view.find(request.path);
      const total = tree.childCount(parent);
      const rows = total > SORTED_CHILDREN_MAX ? null : sortedChildren(tree, parent);
      return {
        ...(await list(view, request, rows, (row, top) => tree.parent(row) === top)),
        total,
      };
    },
  ),
  route(
    { method: 'GET', path: '/search', summary: 'Find descendants by name', query, response: page },
    async (call, request) => {
      const view = await TreeView.at(call, request.path);
      return list(view, request, null, (row, top) => row !== top && view.mayList(row, top));
    },
  ),
];

/** `candidates` are ascending rows; null stands for all. */
async function list(
  view: TreeView,
  { path, q, cursor, limit }: z.infer<typeof query>,
  candidates: Int32Array | null,
  includes: (row: Row, top: Row) => boolean,
): Promise<Page<Entry>> {
  const { tree } = view;
  const from = Math.max(tree.firstRow, cursor === undefined ? 0 : rowOf(tree, cursor));
  const rows = candidates?.filter((row) => row >= from);
  const count = rows?.length ?? tree.endRow - from;
  const needle = q.toLowerCase();
  const items: Entry[] = [];
  let top = view.find(path);
  for (let i = 0; i < count; i++) {
    const row = rows?.[i] ?? from + i;
    if (items.length === limit || view.isFull || i === ROWS_PER_PAGE_MAX) {
      return { items, next: `${tagOf(tree)}-${row}` };
    }
    if (view.shouldPause()) {
      await view.pause();
      top = view.find(path);
    }
    if (!includes(row, top)) continue;
    const name = view.name(row);
    if (!name.toLowerCase().includes(needle)) continue;
    const stat = view.mayRead(row) ? statOf(view.stat(row)) : null;
    items.push({ name, path: view.keep(view.path(row)), stat });
  }
  return { items, next: null };
}

function sortedChildren(tree: Tree, parent: Row): Int32Array {
  const rows: Row[] = [];
  for (let row = tree.firstChild(parent); row !== 0; row = tree.nextSibling(row)) rows.push(row);
  return Int32Array.from(rows).sort();
}

function tagOf(tree: Tree): string {
  const tag = treeTags.get(tree) ?? randomBytes(4).toString('hex');
  treeTags.set(tree, tag);
  return tag;
}

function rowOf(tree: Tree, cursor: string): Row {
  const [tag, row] = cursor.split('-');
  if (tag === tagOf(tree)) return Number(row);
  throw new HttpError(
    410,
    'staleCursor',
    'the cursor is from another server or from before a restart; start again',
  );
}
