import { realpath, rm } from 'node:fs/promises';
import { errorOf } from '../../base/error-of.ts';
import { printable } from '../../base/printable.ts';
import { zxidText } from '../../datadir/zookeeper/format.ts';
import type { GuardInfo } from '../../protocol/exact.ts';
import { guardsOf, overlapping, UNDO_LABEL } from '../../subtree/guard.ts';
import { isArchiveSource } from '../backup/archive-source.ts';
import { confirm } from '../connection/operator.ts';
import { durationMs } from '../durations.ts';
import { CommandError } from '../exit-code.ts';
import { type Run, warner } from './run.ts';
import {
  absoluteRoot,
  isGuardOf,
  isUndoOf,
  listSavedUndos,
  type SavedUndo,
  saveUndo,
  type UndoTarget,
} from './saved-undos.ts';
import { readUndoHeader } from './undo-file.ts';
import { dataDirOf, type UndoSource, type UndoSourceArguments } from './undo-source.ts';

/** What an undo takes over from interrupted runs, and what it leaves for the next one. */
export class UndoResumption {
  private readonly run: Run;
  private readonly args: UndoSourceArguments;
  private readonly target: UndoTarget;
  /** The sources that earlier runs have saved. */
  private readonly inherited: readonly SavedUndo[];
  private saved: SavedUndo | undefined;

  private constructor(
    run: Run,
    args: UndoSourceArguments,
    target: UndoTarget,
    inherited: readonly SavedUndo[],
  ) {
    this.run = run;
    this.args = args;
    this.target = target;
    this.inherited = inherited;
  }

  static async find(run: Run, args: UndoSourceArguments, root: string): Promise<UndoResumption> {
    const { from: file = '', server: servers = '' } = args;
    const tree = await run.sessions.tree();
    await tree.sync();
    const all = overlapping(guardsOf(tree, await tree.announcement()), root);
    const guards = all.filter(({ label }) => label === UNDO_LABEL);
    // Loading reports an unusable source, and --release needs none.
    const dataDir = await dataDirOf(args).catch(() => undefined);
    const header = await readUndoHeader(file).catch(() => null);
    const target = { chroot: tree.chroot, root, servers, dataDir, guards };
    const inherited = (await listSavedUndos()).filter((undo) => isUndoOf(target, undo));
    if (header !== null && absoluteRoot(header) === absoluteRoot(target))
      inherited.push({ ...header, file: await realpath(file) });
    return new UndoResumption(run, args, target, inherited);
  }

  /** By now, an age such as `15m` may mean the damaged or the half-restored state. */
  refuseRelativeTime(): void {
    const { typed } = this.run;
    const { root, guards } = this.target;
    const age = String(typed.options.until);
    if (!('timeMs' in (this.args.until ?? {})) || durationMs(age) === null) return;
    const [saved] = this.inherited;
    if (saved === undefined && guards.length === 0) return;
    const finishing =
      saved?.finishing ?? `${typed.text({ until: 'ZXID' })} and the zxid that it printed`;
    throw new CommandError(
      `an undo of ${guards[0]?.path ?? root} is unfinished, and --until ${age} now means a later state; nothing was written. Finish it with ${finishing}, or give it up with --release`,
      { code: 'guarded' },
    );
  }

  /** Names the saved sources that remain, except those of this zxid. */
  warnOfSaved(doneZxid?: number): void {
    for (const { root, zxid, file, finishing } of this.inherited) {
      if (zxid === doneZxid || file === this.args.from) continue;
      warner(this.run)(
        `an undo of ${root} is unfinished; finish it with ${finishing}, or give it up with --release`,
      );
    }
  }

  /** Call before the first of several writes. */
  async save(source: UndoSource, mayAsk: boolean): Promise<void> {
    const { sessions, terminal, stdin, typed } = this.run;
    const { chroot, root, servers, dataDir } = this.target;
    const { zxid, timeMs } = source.earlier;
    const session = `${BigInt.asUintN(64, (await sessions.client()).sessionId)}`;
    const facts = { chroot, root, zxid, timeMs, dataDir, servers, session };
    if (dataDir !== undefined) {
      const finishing = (from: string): string =>
        typed.text({ from, until: zxidText(zxid), 'data-log-dir': false });
      try {
        this.saved = await saveUndo(facts, source, finishing);
      } catch (error) {
        warner(this.run)(
          `cannot save the earlier state: ${errorOf(error).message}. If the undo is interrupted, the server may have purged the log that is needed to finish it; to prevent that, set TMPDIR to a writable directory`,
        );
        if (mayAsk && stdin.isTTY) await confirm('Continue?', terminal, stdin);
      }
    } else if (isArchiveSource(this.args.from ?? '', this.args)) {
      // Without a guard, only this file shows a later run that the undo is unfinished.
      this.saved = await saveUndo(facts, source, () => this.finishing(zxid)).catch(
        (error: unknown) => {
          warner(this.run)(
            `cannot record that the undo has begun: ${errorOf(error).message}. Do not repeat it with an age as --until`,
          );
          return undefined;
        },
      );
    }
    terminal.err(`If the undo is interrupted, finish it with ${printable(this.finishing(zxid))}\n`);
  }

  finishing(zxid: number): string {
    return this.saved?.finishing ?? this.run.typed.text({ until: zxidText(zxid) });
  }

  /** After a run that has written nothing. An earlier run may need the same file. */
  async withdraw(): Promise<void> {
    const { saved, inherited } = this;
    if (saved === undefined || inherited.some(({ file }) => file === saved.file)) return;
    await this.remove([saved]);
    if (saved.dataDir === undefined) return;
    const again = printable(this.run.typed.text({ until: zxidText(saved.zxid) }));
    this.run.terminal.err(
      `No znode was written, so that file is deleted; continue with ${again}\n`,
    );
  }

  /** The source of an undo to another zxid stays, because it may be the only copy of that state. */
  async complete(zxid: number): Promise<void> {
    await this.remove(this.inherited.concat(this.saved ?? []).filter((one) => one.zxid === zxid));
    this.warnOfSaved(zxid);
  }

  /** Call after the guards are released. Their path may differ from the root of their undo. */
  async release(): Promise<void> {
    const remaining = (await (await this.run.sessions.tree()).announcement())?.guards ?? [];
    const givenUp = (await listSavedUndos()).filter((undo) => {
      const isOwn = (guard: GuardInfo): boolean => isGuardOf(undo, guard);
      return this.target.guards.some(isOwn) && !remaining.some(isOwn);
    });
    await this.remove(this.inherited.concat(givenUp));
  }

  private async remove(undos: readonly SavedUndo[]): Promise<void> {
    for (const { file } of undos) {
      await rm(file, { force: true }).catch((error: unknown) =>
        warner(this.run)(
          `cannot delete ${file}, which is no longer needed: ${errorOf(error).message}`,
        ),
      );
    }
  }
}
