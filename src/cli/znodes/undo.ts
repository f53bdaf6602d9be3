import { printable } from '../../common/base/printable.ts';
import { releaseMemory } from '../../common/io/node/process/release-memory.ts';
import { incompleteText } from '../../common/protocol/exact.ts';
import { checkPlan } from '../../common/subtree/check.ts';
import { ConcurrentWriteError } from '../../common/subtree/errors.ts';
import { checkPath, checkWritable, somePaths } from '../../common/subtree/paths.ts';
import { applyUndo, planUndo, type UndoPlan } from '../../common/subtree/undo.ts';
import { mayTakeSeveralWrites } from '../../common/subtree/write.ts';
import { zxidText } from '../../server/datadir/zookeeper/format.ts';
import { confirm } from '../connection/operator.ts';
import { pointText } from '../data-files/log-position.ts';
import { CommandError, InvocationError } from '../exit-code.ts';
import { printWarning } from '../terminal.ts';
import { release } from './copy.ts';
import { printDifferences } from './diff.ts';
import { count } from './format.ts';
import { findLostEphemerals, lostEphemeralsLines } from './lost-ephemerals.ts';
import { findOvershoot } from './overshoot.ts';
import { type Run, warner } from './run.ts';
import { UnfinishedError, withSteps } from './steps.ts';
import { UndoResumption } from './undo-resumption.ts';
import { loadSource, type UndoSource, type UndoSourceArguments } from './undo-source.ts';

/** Below this, a full garbage collection saves too little for its time. */
const LARGE_ZNODES = 20_000;

export interface UndoArguments extends UndoSourceArguments {
  readonly keepNew?: boolean;
  readonly onlyMissing?: boolean;
  readonly force?: boolean;
  readonly brief?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly release?: boolean;
}

export async function undo(run: Run, args: UndoArguments): Promise<void> {
  const { output, terminal, json, sessions } = run;
  const [root = ''] = run.operands;
  checkPath(root);
  if (args.release) {
    const unfinished = await UndoResumption.find(run, args, root);
    await release(run, { tree: await sessions.tree(), path: root });
    return unfinished.release();
  }
  if (args.from === undefined)
    throw new InvocationError(
      'specify where the earlier state is: --data-dir DIR or --config ZOO.CFG of a server on this machine, or --from with an archive or a backup',
    );
  const first = await sessions.tree();
  checkWritable(first, root);
  const resumption = await UndoResumption.find(run, args, root);
  resumption.refuseRelativeTime();
  // Loading can take minutes, and garbage collection pauses the process.
  await sessions.close();
  const source = await loadSource(run, args.from, args, first.chroot).catch((error: unknown) => {
    resumption.warnOfSaved();
    throw error;
  });
  const { earlier } = source;
  // The plan can then use the memory of the restored tree and of the log's buffers.
  if (earlier.znodes.length >= LARGE_ZNODES) await releaseMemory();
  const tree = await sessions.tree();
  const options = { keepsNew: args.keepNew, onlyMissing: args.onlyMissing, force: args.force };
  const shown = await withSteps((steps) => planUndo(earlier, tree, { ...steps, ...options }));
  await checkSource(run, source, shown, args.force === true);
  // The user must see all that is confirmed.
  if (!(await printDifferences(run, shown.differences, args.brief ?? false)) && !args.dryRun)
    throw new CommandError(
      'standard output was closed before the whole difference was shown; nothing was written',
      { code: 'outputFailed' },
    );
  const onNote = warner(run);
  const choices = { ...options, command: 'undo', onNote } as const;
  const plan = await withSteps((steps) => checkPlan(shown.write, { ...steps, ...choices }));
  if (shown.inTheWay.length > 0)
    onNote(`ephemeral znodes stay, and so do their parents: ${somePaths(shown.inTheWay)}`);
  const lostEphemerals = await findLostEphemerals(source.owners, shown.live, async () =>
    plan.announcement === null ? null : sessions.list(),
  );
  if (lostEphemerals.length > 0)
    printWarning(terminal, lostEphemeralsLines(lostEphemerals).map(printable).join('\n'));
  const { report } = plan;
  const counts = {
    create: report.created.length,
    update: report.updated.length,
    delete: report.surplus.length,
  };
  const summary = Object.entries(counts).map(([verb, amount]) => `${amount} to ${verb}`);
  terminal.err(`${printable(root)} as of ${pointText(earlier)}: ${summary.join(', ')}\n`);
  if (args.dryRun) return;
  if (shown.differences.length > 0 && !args.yes)
    await confirm(`Change ${count(shown.differences.length, 'znode')}?`, terminal, run.stdin);
  if (await mayTakeSeveralWrites(plan)) await resumption.save(source, !args.yes);
  // It also runs without differences: an interrupted run may have left low counters, or its guard.
  const created = await withSteps(
    (steps) => applyUndo(earlier, plan, { ...steps, ...choices }),
    resumption.finishing(earlier.zxid),
  ).catch((error: unknown) => fail(error, args, resumption));
  if (json)
    output.json({ zxid: zxidText(earlier.zxid), ...counts, create: created, lostEphemerals });
  else output.line(`${count(created + counts.update + counts.delete, 'znode')} changed`);
  await resumption.complete(earlier);
}

async function fail(
  error: unknown,
  args: UndoArguments,
  resumption: UndoResumption,
): Promise<never> {
  if (!(error instanceof UnfinishedError)) await resumption.withdraw();
  if (!(error instanceof ConcurrentWriteError) || args.onlyMissing) throw error;
  const advice = 'stop that client, or use --only-missing to leave existing znodes alone';
  throw new CommandError(`${error.message}; ${advice}`, { cause: error });
}

async function checkSource(
  run: Run,
  { earlier, unreached, guards }: UndoSource,
  { contradiction, live, differences }: UndoPlan,
  isForced: boolean,
): Promise<void> {
  const { sessions } = run;
  const point = pointText(earlier);
  for (const guard of guards) {
    const problem = `as of ${point}, ${incompleteText(guard)}`;
    const advice = 'choose another point, or use --force to accept that';
    if (!isForced) throw new CommandError(`${problem}; ${advice}`, { code: 'guarded' });
    warner(run)(problem);
  }
  if (contradiction !== null && !isForced) {
    throw new CommandError(
      `the source seems to be of another ensemble: ${contradiction} is older than ${point}, but the source lacks that znode; use --force if that is intended`,
    );
  }
  if (unreached === undefined) return;
  const tree = await sessions.tree();
  const found = await sessions.withLocalAccess((zk) =>
    findOvershoot({ zk, tree }, earlier, live, unreached),
  );
  if (found === null || (found === 'unknown' && (isForced || differences.length === 0))) return;
  const problem =
    found === 'unknown'
      ? 'the server does not tell what was written in between, because that is too long ago or needs the super user or local access'
      : `the write to ${found.path} in between would be lost`;
  const orForce = found === 'unknown' ? ' or --force' : '';
  throw new CommandError(
    `the source ends at ${point}, before --until, and ${problem}; use a server's dataDir as the source, or go back that far with --until ${zxidText(earlier.zxid)}${orForce}`,
  );
}
