import { realpath, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { commandText } from '../../common/base/command-text.ts';
import { errorOf } from '../../common/base/error-of.ts';
import { printable } from '../../common/base/printable.ts';
import { syncDirectory } from '../../common/io/node/files/replace-file.ts';
import type { GuardInfo } from '../../common/protocol/exact.ts';
import { guardsOf, overlapping } from '../../common/subtree/guard.ts';
import type { Earlier } from '../../common/subtree/undo.ts';
import { zxidText } from '../../server/datadir/zookeeper/format.ts';
import { isArchiveSource } from '../backup/archive-source.ts';
import { confirm } from '../connection/operator.ts';
import { durationMs } from '../durations.ts';
import { CommandError } from '../exit-code.ts';
import { type Run, warner } from './run.ts';
import {
  absoluteRoot,
  isGuardOf,
  listSavedUndos,
  mayBeUndoOf,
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
  /** The sources that earlier runs have saved, possibly for another ensemble at this address. */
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
    const guards = all.filter(({ label }) => label === 'undo');
    // Loading reports an unusable source, and --release needs none.
    const dataDir = await dataDirOf(args).catch(() => undefined);
    const header = await readUndoHeader(file).catch(() => null);
    const target = { chroot: tree.chroot, root, servers, dataDir, guards };
    const inherited = (await listSavedUndos()).filter((undo) => mayBeUndoOf(target, undo));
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
    const advice = saved
      ? adviceFor(saved)
      : `finish it with ${typed.text({ until: 'ZXID' })} and the zxid that it printed, or give it up with --release`;
    const state = guards[0] ? `${guards[0].path} is` : `${root} may be`;
    throw new CommandError(
      `an undo of ${state} unfinished, and --until ${age} now means a later state, so nothing was written; ${advice}`,
      { code: 'guarded' },
    );
  }

  /** Names the saved sources that remain. */
  warnOfSaved(removed: readonly SavedUndo[] = []): void {
    for (const undo of this.inherited) {
      if (undo.file === this.args.from || removed.some(({ file }) => file === undo.file)) continue;
      warner(this.run)(`an undo of ${undo.root} may be unfinished; ${adviceFor(undo)}`);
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

  /** The source of another point stays, because it may be the only copy of that state. */
  async complete({ zxid, timeMs }: Earlier): Promise<void> {
    const all = this.inherited.concat(this.saved ?? []);
    // Two ensembles can have equal zxids.
    const done = all.filter((undo) => undo.zxid === zxid && undo.timeMs === timeMs);
    await this.remove(done);
    this.warnOfSaved(done);
  }

  /**
   * Call after the guards are released. Deletes the file that --from names, and those of the
   * guards, whose path may differ from their undo's root. Neither an address nor a guard identifies
   * an ensemble by itself: a forwarded port can lead elsewhere, and a clone has the same guards.
   */
  async release(): Promise<void> {
    const { servers, guards } = this.target;
    const remaining = (await (await this.run.sessions.tree()).announcement())?.guards ?? [];
    const released = (await listSavedUndos()).filter((undo) => {
      const isOwn = (guard: GuardInfo): boolean => isGuardOf(undo, guard);
      return undo.servers === servers && guards.some(isOwn) && !remaining.some(isOwn);
    });
    const from = await realpath(this.args.from ?? '').catch(() => null);
    const named = this.inherited.filter(({ file }) => file === from);
    await this.remove(released.concat(named));
    this.warnOfSaved(released.concat(named));
  }

  private async remove(undos: readonly SavedUndo[]): Promise<void> {
    for (const { file } of undos) {
      try {
        await rm(file, { force: true });
        // A file that returned after a power failure would report a finished undo as unfinished.
        await syncDirectory(dirname(file));
      } catch (error) {
        warner(this.run)(
          `cannot delete ${file}, which is no longer needed: ${errorOf(error).message}`,
        );
      }
    }
  }
}

/** The file outlasts an undo that is finished elsewhere, and a rerun would revert later writes. */
function adviceFor({ finishing, file }: SavedUndo): string {
  return `unless that was done from another machine, finish it on its own ensemble with ${finishing}. To give it up and delete its file, pass ${commandText`--release --from ${file}`}`;
}
