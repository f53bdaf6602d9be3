import { commandText } from '../../common/base/command-text.ts';
import { childPath } from '../../common/base/path.ts';
import { printable } from '../../common/base/printable.ts';
import type { Stat } from '../../common/protocol/records.ts';
import { RAISE_HEAP, SubtreeError } from '../../common/subtree/errors.ts';
import { checkPath, checkWritable, somePaths } from '../../common/subtree/paths.ts';
import { type Leaf, type PrunePlan, planPrune, prune } from '../../common/subtree/prune.ts';
import type { ListOptions } from '../../common/subtree/read.ts';
import { confirm } from '../connection/operator.ts';
import { InvocationError } from '../exit-code.ts';
import { type FindArguments, matchesOf } from './find.ts';
import { count } from './format.ts';
import type { Run, ZnodeRun } from './run.ts';
import { withSteps } from './steps.ts';

/** Besides the characters of its path. */
const LEAF_HEAP_BYTES = 250;
const OLD_IS_NOT_UNUSED =
  'Old does not mean unused: configuration and queue items match too. Deleting the parent of a lock, election or queue resets its sequence counter, and clients such as kazoo then fail with NoNode until the application restarts.';
const WITHOUT_CHECK_STAT =
  'This server cannot compare and delete in one transaction, so each batch is compared just before it is deleted. A znode that is created again, or briefly gets a child, between those two steps is still deleted.';

