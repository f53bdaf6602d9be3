import type { Command } from 'commander';
import type { CommandContext } from '../command.ts';
import { type CheckArguments, runCheck } from '../recovery/check.ts';

const HELP = `
Examples:
  quoll check /var/lib/quoll                  verify the log and snapshots
  quoll check /var/lib/quoll --json           print the report as JSON
  quoll check /var/lib/quoll --accept-loss    truncate at the corruption; save the removed bytes

Stop the server first. If its ensemble still has a quorum, no manual repair is needed: start the
server and it recovers from its peers.
Exit codes: 0 intact, 1 failed, 2 invalid arguments, 3 corrupt or no data.`;

export function registerCheck(program: Command, { terminal, setExitCode }: CommandContext): void {
  program
    .command('check')
    .description('check a data directory for corruption')
    .argument('<dir>', 'the dataDir of a stopped server')
    .option('--data-log-dir <dir>', 'the dataLogDir, when the log is kept elsewhere')
    .option('--json', 'print the result as JSON')
    .option('--accept-loss', 'truncate the log at the corruption, losing later writes')
    .addHelpText('after', HELP)
    .action(async (dir: string, options: CheckArguments) => {
      setExitCode(await runCheck(dir, options, terminal));
    });
}
