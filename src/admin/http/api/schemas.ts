import * as z from 'zod';
import type { RecordOf } from '../../../protocol/records.ts';
import type { Row } from '../../../state/tree/layout.ts';
import { isPath } from '../../../subtree/paths.ts';
import { zxidHex } from '../../four-letter/format.ts';
import type { ChildEntry, NodeStat } from '../api-types.ts';
import type { AuthorizedTreeView } from '../tree-view.ts';

export const NOT_A_PATH = 'must be a znode path such as /app/config';

export const pathSchema: z.ZodType<string> = z.string().refine(isPath, NOT_A_PATH);

/** Not `z.coerce`, which reads an empty parameter as 0. */
export function integerParameter(min: number, max: number): z.ZodType<number> {
  return z
    .string()
    .regex(/^-?\d+$/, 'must be an integer')
    .transform(Number)
    .pipe(z.int().min(min).max(max))
    .describe(`An integer from ${min} to ${max}.`);
}

export const PAGE_ITEMS_MAX = 1_000;
export const limitSchema: z.ZodType<number> = integerParameter(1, PAGE_ITEMS_MAX).default(100);

export const statSchema: z.ZodType<NodeStat> = z.object({
  czxid: z.string(),
  mzxid: z.string(),
  pzxid: z.string(),
  ctime: z.int(),
  mtime: z.int(),
  version: z.int(),
  cversion: z.int(),
  aversion: z.int(),
  ephemeralOwner: z.string().nullable(),
  dataLength: z.int(),
  numChildren: z.int(),
});

export function nodeStatOf(stat: RecordOf<'Stat'>): NodeStat {
  const owner = BigInt.asUintN(64, stat.ephemeralOwner);
  return {
    ...stat,
    czxid: zxidHex(stat.czxid),
    mzxid: zxidHex(stat.mzxid),
    pzxid: zxidHex(stat.pzxid),
    ephemeralOwner: owner === 0n ? null : `0x${owner.toString(16)}`,
  };
}

export function entryOf(view: AuthorizedTreeView, row: Row): ChildEntry {
  const stat = view.mayStat(row) ? nodeStatOf(view.stat(row)) : null;
  return { name: view.name(row), path: view.keep(view.path(row)), stat };
}
