import { printable } from '../../base/printable.ts';
import { RAISE_HEAP, SubtreeError } from '../../subtree/errors.ts';
import { checkPath, checkWritable, somePaths } from '../../subtree/paths.ts';
import { type Leaf, type PrunePlan, planPrune, prune } from '../../subtree/prune.ts';
import type { ListOptions } from '../../subtree/read.ts';
import { confirm } from '../connection/operator.ts';
import { InvocationError } from '../exit-code.ts';
import { type FindArguments, matchesOf } from './find.ts';
import { count } from './format.ts';
import type { Run, ZnodeRun } from './run.ts';
import { withSteps } from './steps.ts';

/** Besides the characters of its path. */
const LEAF_HEAP_BYTES = 250;
const OLD_IS_NOT_UNUSED =
  'Old does not mean unused: configuration and queue items match too. The mtime of a parent does not show that its children come and go, and deleting a parent resets its sequence counter.';
const WITHOUT_CHECK_STAT =
  'This server cannot compare and delete in one transaction, so each batch is compared just before it is deleted. A znode that is created again, or briefly gets a child, between those two steps is still deleted.';

export interface FindDeleteArguments extends FindArguments {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

interface Found {
  readonly leaves: Leaf[];
  withData: number;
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
  const { leaves, withData } = await withSteps((steps) =>
    scan(znodeRun, { ...args, depth, childless: true }, steps),
  );
  if (args.dryRun) await printPaths(run, leaves);
  const plan = await withSteps((steps) => planPrune(tree, path, leaves, steps));
  if (leaves.length > 0) terminal.err(summaryOf(plan, withData, before));
  else if (args.dryRun) terminal.err(noMatchText(depth, before));
  if (args.dryRun) return terminal.err(`would delete ${count(leaves.length, 'znode')}\n`);
  if (leaves.length > 0 && !args.yes)
    await confirm(`Delete ${count(leaves.length, 'znode')}?`, terminal, run.stdin);
  const finishing =
    depth > 1
      ? `${run.typed.text({ yes: false })}, which also finds the parents that are childless by now`
      : run.typed.text();
  const { deleted, skipped } = await withSteps((steps) => prune(tree, plan, steps), finishing);
  if (json) output.json({ path, deleted, skipped });
  else output.line(`deleted ${count(deleted, 'znode')}; skipped ${skipped} that had changed`);
}

async function scan(run: ZnodeRun, args: FindArguments, steps: ListOptions): Promise<Found> {
  const { signal, onProgress, heapBytesMax = Number.POSITIVE_INFINITY } = steps;
  const found: Found = { leaves: [], withData: 0 };
  let done = 0;
  let heapBytes = 0;
  const onVisit = (): void => {
    signal?.throwIfAborted();
    if (done % 1_000 === 0) onProgress?.({ phase: 'read', done, total: null });
    done++;
  };
  for await (const [{ path, depth, stat }, isMatch] of matchesOf(run, args, onVisit)) {
    if (!isMatch || depth === 0 || stat === null || stat.ephemeralOwner !== 0n) continue;
    const { czxid, mzxid, pzxid } = stat;
    found.leaves.push({ kind: 'prune', path, czxid, mzxid, pzxid });
    if (stat.dataLength > 0) found.withData++;
    heapBytes += LEAF_HEAP_BYTES + 2 * path.length;
    if (heapBytes <= heapBytesMax) continue;
    const advice = `take them in parts, with --name or a longer --older-than, or ${RAISE_HEAP}`;
    throw new SubtreeError('tooLarge', `too many znodes match, and none was deleted; ${advice}`);
  }
  return found;
}

async function printPaths({ output, json }: Run, leaves: readonly Leaf[]): Promise<void> {
  for (const { path } of leaves) {
    if (json) output.json({ path });
    else output.line(path);
    if (!(await output.flush())) return;
  }
}

function noMatchText(depth: number, before: string): string {
  return `No childless znode with an mtime before ${before} matches within a depth of ${depth}. A shorter --older-than or a larger --depth may find some.\n`;
}

function summaryOf({ leaves, hasCheckStat }: PrunePlan, withData: number, before: string): string {
  const lines = [
    `Found ${count(leaves.length, 'childless znode')} with an mtime before ${before}, ${withData} of them with data:`,
    `  ${printable(somePaths(leaves.map(({ path }) => path)))}`,
    OLD_IS_NOT_UNUSED,
    ...(hasCheckStat ? [] : [WITHOUT_CHECK_STAT]),
  ];
  return `${lines.join('\n')}\n`;
}
