/** The replicated guard, which keeps other clients out of a subtree while it is half-written. */

import { commandText } from '../base/command-text.ts';
import { isWithin } from '../base/path.ts';
import { type ExactAnnouncement, GuardAction, type GuardInfo } from '../protocol/exact.ts';
import { SubtreeError, unless } from './errors.ts';
import { checkPath, rebase } from './paths.ts';
import { PhaseRunner } from './phase-runner.ts';
import { COMMANDS, type CopyCommand } from './rules.ts';
import { isRecreation, type PlannedChange, type TreeClient } from './tree.ts';

/** For a guarded batch whose connection is lost, or whose request times out. */
export const BATCH_ATTEMPTS_MAX = 5;

/** The guards that this session can meet, by its own paths. One above its chroot is at `/`. */
export function guardsOf(
  { chroot }: TreeClient,
  announcement: ExactAnnouncement | null,
): GuardInfo[] {
  const base = chroot || '/';
  return (announcement?.guards ?? []).flatMap((guard) => {
    if (isWithin(guard.path, base)) return { ...guard, path: rebase(guard.path, base, '/') };
    return isWithin(base, guard.path) ? { ...guard, path: '/' } : [];
  });
}

/** Those above, at and below a path. */
export function overlapping<G extends { readonly path: string }>(
  guards: readonly G[],
  root: string,
): G[] {
  return guards.filter(({ path }) => isWithin(path, root) || isWithin(root, path));
}

export function guardedError({ path, label, isSessionOpen }: GuardInfo): SubtreeError {
  const advice = isSessionOpen ? 'wait for it, or if it has ended, run it again' : 'run it again';
  const message = `${path} is guarded by an unfinished ${label}; ${advice}, or give it up with "${commandText`quoll undo --release ${path}`}"`;
  return new SubtreeError('guarded', message);
}

export function unguardedText(path: string): string {
  return `other clients can use the existing znodes of ${path} while the undo is partly done; guarding them needs the admin permission on all of them`;
}

/** No one else writes under a guard, so one znode shows whether a lost batch was applied. */
export function witnessOf(
  batch: readonly PlannedChange[],
  guarded: readonly string[],
): PlannedChange | undefined {
  return batch.find(
    (change) =>
      change.kind !== 'raise' &&
      !isRecreation(change) &&
      guarded.some((top) => isWithin(change.path, top)),
  );
}

/** Removes the guards in a subtree, whatever state that is in. Returns their paths. */
export async function releaseGuards(tree: TreeClient, root: string): Promise<string[]> {
  checkPath(root);
  await tree.sync();
  const guards = guardsOf(tree, await tree.announcement());
  const above = guards.find(({ path }) => path !== root && isWithin(root, path));
  if (above !== undefined) throw guardedError(above);
  const paths = guards.map(({ path }) => path).filter((path) => isWithin(path, root));
  for (const path of paths) await unless(tree.guard(path, GuardAction.release, ''), 'noNode');
  return paths;
}

/** The guards of one run. */
export class HeldGuards {
  private readonly tree: TreeClient;
  private readonly label: CopyCommand;
  /** Those of an interrupted run, which stay until the subtree is whole. */
  private readonly inherited: readonly string[];
  private held: string[] = [];
  /** The session that holds them. */
  private session: string | undefined;

  constructor(tree: TreeClient, label: CopyCommand, inherited: readonly string[]) {
    this.tree = tree;
    this.label = label;
    this.inherited = inherited;
  }

  get paths(): readonly string[] {
    return this.held;
  }

  /** Ahead of each transaction, so that it fails once this run has lost its guards. */
  get checks(): PlannedChange[] {
    return this.held.slice(0, 1).map((path) => ({ kind: 'check the guard of', path }));
  }

  /** Guards these subtrees and the inherited ones, and releases all others. */
  async holdOnly(roots: readonly string[]): Promise<void> {
    const isNeeded = (top: string): boolean =>
      [...this.inherited, ...roots].some((path) => isWithin(path, top) || isWithin(top, path));
    await this.release(this.held.filter((top) => !isNeeded(top)));
    await this.take(this.inherited.filter((path) => !this.covers(path)));
    await this.take(roots.filter((path) => !this.covers(path)));
  }

  /** After a lost connection: moves them to a new session, unless another run has them. */
  async renew(): Promise<void> {
    await this.tree.sync();
    const guards = guardsOf(this.tree, await this.tree.announcement());
    const own = guards.filter(
      ({ path, session }) => session === this.session && this.held.includes(path),
    );
    await this.take(own.map(({ path }) => path));
  }

  async release(paths: readonly string[] = this.held): Promise<void> {
    await new PhaseRunner({}, 'write', null).each(paths, async (path) => {
      await unless(this.tree.guard(path, GuardAction.release, this.label), 'noNode');
      this.held = this.held.filter((one) => one !== path);
    });
  }

  private async take(paths: readonly string[]): Promise<void> {
    if (paths.length === 0) return;
    const { tree, label } = this;
    // The application of an undone subtree is running, and would take the part for the whole.
    const action = COMMANDS[label].restores ? GuardAction.blockAll : GuardAction.blockWrites;
    await new PhaseRunner({}, 'write', null).each(paths, async (path) => {
      if ((await unless(tree.guard(path, action, label), 'quotaExceeded')) === null) {
        const message = `cannot guard ${path}: this client or the ensemble has too many guards; "quoll status" lists them, and "quoll undo --release PATH" removes one`;
        throw new SubtreeError('guarded', message);
      }
      this.held = [...this.held.filter((one) => !isWithin(one, path)), path];
    });
    const guards = guardsOf(tree, await tree.announcement());
    this.session = guards.find(({ path }) => paths.includes(path))?.session;
  }

  private covers(path: string): boolean {
    return this.held.some((top) => isWithin(path, top));
  }

  /** For a run that has written nothing. Never rejects. */
  async withdraw(): Promise<void> {
    const isKept = (top: string): boolean => this.inherited.some((path) => isWithin(path, top));
    await this.release(this.held.filter((one) => !isKept(one))).catch(() => {});
  }
}
