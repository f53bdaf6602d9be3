import type { Command } from 'commander';
import type { CommandContext } from '../command.ts';
import { type RescueArguments, runRescue } from '../rescue.ts';

const HELP = `
Use this when a majority of the ensemble has permanently lost its data. It converts one server's
data into the data directory of a single server, from which you grow a new ensemble. Writes that
only the lost servers had are lost.

If several servers survive, rescue each into a separate directory and use the one with the highest
reported position (configuration, ballot, slot). The longest log is not always the most complete.
The source can be a backup. Its data is preserved, but it must be writable. Its myid is copied.

Examples:
  quoll rescue /var/lib/quoll --into /var/lib/quoll-new
  quoll rescue /backup/zk2 --into /var/lib/quoll

Stop the server first. For a server that keeps running, use "quoll recover".
Exit codes: 0 success, 2 invalid arguments, 3 source corrupt or empty, or target not empty.`;

export function registerRescue(program: Command, { terminal, setExitCode }: CommandContext): void {
  program
    .command('rescue')
    .description("recover from permanent quorum loss using one server's data")
    .argument('<dir>', 'the dataDir of a stopped server, or a copy of it')
    .requiredOption('--into <dir>', 'the dataDir of the new server: must be empty or absent')
    .option('--data-log-dir <dir>', 'the dataLogDir, when the log is kept elsewhere')
    .addHelpText('after', HELP)
    .action(async (dir: string, options: RescueArguments) => {
      setExitCode(await runRescue(dir, options, terminal));
    });
}
