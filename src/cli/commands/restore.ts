import { createReadStream, createWriteStream, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { Command } from 'commander';
import type { LogPosition } from '../../datadir/log/record.ts';
import { type Restored, type RestoreOptions, restore } from '../../datadir/restore.ts';
import { epochOf, zxidText } from '../../datadir/zookeeper/format.ts';
import {
  type ArchiveArguments,
  addArchiveOptions,
  isArchiveSource,
  withArchive,
} from '../archive-source.ts';
import type { CommandContext } from '../command.ts';
import { isDirectory, sourceDirectories } from '../data-source.ts';
import { InvocationError } from '../exit-code.ts';
import { parseLogPosition, parseZxid } from '../log-position.ts';
import { offlineIo } from '../offline.ts';
import { withProgress } from '../progress.ts';
import { withTemporaryDirectory } from '../temporary-directory.ts';
import { columns, printWarning } from '../terminal.ts';

const HELP = `
Creates a data directory for a standalone server or a member. For an ensemble, stop all old servers,
restore the same source on each machine, and start them with their usual configuration.
All sessions expire, and their ephemeral znodes are deleted. The source is never modified.

Examples:
  quoll restore monday.qsnap --into /var/lib/quoll
  gunzip < monday.qsnap.gz | quoll restore - --dry-run                  verify a backup
  quoll restore s3://backups/quoll --until 15m --into /var/lib/quoll
  quoll restore /var/lib/quoll --until 0x200000a41 --into /var/lib/quoll-new

Exit codes: 0 success, 1 archive unreachable, 2 invalid arguments, 3 source corrupt or incomplete,
or target not empty.`;

interface RestoreArguments extends ArchiveArguments {
  readonly into?: string;
  readonly until?: LogPosition;
  readonly above?: number;
  readonly dataLogDir?: string;
  readonly dryRun?: boolean;
}

export function registerRestore(program: Command, { terminal }: CommandContext): void {
  const command = program
    .command('restore')
    .description('create a data directory from a backup, or from an earlier point in a log')
    .argument(
      '<source>',
      "a backup file, - for standard input, an archive's URL, or a Quoll server's dataDir",
    )
    .option('--into <dir>', 'the new dataDir: must not contain data')
    .option('--until <zxid|time>', 'the last transaction to keep from a log', parseLogPosition)
    .option('--above <zxid>', 'make all new zxids higher than this one', parseZxid)
    .option('--data-log-dir <dir>', "the source's dataLogDir, when the log is kept elsewhere")
    .option('--dry-run', 'read and verify everything, but write nothing');
  addArchiveOptions(command)
    .addHelpText('after', HELP)
    .action(async (source: string, options: RestoreArguments) => {
      const into = options.dryRun ? null : options.into;
      if (into === undefined || into === '')
        throw new InvocationError('specify --into <dir> or --dry-run');
      const restored = await runRestore(source, into, options);
      const { zxid, timeMs, state, expiredSessions, warnings } = restored;
      for (const warning of warnings) printWarning(terminal, warning);
      // The first state of a history has no time.
      const time = timeMs === 0 ? '' : `, ${new Date(timeMs).toISOString()}`;
      terminal.out(
        columns([
          ['Position', `zxid ${zxidText(zxid)}${time}`],
          ['New zxids', `above ${zxidText(state.zxid)}`],
          ['Znodes', String(state.tree.count)],
          ['Sessions', `${expiredSessions} expired`],
        ]),
      );
      terminal.out(
        into === null
          ? 'Dry run: nothing was written.\n'
          : `Restored. Start Quoll with dataDir=${into}\n`,
      );
    });
}

async function runRestore(
  source: string,
  into: string | null,
  options: RestoreArguments,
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
  if (source !== '-' && isDirectory(source)) {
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
