/** `quoll cp --follow`: an exact copy that is kept current until a signal ends it. */
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '../../client/client.ts';
import { ConnectionLossError, ZooKeeperError } from '../../client/errors.ts';
import { errorOf } from '../../common/base/error-of.ts';
import { Err, Perm } from '../../common/protocol/constants.ts';
import { type CheckedPlan, checkPlan, fullLimitNotes } from '../../common/subtree/check.ts';
import { unless } from '../../common/subtree/errors.ts';
import { isKeeper } from '../../common/subtree/keeper-source.ts';
import { FOLLOWING, SubtreeMirror } from '../../common/subtree/mirror.ts';
import { checkSeparatePaths } from '../../common/subtree/overlap.ts';
import { byPath } from '../../common/subtree/pace.ts';
import { somePaths } from '../../common/subtree/paths.ts';
import { hasTtlsEnabled, planCopy } from '../../common/subtree/plan.ts';
import { rulesOf } from '../../common/subtree/policy.ts';
import { QuotaTransfer } from '../../common/subtree/quotas.ts';
import { type ReadOptions, readSubtree, withAcls } from '../../common/subtree/read.ts';
import type { SubtreeLocation } from '../../common/subtree/tree.ts';
import { applyPlan } from '../../common/subtree/write.ts';
import { zxidText } from '../../server/datadir/zookeeper/format.ts';
import { CommandError, type FailureCode } from '../exit-code.ts';
import { STOP_SIGNALS, withSignals } from '../signals.ts';
import { ChangedPaths } from './changed-paths.ts';
import { checkDestination, confirmDeletion, subtreeTexts } from './follow-start.ts';
import { count } from './format.ts';
import type { Run } from './run.ts';
import { inputHeapBytes, isTransient } from './steps.ts';
import { printReport } from './write-report.ts';

/** Between rounds, so that one round copies many changes. */
const ROUND_MS = 20;
const RETRY_MS = 500;
const HELD_MS = 100;
const REPORT_MS = 1_000;
const IDLE_REPORT_MS = 30_000;
const FINAL_PASSES = 3;
/** Longer than the usual session timeouts, after which a killed client's ephemeral znodes go. */
const FINISH_TIMEOUT_MS = 60_000;

export interface CopySide extends SubtreeLocation {
  readonly zk: Client;
}

export interface FollowArguments {
  readonly acl: boolean;
  readonly overwrite?: boolean;
  readonly dryRun?: boolean;
  readonly force?: boolean;
  readonly yes?: boolean;
  readonly leaveEphemerals?: boolean;
  /** How long a finish waits for the source's ephemeral znodes to go, or for a connection. */
  readonly finishTimeout?: number;
}

type FollowOptions = FollowArguments & { readonly onNote: (note: string) => void };

export async function follow(
  run: Run,
  from: CopySide,
  to: CopySide,
  options: FollowOptions,
): Promise<void> {
  checkSeparatePaths(from, to);
  const announcement = await to.tree.announcement();
  if (announcement?.writes !== true)
    throw new CommandError('--follow needs a current Quoll as the destination, to copy exactly');
  const abort = new AbortController();
  const continuousCopy = new ContinuousCopy(run, from, to, options, abort.signal);
  let isAsking = false;
  let hasBegun = false;
  const stop = (why: string): void =>
    abort.abort(new CommandError(`${why}; the copy is not current`, { code: 'interrupted' }));
  const onSignal = (signal: NodeJS.Signals): void => {
    // The application may still be writing when an SSH connection drops.
    if (signal === 'SIGHUP') stop('the terminal hung up');
    else if (continuousCopy.isEnding || isAsking || options.dryRun) stop('interrupted');
    else run.terminal.err('catching up and comparing; another signal stops at once\n');
    continuousCopy.isEnding = true;
  };
  // In a function of its own, so that the plan is freed while the command follows.
  const copy = async (): Promise<SubtreeMirror | null> => {
    const plan = await continuousCopy.plan();
    abort.signal.throwIfAborted();
    if (options.dryRun) {
      printReport(run, plan.report, true);
      return null;
    }
    isAsking = true;
    if (!options.yes) await Promise.race([confirmDeletion(run, plan), once(abort.signal, 'abort')]);
    isAsking = false;
    abort.signal.throwIfAborted();
    hasBegun = true;
    return continuousCopy.copy(plan);
  };
  try {
    await withSignals(STOP_SIGNALS, onSignal, async () => {
      const mirror = await copy();
      if (mirror !== null) await continuousCopy.follow(mirror);
    });
  } catch (error) {
    // After another failure, a rerun could replace a client's writes to the destination.
    const mayContinue =
      abort.signal.aborted || isTransient(error) || error instanceof NotCurrentError;
    const advice = mayContinue ? `; continue with ${finishingOf(run)}` : '';
    if (hasBegun) options.onNote(`${to.path} may be partly written${advice}`);
    throw error;
  } finally {
    await continuousCopy.close();
  }
}

