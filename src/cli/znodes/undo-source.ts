/** Reads the earlier state of a subtree from whatever `--from` names. */

import { realpath } from 'node:fs/promises';
import { printable } from '../../common/base/printable.ts';
import type { GuardInfo } from '../../common/protocol/exact.ts';
import { overlapping } from '../../common/subtree/guard.ts';
import type { State } from '../../core/state/state.ts';
import { LATER_STEP } from '../../server/datadir/later.ts';
import { OLD_POLICY, restore } from '../../server/datadir/restore.ts';
import { isArchiveSource } from '../backup/archive-source.ts';
import { isBackupSource, type SourceArguments, withSource } from '../backup/restore-source.ts';
import { sourceDirectories } from '../data-files/data-source.ts';
import { pointText } from '../data-files/log-position.ts';
import { offlineIo } from '../data-files/offline.ts';
import { CommandError, InvocationError } from '../exit-code.ts';
import { printWarning } from '../terminal.ts';
import { earlierSubtree, laterObserver, ownersIn } from './earlier.ts';
import type { Owner } from './lost-ephemerals.ts';
import type { Unreached } from './overshoot.ts';
import type { Run } from './run.ts';
import { absoluteRoot } from './saved-undos.ts';
import { readUndoFile, readUndoHeader, type UndoContent } from './undo-file.ts';

export interface UndoSourceArguments extends SourceArguments {
  readonly from?: string;
  readonly server?: string;
}

export interface UndoSource extends UndoContent {
  /** Set if the source ends before `--until`. */
  readonly unreached: Unreached | undefined;
  /** Those that the subtree had at that point. */
  readonly guards: readonly GuardInfo[];
}

/** The real path of the source, if that is a data directory or its zoo.cfg. */
export async function dataDirOf(args: UndoSourceArguments): Promise<string | undefined> {
  const { from, dataLogDir } = args;
  if (from === undefined || (await readUndoHeader(from)) !== null) return undefined;
  if (isArchiveSource(from, args) || isBackupSource(from, args)) return undefined;
  return realpath(sourceDirectories(from, dataLogDir).dataDir);
}

export async function loadSource(
  run: Run,
  from: string,
  args: SourceArguments,
  chroot: string,
): Promise<UndoSource> {
  const header = await readUndoHeader(from);
  if (header === null) return replay(run, from, args, chroot);
  const { until = { zxid: header.zxid } } = args;
  const isSamePoint = 'zxid' in until && until.zxid === header.zxid;
  if (header.root !== run.operands[0] || header.chroot !== chroot || !isSamePoint) {
    throw new InvocationError(
      printable(
        `${from} has only ${absoluteRoot(header)} as of ${pointText(header)}; finish that undo with ${header.finishing}`,
      ),
    );
  }
  return { ...(await readUndoFile(from, header)), unreached: undefined, guards: [] };
}

async function replay(
  run: Run,
  from: string,
  args: SourceArguments,
  chroot: string,
): Promise<UndoSource> {
  const { until, ...others } = args;
  const [root = ''] = run.operands;
  const isBackup = isBackupSource(from, args);
  if (!isBackup && until === undefined)
    throw new InvocationError(
      'specify --until with a zxid or a time, or --before with the first unwanted zxid; "quoll log" lists them',
    );
  const options = isBackup ? others : args;
  const warnings: string[] = [];
  const loaded = await withSource(
    from,
    options,
    run.terminal,
    async ({ from: source, onProgress, laterLogs }) => {
      // In a function of its own, so that the restored state is freed before the log is read again.
      const read = async (): Promise<UndoSource> => {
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
        const guards = overlapping(restored.state.guards, absoluteRoot({ chroot, root }));
        const endHash = restored.ancestors?.[0]?.end.hash;
        const unreached = isShort && until ? { until, endHash } : undefined;
        if (earlier !== null) return { earlier, owners, guards, unreached };
        const where = isShort ? ', where the source ends' : '';
        throw new CommandError(
          `${root} did not exist at ${pointText(restored)}${where}, or was ephemeral`,
        );
      };
      const result = await read();
      const logs = await laterLogs();
      if (logs.length === 0) return result;
      onProgress({ step: LATER_STEP, done: 0, total: 0 });
      const observer = await laterObserver(result.earlier, result.owners, chroot);
      for (const visit of logs)
        warnings.push(...(await visit(result.earlier.zxid, observer, onProgress)));
      return result;
    },
  );
  for (const warning of warnings) printWarning(run.terminal, warning);
  return loaded;
}
