import { createReadStream, createWriteStream, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { LogPosition } from '../datadir/log/record.ts';
import { type Restored, type RestoreOptions, restore } from '../datadir/restore.ts';
import { epochOf } from '../datadir/zookeeper/format.ts';
import { type ArchiveArguments, isArchiveSource, withArchive } from './archive-source.ts';
import { isDirectory, sourceDirectories } from './data-source.ts';
import { InvocationError } from './exit-code.ts';
import { offlineIo } from './offline.ts';
import { withProgress } from './progress.ts';
import { withTemporaryDirectory } from './temporary-directory.ts';

export interface SourceArguments extends ArchiveArguments {
  readonly until?: LogPosition;
  readonly above?: number;
  readonly dataLogDir?: string;
}

export function isBackupSource(source: string, options: SourceArguments): boolean {
  return !isArchiveSource(source, options) && (source === '-' || !isDirectory(source));
}

/** Reads a backup, an archive or a data directory. With a null `into`, it writes nothing. */
export async function restoreFrom(
  source: string,
  into: string | null,
  options: SourceArguments,
): Promise<Restored> {
  const { until, dataLogDir } = options;
  const above = epochOf(options.above ?? 0);
  if (isArchiveSource(source, options)) {
    return withProgress((onProgress) =>
      withArchive(source, options, onProgress, (archive) => {
        const from = archive.source(archive.choose(options.history), until, onProgress);
        const highest = Math.max(above, archive.highestEpoch);
        return restore({ ...offlineIo(), from, into, onProgress, above: highest });
      }),
    );
  }
  const run = (from: RestoreOptions['from']): Promise<Restored> =>
    withProgress((onProgress) => restore({ ...offlineIo(), from, into, onProgress, above }));
  if (!isBackupSource(source, options)) {
    return await run({ ...sourceDirectories(source, dataLogDir), until });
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
    return run({ file });
  });
}

function openPipe(source: string): Readable {
  if (source === '-') {
    if (!process.stdin.isTTY) return process.stdin;
    throw new InvocationError('standard input is a terminal; redirect it, or name a file');
  }
  if (statSync(source).isFIFO()) return createReadStream(source);
  throw new InvocationError(`${source} is not a file, a pipe or a directory`);
}