class ContinuousCopy {
  isEnding = false;
  private readonly output: Run;
  private readonly from: CopySide;
  private readonly to: CopySide;
  private readonly options: FollowOptions;
  private readonly reading: ReadOptions;
  private readonly source: ChangedPaths;
  private readonly destination: ChangedPaths;
  private written = 0;
  /** When the oldest change arrived that is being copied. */
  private copyingSinceMs: number | null = null;
  private lagMs = 0;
  private problem: string | null = null;
  private reported = { text: '', atMs: 0 };
  private timer: NodeJS.Timeout | undefined;

  constructor(run: Run, from: CopySide, to: CopySide, options: FollowOptions, signal: AbortSignal) {
    this.output = run;
    this.from = from;
    this.to = to;
    this.options = options;
    // It holds both sides while it compares them.
    this.reading = { signal, acl: options.acl, heapBytesMax: inputHeapBytes() / 2 };
    this.source = new ChangedPaths(from.zk, from.path);
    this.destination = new ChangedPaths(to.zk, to.path);
  }

  async follow(mirror: SubtreeMirror): Promise<void> {
    this.say(
      { state: 'copied', znodes: mirror.size },
      `copied ${count(mirror.size, 'znode')}; following until Ctrl-C or SIGTERM`,
    );
    this.timer = setInterval(() => this.report(), REPORT_MS);
    while (!this.isEnding)
      await delay((await this.attempt(() => this.catchUp(mirror))) ? ROUND_MS : RETRY_MS);
    clearInterval(this.timer);
    await this.finish(mirror);
    const quotas = new QuotaTransfer(this.from, this.to);
    await quotas.plan({ onNote: this.options.onNote, force: true });
    await quotas.copy();
    for (const note of await fullLimitNotes(this.to)) this.options.onNote(note);
    this.compareZxids();
    this.say(
      { state: 'equal', znodes: mirror.size },
      `the destination equals the source: ${count(mirror.size, 'znode')}`,
    );
  }

  async close(): Promise<void> {
    clearInterval(this.timer);
    await Promise.all([this.source.close(), this.destination.close()]);
  }

  /** Changes nothing. */
  async plan(): Promise<CheckedPlan> {
    const { from, to, reading } = this;
    const { overwrite = false, force, onNote } = this.options;
    await this.source.open().catch((error: unknown) => {
      // ZooKeeper before 3.6 closes the connection on the request.
      const isOld =
        error instanceof ConnectionLossError ||
        (error instanceof ZooKeeperError && error.code === Err.unimplemented);
      throw isOld
        ? new CommandError(
            `cannot watch ${from.path}: ${error.message}; --follow needs ZooKeeper 3.6 or later`,
          )
        : error;
    });
    const withAcl = withAcls(reading);
    const existing = (await unless(readSubtree(to.tree, to.path, withAcl), 'noNode'))?.znodes ?? [];
    checkDestination(existing, overwrite, finishingOf(this.output));
    const source = await readSubtree(from.tree, from.path, { ...withAcl, onNote });
    this.compareZxids();
    const choices = { ...reading, ...FOLLOWING, force, onNote };
    const known = { current: await byPath(existing) };
    const plan = await checkPlan(await planCopy(source, to, choices, known), choices);
    await new QuotaTransfer(from, to).plan({ onNote, force: true });
    if ((await rulesOf(to.tree, to.path))?.writes.protects)
      onNote(
        `the tenant policy protects znodes in ${to.path}, so the command stops when the source deletes one of them; set protect after the move`,
      );
    return plan;
  }

  async copy(plan: CheckedPlan): Promise<SubtreeMirror> {
    const { from, to, reading } = this;
    const { force, onNote } = this.options;
    const { surplus } = plan.report;
    const subtrees = subtreeTexts(surplus);
    // Also beforehand, because the deletion may fail halfway.
    if (surplus.length > 0) onNote(`deleting what the source lacks: ${somePaths(subtrees)}`);
    await applyPlan(plan, { ...reading, ...FOLLOWING, force, onNote });
    if (surplus.length > 0)
      this.say(
        { state: 'deleted', paths: surplus },
        subtrees.map((text) => `deleted ${text}`).join('\n'),
      );
    const mirror = new SubtreeMirror(from, to, {
      ...reading,
      isSourceExact: !plan.hidesKinds,
      isFromKeeper: plan.hidesKinds && (await isKeeper(from.tree)),
      acceptsTtls: plan.hidesKinds || (await hasTtlsEnabled(to.tree)),
      hasQuota: plan.hasQuota,
      onLoss: onNote,
    });
    await this.destination.open();
    const copies = await mirror.start(plan);
    const locked = copies.find(({ perms }) => perms !== Perm.all);
    if (locked !== undefined)
      onNote(
        `a change to ${locked.path} may stop the command, because its ACL denies this user a permission; use --to-auth with the super user`,
      );
    return mirror;
  }

  /** False if a connection was lost. */
  private async attempt(work: () => Promise<unknown>): Promise<boolean> {
    this.reading.signal?.throwIfAborted();
    try {
      await work();
      this.problem = null;
      return true;
    } catch (error) {
      if (!isTransient(error)) throw error;
      this.problem = errorOf(error).message;
      return false;
    }
  }

