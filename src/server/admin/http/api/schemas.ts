import * as z from 'zod';
import type { RecordOf } from '../../../../common/protocol/records.ts';
import { isPath } from '../../../../common/subtree/paths.ts';
import type { Row } from '../../../../core/state/tree/layout.ts';
import { zxidHex } from '../../four-letter/format.ts';
import type { ChildEntry, NodeStat } from '../api-types.ts';
import type { AuthorizedTreeView } from '../tree-view.ts';

export const NOT_A_PATH =
  'must be a znode path such as /app/config; a name cannot be empty, "." or "..", or contain control characters, private-use characters, or those above U+FFEF, such as emoji';

// The rules of `isPath`, for the OpenAPI document. Many validators have no lookahead.
const NOT_A_DOT = String.raw` -\x2d0-~\xa0-\ud7ff\uf900-\uffef`;
const NAME = String.raw`(?:\.{0,2}[${NOT_A_DOT}]|\.{3})[.${NOT_A_DOT}]*`;

export const pathSchema: z.ZodType<string> = z
  .string()
  .refine(isPath, NOT_A_PATH)
  .meta({ pattern: `^(?:/|(?:/${NAME})+)$`, examples: ['/app'] });

/** A path once a sequence number is appended. The handler checks it, because it knows the mode. */
export const pathPrefixSchema: z.ZodType<string> = z
  .string()
  .meta({ pattern: `^(?:/${NAME})*/[.${NOT_A_DOT}]*$`, examples: ['/app'] });

/**
 * For `meta`: tells the OpenAPI document of a rule that a handler enforces. Unlike a union, it leaves
 * the object a single type in generated clients.
 */
export function when(
  field: string,
  values: unknown[],
  then: object,
  otherwise: object,
): z.GlobalMeta {
  return {
    if: { required: [field], properties: { [field]: { enum: values } } },
    then,
    else: otherwise,
  };
}

/** Like `when`, for two fields that exclude each other. */
export function notBoth(one: string, other: string): z.GlobalMeta {
  return { not: { required: [one, other] } };
}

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