export interface FindDeleteArguments extends FindArguments {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

interface Candidate extends Leaf {
  readonly hasData: boolean;
  readonly hadChildren: boolean;
}

interface Found {
  readonly leaves: readonly Candidate[];
  /** The matches that are left out, because their children have changed since `useCheckedSince`. */
  readonly inUse: number;
  /** The matches that are left out, because they have had children and use cannot be checked. */
  readonly unchecked: number;
  readonly useCheckedSince: string | null;
}

export async function findAndDelete(run: Run, args: FindDeleteArguments): Promise<void> {
  const { sessions, terminal, output, json } = run;
  const [path = '/'] = run.operands;
  const { olderThan, depth = 1 } = args;
  if (olderThan === undefined) throw new InvocationError('--delete needs --older-than');
  if (path === '/') throw new InvocationError('--delete needs a path other than /');
  // An unset shell variable leaves an empty text, or a trailing slash.
  if (args.contains === '') throw new InvocationError('--delete needs a text for --contains');
  checkPath(path);
  const tree = await sessions.tree();
  checkWritable(tree, path);
  await tree.sync();
  const znodeRun = { ...run, zk: await sessions.client(), path };
  const before = new Date(Date.now() - olderThan).toISOString();
  const { leaves, inUse, unchecked, useCheckedSince } = await withSteps((steps) =>
    scan(znodeRun, { ...args, olderThan, depth, childless: true }, steps),
  );
  if (args.dryRun) await printPaths(run, leaves);
  const plan = await withSteps((steps) => planPrune(tree, path, leaves, steps));
  if (leaves.length > 0) terminal.err(summaryOf(plan, leaves, before));
  else if (args.dryRun && inUse + unchecked === 0) terminal.err(noMatchText(depth, before));
  terminal.err(
    useCheckedSince === null
      ? uncheckedText(path, unchecked)
      : `Checked for use since ${useCheckedSince}: skipping ${count(inUse, 'znode')} whose children have changed since then. Earlier use cannot be seen.\n`,
  );
  if (args.dryRun) return terminal.err(`would delete ${count(leaves.length, 'znode')}\n`);
  if (leaves.length > 0 && !args.yes)
    await confirm(`Delete ${count(leaves.length, 'znode')}?`, terminal, run.stdin);
  const finishing =
    depth > 1
      ? `${run.typed.text({ yes: false })}, which may skip the parents that this run has emptied`
      : run.typed.text();
  const { deleted, skipped } = await withSteps((steps) => prune(tree, plan, steps), finishing);
  if (json) return output.json({ path, deleted, skipped, inUse, unchecked, useCheckedSince });
  const reason = useCheckedSince === null ? 'that may be in use' : 'in use';
  const used = inUse + unchecked > 0 ? `, and ${inUse + unchecked} ${reason}` : '';
  output.line(`deleted ${count(deleted, 'znode')}; skipped ${skipped} that had changed${used}`);
}

/**
 * A child's creation or deletion does not change its parent's mtime, only its pzxid, and a zxid has
 * no time. A young znode's mzxid and mtime give one zxid a time after the cut-off, so a parent with
 * that pzxid or a higher one has been used since. The lowest such mzxid reaches furthest back.
 * A znode that was written moments ago would reveal only the busiest locks, so the check must cover
 * at least half of the age. Without such a znode, any znode that has had children may be in use.
 */
async function scan(
  run: ZnodeRun,
  args: FindArguments & { readonly olderThan: number },
  steps: ListOptions,
): Promise<Found> {
  const { signal, onProgress, heapBytesMax = Number.POSITIVE_INFINITY } = steps;
  const candidates: Candidate[] = [];
  const halfwayAtMs = Date.now() - args.olderThan / 2;
  let known = null as Stat | null;
  let done = 0;
  let heapBytes = 0;
  const onVisit = (young: Stat | null): void => {
    const isOldEnough = young !== null && young.mtime <= halfwayAtMs;
    if (isOldEnough && (known === null || young.mzxid < known.mzxid)) known = young;
    signal?.throwIfAborted();
    if (done % 1_000 === 0) onProgress?.({ phase: 'read', done, total: null });
    done++;
  };
  for await (const [{ path, depth, stat }, isMatch] of matchesOf(run, args, onVisit)) {
    if (!isMatch || depth === 0 || stat === null || stat.ephemeralOwner !== 0n) continue;
    const { czxid, mzxid, pzxid } = stat;
    const facts = { hasData: stat.dataLength > 0, hadChildren: stat.cversion !== 0 };
    candidates.push({ kind: 'prune', path, czxid, mzxid, pzxid, ...facts });
    heapBytes += LEAF_HEAP_BYTES + 2 * path.length;
    if (heapBytes <= heapBytesMax) continue;
    const advice = `take them in parts, with --name or a longer --older-than, or ${RAISE_HEAP}`;
    throw new SubtreeError('tooLarge', `too many znodes match, and none was deleted; ${advice}`);
  }
  const leaves = candidates.filter(({ pzxid, hadChildren }) =>
    known === null ? !hadChildren : pzxid < known.mzxid,
  );
  const left = candidates.length - leaves.length;
  const useCheckedSince = known && new Date(known.mtime).toISOString();
  return { leaves, inUse: known ? left : 0, unchecked: known ? 0 : left, useCheckedSince };
}

async function printPaths({ output, json }: Run, leaves: readonly Leaf[]): Promise<void> {
  for (const { path } of leaves) {
    if (json) output.json({ path });
    else output.line(path);
    if (!(await output.flush())) return;
  }
}

function uncheckedText(path: string, unchecked: number): string {
  const marker = commandText`${childPath(path, 'marker')}`;
  return `Could not check for use, because no scanned znode has an age between half of --older-than and all of it: skipping ${count(unchecked, 'znode')} that had children at some time. To make the check possible, create a znode such as ${marker}, wait until the applications have used each of their locks, and run this command again with an --older-than that is longer than that wait, but at most twice as long.\n`;
}

function noMatchText(depth: number, before: string): string {
  return `No childless znode with an mtime before ${before} matches within a depth of ${depth}. A shorter --older-than or a larger --depth may find some.\n`;
}

function summaryOf(
  { hasCheckStat }: PrunePlan,
  leaves: readonly Candidate[],
  before: string,
): string {
  const withData = leaves.filter(({ hasData }) => hasData).length;
  const lines = [
    `Found ${count(leaves.length, 'childless znode')} with an mtime before ${before}, ${withData} of them with data:`,
    `  ${printable(somePaths(leaves.map(({ path }) => path)))}`,
    OLD_IS_NOT_UNUSED,
    ...(hasCheckStat ? [] : [WITHOUT_CHECK_STAT]),
  ];
  return `${lines.join('\n')}\n`;
}