  /** Checks the destination's changes, and copies the source's. Returns the znodes written. */
  private async catchUp(mirror: SubtreeMirror): Promise<number> {
    const { source, destination } = this;
    const echoed = await destination.take();
    try {
      if (echoed.isIncomplete) await mirror.verifyAll();
      else await mirror.verify(echoed.paths);
    } catch (error) {
      destination.restore(echoed);
      throw error;
    }
    const changed = await source.take();
    this.copyingSinceMs = changed.sinceMs;
    try {
      let written = changed.isIncomplete ? await mirror.updateAll(await mirror.readSource()) : 0;
      for (const path of changed.paths) mirror.stale.add(path);
      written += await mirror.update();
      this.written += written;
      this.lagMs = Math.max(this.lagMs, performance.now() - (changed.sinceMs ?? performance.now()));
      return written;
    } catch (error) {
      source.restore(changed);
      throw error;
    } finally {
      this.copyingSinceMs = null;
    }
  }

  /**
   * Succeeds after a comparison that finds no difference, with no change while it ran. An ephemeral
   * znode shows a client that may still write, so until those are gone it keeps following.
   */
  private async finish(mirror: SubtreeMirror): Promise<void> {
    const { leaveEphemerals, finishTimeout = FINISH_TIMEOUT_MS, onNote } = this.options;
    const deadlineMs = performance.now() + finishTimeout;
    const isHeld = (): boolean => mirror.ephemerals.size > 0 && !leaveEphemerals;
    const held = (): string => somePaths([...mirror.ephemerals]);
    const drain = async (): Promise<number> => {
      await Promise.all([this.source.sync(), this.destination.sync()]);
      return this.catchUp(mirror);
    };
    let isWaiting = false;
    let isEqual = false;
    let passes = 0;
    const pass = async (): Promise<void> => {
      await drain();
      if (isHeld()) return;
      const verified = this.destination
        .hasSeenAll(mirror.size)
        .then((isKnown) => (isKnown ? undefined : mirror.verifyAll()));
      const [source] = await Promise.all([mirror.readSource(true), verified]);
      // ZooKeeper has no event for a new ACL, so this is where one is copied.
      const differences = (await mirror.updateAll(source)) + (await drain()) + mirror.stale.size;
      isEqual = differences === 0 && !isHeld();
      passes++;
    };
    for (
      let isConnected = await this.attempt(pass);
      !isEqual;
      isConnected = await this.attempt(pass)
    ) {
      const isOverdue = performance.now() >= deadlineMs;
      if (!isConnected) {
        if (isOverdue)
          throw notCurrent(`${this.problem}; restore the connection`, 'connectionLoss');
      } else if (isHeld()) {
        if (isOverdue)
          throw notCurrent(
            `clients of the source still have the ephemeral znodes ${held()}, and may write more; stop them or use --leave-ephemerals`,
            'hasEphemerals',
          );
        if (!isWaiting)
          onNote(`still following until the source's ephemeral znodes are gone: ${held()}`);
        isWaiting = true;
      } else if (passes >= FINAL_PASSES) {
        throw notCurrent('the source keeps changing; stop its clients', 'conflict');
      } else continue;
      await delay(isConnected ? HELD_MS : RETRY_MS);
    }
    if (mirror.ephemerals.size > 0)
      onNote(`clients of the source still have ephemeral znodes, which are not copied: ${held()}`);
  }

  private compareZxids(): void {
    const source = this.from.zk.lastZxid;
    const destination = this.to.zk.lastZxid;
    if (this.from.zk === this.to.zk || destination >= source) return;
    this.options.onNote(
      `the destination's zxids (${zxidText(destination)}) are lower than the source's (${zxidText(source)}); an application that uses zxids as fencing tokens would see them go back`,
    );
  }

  /** The lag is the longest that a change has waited since the last report. */
  private report(): void {
    const nowMs = performance.now();
    const waitingMs = nowMs - (this.copyingSinceMs ?? this.source.sinceMs ?? nowMs);
    const lagMs = Math.round(Math.max(this.lagMs, waitingMs));
    this.lagMs = 0;
    const lost = [this.from, this.to].findIndex(({ zk }) => zk.state !== 'connected');
    const { written } = this;
    const text =
      lost < 0
        ? `lag ${lagMs} ms, ${count(written, 'change')} copied`
        : `lag unknown: reconnecting to the ${lost === 0 ? 'source' : 'destination'}`;
    if (text === this.reported.text && nowMs - this.reported.atMs < IDLE_REPORT_MS) return;
    this.reported = { text, atMs: nowMs };
    this.say(
      lost < 0 ? { state: 'following', lagMs, changes: written } : { state: 'reconnecting' },
      text,
    );
  }

  private say(fields: object, text: string): void {
    if (this.output.json) this.output.output.json(fields);
    else this.output.output.line(text);
  }
}

function finishingOf({ typed }: Run): string {
  return typed.text({ overwrite: true });
}

class NotCurrentError extends CommandError {}

function notCurrent(why: string, code: FailureCode): CommandError {
  const message = `the destination is not current: ${why}, and run the command again with --overwrite`;
  return new NotCurrentError(message, { code });
}
