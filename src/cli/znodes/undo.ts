import { printable } from '../../base/printable.ts';
import type { LogPosition } from '../../datadir/log/record.ts';
import { OLD_POLICY, restore } from '../../datadir/restore.ts';
import { zxidText } from '../../datadir/zookeeper/format.ts';
import type { State } from '../../state/state.ts';
import { ConcurrentWriteError } from '../../subtree/errors.ts';
import { checkPath, checkWritable, somePaths } from '../../subtree/paths.ts';
import {
  applyUndo,
  checkUndo,
  type Earlier,
  planUndo,
  recreateMissing,
  type UndoPlan,
} from '../../subtree/undo.ts';
import { announce, refuseLowCounters } from '../../subtree/write.ts';
import { isBackupSource, type SourceArguments, withSource } from '../backup/restore-source.ts';
import { confirm } from '../connection/operator.ts';
import { pointText } from '../data-files/log-position.ts';
import { offlineIo } from '../data-files/offline.ts';
import { CommandError, InvocationError } from '../exit-code.ts';
import { printWarning } from '../terminal.ts';
import { release, warner } from './copy.ts';
import { printDifferences } from './diff.ts';
import { earlierSubtree, laterObserver, ownersIn } from './earlier.ts';
import { count } from './format.ts';
import { findLostEphemerals, lostEphemeralsLines, type Owner } from './lost-ephemerals.ts';
import { findOvershoot } from './overshoot.ts';
import type { Run } from './run.ts';
import { withSteps } from './steps.ts';

export interface UndoArguments extends SourceArguments {
  readonly from?: string;
  readonly keepNew?: boolean;
  readonly onlyMissing?: boolean;
  readonly force?: boolean;
  readonly brief?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly release?: boolean;
}

interface Source {
  readonly earlier: Earlier;
  readonly owners: readonly Owner[];
  /** `--until`, if the source ends before that. */
  readonly unreached: LogPosition | undefined;
}

export async function undo(run: Run, args: UndoArguments): Promise<void> {
  const { output, terminal, json, sessions } = run;
  const [root = ''] = run.operands;
  checkPath(root);
  if (args.release) return release(run, { tree: await sessions.tree(), path: root });
  if (args.from === undefined) throw new InvocationError('specify --from <source>, or --release');
  const first = await sessions.tree();
  checkWritable(first, root);
  // Loading can take minutes, and garbage collection pauses the process.
  await sessions.close();
  const source = await load(run, args.from, args, first.chroot);
  const { earlier } = source;
  const tree = await sessions.tree();
  const options = { keepsNew: args.keepNew, onlyMissing: args.onlyMissing };
  const shown = await withSteps((steps) => planUndo(earlier, tree, { ...steps, ...options }));
  await checkSource(run, source, shown, args.force === true);
  // The user must see all that is confirmed.
  if (!(await printDifferences(run, shown.differences, args.brief ?? false)) && !args.dryRun)
    throw new CommandError(
      'standard output was closed before the whole difference was shown; nothing was written',
      { code: 'outputFailed' },
    );
  const plan = await withSteps((steps) => checkUndo(tree, shown, steps));
  const onNote = warner(run);
  if (plan.inTheWay.length > 0)
    onNote(`ephemeral znodes stay, and so do their parents: ${somePaths(plan.inTheWay)}`);
  announce(plan.write, { onNote });
  const lostEphemerals = await findLostEphemerals(source.owners, plan.live, async () =>
    plan.write.announcement === null ? null : sessions.list(),
  );
  if (lostEphemerals.length > 0)
    printWarning(terminal, lostEphemeralsLines(lostEphemerals).map(printable).join('\n'));
  const counts = countsOf(plan);
  const summary = Object.entries(counts).map(([verb, amount]) => `${amount} to ${verb}`);
  terminal.err(`${printable(root)} as of ${pointText(earlier)}: ${summary.join(', ')}\n`);
  if (!args.force)
    refuseLowCounters(plan.write.counters, 'nothing was written; use --force to accept that');
  if (args.dryRun) return;
  if (plan.differences.length > 0 && !args.yes)
    await confirm(`Change ${count(plan.differences.length, 'znode')}?`, terminal, run.stdin);
  // Also without differences: an interrupted run may have left low counters, or its guard.
  const { counters, created } = await withSteps(async (steps) => {
    const all = { ...steps, ...options, onNote };
    if (plan.onlyMissing) return recreateMissing(earlier, tree, plan, all);
    return { ...(await applyUndo(tree, plan, all)), created: counts.create };
  }, 'it is partly done; run the command again').catch((error: unknown) => {
    if (!(error instanceof ConcurrentWriteError) || plan.onlyMissing) throw error;
    const advice = 'stop that client, or use --only-missing to leave existing znodes alone';
    throw new CommandError(`${error.message}; ${advice}`, { cause: error });
  });
  if (json)
    output.json({ zxid: zxidText(earlier.zxid), ...counts, create: created, lostEphemerals });
  else output.line(`${count(created + counts.update + counts.delete, 'znode')} changed`);
  if (!args.force)
    refuseLowCounters(counters, 'the data is restored; run it again with more permissions');
}

