import type { Command } from 'commander';
import type { CommandContext } from '../command.ts';
import { type RescueArguments, runRescue } from '../recovery/rescue.ts';

const HELP = `
See "quoll recover --help". Stop the server first.
Exit codes: 0 success, 1 failed, 2 invalid arguments, 3 source corrupt or empty, or
target not empty.`;

export function registerRescue(program: Command, { terminal, setExitCode }: CommandContext): void {
  program
    .command('rescue')
    .description('the older name of "recover DIR --into NEW"')
    .argument('<dir>', 'the dataDir of a stopped server, or a copy of it')
    .requiredOption('--into <dir>', 'the dataDir of the new server: must be empty or absent')
    .option('--data-log-dir <dir>', 'the dataLogDir, when the log is kept elsewhere')
    .option('--accept-loss', 'recover although the archive has later writes')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', HELP)
    .action(async (dir: string, options: RescueArguments) => {
      setExitCode(await runRescue(dir, options, terminal));
    });
}
