import { type Command, Option } from 'commander';
import type { CommandContext } from '../command.ts';
import { integerParser, maxRequestOption } from '../connection/servers.ts';
import { durationOption } from '../durations.ts';
import { InvocationError } from '../exit-code.ts';
import { find } from '../znodes/find.ts';
import { type FindDeleteArguments, findAndDelete } from '../znodes/find-delete.ts';
import { sessionsAction, withoutTrailingSlash } from '../znodes/run.ts';
import { USUAL_EXIT_CODES } from './exit-codes-help.ts';

const CENTURY_MS = 36_500 * 86_400_000;
const HELP = `
Examples:
  quoll find /app --name '*lock-*' --ephemeral
  quoll find /app/locks --older-than 90d --delete --dry-run

${USUAL_EXIT_CODES}`;

export function registerFind(program: Command, context: CommandContext, depth: Option): void {
  const deletion = new Option(
    '--delete',
    'delete the matches that are childless and not ephemeral; only direct children without --depth',
  );
  const command = program
    .command('find [path]')
    .description('print or delete the znodes that match all conditions')
    .addOption(depth)
    .option('--name <pattern>', 'the name matches; * and ? are wildcards')
    .option('--contains <text>', 'the data contains this text')
    .option('--min-bytes <n>', 'the data has at least this size', integerParser(0))
    .option('--ephemeral', 'the znode is ephemeral')
    .addOption(durationOption('--older-than', 'the mtime is older than this', { max: CENTURY_MS }))
    .option('--childless', 'the znode has no children')
    .addOption(deletion.conflicts('ephemeral'))
    .option('-n, --dry-run', 'print what --delete would delete')
    .option('-y, --yes', 'do not ask for confirmation')
    .addOption(maxRequestOption())
    .addHelpText('after', HELP);
  sessionsAction<FindDeleteArguments & { delete?: boolean }>(
    command,
    context,
    async (run, args) => {
      if (args.delete) return findAndDelete(run, args);
      if (args.dryRun || args.yes) throw new InvocationError('--dry-run and --yes need --delete');
      const path = withoutTrailingSlash(run.operands[0] ?? '/');
      await find({ ...run, zk: await run.sessions.client(), path }, args);
    },
  );
}
