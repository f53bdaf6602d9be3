import { printable } from '../../base/printable.ts';
import type { LogPosition } from '../../datadir/log/record.ts';
import type { Restored } from '../../datadir/restore.ts';
import { zxidText } from '../../datadir/zookeeper/format.ts';
import { checkPath, checkWritable, somePaths } from '../../subtree/paths.ts';
import { applyUndo, planUndo, type UndoPlan } from '../../subtree/undo.ts';
import { CommandError, InvocationError } from '../exit-code.ts';
import { confirm } from '../operator.ts';
import { isBackupSource, restoreFrom, type SourceArguments } from '../restore-source.ts';
import { printWarning } from '../terminal.ts';
import { printNotes } from './copy.ts';
import { printDifferences } from './diff.ts';
import { earlierSubtree } from './earlier.ts';
import { count } from './format.ts';
import type { Run } from './run.ts';
import { withSteps } from './steps.ts';

export interface UndoArguments extends SourceArguments {
  readonly from: string;
  readonly to?: LogPosition;
  readonly keepNew?: boolean;
  readonly force?: boolean;
  readonly brief?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

export async function undo(run: Run, args: UndoArguments): Promise<void> {
  const { output, terminal, json } = run;
  const [root = ''] = run.operands;
  checkPath(root);
  const { tree } = await run.sessions.place({ servers: undefined, path: root }, 'source');
  checkWritable(tree, root);
  const restored = await load(args);
  for (const warning of restored.warnings) printWarning(terminal, warning);
  const point = pointOf(restored);
  const earlier = earlierSubtree(restored, tree.chroot, root);
  if (earlier === null)
    throw new CommandError(`${root} did not exist at ${point}, or was ephemeral`);
  const options = { keepsNew: args.keepNew };
  const plan = await withSteps((steps) => planUndo(earlier, tree, { ...steps, ...options }));
  if (plan.contradiction !== null && args.force !== true) {
    throw new CommandError(
      `the source seems to be of another ensemble: ${plan.contradiction} is older than ${point}, but the source lacks that znode; use --force if that is intended`,
    );
  }
  // The user must see all that is confirmed.
  if (!(await printDifferences(run, plan.differences, args.brief ?? false))) return;
  if (plan.inTheWay.length > 0) {
    const paths = printable(somePaths(plan.inTheWay));
    printWarning(terminal, `ephemeral znodes stay, and so do their parents: ${paths}`);
  }
  const counts = countsOf(plan);
  const summary = Object.entries(counts).map(([verb, amount]) => `${amount} to ${verb}`);
  terminal.err(`${printable(root)} as of ${point}: ${summary.join(', ')}\n`);
  if (args.dryRun) return;
  const changed = count(plan.differences.length, 'znode');
  if (plan.differences.length > 0 && !args.yes)
    await confirm(`Change ${changed}?`, terminal, run.stdin);
  // Also without differences: an interrupted run may have left sequence counters too low.
  const report = await withSteps(
    (steps) => applyUndo(tree, plan, steps),
    'it is partly done; run the command again',
  );
  if (json) output.json({ zxid: zxidText(restored.zxid), ...counts });
  else output.line(`${changed} changed`);
  await output.flush();
  printNotes(run, { ...report, counters: report.counters.filter(({ isRaised }) => !isRaised) });
}

async function load(args: UndoArguments): Promise<Restored> {
  const { from, to } = args;
  if (!isBackupSource(from, args)) {
    if (to !== undefined) return restoreFrom(from, null, { ...args, until: to });
    throw new InvocationError('specify --to with a zxid or a time; "quoll log" lists them');
  }
  const restored = await restoreFrom(from, null, args);
  const isLater =
    to !== undefined && ('zxid' in to ? restored.zxid > to.zxid : restored.timeMs > to.timeMs);
  if (isLater) throw new InvocationError(`the backup is of ${pointOf(restored)}, after --to`);
  return restored;
}

function pointOf({ zxid, timeMs }: Restored): string {
  const time = timeMs === 0 ? '' : ` (${new Date(timeMs).toISOString()})`;
  return `zxid ${zxidText(zxid)}${time}`;
}

function countsOf({ differences }: UndoPlan): Record<'create' | 'update' | 'delete', number> {
  const create = differences.filter(({ left }) => left === null).length;
  const deleted = differences.filter(({ right }) => right === null).length;
  return { create, update: differences.length - create - deleted, delete: deleted };
}
