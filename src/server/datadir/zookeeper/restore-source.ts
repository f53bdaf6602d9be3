/** ZooKeeper's files as a source for `restore --until` and `undo`. */
import { utf8Encode } from '../../../common/base/utf8.ts';
import { Op } from '../../../common/protocol/constants.ts';
import type { State } from '../../../core/state/state.ts';
import { StorageError } from '../../storage/errors.ts';
import { withFile } from '../../storage/files.ts';
import type { LaterObserver } from '../later.ts';
import type { LogPosition } from '../log/record.ts';
import { unusable, WrongSourceError } from '../unusable.ts';
import { convert } from './conversion.ts';
import { listFiles, logsFrom, type ZooKeeperFile } from './directory.ts';
import { corruption, gapText, isCorruption, opensEpoch, zxidText } from './format.ts';
import { LogCursor } from './log-cursor.ts';
import { ZooKeeperReader, type ZooKeeperReaderOptions } from './reader.ts';
import type { TransactionReplayer } from './replay.ts';
import type { Transaction } from './transaction.ts';

export interface PastState {
  /** Without sessions. */
  readonly state: State;
  readonly warnings: readonly string[];
  /** The log ends before the time that was asked for. */
  readonly endsEarly: boolean;
}

export class ZooKeeperRestoreSource {
  private readonly options: ZooKeeperReaderOptions;
  private readonly reader: ZooKeeperReader;
  /** The snapshot that `stateAt` has used. */
  private base: ZooKeeperFile | null = null;

  constructor(options: ZooKeeperReaderOptions) {
    this.options = options;
    this.reader = new ZooKeeperReader(options);
  }

  /**
   * A snapshot may contain transactions from after its name, and does not always show that. So a
   * result counts only if it has the digest that ZooKeeper logged.
   */
  async stateAt(until: LogPosition): Promise<PastState> {
    const { disk, directories, secrets } = this.options;
    const limit = { zxid: Number.POSITIVE_INFINITY, timeMs: Number.POSITIVE_INFINITY, ...until };
    const snapshots = await listFiles(disk, directories.snapshots, 'snapshot');
    const warnings: string[] = [];
    let mismatch: StorageError | null = null;
    for (const snapshot of snapshots.filter(({ zxid }) => zxid < limit.zxid).reverse()) {
      const replay = await this.reader.open(snapshot).catch((error: unknown) => {
        if (!isCorruption(error)) throw error;
        warnings.push(`skipped snapshot ${error.finding}`);
      });
      if (replay === undefined) continue;
      replay.snapshots = snapshots;
      let timeMs = 0;
      let isExact = false;
      let isReached = false;
      let isBeforeNext = false;
      await this.readLogs(replay, (transaction) => {
        const { zxid, type } = transaction;
        // An epoch has no transaction 0, so that zxid stands for the state before its first one.
        isBeforeNext ||= zxid === limit.zxid + 1;
        isReached ||= zxid > limit.zxid || transaction.timeMs > limit.timeMs;
        if (isReached || zxid <= snapshot.zxid) return !isReached;
        replay.apply(transaction);
        timeMs = transaction.timeMs;
        // A failed request changes nothing, and may have no digest.
        isExact = replay.verifiedZxid === zxid || (isExact && type === Op.error);
        isReached = zxid === limit.zxid;
        return !isReached;
      });
      if (!isReached) replay.checkComplete();
      if (Number.isFinite(limit.zxid) && replay.zxid !== limit.zxid && !isBeforeNext) {
        const what = `the log has no zxid ${zxidText(limit.zxid)}; the replay stopped at ${zxidText(replay.zxid)}`;
        throw new WrongSourceError(directories.logs, what, 'Look up the zxid with "quoll log"');
      }
      mismatch = replay.mismatch;
      if (!isExact) continue;
      this.base = snapshot;
      const { state } = convert(replay.builder, replay.zxid, secrets, true);
      state.timeMs = timeMs;
      return { state, warnings, endsEarly: !isReached };
    }
    const what = 'no snapshot and log lead to a state at --until that their digests confirm';
    throw unusable(
      directories.snapshots,
      [what, ...warnings, ...(mismatch === null ? [] : [mismatch.finding])].join('; '),
      'Choose a later point, or check --data-log-dir. ZooKeeper logs digests from 3.6, unless digest.enabled=false',
    );
  }

  /** Replays all that the log has after the result of `stateAt`. Returns warnings. */
  async visitLater(after: number, observer: LaterObserver): Promise<string[]> {
    if (this.base === null) return [];
    const replay = await this.reader.open(this.base);
    const { builder } = replay;
    const effects = observer.effectsOf(builder.state);
    const removing = (row: number): void => {
      const path = utf8Encode(builder.tree.pathString(row));
      effects.deleting(row, path, 0, path.length, builder.unknownAcl);
      effects.commit();
    };
    const watcher = { added() {}, changing() {}, removing };
    let last = replay.zxid;
    try {
      await this.readLogs(replay, (transaction) => {
        const { zxid, type } = transaction;
        if (zxid > last + 1 && !opensEpoch(last, zxid))
          throw corruption(transaction, gapText(last, zxid));
        if (zxid < last || zxid <= replay.zxid) return true;
        last = zxid;
        if (zxid > after) builder.watcher = watcher;
        if (type !== Op.error) builder.apply(transaction);
        return true;
      });
      return [];
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      return [`sequence numbers and versions may be missed after ${error.finding}`];
    } finally {
      await observer.onState(builder.state);
    }
  }

  /** Visits the transactions from the snapshot on, until `visit` returns false. */
  private async readLogs(
    { builder, zxid }: TransactionReplayer,
    visit: (transaction: Transaction) => boolean,
  ): Promise<void> {
    const { disk, directories, onProgress } = this.options;
    let isDone = false;
    for (const { path } of logsFrom(await listFiles(disk, directories.logs, 'log'), zxid + 1)) {
      onProgress?.({ step: `replaying ${path}`, done: 0, total: 0 });
      await withFile(disk, path, (file) =>
        new LogCursor().readToEnd(file, {
          onTransaction(transaction) {
            isDone ||= !visit(transaction);
          },
          onBlock: () => builder.checkMemory(path),
        }),
      ).catch((error: unknown) => {
        // The log may be corrupt beyond the limit.
        if (!isDone || !isCorruption(error)) throw error;
      });
      if (isDone) return;
    }
  }
}
