import { commandText } from '../../common/base/command-text.ts';
import {
  ConcurrentWriteError,
  SubtreeError,
  type SubtreeErrorCode,
} from '../../common/subtree/errors.ts';
import { releaseGuards } from '../../common/subtree/guard.ts';
import { moveSubtree } from '../../common/subtree/move.ts';
import { somePaths } from '../../common/subtree/paths.ts';
import type { StepOptions } from '../../common/subtree/phase-runner.ts';
import type { WriteReport } from '../../common/subtree/report.ts';
import type { SubtreeLocation } from '../../common/subtree/tree.ts';
import { copySubtree, type WriteOptions, writeSubtree } from '../../common/subtree/write.ts';
import { CommandError, InvocationError } from '../exit-code.ts';
import { joinWords } from '../shell/syntax.ts';
import { readDump } from './dump.ts';
import { type FollowArguments, follow } from './follow.ts';
import { count } from './format.ts';
import { type Run, warner, withoutTrailingSlash } from './run.ts';
import { type Location, requireLocation } from './sessions.ts';
import { withSteps } from './steps.ts';
import { printReport } from './write-report.ts';

export interface CopyArguments extends FollowArguments {
  readonly merge?: boolean;
  readonly skipExisting?: boolean;
  readonly persistEphemerals?: boolean;
  readonly plain?: boolean;
  readonly exact?: boolean;
  readonly follow?: boolean;
  readonly release?: boolean;
}

const ADVICE: Partial<Record<SubtreeErrorCode, string>> = {
  nodeExists:
    'the destination is the new path of the root; use --merge to add to an existing znode',
  conflict: 'compare with quoll diff; --overwrite replaces what differs',
  hasEphemerals: 'stop their clients, or use --leave-ephemerals',
  lostQuota: 'use --force to move without the quota',
};

function writeOptions(args: CopyArguments): WriteOptions {
  const { acl, dryRun, plain, exact, force } = args;
  const merging = args.merge ? 'merge' : 'refuse';
  const existing = args.overwrite ? 'overwrite' : args.skipExisting ? 'skip' : merging;
  const ephemerals = args.persistEphemerals ? 'persist' : 'skip';
  return { existing, ephemerals, acl, dryRun, plain, exact, force };
}

/** Gives up an interrupted run. */
export async function release(
  { output, json }: Run,
  { tree, path }: SubtreeLocation,
): Promise<void> {
  const released = await releaseGuards(tree, path);
  if (json) output.json({ released });
  else if (released.length === 0) output.line(`${path} has no guard`);
  else output.line(`released ${released.join(', ')}, which may be incomplete`);
}

export async function copy(run: Run, args: CopyArguments): Promise<void> {
  if (!args.follow && (args.leaveEphemerals || args.finishTimeout !== undefined))
    throw new InvocationError('--leave-ephemerals and --finish-timeout need --follow');
  const [left, right] = run.operands.map((text) => requireLocation(text)) as [Location, Location];
  if (args.release) return release(run, await run.sessions.place(right, 'destination'));
  const from = await run.sessions.place(
    { ...left, path: withoutTrailingSlash(left.path) },
    'source',
  );
  const to = await run.sessions.place(right, 'destination');
  if (args.follow) return follow(run, from, to, { ...args, onNote: warner(run) });
  const { changed } = await transfer(run, args, (steps) =>
    copySubtree(from, to, { ...steps, ...writeOptions(args) }),
  );
  if (changed.length === 0 || args.dryRun) return;
  throw new CommandError(
    `${count(changed.length, 'znode')} changed during the read, so the copy may hold a state that never existed; it is kept. For a consistent copy, stop the source's writers or use --follow`,
    { code: 'conflict' },
  );
}

export async function move(run: Run, args: CopyArguments): Promise<void> {
  const [left, right] = run.operands.map((text) => requireLocation(text)) as [Location, Location];
  if (args.release) return release(run, await run.sessions.place(right, 'destination'));
  const from = await run.sessions.place(left, 'source');
  const to = await run.sessions.place(right, 'destination');
  const { kept, revived } = await transfer(run, args, (steps) =>
    moveSubtree(from, to, {
      ...steps,
      ...writeOptions(args),
      existing: args.overwrite ? 'overwrite' : args.merge ? 'merge' : 'refuse',
      ephemerals: args.leaveEphemerals ? 'leave' : 'refuse',
    }),
  );
  const problems: string[] = [];
  if (kept.length > 0)
    problems.push(
      `another client wrote to the source during the move, so ${somePaths(kept)} stayed there; stop that client, and finish the move with ${run.typed.text({ merge: false, overwrite: true })}`,
    );
  if (revived.length > 0) {
    for (const path of revived) run.terminal.err(`  ${removalText(run, { ...right, path })}\n`);
    problems.push(
      `the destination has ${count(revived.length, 'znode')} that the source lost during the move; to delete the copies, run the commands above, with the destination's credentials`,
    );
  }
  if (problems.length > 0) throw new CommandError(problems.join('. Also, '), { code: 'conflict' });
}

/** Not recursive, because a parent may also have children that were moved. */
function removalText({ typed, sessions }: Run, { servers, path }: Location): string {
  const typedTarget = ['server', 'config', 'data-dir'].flatMap((name) => {
    const value = typed.options[name];
    return typeof value === 'string' ? [`--${name}`, value] : [];
  });
  if (sessions.isBorrowed && servers === undefined) return joinWords(['rm', path]);
  const target = servers === undefined ? typedTarget : ['--server', servers];
  return commandText`quoll rm ${path} ${target}`;
}

export async function load(run: Run, args: CopyArguments): Promise<void> {
  const [file = '', destination] = run.operands;
  const location = destination === undefined ? undefined : requireLocation(destination);
  const dump = await readDump(file, run);
  const to = await run.sessions.place(
    location ?? { servers: undefined, path: dump.root },
    'source',
  );
  if (args.release) return release(run, to);
  const options = { ...writeOptions({ ...args, merge: true }), command: 'load' } as const;
  await transfer(run, args, (steps) => writeSubtree(dump, to, { ...steps, ...options }));
}

async function transfer<R extends WriteReport>(
  run: Run,
  { dryRun = false, overwrite, skipExisting }: CopyArguments,
  work: (steps: StepOptions) => Promise<R>,
): Promise<R> {
  const finishing = run.typed.text({ merge: !overwrite && !skipExisting });
  const report = await withSteps(
    (steps) => work({ ...steps, onNote: warner(run) }),
    dryRun ? '' : finishing,
  ).catch((error: unknown) => {
    const isRefusal = error instanceof SubtreeError && !(error instanceof ConcurrentWriteError);
    const advice = isRefusal && ADVICE[error.code];
    if (!advice) throw error;
    const resuming =
      error.code === 'nodeExists' ? `, or to finish an interrupted run: ${finishing}` : '';
    throw new CommandError(`${error.message}; ${advice}${resuming}`, { cause: error });
  });
  printReport(run, report, dryRun);
  await run.output.flush();
  return report;
}
