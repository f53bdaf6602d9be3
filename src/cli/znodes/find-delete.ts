import { printable } from '../../common/base/printable.ts';
import { RAISE_HEAP, SubtreeError } from '../../common/subtree/errors.ts';
import { checkPath, checkWritable, somePaths } from '../../common/subtree/paths.ts';
import { type Leaf, type PrunePlan, planPrune, prune } from '../../common/subtree/prune.ts';
import type { ListOptions } from '../../common/subtree/read.ts';
import type { TreeClient } from '../../common/subtree/tree.ts';
import { zxidText } from '../../server/datadir/zookeeper/format.ts';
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
  /** The marker: a zxid, or the path of a znode. */
  readonly unusedSince?: number | string;
}

interface Candidate extends Leaf {
  readonly hasData: boolean;
}

interface Found {
  readonly leaves: readonly Candidate[];
  /** The matches that are left out, because they have had children and may be in use. */
  readonly parents: number;
}

export async function findAndDelete(run: Run, args: FindDeleteArguments): Promise<void> {
  const { sessions, terminal, output, json } = run;
  const [path = '/'] = run.operands;
  const { olderThan, unusedSince, depth = 1 } = args;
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
  const markerZxid = unusedSince === undefined ? null : await zxidOfMarker(tree, unusedSince);
  const { leaves, parents } = await withSteps((steps) =>
    scan(znodeRun, { ...args, depth, childless: true }, markerZxid, steps),
  );
  if (args.dryRun) await printPaths(run, leaves);
  const plan = await withSteps((steps) => planPrune(tree, path, leaves, steps));
  if (leaves.length > 0) terminal.err(summaryOf(plan, leaves, before));
  else if (args.dryRun && parents === 0) terminal.err(noMatchText(depth, before));
  if (markerZxid !== null) {
    const since = `whose children have changed since the marker (zxid ${zxidText(markerZxid)})`;
    terminal.err(`Skipping ${count(parents, 'znode')} ${since}.\n`);
  } else if (parents > 0) terminal.err(markerAdvice(run, path, parents));
  if (args.dryRun) return terminal.err(`would delete ${count(leaves.length, 'znode')}\n`);
  if (leaves.length > 0 && !args.yes)
    await confirm(`Delete ${count(leaves.length, 'znode')}?`, terminal, run.stdin);
  const finishing =
    depth > 1
      ? `${run.typed.text({ yes: false })}, which skips the parents that this run has emptied`
      : run.typed.text();
  const { deleted, skipped } = await withSteps((steps) => prune(tree, plan, steps), finishing);
  const [inUse, unchecked] = markerZxid === null ? [0, parents] : [parents, 0];
  if (json) return output.json({ path, deleted, skipped, inUse, unchecked });
  const reason = markerZxid === null ? 'that may be in use' : 'in use';
  const used = parents > 0 ? `, and ${parents} ${reason}` : '';
  output.line(`deleted ${count(deleted, 'znode')}; skipped ${skipped} that had changed${used}`);
}

async function zxidOfMarker(tree: TreeClient, marker: number | string): Promise<number> {
  if (typeof marker === 'string') {
    checkPath(marker);
    const stat = await tree.stat(marker);
    if (stat !== null) return stat.czxid;
    throw new SubtreeError('noNode', `the marker ${marker} does not exist; nothing was deleted`);
  }
  // Every lock would count as unused since a zxid of the future.
  const lastZxid = tree.lastZxid() ?? marker;
  if (marker <= lastZxid) return marker;
  throw new InvocationError(
    `--unused-since ${zxidText(marker)} is after the ensemble's last zxid, ${zxidText(lastZxid)}`,
  );
}

/**
 * A child's creation or deletion changes its parent's pzxid, but not its mtime, so the age of a
 * parent says nothing about its use. A zxid has no time, and other znodes cannot give it one: a
 * load or an undo pairs an old mtime with a new zxid. Only the user's marker can.
 */
async function scan(
  run: ZnodeRun,
  args: FindDeleteArguments,
  markerZxid: number | null,
  steps: ListOptions,
): Promise<Found> {
  const { signal, onProgress, heapBytesMax = Number.POSITIVE_INFINITY } = steps;
  const leaves: Candidate[] = [];
  let parents = 0;
  let done = 0;
  let heapBytes = 0;
  const onVisit = (): void => {
    signal?.throwIfAborted();
    if (done % 1_000 === 0) onProgress?.({ phase: 'read', done, total: null });
    done++;
  };
  for await (const [{ path, depth, stat }, isMatch] of matchesOf(run, args, onVisit)) {
    if (!isMatch || depth === 0 || stat === null || stat.ephemeralOwner !== 0n) continue;
    if (path === args.unusedSince) continue;
    const { czxid, mzxid, pzxid } = stat;
    // A move or an undo creates the marker and the parents beside it in one transaction.
    if (stat.cversion !== 0 && (markerZxid === null || pzxid >= markerZxid)) {
      parents++;
      continue;
    }
    leaves.push({ kind: 'prune', path, czxid, mzxid, pzxid, hasData: stat.dataLength > 0 });
    heapBytes += LEAF_HEAP_BYTES + 2 * path.length;
    if (heapBytes <= heapBytesMax) continue;
    const advice = `take them in parts, with --name or a longer --older-than, or ${RAISE_HEAP}`;
    throw new SubtreeError('tooLarge', `too many znodes match, and none was deleted; ${advice}`);
  }
  return { leaves, parents };
}

async function printPaths({ output, json }: Run, leaves: readonly Leaf[]): Promise<void> {
  for (const { path } of leaves) {
    if (json) output.json({ path });
    else output.line(path);
    if (!(await output.flush())) return;
  }
}

/** The marker lies beside the path, where neither this command nor the application lists it. */
function markerAdvice({ typed }: Run, path: string, parents: number): string {
  const marker = `${path}-marker`;
  const command = typed.text({ 'unused-since': marker });
  return `Skipping ${count(parents, 'znode')} that had children at some time, and may be in use. To delete the unused ones, create a znode as a marker, such as ${printable(marker)}. Wait until the applications have used each of their locks, and then run ${command}.\n`;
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
