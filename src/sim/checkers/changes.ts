/**
 * Every change stream is the decided history of its selection: in order, without gaps or
 * duplicates, in whole transactions, after a listing that is the tree at one zxid.
 *
 * Source: the guarantees of etcd's Watch API (ordered, unique, reliable, atomic, resumable,
 * bookmarkable).
 */
import { Perm } from '../../common/protocol/constants.ts';
import type { Stat } from '../../common/protocol/records.ts';
import type { Model } from '../../core/state/model.test-helper.ts';
import { commandsOf } from '../commands.ts';
import type { DecidedEntry } from '../decided.ts';
import { EnsembleModel } from '../ensemble-model.ts';

export interface SeenChange {
  readonly type: string;
  readonly path: string;
  readonly data: string | undefined;
  readonly stat: Stat | null;
}

export interface SeenBatch {
  readonly type: 'listing' | 'transaction' | 'progress';
  readonly zxid: number;
  readonly changes: readonly SeenChange[];
}

/** What one anonymous subscriber was given, also across streams that resumed from a position. */
export interface SeenStream {
  readonly name: string;
  readonly path: string;
  readonly scope: 'node' | 'children' | 'subtree';
  /** Null if it starts with a listing. */
  readonly fromZxid: number | null;
  readonly batches: SeenBatch[];
}

interface Transaction {
  readonly zxid: number;
  readonly changes: readonly ExpectedChange[];
}

interface ExpectedChange {
  readonly path: string;
  readonly text: string;
  /** A protected znode has since had its path, which hides the value from a reader that lags. */
  mayBeHidden: boolean;
}

const TYPES: Readonly<Record<string, string>> = { changed: 'dataChanged' };

/** The workload must change a znode at most once in a transaction, and never change an ACL. */
export function checkChanges(
  streams: readonly SeenStream[],
  entries: readonly DecidedEntry[],
): string[] {
  const breaches: string[] = [];
  const transactions: Transaction[] = [];
  const listings = streams.filter(
    ({ fromZxid, batches }) => fromZxid === null && batches.length > 0,
  );
  const unchecked = new Set(listings);
  const hidden = new Set<string>();
  const values = new Map<string, ExpectedChange[]>();
  const model = new EnsembleModel();
  for (const command of entries.flatMap(commandsOf)) {
    const { zxid, changes } = model.apply(command);
    if (changes.length > 0)
      transactions.push({ zxid, changes: visible(model, changes, hidden, values) });
    for (const stream of unchecked) {
      if (stream.batches[0]?.zxid !== zxid) continue;
      unchecked.delete(stream);
      breaches.push(...checkListing(stream, model));
    }
  }
  for (const { name } of unchecked) breaches.push(`${name} has a listing at an unknown zxid`);
  return [...breaches, ...streams.flatMap((stream) => checkStream(stream, transactions))];
}

/** `values` has, by path, the visible changes with a value that nothing can hide so far. */
function visible(
  model: Model,
  changes: string[],
  hidden: Set<string>,
  values: Map<string, ExpectedChange[]>,
): ExpectedChange[] {
  return changes.flatMap((change) => {
    const [kind = '', path = ''] = change.split(' ');
    const node = kind === 'deleted' ? undefined : model.nodes.get(path);
    if (node !== undefined && isReadable(model, path)) hidden.delete(path);
    else if (node !== undefined) hidden.add(path);
    const type = TYPES[kind] ?? kind;
    const stat = node === undefined ? null : model.stat(path);
    const text = describe({ type, path, data: node?.data ?? undefined, stat });
    const earlier = values.get(path) ?? [];
    values.set(path, earlier);
    if (hidden.has(path)) {
      for (const one of earlier.splice(0)) one.mayBeHidden = true;
      return [];
    }
    const expected = { path, text, mayBeHidden: false };
    if (kind !== 'deleted') earlier.push(expected);
    return [expected];
  });
}

function checkListing(stream: SeenStream, model: Model): string[] {
  const { changes, zxid } = stream.batches[0] as SeenBatch;
  const line = (path: string, data: unknown, stat: Stat | null): string =>
    `${path} ${data} ${Object.entries(stat ?? {}).sort()}`;
  const expected = [...model.nodes]
    .filter(([path]) => selects(stream, path) && isReadable(model, path))
    .map(([path, { data }]) => line(path, data, model.stat(path)));
  const seen = changes.map(({ path, data, stat }) => line(path, data, stat));
  if (String(seen.sort()) === String(expected.sort())) return [];
  return [`${stream.name} has a listing that is not the tree at zxid ${zxid}`];
}

function checkStream(stream: SeenStream, transactions: readonly Transaction[]): string[] {
  const { name, fromZxid, batches } = stream;
  let zxid = fromZxid ?? batches[0]?.zxid ?? 0;
  const expected = transactions
    .map((one) => ({ ...one, changes: one.changes.filter(({ path }) => selects(stream, path)) }))
    .filter((one) => one.zxid > zxid && one.changes.length > 0)
    .reverse();
  for (const batch of fromZxid === null ? batches.slice(1) : batches) {
    const isRepeat = batch.type === 'transaction' ? batch.zxid <= zxid : batch.zxid < zxid;
    if (isRepeat) return [`${name} got zxid ${batch.zxid} after ${zxid}`];
    zxid = batch.zxid;
    const isHidden = (one?: Transaction): boolean =>
      one !== undefined && one.zxid < zxid && one.changes.every(({ mayBeHidden }) => mayBeHidden);
    while (isHidden(expected.at(-1))) expected.pop();
    const next =
      (expected.at(-1)?.zxid ?? Number.POSITIVE_INFINITY) <= zxid ? expected.pop() : null;
    if (next && next.zxid < zxid) return [`${name} missed zxid ${next.zxid}`];
    const got = batch.changes.map(describe);
    const wanted = (next?.changes ?? [])
      .filter(({ text, mayBeHidden }) => !mayBeHidden || got.includes(text))
      .map(({ text }) => text);
    if (String(got) !== String(wanted)) {
      return [`${name} got [${got}] at zxid ${zxid}, expected [${wanted}]`];
    }
  }
  return [];
}

/** Leaves out the counters of children, which a later operation of a multi may change. */
function describe({ type, path, data, stat }: SeenChange): string {
  if (type === 'deleted' || stat === null) return `${type} ${path}`;
  return `${type} ${path}=${data} ${[stat.czxid, stat.mzxid, stat.mtime, stat.version].join('/')}`;
}

function isReadable(model: Model, path: string): boolean {
  return model.node(path).acl.some((one) => one.scheme === 'world' && one.perms & Perm.read);
}

function selects({ path: top, scope }: SeenStream, path: string): boolean {
  if (path === top) return true;
  if (scope === 'node' || !path.startsWith(`${top}/`)) return false;
  return scope === 'subtree' || !path.includes('/', top.length + 1);
}
