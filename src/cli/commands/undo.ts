import { type Command, Option } from 'commander';
import { zxidText } from '../../server/datadir/zookeeper/format.ts';
import { addArchiveOptions } from '../backup/archive-source.ts';
import { withHistoryCommands } from '../backup/history-choice.ts';
import type { CommandContext } from '../command.ts';
import { maxRequestOption } from '../connection/servers.ts';
import { parseLogPosition, parseZxid } from '../data-files/log-position.ts';
import { type Run, sessionsAction } from '../znodes/run.ts';
import { type UndoArguments, undo } from '../znodes/undo.ts';
import { releaseOption } from './editing.ts';

const HELP = `
Shows the difference and asks, then restores the data and ACLs of the subtree, and deletes the
znodes that were created since. Ephemeral znodes and the rest of the tree stay as they are;
the command names the clients that must be restarted to register again.
Sequence numbers and versions are not issued twice. Other clients cannot use a half-restored
subtree: after an interruption, run the command that it printed, or give it up with --release.

Examples:
  quoll undo /app --data-dir /var/lib/quoll --before 0x200000a42
  quoll undo /app/config --from s3://backups/quoll --until 15m --dry-run
  quoll undo /clickhouse/tables/t --data-dir /var/lib/quoll --before 0x200000a42 --only-missing
  quoll undo /app --from monday.qsnap --keep-new

Exit codes: 0 success, 1 failed, 2 invalid arguments, 3 source corrupt or incomplete.`;

export function registerUndo(program: Command, context: CommandContext): void {
  const command = program
    .command('undo <path>')
    .description('return a subtree of the running ensemble to an earlier state')
    .option('--from <source>', "a server's dataDir or zoo.cfg, an archive's URL, or a backup file")
    .option('--to, --until <zxid|time>', 'the last transaction to keep', parseLogPosition)
    .addOption(
      new Option('--before <zxid>', 'the first transaction to undo')
        .argParser(parseZxid)
        .conflicts('until'),
    )
    .option('--data-log-dir <dir>', "the source's dataLogDir, when the log is kept elsewhere")
    .option('--keep-new', 'keep the znodes that were created since')
    .option('--only-missing', 'only recreate missing znodes, while clients go on using the others')
    .option(
      '--force',
      "accept another ensemble's source, a half-written one, unknown writes between its end and --until, a lost sequence counter, or the writes that raise counters",
    )
    .addOption(releaseOption())
    .option('-q, --brief', 'show only the paths of the difference')
    .option('-n, --dry-run', 'show the difference, and change nothing')
    .option('-y, --yes', 'do not ask')
    .addOption(maxRequestOption());
  sessionsAction(addArchiveOptions(command).addHelpText('after', HELP), context, action);
}

function action(run: Run, { before, ...args }: UndoArguments & { before?: number }): Promise<void> {
  const point = before === undefined ? {} : { until: { zxid: before - 1 } };
  // The commands that an undo prints name its point with --until.
  if (point.until)
    Object.assign(run.typed.options, { before: false, until: zxidText(point.until.zxid) });
  return undo(run, { ...args, ...point }).catch((error: unknown) => {
    throw withHistoryCommands(error, run.typed);
  });
}
