import type { Command } from 'commander';
import type { CommandContext } from '../command.ts';
import { printConfig, printKeys } from '../configuration/config-command.ts';
import { addConfigFlags } from '../configuration/flags.ts';
import { loadServerConfig } from '../configuration/load-config.ts';
import { ambiguousPaths } from '../configuration/relative-paths.ts';
import { printWarning } from '../terminal.ts';

const HELP = `
Takes the same arguments as 'quoll serve', without starting a server.

Examples:
  quoll config zoo.cfg --only-set
  quoll config zoo.cfg --tick-time 1000 --json
  quoll config --keys                         list every key and whether Quoll supports it

Exit codes: 0 valid, 1 failed, 2 invalid arguments or configuration.`;

interface ConfigOptions {
  readonly json?: boolean;
  readonly onlySet?: boolean;
  readonly keys?: boolean;
  readonly markdown?: boolean;
}

function keysFormat(options: ConfigOptions): 'text' | 'json' | 'markdown' {
  if (options.markdown === true) return 'markdown';
  return options.json === true ? 'json' : 'text';
}

export function registerConfig(program: Command, { terminal, setExitCode }: CommandContext): void {
  const command = program
    .command('config')
    .description('print the effective configuration, or list all keys')
    .argument('[zoo.cfg]', 'ZooKeeper configuration file')
    .option('--json', 'print JSON')
    .option('--only-set', 'leave out the keys that are not set, and so have their default')
    .option('--keys', 'list all keys with status, default and description')
    .option('--markdown', 'with --keys: print Markdown')
    .addHelpText('after', HELP);
  const typed = addConfigFlags(command);
  command.action((file: string | undefined, options: ConfigOptions) => {
    if (options.keys === true) return printKeys(keysFormat(options), terminal);
    const loaded = loadServerConfig(file, typed);
    // Not an error: zkServer.sh starts and stops a server only if this command accepts its file.
    for (const doubt of ambiguousPaths(loaded.settings)) printWarning(terminal, doubt);
    setExitCode(printConfig(loaded, options, terminal));
  });
}
