import { type Command, InvalidArgumentError, Option } from 'commander';
import type { CommandContext } from '../command.ts';
import { integerParser, maxRequestOption } from '../connection/servers.ts';
import { parseZxid } from '../data-files/log-position.ts';
import { durationOption } from '../durations.ts';
import { InvocationError } from '../exit-code.ts';
import { find } from '../znodes/find.ts';
import { type FindDeleteArguments, findAndDelete } from '../znodes/find-delete.ts';
import { sessionsAction, withoutTrailingSlash } from '../znodes/run.ts';
import { USUAL_EXIT_CODES } from './exit-codes-help.ts';

const CENTURY_MS = 36_500 * 86_400_000;
const CONDITIONS_WITH_VALUES = [
  'depth',
  'name',
  'contains',
  'min-bytes',
  'older-than',
  'unused-since',
];
const HELP = `
--delete skips every znode that has had children, because it may be the parent of a lock in use. To
delete the unused ones, create a znode as a marker, wait until the applications have used each of
their locks, and name the marker in --unused-since. A client whose parent is deleted may fail with
NoNode.

Examples:
  quoll find /app --name '*lock-*' --ephemeral
  quoll find /app/locks --older-than 90d --delete --dry-run
  quoll find /app/locks --older-than 90d --delete --unused-since /app/locks-marker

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
    .option(
      '--unused-since <marker>',
      'also delete parents whose children have not changed since this zxid, or since this znode was created',
      parseMarker,
    )
    .option('-n, --dry-run', 'print what --delete would delete')
    .option('-y, --yes', 'do not ask for confirmation')
    .addOption(maxRequestOption())
    .addHelpText('after', HELP);
  const given: string[] = [];
  for (const name of CONDITIONS_WITH_VALUES) command.on(`option:${name}`, () => given.push(name));
  sessionsAction<FindDeleteArguments & { delete?: boolean }>(
    command,
    context,
    async (run, args) => {
      if (args.delete) {
        refuseRepeated(given);
        return findAndDelete(run, args);
      }
      if (args.dryRun || args.yes || args.unusedSince !== undefined)
        throw new InvocationError('--dry-run, --yes and --unused-since need --delete');
      const path = withoutTrailingSlash(run.operands[0] ?? '/');
      await find({ ...run, zk: await run.sessions.client(), path }, args);
    },
  );
}

function parseMarker(text: string): number | string {
  if (text.startsWith('/')) return text;
  if (/^(0x[\da-f]+|\d+)$/i.test(text)) return parseZxid(text);
  throw new InvalidArgumentError('Expected the path of a znode, or a zxid such as 0x100000002.');
}

/** Only an option's last value counts, so znodes that fail an earlier one would be deleted too. */
function refuseRepeated(names: readonly string[]): void {
  const repeated = names.find((name, index) => names.indexOf(name) !== index);
  if (repeated !== undefined) throw new InvocationError(`--delete takes --${repeated} only once`);
}