async function load(run: Run, from: string, args: UndoArguments, chroot: string): Promise<Source> {
  const { until, ...others } = args;
  const [root = ''] = run.operands;
  const isBackup = isBackupSource(from, args);
  if (!isBackup && until === undefined)
    throw new InvocationError('specify --until with a zxid or a time; "quoll log" lists them');
  const options = isBackup ? others : args;
  const warnings: string[] = [];
  const loaded = await withSource(
    from,
    options,
    run.terminal,
    async ({ from: source, onProgress, laterLogs }) => {
      // In a function of its own, so that the restored state is freed before the log is read again.
      const read = async (): Promise<Source> => {
        let owners: Owner[] = [];
        const onLoaded = async (state: State): Promise<void> => {
          owners = await ownersIn(state, chroot, root);
        };
        const io = { ...offlineIo(), onProgress, onLoaded };
        const restored = await restore({ ...io, from: source, into: null });
        // An undo leaves the tenant policy as it is.
        warnings.push(...restored.warnings.filter((warning) => warning !== OLD_POLICY));
        const order =
          until && ('zxid' in until ? restored.zxid - until.zxid : restored.timeMs - until.timeMs);
        if (isBackup && (order ?? 0) > 0)
          throw new InvocationError(`the backup is of ${pointText(restored)}, after --until`);
        const earlier = await earlierSubtree(restored, chroot, root);
        const isShort = isBackup ? (order ?? 0) < 0 : restored.endsEarly;
        if (earlier !== null) return { earlier, owners, unreached: isShort ? until : undefined };
        const where = isShort ? ', where the source ends' : '';
        throw new CommandError(
          `${root} did not exist at ${pointText(restored)}${where}, or was ephemeral`,
        );
      };
      const result = await read();
      const logs = await laterLogs();
      if (logs.length === 0) return result;
      onProgress({ step: 'looking for later sequence numbers', done: 0, total: 0 });
      const observer = await laterObserver(result.earlier, result.owners, chroot);
      for (const visit of logs) warnings.push(...(await visit(result.earlier.zxid, observer)));
      return result;
    },
  );
  for (const warning of warnings) printWarning(run.terminal, warning);
  return loaded;
}

async function checkSource(
  { sessions }: Run,
  { earlier, unreached }: Source,
  { contradiction, live, differences }: UndoPlan,
  isForced: boolean,
): Promise<void> {
  const point = pointText(earlier);
  if (contradiction !== null && !isForced) {
    throw new CommandError(
      `the source seems to be of another ensemble: ${contradiction} is older than ${point}, but the source lacks that znode; use --force if that is intended`,
    );
  }
  if (unreached === undefined) return;
  const session = { zk: await sessions.client(), tree: await sessions.tree() };
  const found = await findOvershoot(session, earlier, live, unreached);
  if (found === null || (found === 'unknown' && (isForced || differences.length === 0))) return;
  const problem =
    found === 'unknown'
      ? 'the ensemble no longer knows what was written in between'
      : `the write to ${found.path} in between would be lost`;
  const orForce = found === 'unknown' ? ' or --force' : '';
  throw new CommandError(
    `the source ends at ${point}, before --until, and ${problem}; use a server's dataDir as the source, or go back that far with --until ${zxidText(earlier.zxid)}${orForce}`,
  );
}

function countsOf({ differences }: UndoPlan): Record<'create' | 'update' | 'delete', number> {
  const counts = { create: 0, update: 0, delete: 0 };
  for (const { left, right } of differences)
    counts[left ? (right ? 'update' : 'delete') : 'create']++;
  return counts;
}
