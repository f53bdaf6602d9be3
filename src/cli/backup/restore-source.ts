import { createReadStream, createWriteStream, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { printable } from '../../common/base/printable.ts';
import { nodeGunzip } from '../../common/io/node/files/gunzip.ts';
import type { ArchivedHistory } from '../../server/archive/history.ts';
import { type LaterObserver, visitLater } from '../../server/datadir/later.ts';
import type { Directories } from '../../server/datadir/offline.ts';
import type { OnProgress } from '../../server/datadir/progress.ts';
import { loadRestored, type Restored, type RestoreOptions } from '../../server/datadir/restore.ts';
import { seedDirectory } from '../../server/datadir/seed.ts';
import { type ReplayLog, StoredLogReader } from '../../server/datadir/stored-log.ts';
import {
  listFiles,
  locateDirectories,
  readEpoch,
  type ZooKeeperDirectories,
} from '../../server/datadir/zookeeper/directory.ts';
import { epochOf } from '../../server/datadir/zookeeper/format.ts';
import { ZooKeeperRestoreSource } from '../../server/datadir/zookeeper/restore-source.ts';
import { FENCE_NAME } from '../../server/storage/directory/zookeeper-fence.ts';
import { listIfThere } from '../../server/storage/files.ts';
import { isDirectory, sourceDirectories } from '../data-files/data-source.ts';
import { kindOfFile } from '../data-files/file-kind.ts';
import { offlineIo, offlineTreeBytes } from '../data-files/offline.ts';
import { InvocationError } from '../exit-code.ts';
import { withProgress } from '../progress.ts';
import { withCleanup } from '../signals.ts';
import { printWarning, type Terminal } from '../terminal.ts';
import { type ArchiveArguments, isArchiveSource, withArchive } from './archive-source.ts';
import { chooseHistories, type HistoryArguments } from './history-choice.ts';

export interface SourceArguments extends ArchiveArguments, HistoryArguments {
  readonly above?: number;
  readonly dataLogDir?: string;
}

/** Replays what a log has after a zxid. Returns warnings. */
type LaterLog = (
  zxid: number,
  observer: LaterObserver,
  onProgress: OnProgress,
) => Promise<string[]>;

/** A backup, an archive or a data directory, ready to be read. */
export interface OpenSource {
  readonly from: RestoreOptions['from'];
  readonly onProgress: OnProgress;
  /** The highest epoch that the source knows, besides that of its data. */
  readonly highestEpoch: number;
  /** The log that has `until`, and those of the restores that followed. */
  laterLogs(): Promise<LaterLog[]>;
}

export function isBackupSource(source: string, options: SourceArguments): boolean {
  if (isArchiveSource(source, options)) return false;
  if (source === '-') return true;
  if (isDirectory(source)) return false;
  return !statSync(source).isFile() || isBackupFile(source, source);
}

/** False for a zoo.cfg. */
function isBackupFile(path: string, name: string): boolean {
  const kind = kindOfFile(path, name);
  if (kind !== 'zookeeper-log') return kind === 'backup';
  throw new InvocationError(
    `${name} is a log of ZooKeeper; print it with "quoll log", or convert its directory with "quoll import"`,
  );
}

/** With a null `into`, it writes nothing. */
export function restoreFrom(
  source: string,
  into: string | null,
  options: SourceArguments,
  terminal: Terminal,
): Promise<Restored> {
  const io = offlineIo();
  const read = ({ from, onProgress, highestEpoch }: OpenSource): Promise<Restored> => {
    const above = Math.max(epochOf(options.above ?? 0), highestEpoch);
    return loadRestored({ ...io, from, into, onProgress, above });
  };
  const load = (): Promise<Restored> => withSource(source, options, terminal, read);
  if (into === null) return load();
  return withProgress((onProgress) => {
    const loadForWriting = async (): Promise<Restored> => {
      const restored = await load();
      onProgress({ step: `writing ${into}`, done: 0, total: 0 });
      return restored;
    };
    return seedDirectory(io, { dataDir: into }, 'restore', loadForWriting, isWrongArgument);
  });
}

/** A pipe has delivered something else than a backup, possibly because its writer has failed. */
class PipedInputError extends InvocationError {}

function isWrongArgument(error: unknown): boolean {
  return error instanceof InvocationError && !(error instanceof PipedInputError);
}

function requirePipedBackup(file: string): void {
  try {
    if (isBackupFile(file, 'the input')) return;
  } catch (error) {
    throw error instanceof InvocationError ? new PipedInputError(error.message) : error;
  }
  throw new PipedInputError('the input is not a backup from "quoll backup"');
}

export async function withSource<T>(
  source: string,
  options: SourceArguments,
  terminal: Terminal,
  use: (opened: OpenSource) => Promise<T>,
): Promise<T> {
  const { until, dataLogDir } = options;
  if (isArchiveSource(source, options)) {
    return withProgress((onProgress) =>
      withArchive(source, options, { onProgress, terminal }, async (archive) => {
        const histories = await chooseHistories(archive, options, (text) => {
          onProgress({ step: '', done: 0, total: 0 });
          printWarning(terminal, printable(text));
        });
        return use({
          from: archive.source(histories[0] as ArchivedHistory, until, onProgress),
          onProgress,
          highestEpoch: archive.highestEpoch,
          laterLogs: async () => histories.map((history) => later(archive.source(history).log)),
        });
      }),
    );
  }
  const run = (
    from: OpenSource['from'],
    laterLogs: OpenSource['laterLogs'] = async () => [],
  ): Promise<T> =>
    withProgress((onProgress) => use({ from, onProgress, highestEpoch: 0, laterLogs }));
  if (!isBackupSource(source, options)) {
    const found = sourceDirectories(source, dataLogDir);
    const directories = until === undefined ? null : await zooKeeperFiles(found);
    if (until !== undefined && directories !== null) {
      const io = { ...offlineIo(), gunzip: nodeGunzip, maxTreeBytes: offlineTreeBytes() };
      const epoch = await readEpoch(io.disk, `${directories.snapshots}/acceptedEpoch`);
      return await withProgress((onProgress) => {
        const restoreSource = new ZooKeeperRestoreSource({ ...io, directories, onProgress });
        return use({
          from: { dataDir: found.dataDir, restoreSource, until },
          onProgress,
          highestEpoch: epoch ?? 0,
          laterLogs: async () => [(zxid, observer) => restoreSource.visitLater(zxid, observer)],
        });
      });
    }
    return await run({ ...found, until }, async () => [
      later(await StoredLogReader.open(offlineIo(), found.dataDir, found.dataLogDir)),
    ]);
  }
  if (until !== undefined || dataLogDir !== undefined) {
    throw new InvocationError(
      '--until and --data-log-dir need a dataDir as the source; a backup has no log',
    );
  }
  if (source !== '-' && statSync(source).isFile()) return run({ file: source });
  // A snapshot is checked against its footer first, so a pipe has to be stored.
  return withTemporaryDirectory(`${tmpdir()}/quoll-restore-`, async (directory) => {
    const file = `${directory}/input`;
    await pipeline(openPipe(source), createWriteStream(file));
    requirePipedBackup(file);
    return run({ file });
  });
}

function later(log: ReplayLog): LaterLog {
  return (zxid, observer, onProgress) => visitLater(log, zxid, observer, onProgress);
}

/** Null also if Quoll has taken them over, because they then lack all writes since. */
async function zooKeeperFiles({
  dataDir,
  dataLogDir,
}: Directories): Promise<ZooKeeperDirectories | null> {
  const { disk } = offlineIo();
  if ((await disk.list(dataDir)).includes('quoll')) return null;
  const directories = await locateDirectories(disk, dataDir, dataLogDir);
  if ((await listIfThere(disk, directories.logs)).includes(FENCE_NAME)) return null;
  return (await listFiles(disk, directories.snapshots, 'snapshot')).length > 0 ? directories : null;
}

function openPipe(source: string): Readable {
  if (source === '-') {
    if (!process.stdin.isTTY) return process.stdin;
    throw new InvocationError('standard input is a terminal; redirect it, or name a file');
  }
  if (statSync(source).isFIFO()) return createReadStream(source);
  throw new InvocationError(`${source} is not a file, a pipe or a directory`);
}

/** Runs `use` with a private directory, and removes it even if a signal ends the process. */
async function withTemporaryDirectory<T>(
  prefix: string,
  use: (directory: string) => Promise<T>,
): Promise<T> {
  const directory = mkdtempSync(prefix);
  const remove = (): void => rmSync(directory, { recursive: true, force: true });
  return withCleanup(remove, () => use(directory).finally(remove));
}
