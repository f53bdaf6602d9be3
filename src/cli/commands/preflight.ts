import type { Command } from 'commander';
import type { CommandContext } from '../command.ts';
import { addConfigFlags } from '../flags.ts';
import { loadProcessConfig } from '../load-config.ts';
import { runPreflight } from '../preflight.ts';

const HELP = `
Run it on each machine while ZooKeeper serves, with the user, environment and arguments that
'quoll serve' will have. It loads the configuration, credentials and data, and changes nothing.

Examples:
  quoll preflight /etc/zookeeper/conf/zoo.cfg

Exit codes: 0 ready, 2 invalid configuration or credentials, 3 the data cannot be taken over.`;

export function registerPreflight(
  program: Command,
  { terminal, setExitCode }: CommandContext,
): void {
  const command = program
    .command('preflight')
    .description('check whether a running ZooKeeper can be taken over')
    .argument('<zoo.cfg>', 'ZooKeeper configuration file')
    .addHelpText('after', HELP);
  const typed = addConfigFlags(command);
  command.action(async (file: string) => {
    setExitCode(await runPreflight(loadProcessConfig(file, typed), terminal));
  });
}
